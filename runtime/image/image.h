// SPDX-License-Identifier: Apache-2.0
/* The node's content-addressed image store (OCI image-spec v1.1).
 * DIR (0700) holds blobs/sha256/HEX, layers/HEX/ (unpacked, by diff ID), index.json and tmp/. Blobs and layers
 * appear atomically. All input is untrusted: digests are verified, sizes limited and extraction confined.
 * Functions are thread-safe and may block, so call them on the thread pool. */
#ifndef ORLOP_IMAGE_H
#define ORLOP_IMAGE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"
#include "proto/base/map.h"
#include "proto/base/str.h"

enum {
    IMAGE_DIGEST_MAX = 72, /* "sha256:" + 64 + NUL */
    IMAGE_PLATFORMS_MAX = 256,
    IMAGE_SHARE_IMAGES_MAX =
        100, /* per tenant, unless more are in use; the index holds a few thousand */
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
        pulled; /* image_inspect: the requested name (for a digest, every name) came from a registry */
    char platforms[IMAGE_PLATFORMS_MAX]; /* image_inspect: the registry's platforms, if several */
    bool all_platforms;                  /* inspect, pull, push: all platforms are included */
};
void image_info_fini(struct image_info *i);

/* A tenant's image quota (quota.h). An image that does not fit with those in use fails with -EDQUOT. */
struct image_quota {
    const char *tenant;        /* "<tenant>@"; NULL: no tenant, other fields ignored */
    uint64_t bytes;            /* quota on this node; 0, UINT64_MAX: unlimited */
    const struct strv *in_use; /* digests that its own tasks name */
};
/* Like image_take, and charges DIGESTS to the tenant. Another tenant's image must fit with all that this one has
 * taken since its last eviction (-EDQUOT), unless FORCE is set for a task that has already run. -EAGAIN if an image
 * was just removed. Ignores IN_USE. */
must_use int image_quota_charge(struct image_store *s, const struct image_quota *share,
                                const struct strv *digests, bool force, struct err *err);
/* Registers that TENANT used DIGEST before the store was opened (AS_DISK: in a micro-VM). -ENOMEM. */
must_use int image_quota_restore_tenant_use(struct image_store *s, const char *tenant,
                                            const char *digest, bool as_disk);
/* Appends the least recently used idle images that the tenant added beyond its quota. */
must_use int image_quota_list_over_quota(struct image_store *s, const struct image_quota *share,
                                         struct strv *ret);
/* Stops charging the tenant for EXCESS and for other tenants' images, unless IN_USE or taken since TAKES. Appends to
 * RET the images to prune: charged to no tenant and not in STARTED. -ENOMEM. */
must_use int image_quota_release(struct image_store *s, const struct image_quota *share,
                                 uint64_t takes, const struct strv *excess,
                                 const struct strv *started, struct strv *ret);

/* Image disk usage per tenant. Zero-initialize it and reuse it between measurements. */
struct image_taken {
    struct map tenants; /* "<tenant>@" -> uint64_t, bytes */
    struct map layers;  /* directory -> bytes (cache) */
};
must_use int image_tenant_usage_measure(struct image_store *s, struct image_taken *use);
void image_tenant_usage_fini(struct image_taken *use);
/* A counter that increases when usage may have changed. Does not block. */
uint64_t image_tenant_usage_generation(const struct image_store *s);

/* Import what FD (a pipe or file) holds: a tar of an OCI layout, of `docker save`, or of a root
 * file system (told apart by what is in it; also compressed by gzip or zstd). NAME "" = the names
 * inside
 * (-EINVAL when there are none). On success the images are whole, unpacked, named and fsynced. On
 * failure nothing is left. */
must_use int image_import(struct image_store *s, int fd, const char *name, struct image_info *ret,
                          struct err *err);
/* Like image_import, for a network stream. Calls WHOLE on this thread at EOF; false gives -ECANCELED. */
must_use int image_import_if(struct image_store *s, int fd, const char *name,
                             bool (*whole)(void *ctx), void *ctx, struct image_info *ret,
                             struct err *err);
/* The same for the result of a build. Unlike a person's tags, its names do not keep it from expiring. */
must_use int image_import_built(struct image_store *s, int fd, const char *name,
                                bool (*whole)(void *ctx), void *ctx, struct image_info *ret,
                                struct err *err);

/* Imports only DIGEST, unnamed, from another store's export. STAGED is called on this thread with a borrowed
 * directory for image_spool_open. */
struct image_arrival {
    bool (*whole)(void *ctx);
    void (*staged)(void *ctx, int stage);
    void *ctx;
    struct image_quota share;
};
must_use int image_import_digest(struct image_store *s, int fd, const char *digest,
                                 const struct image_arrival *a, struct image_info *ret,
                                 struct err *err);
/* Imports an archive that must contain all of its layers, and charges it to A's tenant. Ignores A's STAGED. */
must_use int image_import_for_tenant(struct image_store *s, int fd, const char *name,
                                     const struct image_arrival *a, struct image_info *ret,
                                     struct err *err);
/* Opens the growing file of bytes received so far, from any thread. -ENOENT if there are none yet. */
must_use int image_spool_open(int stage);

/* Streams image DIGEST as a tar from offset FROM, for another store's image_import_digest. The bytes are identical
 * on every node. Holds the image while open. Not thread-safe. */
struct image_export;
must_use int image_export_open(struct image_store *s, const char *digest, uint64_t from,
                               struct image_export **ret, struct err *err);
/* The images NAMES (or digests) with their names, for `docker load` as well. */
must_use int image_export_open_named(struct image_store *s, const char *const *names, size_t n,
                                     struct image_export **ret, struct err *err);
/* Reads N bytes, or fewer at the end. Returns 0 at EOF. */
must_use ssize_t image_export_read(struct image_export *e, void *buf, size_t n, struct err *err);
/* Continues at offset FROM. -ERANGE. */
must_use int image_export_seek(struct image_export *e, uint64_t from, struct err *err);
void image_export_close(struct image_export *e); /* NULL allowed */

/* The members of an image's export that image_import_digest does not need if the store has those blobs. */
enum { IMAGE_EXPORT_BLOBS_MAX = 128 };
struct image_export_blobs {
    size_t n;
    struct image_export_blob {
        char digest[IMAGE_DIGEST_MAX];
        uint64_t offset, len;
    } v[IMAGE_EXPORT_BLOBS_MAX];
};
must_use int image_export_list_blobs(struct image_store *s, const char *digest,
                                     struct image_export_blobs *ret, struct err *err);
/* Whether an import that is not a tenant's would reuse this blob. DIGEST is untrusted. */
bool image_can_reuse_blob(struct image_store *s, const char *digest);

/* Registry operations (runtime/fetch). Optional strings may be NULL. */
enum image_layer_state {
    IMAGE_LAYER_WAITING = 1,
    IMAGE_LAYER_LOADING,
    IMAGE_LAYER_LOADED,
    IMAGE_LAYER_UNPACKING,
    IMAGE_LAYER_DONE,
    IMAGE_LAYER_WAS_HERE,
};
struct image_pull_event {          /* a progress event; one field is set */
    char digest[IMAGE_DIGEST_MAX]; /* the resolved digest */
    char waiting[ERR_TEXT_MAX];    /* reason for a stall; " " when resumed */
    struct {
        char id[13]; /* "" if this is not a layer event */
        enum image_layer_state state;
        uint64_t bytes, total;
    } layer;
};
struct image_pull_request {
    const char *name;                             /* as the user wrote it */
    const char *digest;                           /* optional manifest digest; overrides the tag */
    const char *platform;                         /* "linux/arm64"; optional */
    const char *user, *password, *identity_token; /* optional; never in a log or error */
    bool all_platforms;       /* also store other platforms, for push and save */
    bool unnamed;             /* do not tag the image with the name */
    bool keep_name;           /* image_resolve_remote: change nothing in the store */
    struct image_quota share; /* the pulling tenant, if any, and its quota */
    uint64_t *
        ret_needed_bytes; /* optional; if the download cannot fit, gets the free space that it needs */
    /* Progress and cancellation callbacks, run on the calling thread. A true `stopped` gives -ECANCELED. */
    void (*say)(void *ctx, const struct image_pull_event *n);
    bool (*stopped)(void *ctx);
    void *ctx;
};

/* Downloads, verifies and unpacks the missing blobs, resuming partial downloads. Errors: runtime/fetch/registry_error.h and
 * http.h; -ENOSPC. */
must_use int image_pull(struct image_store *s, const struct image_pull_request *q,
                        struct image_info *ret, struct err *err);
/* Resolves Q's name to a manifest digest at the registry, without pulling. */
must_use int image_resolve_remote(struct image_store *s, const struct image_pull_request *q,
                                  char ret[static IMAGE_DIGEST_MAX], struct err *err);
must_use int image_push(struct image_store *s, const struct image_pull_request *q,
                        struct image_info *ret, struct err *err);
/* Checks Q's credentials at its registry. */
must_use int image_try_login(const struct image_pull_request *q, struct err *err);
/* Returns the time since the image was added or last checked at its registry, or -ENOENT. */
must_use int64_t image_age_ms(struct image_store *s, const char *digest);

/* NAME, digest, or unambiguous digest prefix (>= 12 hex) -> manifest digest. -ENOENT. */
must_use int image_resolve(struct image_store *s, const char *name,
                           char ret[static IMAGE_DIGEST_MAX], struct err *err);
/* Resolves an image and marks it as taken by a task. A queued removal's IN_USE can be stale, so it also gets
 * image_takes() as TAKES and treats later takes as in use. */
must_use int image_take(struct image_store *s, const char *name, char ret[static IMAGE_DIGEST_MAX],
                        struct err *err);
uint64_t
image_takes(const struct image_store *s); /* use counter (see image_take); does not block */
must_use int image_read_config(struct image_store *s, const char *digest, struct image_config *ret,
                               struct err *err);
/* Directories of the unpacked layers, top first (as overlay wants them). Unpacks what is missing.
 */
must_use int image_layers(struct image_store *s, const char *digest, struct strv *ret,
                          struct err *err);
/* Opens the image's EROFS disk for a micro-VM. A sandboxed helper builds it from the merged ROOT on first use, or if
 * it fails verification after the store is opened. It is in use while the descriptor is open. With SHARE (optional;
 * IN_USE is ignored), evicts the tenant's unused disks, or returns -EDQUOT. */
must_use int image_open_vm_root_disk(struct image_store *s, const char *digest, int root,
                                     const struct image_quota *share, struct err *err);
/* The manifest of the image DIGEST, as it was hashed. *RET is the caller's. */
must_use int image_read_manifest(struct image_store *s, const char *digest, char **ret,
                                 size_t *ret_n, struct err *err);
must_use int image_inspect(struct image_store *s, const char *name, struct image_info *ret,
                           struct err *err);
must_use int image_list(struct image_store *s, struct image_info **ret, size_t *ret_n,
                        struct err *err);

/* Protects DIGEST from removal with an in-memory reference count. -ENOENT if it is missing. */
must_use int image_hold(struct image_store *s, const char *digest, struct err *err);
void image_release(struct image_store *s, const char *digest);

/* Remove the name (or, given a digest, all its names), then what nothing refers to any more. IN_USE
 * are the manifest digests that tasks on this node use: -EBUSY (the message names one) unless
 * FORCE, which removes the name but never what is in use. */
struct image_removed {
    struct strv untagged, deleted;
    uint64_t freed_bytes;
};
must_use int image_remove(struct image_store *s, const char *name, const struct strv *in_use,
                          uint64_t takes, bool force, struct image_removed *ret, struct err *err);
/* Removes only the name. An unnamed image remains until it is pruned. */
must_use int image_untag(struct image_store *s, const char *name, struct image_removed *ret,
                         struct err *err);
void image_removed_fini(struct image_removed *r);

/* ---- maintenance.c, prune.c ---- */

/* Tags image NAME as TO, moving the tag if it exists. PULLED: TO can be pulled again. */
must_use int image_tag(struct image_store *s, const char *name, const char *to, bool pulled,
                       struct err *err);

/* Which images garbage collection may remove, in the order in which it does (eviction.h). */
enum image_garbage {
    IMAGE_GARBAGE_NONE,
    IMAGE_GARBAGE_EXPIRED,     /* of a superseded release, and nothing holds it */
    IMAGE_GARBAGE_UNUSED,      /* pulled or untagged, and nothing holds it */
    IMAGE_GARBAGE_OLD_RELEASE, /* only revisions before the previous release hold it */
};

/* Without GARBAGE, removes unnamed images (with ALL, any) that are not in IN_USE or KEEP (digests) and have been idle for
 * UNUSED_MS. With it, removes the images of that class. */
struct image_prune {
    const struct strv *in_use;
    uint64_t takes; /* image_takes() when IN_USE was collected */
    const char *const *keep;
    size_t n_keep;
    const struct strv *only; /* restrict to these digests; NULL: all */
    bool all;
    uint64_t unused_ms;

    enum image_garbage garbage;
    bool oldest_only; /* of that class, only the least recently used */
    bool dry_run;     /* only list them */
    /* Optional: digest -> int64_t, the Unix time in ms since which only old releases use it. The store remembers these. */
    const struct map *superseded;
};
must_use int image_prune(struct image_store *s, const struct image_prune *p,
                         struct image_removed *ret, struct err *err);

/* Deletes what interrupted pulls have downloaded. Returns the freed bytes. */
uint64_t image_store_remove_partials(struct image_store *s);

/* Returns the bytes to free to get below the disk usage threshold, or 0. */
uint64_t image_store_bytes_to_free(const struct image_store *s);
/* The number of entries in the index, of which there may be IMAGE_NAMES_MAX. Does not block. */
size_t image_store_count_names(const struct image_store *s);
/* Updates the image's last-used time. */
void image_use(struct image_store *s, const char *digest);
/* The same for a client, which may be about to deploy it. */
void image_request(struct image_store *s, const char *digest);

/* What images take on the disk: blobs and unpacked layers. */
struct image_usage {
    char digest[IMAGE_DIGEST_MAX];
    struct strv names;
    uint64_t shared_bytes, own_bytes;
};
/* Images that are measured together, so that what they share counts once. The store need not have them. */
struct image_group {
    const char *const *digests;
    size_t n_digests;
    struct image_usage usage; /* zero it; its two sizes are the result */
};
/* *ret_bytes is the total, counting shared data once. */
must_use int image_usage(struct image_store *s, struct image_group *groups, size_t n_groups,
                         struct image_usage **ret, size_t *ret_n, uint64_t *ret_bytes,
                         struct err *err);
void image_usage_free(struct image_usage *u, size_t n);

#endif
