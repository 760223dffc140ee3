// SPDX-License-Identifier: Apache-2.0
/* Exposes the node's images to Buildah without copying them, as an "additional image store" of containers/storage: a
 * directory of symlinks to unpacked layers, with JSON metadata. Layer IDs are stable, because Buildah's cache refers
 * to them. Uses a few KiB of memory per image. */
#ifndef ORLOP_CLI_BUILD_BASE_H
#define ORLOP_CLI_BUILD_BASE_H

#include <jansson.h>

#include "api.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/paths.h"
#include "proto/codec/arena.h"

/* Precedes the digest in a base image's last history entry, until result.h removes it. */
#define BUILD_BASE_MARK "orlop-base "

struct build_base {
    char dir[PATHS_FULL_MAX];    /* a new directory for this build */
    char images[PATHS_FULL_MAX]; /* the node's image store */
    char made[PATHS_FULL_MAX];   /* cache of verified layer descriptors (layer_blob.h) */
    json_t *layers, *list;
    json_t *added; /* digest -> manifest */
};

/* Sanitizes ALL, which comes from untrusted nodes, because layers become paths here. Drops the names and reads the
 * layers from the local store (none if the image is absent). Omitted tenant layers stay omitted. */
void build_base_sanitize_image_list(const struct build_base *b, Orlop__ImageListAnswer *all,
                                    struct arena *a);
void build_base_read_layers(const struct build_base *b, Orlop__ImageInfo *image, struct arena *a);

/* Creates the store with the local, non-tenant layers of ALL, and no images. */
must_use int build_base_open(struct build_base *b, const Orlop__ImageListAnswer *all,
                             struct err *err);
/* Makes FROM NAME resolve to IMAGE. -ENOENT: the image is not on this node. */
must_use int build_base_add(struct build_base *b, const Orlop__ImageInfo *image, const char *name,
                            struct err *err);
void build_base_close(struct build_base *b);

bool build_base_is_digest(const char *text); /* TEXT may be NULL */
/* True if the blob is stored here and is not private to tenants. */
bool build_base_is_public(const struct build_base *b, const char *digest);
/* True if only tenants supplied the blob; an imported archive must then include it. */
bool build_base_is_private(const struct build_base *b, const char *digest);

/* Parses a JSON blob of the image store. Returns a new reference, or NULL with ERR. */
json_t *build_base_read_json_blob(const struct build_base *b, const char *digest, struct err *err);

/* The config of image DIGEST as a new reference; NULL if it is not stored here. */
json_t *build_base_config(const struct build_base *b, const char *digest);

/* True if Buildah's cache in ROOT refers to removed layers, which makes every Buildah command fail. */
bool build_base_cache_has_lost_layers(const struct build_base *b, const char *root);

#endif
