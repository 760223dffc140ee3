// SPDX-License-Identifier: Apache-2.0
/* runtime/image/image.h - the node's image store: content-addressed, shared by all tasks.
 *
 * Layout   DIR (0700): blobs/sha256/HEX (OCI blobs), layers/HEX/ (unpacked by diff id), index.json
 *          (OCI image layout index; names as org.opencontainers.image.ref.name), tmp/. A blob or
 *          layer is there whole or not at all: temporary name, fsync, rename.
 * Role     everything from outside is hostile: digests verified while streaming, output bytes,
 *          entries and depth limited, extraction by dirfd with openat2 into an empty root.
 * Thread   [pool]: all functions may block; calls on one store are serialised inside (a mutex).
 * See      OCI image-spec v1.1 (image-layout.md, layer.md, config.md)
 */
#ifndef ORLOP_IMAGE_H
#define ORLOP_IMAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "runtime/base/err.h"
#include "runtime/base/map.h"
#include "runtime/base/str.h"

enum {
    IMAGE_DIGEST_MAX = 72, /* "sha256:" + 64 + NUL */
    IMAGE_PLATFORMS_MAX = 256,
    IMAGE_SHARE_IMAGES_MAX =
        100, /* of one tenant, unless more are in use: the index has room for some thousand */
};

struct image_store;

must_use int image_store_open(const char *dir, struct image_store **ret, struct err *err);
void image_store_free(struct image_store *s);

/* What a task needs to know of an image's config. */
struct image_config {
    struct strv entrypoint, cmd, env, exposed /* "80/tcp" */, volumes;
    bool has_entrypoint, has_cmd;
    char *user, *working_dir, *stop_signal; /* never NULL */
    struct strv health_test;                /* empty: none */
    uint64_t health_interval_ms, health_timeout_ms, health_start_period_ms;
    uint64_t health_start_interval_ms;
    uint32_t health_retries;
};
void image_config_fini(struct image_config *c);

struct image_info {
    char digest[IMAGE_DIGEST_MAX]; /* of the manifest */
    struct strv names; /* normalised: "docker.io/library/nginx:latest" is shown "nginx:latest" */
    uint64_t size_bytes;
    int64_t created_unix_ms;
    char arch[32], os[32];
    struct strv layers; /* diff ids, bottom first */
    struct strv labels; /* "KEY=VALUE" */
    char *config_json;  /* NULL in lists */
    bool
        pulled; /* image_inspect: the name that it was asked by came from a registry; by a digest: all names, or none is left */
    char platforms
        [IMAGE_PLATFORMS_MAX]; /* likewise: that the registry has, when this is one of several */
    bool all_platforms; /* likewise, and of a pull and a push: the others came and went with it */
};
void image_info_fini(struct image_info *i);

/* For whom an image comes (share.h). One that would not fit beside the tenant's images in use is refused, -EDQUOT. */
struct image_share {
    const char *tenant;        /* "<tenant>@"; NULL: for no tenant, and the rest says nothing */
    uint64_t bytes;            /* that its images may take here; 0, UINT64_MAX: without limit */
    const struct strv *in_use; /* digests that its own tasks name */
};
/* As image_take, for a task of the tenant: DIGESTS count for it from now on. What another tenant has brought must fit beside
 * all that this one has taken since it last shed, -EDQUOT; not so with FORCE, for a task that has run. -EAGAIN: one has just
 * gone. IN_USE is not read. */
must_use int image_share_take(struct image_store *s, const struct image_share *share,
                              const struct strv *digests, bool force, struct err *err);
/* A task of TENANT has run from DIGEST before the store was opened, AS_DISK in a micro-VM. -ENOMEM. */
must_use int image_share_recall(struct image_store *s, const char *tenant, const char *digest,
                                bool as_disk);
/* Adds the digests of the images that the tenant has brought, does not use, and has beyond its share: those that were used
 * longest ago. */
must_use int image_share_excess(struct image_store *s, const struct image_share *share,
                                struct strv *ret);
/* EXCESS counts for the tenant no more, nor does what it has taken of others; but what is IN_USE does, and what it has taken
 * since TAKES. Adds to RET what counts for no tenant at all by now and is not in STARTED: that is to be pruned. -ENOMEM. */
must_use int image_share_give_up(struct image_store *s, const struct image_share *share,
                                 uint64_t takes, const struct strv *excess,
                                 const struct strv *started, struct strv *ret);

/* What the images of each tenant take. Begins as {0}, and is kept from one measuring to the next. */
struct image_taken {
    struct map tenants; /* "<tenant>@" -> uint64_t, bytes */
    struct map layers;  /* folder -> the same: one is walked through once */
};
must_use int image_taken_measure(struct image_store *s, struct image_taken *use);
void image_taken_fini(struct image_taken *use);
/* Rises when that may have changed. Never waits. */
uint64_t image_taken_changes(const struct image_store *s);

/* Import what FD (a pipe or file) holds: a tar of an OCI layout, of `docker save`, or of a root
 * file system (told apart by what is in it; also compressed by gzip or zstd). NAME "" = the names
 * inside
 * (-EINVAL when there are none). On success the images are whole, unpacked, named and fsynced. On
 * failure nothing is left. */
must_use int image_import(struct image_store *s, int fd, const char *name, struct image_info *ret,
                          struct err *err);
/* The same for bytes that come over a connection: WHOLE is asked, on the calling thread, when FD
 * has ended; false = the sender broke off: -ECANCELED. */
must_use int image_import_if(struct image_store *s, int fd, const char *name,
                             bool (*whole)(void *ctx), void *ctx, struct image_info *ret,
                             struct err *err);

/* Import the image DIGEST, and nothing else, from what another store exports. It gets no name here. STAGED is told,
 * on the calling thread, where the bytes go: STAGE, borrowed until it returns, is for image_spool_open. */
struct image_arrival {
    bool (*whole)(void *ctx);
    void (*staged)(void *ctx, int stage);
    void *ctx;
    struct image_share share;
};
must_use int image_import_digest(struct image_store *s, int fd, const char *digest,
                                 const struct image_arrival *a, struct image_info *ret,
                                 struct err *err);
/* What has come of it so far, to be read; it grows. -ENOENT: nothing yet. [any] */
must_use int image_spool_open(int stage);

/* The image DIGEST as a tar, piece by piece, without its first FROM bytes: for image_import_digest of another store.
 * All stores make the same bytes of an image. It is not removed meanwhile. One thread at a time. */
struct image_export;
must_use int image_export_open(struct image_store *s, const char *digest, uint64_t from,
                               struct image_export **ret, struct err *err);
/* The images NAMES (or digests) with their names, for `docker load` as well. */
must_use int image_export_save(struct image_store *s, char *const *names, size_t n,
                               struct image_export **ret, struct err *err);
/* N bytes, fewer at the end; 0: that was all. */
must_use ssize_t image_export_read(struct image_export *e, void *buf, size_t n, struct err *err);
void image_export_close(struct image_export *e); /* NULL allowed */

/* An image from its registry (runtime/fetch). Strings may be NULL where they are said to be optional. */
enum image_layer_state {
    IMAGE_LAYER_WAITING = 1,
    IMAGE_LAYER_LOADING,
    IMAGE_LAYER_LOADED,
    IMAGE_LAYER_UNPACKING,
    IMAGE_LAYER_DONE,
    IMAGE_LAYER_WAS_HERE,
};
struct image_pull_news {           /* one of the three */
    char digest[IMAGE_DIGEST_MAX]; /* found: this is it */
    char waiting[ERR_TEXT_MAX];    /* why nothing moves; " ": it does again */
    struct {
        char id[13]; /* "": the news is another one */
        enum image_layer_state state;
        uint64_t bytes, total;
    } layer;
};
struct image_pull_request {
    const char *name; /* as people write it */
    const char
        *digest; /* of the manifest that it has to be, whatever the tag means now; optional */
    const char *platform;                         /* "linux/arm64"; optional */
    const char *user, *password, *identity_token; /* optional; never in a log or error */
    bool all_platforms;       /* keep those for others, too, unopened; push and save pass them on */
    bool unnamed;             /* the name only says where it is; else the image gets it */
    struct image_share share; /* whose pull it is; fetch_protocol.h: foreign */
    /* On the calling thread. `stopped` is asked now and then: true ends it, -ECANCELED. */
    void (*say)(void *ctx, const struct image_pull_news *n);
    bool (*stopped)(void *ctx);
    void *ctx;
};

/* Load, check and unpack what is missing of it. What came before a failure is not loaded again by the next
 * pull. Codes: runtime/fetch/cause.h and http.h; -ENOSPC. */
must_use int image_pull(struct image_store *s, const struct image_pull_request *q,
                        struct image_info *ret, struct err *err);
/* What Q's name means now, by its registry: the manifest's digest. Nothing is loaded. */
must_use int image_ask(struct image_store *s, const struct image_pull_request *q,
                       char ret[static IMAGE_DIGEST_MAX], struct err *err);
/* Q's image, which is here, to its registry, under its name. */
must_use int image_push(struct image_store *s, const struct image_pull_request *q,
                        struct image_info *ret, struct err *err);
/* Does the registry of Q's name take its login? */
must_use int image_try_login(const struct image_pull_request *q, struct err *err);
/* How long ago a registry was last asked what this image's name means, or it came; -ENOENT. */
must_use int64_t image_age_ms(struct image_store *s, const char *digest);

/* NAME, digest, or unambiguous digest prefix (>= 12 hex) -> manifest digest. -ENOENT. */
must_use int image_resolve(struct image_store *s, const char *name,
                           char ret[static IMAGE_DIGEST_MAX], struct err *err);
/* The same for a task that will run from it. A removal waits for threads and locks, so its IN_USE is old by its turn: it
 * is given image_takes of the same moment as TAKES, and counts what was taken since as used. */
must_use int image_take(struct image_store *s, const char *name, char ret[static IMAGE_DIGEST_MAX],
                        struct err *err);
uint64_t image_takes(const struct image_store *s); /* never waits */
must_use int image_read_config(struct image_store *s, const char *digest, struct image_config *ret,
                               struct err *err);
/* Directories of the unpacked layers, top first (as overlay wants them). Unpacks what is missing.
 */
must_use int image_layers(struct image_store *s, const char *digest, struct strv *ret,
                          struct err *err);
/* For a micro-VM: the image's files, which ROOT has merged, as a read-only EROFS, open for reading. Made
 * at the first call, by a process that has nothing else; compared with its digest at the first call after the store
 * was opened, and made again when it has changed. It is in use as long as this opening lasts.
 * SHARE, without IN_USE, may be NULL: the tenant's unused disks make room for a new one. -EDQUOT: those in use leave none. */
must_use int image_disk(struct image_store *s, const char *digest, int root,
                        const struct image_share *share, struct err *err);
/* The manifest of the image DIGEST, as it was hashed. *RET is the caller's. */
must_use int image_read_manifest(struct image_store *s, const char *digest, char **ret,
                                 size_t *ret_n, struct err *err);
must_use int image_inspect(struct image_store *s, const char *name, struct image_info *ret,
                           struct err *err);
must_use int image_list(struct image_store *s, struct image_info **ret, size_t *ret_n,
                        struct err *err);

/* From here on DIGEST counts as used by a task, for image_remove of this store, until it is
 * released as often as held: for whoever reads it meanwhile.
 * In memory only. -ENOENT: there is no such image (any more). */
must_use int image_hold(struct image_store *s, const char *digest, struct err *err);
void image_release(struct image_store *s, const char *digest);

/* Remove the name (or, given a digest, all its names), then what nothing refers to any more. IN_USE
 * are the manifest digests that tasks on this node use: -EBUSY (the sentence names one) unless
 * FORCE, which removes the name but never what is in use. */
struct image_removed {
    struct strv untagged, deleted;
    uint64_t freed_bytes;
};
must_use int image_remove(struct image_store *s, const char *name, const struct strv *in_use,
                          uint64_t takes, bool force, struct image_removed *ret, struct err *err);
/* The name alone: an image without any stays, until it is pruned. */
must_use int image_untag(struct image_store *s, const char *name, struct image_removed *ret,
                         struct err *err);
void image_removed_fini(struct image_removed *r);

/* ---- care.c ---- */

/* TO is another name of the image NAME; one that had it before loses it. PULLED: TO's registry gives it again. */
must_use int image_tag(struct image_store *s, const char *name, const char *to, bool pulled,
                       struct err *err);

/* Remove what has no name, or with ALL also what has one, and is neither IN_USE nor in KEEP (digests), and
 * was not used since UNUSED_MS. */
struct image_prune {
    const struct strv *in_use;
    uint64_t takes;
    char *const *keep;
    size_t n_keep;
    const struct strv *only; /* digests: no others go. NULL: any */
    bool all;
    uint64_t unused_ms;
    uint64_t
        excess_bytes; /* until so many came free, also what has a name and came from its registry */
    bool while_low;   /* also go on while image_disk_is_low */
};
must_use int image_prune(struct image_store *s, const struct image_prune *p,
                         struct image_removed *ret, struct err *err);

/* How long an image without a name stays that nothing uses: less on a disk that is too full. */
uint64_t image_garbage_ms(uint64_t excess_bytes);
/* What has to come free until the disk is no longer too full; 0: it is not. */
uint64_t image_disk_excess(const struct image_store *s);
bool image_disk_is_low(const struct image_store *s); /* on bytes or inodes: runtime/base/disk.h */
/* Somebody is about to run it: it counts as used now. */
void image_use(struct image_store *s, const char *digest);

/* What images take on the disk: blobs and unpacked layers. */
struct image_usage {
    char digest[IMAGE_DIGEST_MAX];
    struct strv names;
    uint64_t shared_bytes, own_bytes;
};
/* *ret_bytes: of all, each thing once. */
must_use int image_usage(struct image_store *s, struct image_usage **ret, size_t *ret_n,
                         uint64_t *ret_bytes, struct err *err);
void image_usage_free(struct image_usage *u, size_t n);

#endif
