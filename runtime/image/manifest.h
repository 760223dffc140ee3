// SPDX-License-Identifier: Apache-2.0
/* Parses and generates OCI and Docker schema 2 indexes and manifests. Rejects documents with both "manifests" and
 * "layers" (manifest confusion), foreign layers, and digests other than SHA-256. */
#ifndef ORLOP_IMAGE_MANIFEST_H
#define ORLOP_IMAGE_MANIFEST_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/image/digest.h"
#include "runtime/image/image.h"

enum image_media {
    IMAGE_MEDIA_OTHER,
    IMAGE_MEDIA_INDEX,
    IMAGE_MEDIA_MANIFEST,
    IMAGE_MEDIA_CONFIG,
    IMAGE_MEDIA_LAYER,
    IMAGE_MEDIA_FOREIGN_LAYER,
};

#define IMAGE_TYPE_INDEX "application/vnd.oci.image.index.v1+json"
#define IMAGE_TYPE_MANIFEST "application/vnd.oci.image.manifest.v1+json"
#define IMAGE_TYPE_CONFIG "application/vnd.oci.image.config.v1+json"
#define IMAGE_TYPE_LAYER "application/vnd.oci.image.layer.v1.tar"
#define IMAGE_TYPE_LAYER_GZIP "application/vnd.oci.image.layer.v1.tar+gzip"
#define IMAGE_TYPE_LAYER_ZSTD "application/vnd.oci.image.layer.v1.tar+zstd"
#define IMAGE_TYPE_DOCKER_MANIFEST "application/vnd.docker.distribution.manifest.v2+json"
#define IMAGE_TYPE_DOCKER_CONFIG "application/vnd.docker.container.image.v1+json"

struct image_descriptor {
    char type[128]; /* the media type as written */
    enum image_media media;
    char hex[IMAGE_HEX_MAX];
    uint64_t size;
    /* Of an index's entries only: */
    bool has_platform, fits;            /* fits: the platform is this node's, or unspecified */
    char os[16], arch[16], variant[16]; /* "" = none, or longer than any that exists */
    char *name; /* org.opencontainers.image.ref.name, or containerd's full one */
    bool removed, pulled, built, superseded; /* Orlop's annotations: see struct image_entry */
    char platforms[IMAGE_PLATFORMS_MAX];     /* with `index`, also as in struct image_entry */
    char index[IMAGE_HEX_MAX];
};

struct image_manifest {
    char type[128];
    struct image_descriptor config;
    struct image_descriptor *layers;
    size_t n_layers;
};
struct image_index_doc {
    struct image_descriptor *entries;
    size_t n;
};

/* An index or manifest as a list of references, without foreign layers. */
struct image_document {
    char type[128];
    bool is_index;
    struct image_descriptor
        *v; /* the entries of an index; a manifest's config, then its layers, of whatever type */
    size_t n;
};
must_use int image__document_parse(const char *data, size_t n, const char *what,
                                   struct image_document *ret, struct err *err);
void image__document_fini(struct image_document *d);

/* Classifies a document as an index or manifest, by media type or else by shape. -EINVAL if unknown, ambiguous or
 * schema 1. */
must_use int image__document_kind(const char *data, size_t n, const char *what,
                                  enum image_media *ret, struct err *err);

/* WHAT names the document in messages. -EINVAL. */
must_use int image__manifest_parse(const char *data, size_t n, const char *what,
                                   struct image_manifest *ret, struct err *err);
void image__manifest_fini(struct image_manifest *m);
must_use int image__index_parse(const char *data, size_t n, const char *what,
                                struct image_index_doc *ret, struct err *err);
/* The same for the store's own index, which may be larger. */
must_use int image__store_index_parse(const char *data, size_t n, struct image_index_doc *ret,
                                      struct err *err);
void image__index_doc_fini(struct image_index_doc *d);

/* The text of an OCI manifest; always the same for the same parts. mem_free. */
must_use int image__manifest_make(const struct image_descriptor *config,
                                  const struct image_descriptor *layers, size_t n, char **ret);

/* Converts to Docker media types for registries without OCI support; mem_free. -ENOTSUP for zstd layers. */
must_use int image__manifest_to_docker(const char *data, size_t n, char **ret, struct err *err);

/* GOARCH of this machine. */
const char *image__arch(void);

#endif
