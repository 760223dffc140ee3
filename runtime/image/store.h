// SPDX-License-Identifier: Apache-2.0
/* Image store internals. `ingest` is held to add or delete blobs and layers. `mutex` guards the index, is taken
 * after `ingest`, and is never held during slow work. Work whose duration a tenant controls (unpacking a download,
 * building a disk, deleting files) holds neither. */
#ifndef ORLOP_IMAGE_STORE_H
#define ORLOP_IMAGE_STORE_H

#include <pthread.h>

#include "proto/base/list.h"
#include "runtime/image/config.h"
#include "runtime/image/image.h"
#include "runtime/image/index.h"
#include "runtime/image/limits.h"
#include "runtime/image/manifest.h"

/* On a layer's directory: hides what the layers below have there (overlayfs). */
/* On a manifest: whose image it is (quota.h). */
#define IMAGE_TENANT_XATTR "trusted.orlop.tenant"
enum { IMAGE_TENANT_XATTR_MAX = 256 };

struct image_store {
    char *path;
    int dir, lock, blobs /* blobs/sha256 */, layers, disks /* vmroot */, tmp;
    pthread_mutex_t ingest, mutex; /* see the locking rules above */
    struct image_index index;      /* guarded by mutex */
    _Atomic uint64_t changes;      /* counts index changes and new disks */
    _Atomic size_t n_names;        /* index.n, for readers without the mutex */
    _Atomic uint64_t takes;        /* image use counter (image_take); incremented under mutex */
    struct image_limits limits;
    uint64_t next_stage; /* guarded by mutex */
    struct strv held;    /* one digest per image_hold; guarded by mutex */
    struct map users;    /* by hex (users.c); guarded by mutex */
    struct strv checked; /* hex of disks that were read whole (disk.c); guarded by mutex */
    struct strv loading; /* names of the parts that pulls fill (partial.h); guarded by mutex */
    struct list makers;  /* disk builds in progress (disk.c); guarded by mutex */
    pthread_cond_t made; /* signalled when a disk build ends */
};

void image__store_set_limits(struct image_store *s, const struct image_limits *l); /* for tests */

/* True if only tenants supplied HEX in DIR. Knowing its digest then grants no access. */
bool image__is_private(int dir, const char *hex);

/* A document among the blobs, its digest checked again; NUL-terminated; mem_free. */
must_use int image__store_read(struct image_store *s, const char *hex, char **ret, size_t *ret_n,
                               struct err *err);
must_use int image__store_manifest(struct image_store *s, const char *hex,
                                   struct image_manifest *ret, struct err *err);
/* The config of the image with this manifest. RET_JSON may be NULL. */
must_use int image__store_config(struct image_store *s, const char *hex,
                                 struct image_manifest *ret_m, struct image_config_doc *ret,
                                 char **ret_json, struct err *err);

/* What a reference means. *ret is a copy without name; *ret_full (mem_free) is the full name when
 * TEXT was a name, else NULL. -ENOENT, -EINVAL. */
must_use int image__store_find(struct image_store *s, const char *text, struct image_entry *ret,
                               char **ret_full, struct err *err);

/* Adds DIGESTS to a hash set, since tenants can make these lists long. -ENOMEM. */
must_use int image__set_add(struct map *set, const char *const *digests, size_t n);
/* A task is about to run from the image HEX. False: there is none. Under mutex. */
bool image__note_take(struct image_store *s, const char *hex);
/* True if HEX is in IN_USE, was taken since TAKES, or is held. Requires the mutex. */
bool image__is_used(const struct image_store *s, const struct map *in_use, uint64_t takes,
                    const char *hex);

/* Save X, then make it the store's (TAKES X on success). Under mutex. */
must_use int image__store_swap(struct image_store *s, struct image_index *x, struct err *err);

/* Deletes unreferenced blobs and layers, or nothing if a manifest or config is unreadable. Requires the ingest lock,
 * and releases it while deleting files. RET_FREED may be NULL. */
must_use int image__gc(struct image_store *s, uint64_t *ret_freed, struct err *err);

/* Bytes on the disk of the directory FD (TAKEN) and all below it. No file counts for less than LEAST. */
uint64_t image__tree_bytes(int fd, uint64_t least);

#endif
