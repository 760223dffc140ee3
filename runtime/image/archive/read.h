// SPDX-License-Identifier: Apache-2.0
/* Import steps shared by the three archive formats. read.c spools the archive and detects its format. oci.c,
 * docker.c or rootfs.c stages the blobs and calls image__import_image to unpack each image. Blocking; not
 * thread-safe. */
#ifndef ORLOP_IMAGE_ARCHIVE_READ_H
#define ORLOP_IMAGE_ARCHIVE_READ_H

#include "runtime/image/archive/bundle.h"
#include "runtime/image/archive/unpack.h"
#include "runtime/image/manifest.h"
#include "runtime/image/stage.h"

struct image_imported {
    char hex[IMAGE_HEX_MAX];
    uint64_t size;
    char type[128];
    struct strv names; /* fully qualified */
    char platforms[IMAGE_PLATFORMS_MAX];
};

struct image_import {
    struct image_stage *stage;
    const char *name; /* fully qualified; NULL: use the archive's names */
    int spool;        /* the tar, not compressed */
    char spool_hex[IMAGE_HEX_MAX];
    uint64_t spool_bytes;
    bool ended; /* an end marker or the compression proves it complete */
    struct image_budget budget;
    struct image_bundle bundle;
    char platforms[IMAGE_PLATFORMS_MAX]; /* of the current index; "" if none */
    struct image_imported *images;
    size_t n_images, cap_images;
};

must_use int image__import_oci(struct image_import *im, struct err *err);
must_use int image__import_docker(struct image_import *im, struct err *err);
must_use int image__import_rootfs(struct image_import *im, struct err *err);

/* A manifest whose blobs are all staged or in the store: check it against its config, unpack its
 * layers, add it to im->images under NAMES (as the archive writes them; borrowed). */
must_use int image__import_image(struct image_import *im, const char *text, size_t n,
                                 const struct strv *names, struct err *err);

/* Stage the member NAME as a blob. WANT: the digest it must have; NULL: none is known. */
must_use int image__import_blob(struct image_import *im, const char *name, const char *want_hex,
                                uint64_t *ret_n, char ret_hex[static IMAGE_HEX_MAX],
                                struct err *err);

/* The media type of a staged layer, by its magic number. */
must_use int image__import_layer_type(struct image_import *im, const char *hex,
                                      char ret[static 128], struct err *err);

/* layer.c: unpack the blob HEX as layer DIFF_HEX, unless it is there. */
must_use int image__layer_unpack(struct image_stage *g, struct image_budget *budget,
                                 const char *blob_hex, const char *diff_hex, struct err *err);

#endif
