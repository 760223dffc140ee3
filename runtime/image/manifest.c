// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/manifest.h"

#include <errno.h>
#include <stdio.h>
#include <sys/utsname.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "runtime/image/json.h"
#include "runtime/image/limits.h"

static const struct {
    const char *type;
    enum image_media media;
} media_types[] = {
    {IMAGE_TYPE_INDEX, IMAGE_MEDIA_INDEX},
    {"application/vnd.docker.distribution.manifest.list.v2+json", IMAGE_MEDIA_INDEX},
    {IMAGE_TYPE_MANIFEST, IMAGE_MEDIA_MANIFEST},
    {IMAGE_TYPE_DOCKER_MANIFEST, IMAGE_MEDIA_MANIFEST},
    {IMAGE_TYPE_CONFIG, IMAGE_MEDIA_CONFIG},
    {IMAGE_TYPE_DOCKER_CONFIG, IMAGE_MEDIA_CONFIG},
    {IMAGE_TYPE_LAYER, IMAGE_MEDIA_LAYER},
    {IMAGE_TYPE_LAYER_GZIP, IMAGE_MEDIA_LAYER},
    {IMAGE_TYPE_LAYER_ZSTD, IMAGE_MEDIA_LAYER},
    {"application/vnd.docker.image.rootfs.diff.tar", IMAGE_MEDIA_LAYER},
    {"application/vnd.docker.image.rootfs.diff.tar.gzip", IMAGE_MEDIA_LAYER},
    {"application/vnd.docker.image.rootfs.diff.tar.zstd", IMAGE_MEDIA_LAYER},
    {"application/vnd.docker.image.rootfs.foreign.diff.tar.gzip", IMAGE_MEDIA_FOREIGN_LAYER},
    {"application/vnd.oci.image.layer.nondistributable.v1.tar", IMAGE_MEDIA_FOREIGN_LAYER},
    {"application/vnd.oci.image.layer.nondistributable.v1.tar+gzip", IMAGE_MEDIA_FOREIGN_LAYER},
    {"application/vnd.oci.image.layer.nondistributable.v1.tar+zstd", IMAGE_MEDIA_FOREIGN_LAYER},
};

/* What Docker 1.10 and some registries made of a config's type. Layers and other documents have theirs. */
static bool is_config(const struct image_descriptor *d) {
    static const char *const vague[] = {"", "application/octet-stream", "application/json",
                                        "text/html"};
    bool is = d->media == IMAGE_MEDIA_CONFIG;
    for (size_t i = 0; i < array_len(vague); i++) is |= str_eq(d->type, vague[i]);
    return is;
}

static enum image_media media_of(const char *type) {
    for (size_t i = 0; i < array_len(media_types); i++)
        if (str_eq(media_types[i].type, type)) return media_types[i].media;
    return IMAGE_MEDIA_OTHER;
}

const char *image__arch(void) {
    static const char *const names[][2] = {
        {"x86_64", "amd64"},    {"aarch64", "arm64"}, {"armv7l", "arm"},      {"i686", "386"},
        {"riscv64", "riscv64"}, {"s390x", "s390x"},   {"ppc64le", "ppc64le"},
    };
    struct utsname u;
    if (uname(&u) < 0) return "unknown";
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(names[i][0], u.machine)) return names[i][1];
    return "unknown";
}

/* Cut, a name could be another one. */
static void copy_name(const char *from, char ret[static 16]) {
    size_t n = from ? strlen(from) : 0;
    if (n && n < 16) memcpy(ret, from, n + 1);
}

static int parse_platform(const json_t *obj, struct image_descriptor *d, struct err *err) {
    json_t *p = NULL;
    const char *os = NULL, *arch = NULL, *variant = NULL;
    d->fits = true;
    int r = image__json_object(obj, "platform", &p, err);
    if (r < 0 || !p) return r;
    r = image__json_string(p, "os", &os, err);
    if (r == 0) r = image__json_string(p, "architecture", &arch, err);
    if (r == 0) r = image__json_string(p, "variant", &variant, err);
    if (r < 0) return r;
    d->has_platform = true;
    copy_name(os, d->os);
    copy_name(arch, d->arch);
    copy_name(variant, d->variant);
    d->fits = os && arch && str_eq(os, "linux") && str_eq(arch, image__arch());
    return 0;
}

/* The name is containerd's full one where there is one: Docker then puts only the tag in ref.name.
 */
static int parse_annotations(const json_t *obj, struct image_descriptor *d, struct err *err) {
    json_t *a = NULL;
    const char *name = NULL, *full = NULL, *removed = NULL, *pulled = NULL, *platforms = NULL;
    const char *index = NULL;
    int r = image__json_object(obj, "annotations", &a, err);
    if (r < 0 || !a) return r;
    r = image__json_string(a, "org.opencontainers.image.ref.name", &name, err);
    if (r == 0) r = image__json_string(a, "io.containerd.image.name", &full, err);
    if (r == 0) r = image__json_string(a, "dev.orlop.removed", &removed, err);
    if (r == 0) r = image__json_string(a, "dev.orlop.pulled", &pulled, err);
    if (r == 0) r = image__json_string(a, "dev.orlop.platforms", &platforms, err);
    if (r == 0) r = image__json_string(a, "dev.orlop.index", &index, err);
    if (r < 0) return r;
    if (index && strlen(index) == IMAGE_HEX_LEN && image_is_hex(index, IMAGE_HEX_LEN))
        memcpy(d->index, index, sizeof d->index);
    d->removed = removed != NULL;
    d->pulled = pulled != NULL;
    d->built = json_object_get(a, "dev.orlop.built") != NULL;
    d->superseded = json_object_get(a, "dev.orlop.superseded") != NULL;
    if (platforms) (void) snprintf(d->platforms, sizeof d->platforms, "%s", platforms);
    if (full) name = full;
    if (!name) return 0;
    d->name = mem_strdup(name);
    return d->name ? 0 : err_set(err, -ENOMEM, "annotations");
}

static int parse_descriptor(const json_t *obj, struct image_descriptor *d, struct err *err) {
    const char *type = NULL, *digest = NULL;
    json_t *size = json_object_get(obj, "size");
    if (!json_is_object(obj)) return err_set(err, -EINVAL, "a descriptor must be an object");
    int r = image__json_string(obj, "mediaType", &type, err);
    if (r == 0) r = image__json_string(obj, "digest", &digest, err);
    if (r == 0) r = image__json_u64(obj, "size", &d->size, err);
    if (r < 0) return r;
    if (!digest || !size) return err_set(err, -EINVAL, "a descriptor needs digest and size");
    if (!type) type = "";
    if (strlen(type) >= sizeof d->type)
        return err_set(err, -EINVAL, "the media type \"%.40s...\" is too long", type);
    memcpy(d->type, type, strlen(type) + 1);
    d->media = media_of(type);
    return image_digest_parse(digest, d->hex, err);
}

/* A list of descriptors under KEY of DOC into an array of MAX at most. */
static int parse_descriptors(const json_t *doc, const char *key, size_t max,
                             struct image_descriptor **ret, size_t *ret_n, struct err *err) {
    json_t *list = NULL;
    int r = image__json_array(doc, key, &list, err);
    if (r < 0) return r;
    if (!list) return err_set(err, -EINVAL, "\"%s\" is missing", key);
    size_t n = json_array_size(list);
    if (n > max) return err_set(err, -EINVAL, "more than %zu %s", max, key);
    *ret = mem_array(n ? n : 1, sizeof **ret);
    if (!*ret) return err_set(err, -ENOMEM, "%s", key);
    *ret_n = n;
    for (size_t i = 0; i < n; i++) {
        r = parse_descriptor(json_array_get(list, i), &(*ret)[i], err);
        if (r < 0) return r;
    }
    return 0;
}

/* The media type that a document gives itself must be WANT; one that gives none is taken by shape.
 */
static int check_kind(const json_t *doc, enum image_media want, const char **ret_type,
                      struct err *err) {
    uint64_t version = 0;
    if (!json_is_object(doc)) return err_set(err, -EINVAL, "must be an object");
    bool layers = json_object_get(doc, "layers") || json_object_get(doc, "config");
    bool manifests = json_object_get(doc, "manifests") != NULL;
    if (layers && manifests)
        return err_set(err, -EINVAL, "has both \"manifests\" and \"layers\": it is ambiguous");
    int r = image__json_u64(doc, "schemaVersion", &version, err);
    if (r == 0) r = image__json_string(doc, "mediaType", ret_type, err);
    if (r < 0) return r;
    if (version != 2) return err_set(err, -EINVAL, "schemaVersion must be 2");
    if (*ret_type && media_of(*ret_type) != want)
        return err_set(err, -EINVAL, "unexpected media type \"%.80s\"", *ret_type);
    return 0;
}

static int kind_of(const json_t *doc, enum image_media *ret, struct err *err) {
    const char *type = NULL;
    uint64_t version = 0;
    if (!json_is_object(doc)) return err_set(err, -EINVAL, "must be an object");
    int r = image__json_u64(doc, "schemaVersion", &version, err);
    if (r < 0) return r;
    if (version == 1)
        return err_set(err, -EINVAL,
                       "uses the obsolete schema 1: the image's publisher must push it again");
    enum image_media media =
        json_object_get(doc, "manifests") ? IMAGE_MEDIA_INDEX : IMAGE_MEDIA_MANIFEST;
    r = check_kind(doc, media, &type, err);
    if (r == 0) *ret = media;
    return r;
}

int image__document_kind(const char *data, size_t n, const char *what, enum image_media *ret,
                         struct err *err) {
    auto_json json_t *doc = NULL;
    int r = image__json_load(data, n, what, &doc, err);
    if (r < 0) return r;
    r = kind_of(doc, ret, err);
    return r < 0 ? err_wrap(err, r, "%s", what) : 0;
}

static int manifest_from(const json_t *doc, struct image_manifest *m, struct err *err) {
    const char *type = NULL;
    int r = check_kind(doc, IMAGE_MEDIA_MANIFEST, &type, err);
    if (r < 0) return r;
    (void) snprintf(m->type, sizeof m->type, "%s", type ? type : IMAGE_TYPE_MANIFEST);
    json_t *config = json_object_get(doc, "config");
    if (!config) return err_set(err, -EINVAL, "\"config\" is missing");
    r = parse_descriptor(config, &m->config, err);
    if (r == 0)
        r = parse_descriptors(doc, "layers", IMAGE_LAYERS_MAX, &m->layers, &m->n_layers, err);
    if (r < 0) return r;
    if (!is_config(&m->config))
        return err_set(err, -EINVAL, "not a container image: its config is \"%.80s\"",
                       m->config.type);
    for (size_t i = 0; i < m->n_layers; i++) {
        const struct image_descriptor *l = &m->layers[i];
        if (l->media == IMAGE_MEDIA_FOREIGN_LAYER)
            return err_set(err, -EINVAL, "layer %zu is a foreign layer, which is not supported",
                           i + 1);
        if (l->media != IMAGE_MEDIA_LAYER)
            return err_set(err, -EINVAL, "layer %zu has the unknown type \"%.80s\"", i + 1,
                           l->type);
    }
    return 0;
}

int image__manifest_parse(const char *data, size_t n, const char *what, struct image_manifest *ret,
                          struct err *err) {
    auto_json json_t *doc = NULL;
    struct image_manifest m = {0};
    int r = image__json_load(data, n, what, &doc, err);
    if (r < 0) return r;
    r = manifest_from(doc, &m, err);
    if (r < 0) {
        image__manifest_fini(&m);
        return err_wrap(err, r, "%s", what);
    }
    *ret = m;
    return 0;
}

void image__manifest_fini(struct image_manifest *m) {
    mem_free(m->layers);
    *m = (struct image_manifest){0};
}

static int index_from(const json_t *doc, size_t max, struct image_index_doc *d, struct err *err) {
    const char *type = NULL;
    int r = check_kind(doc, IMAGE_MEDIA_INDEX, &type, err);
    if (r < 0) return r;
    const json_t *list = json_object_get(doc, "manifests");
    r = parse_descriptors(doc, "manifests", max, &d->entries, &d->n, err);
    for (size_t i = 0; r == 0 && i < d->n; i++) {
        const json_t *obj = json_array_get(list, i);
        r = parse_platform(obj, &d->entries[i], err);
        if (r == 0) r = parse_annotations(obj, &d->entries[i], err);
    }
    return r;
}

static int read_index(const json_t *doc, size_t max, const char *what, struct image_index_doc *ret,
                      struct err *err) {
    struct image_index_doc d = {0};
    const int r = index_from(doc, max, &d, err);
    if (r < 0) {
        image__index_doc_fini(&d);
        return err_wrap(err, r, "%s", what);
    }
    *ret = d;
    return 0;
}

int image__index_parse(const char *data, size_t n, const char *what, struct image_index_doc *ret,
                       struct err *err) {
    auto_json json_t *doc = NULL;
    const int r = image__json_load(data, n, what, &doc, err);
    return r < 0 ? r : read_index(doc, IMAGE_MEMBERS_MAX, what, ret, err);
}

int image__store_index_parse(const char *data, size_t n, struct image_index_doc *ret,
                             struct err *err) {
    static const char what[] = "the image store's index.json";
    auto_json json_t *doc = NULL;
    const int r = image__json_load_up_to(data, n, IMAGE_STORE_INDEX_BYTES_MAX, what, &doc, err);
    return r < 0 ? r : read_index(doc, IMAGE_NAMES_MAX, what, ret, err);
}

void image__index_doc_fini(struct image_index_doc *d) {
    for (size_t i = 0; i < d->n; i++) mem_free(d->entries[i].name);
    mem_free(d->entries);
    *d = (struct image_index_doc){0};
}

static int document_from(const json_t *doc, struct image_document *d, struct err *err) {
    enum image_media media;
    const char *type = NULL;
    int r = kind_of(doc, &media, err);
    if (r == 0) r = image__json_string(doc, "mediaType", &type, err);
    if (r < 0) return r;
    d->is_index = media == IMAGE_MEDIA_INDEX;
    if (!type) type = d->is_index ? IMAGE_TYPE_INDEX : IMAGE_TYPE_MANIFEST;
    (void) snprintf(d->type, sizeof d->type, "%s", type);
    if (d->is_index)
        return parse_descriptors(doc, "manifests", IMAGE_MEMBERS_MAX, &d->v, &d->n, err);
    r = parse_descriptors(doc, "layers", IMAGE_MEMBERS_MAX, &d->v, &d->n, err);
    if (r < 0) return r;
    struct image_descriptor *v = mem_resize(d->v, d->n + 1, sizeof *v);
    if (!v) return err_set(err, -ENOMEM, "layers");
    d->v = v;
    memmove(v + 1, v, d->n++ * sizeof *v);
    *v = (struct image_descriptor){0};
    return parse_descriptor(json_object_get(doc, "config"), v, err);
}

static void drop_foreign(struct image_document *d) {
    size_t n = 0;
    for (size_t i = 0; i < d->n; i++)
        if (d->v[i].media != IMAGE_MEDIA_FOREIGN_LAYER) d->v[n++] = d->v[i];
    d->n = n;
}

int image__document_parse(const char *data, size_t n, const char *what, struct image_document *ret,
                          struct err *err) {
    auto_json json_t *doc = NULL;
    struct image_document d = {0};
    int r = image__json_load(data, n, what, &doc, err);
    if (r < 0) return r;
    r = document_from(doc, &d, err);
    if (r < 0) {
        image__document_fini(&d);
        return err_wrap(err, r, "%s", what);
    }
    drop_foreign(&d);
    *ret = d;
    return 0;
}

void image__document_fini(struct image_document *d) {
    mem_free(d->v);
    *d = (struct image_document){0};
}

static json_t *descriptor_json(const struct image_descriptor *d) {
    char digest[IMAGE_HEX_MAX + 8];
    (void) snprintf(digest, sizeof digest, "sha256:%s", d->hex);
    return json_pack("{s:s, s:s, s:I}", "mediaType", d->type, "digest", digest, "size",
                     (json_int_t) d->size);
}

static int make(const char *type, const struct image_descriptor *config,
                const struct image_descriptor *layers, size_t n, char **ret) {
    auto_json json_t *list = json_array();
    for (size_t i = 0; i < n; i++)
        if (json_array_append_new(list, descriptor_json(&layers[i])) < 0) return -ENOMEM;
    auto_json json_t *doc = json_pack("{s:i, s:s, s:o, s:O}", "schemaVersion", 2, "mediaType", type,
                                      "config", descriptor_json(config), "layers", list);
    if (!doc) return -ENOMEM;
    *ret = image__json_text(doc);
    return *ret ? 0 : -ENOMEM;
}

int image__manifest_make(const struct image_descriptor *config,
                         const struct image_descriptor *layers, size_t n, char **ret) {
    return make(IMAGE_TYPE_MANIFEST, config, layers, n, ret);
}

/* Layers as they are, with what Docker calls them. It has no word for zstd. */
static int rename_layers(struct image_manifest *m) {
    static const char docker[] = "application/vnd.docker.image.rootfs.diff.tar";
    for (size_t i = 0; i < m->n_layers; i++) {
        char *type = m->layers[i].type;
        if (str_ends(type, "zstd")) return -ENOTSUP;
        (void) snprintf(type, sizeof m->layers[i].type, "%s%s", docker,
                        str_ends(type, "gzip") ? ".gzip" : "");
    }
    return 0;
}

int image__manifest_to_docker(const char *data, size_t n, char **ret, struct err *err) {
    struct image_manifest m = {0};
    int r = image__manifest_parse(data, n, "manifest", &m, err);
    if (r < 0) return r;
    (void) snprintf(m.config.type, sizeof m.config.type, "%s", IMAGE_TYPE_DOCKER_CONFIG);
    r = rename_layers(&m);
    if (r == 0) r = make(IMAGE_TYPE_DOCKER_MANIFEST, &m.config, m.layers, m.n_layers, ret);
    image__manifest_fini(&m);
    return r < 0 ? err_set(err, r, "cannot make a manifest") : 0;
}
