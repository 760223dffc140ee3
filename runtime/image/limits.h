// SPDX-License-Identifier: Apache-2.0
/* Resource limits for untrusted archives. Each import has one image_budget, which is charged with decompressed bytes
 * before every write and periodically checks free disk space. Not thread-safe. */
#ifndef ORLOP_IMAGE_LIMITS_H
#define ORLOP_IMAGE_LIMITS_H

#include <stdint.h>

#include "proto/base/err.h"

enum {
    IMAGE_JSON_MAX = 4 << 20,
    IMAGE_STORE_INDEX_BYTES_MAX = 16 << 20, /* fits IMAGE_NAMES_MAX entries */
    IMAGE_JSON_DEPTH_MAX = 64,
    IMAGE_TENANT_JSON_MAX = 256 << 10,
    IMAGE_TENANT_VALUES_MAX = 8192,
    IMAGE_LAYERS_MAX = 127,
    IMAGE_IMAGES_MAX = 256,      /* in one archive */
    IMAGE_INDEX_DEPTH_MAX = 4,   /* nesting of image indexes */
    IMAGE_MEMBERS_MAX = 8192,    /* of an OCI layout or docker archive */
    IMAGE_PATH_BYTES_MAX = 4095, /* in a layer */
    IMAGE_NAME_BYTES_MAX = 255,
    IMAGE_DEPTH_MAX = 128,
    IMAGE_XATTR_BYTES_MAX = 64 << 10, /* one value */
    IMAGE_XATTRS_MAX = 64,            /* of one entry */
    IMAGE_ENTRY_BYTES = 4096,         /* minimum charge per file, for its inode */
};

struct image_limits {
    uint64_t bytes;         /* unpacked by one import */
    uint64_t entries;       /* made by one import */
    uint64_t ratio;         /* maximum decompression ratio */
    uint64_t ratio_free;    /* output bytes exempt from the ratio */
    uint64_t reserve_bytes; /* left free on the disk */
    uint64_t reserve_inodes;
    size_t tenant_images; /* per tenant, used or not */
    size_t tenants_index; /* index size at which tenant images are rejected */
    bool of_share;        /* the limits are a tenant's quota: report -EDQUOT */
};

/* What a store uses unless told otherwise. */
extern const struct image_limits image__limits_default;

/* Lowers L to at most ROOM bytes, and its entry limit to match. */
void image__limits_narrow(struct image_limits *l, uint64_t room);

struct image_budget {
    struct image_limits left; /* remaining bytes and entries */
    int fs;                   /* borrowed: any descriptor on the store's file system */
    uint64_t since_look;      /* bytes charged since the last free space check */
};

/* Fails if FS has less than 1/PART of the reserve free. */
must_use int image__check_space(const struct image_limits *l, unsigned part, int fs,
                                struct err *err);

void image__budget_init(struct image_budget *b, const struct image_limits *l, int fs);
must_use int image__budget_bytes(struct image_budget *b, uint64_t n, struct err *err);
must_use int image__budget_entry(struct image_budget *b, struct err *err);

#endif
