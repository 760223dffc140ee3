// SPDX-License-Identifier: Apache-2.0
#include "result.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "layer_blob.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { PREFIX_LEN = sizeof "sha256:" - 1 };

#define OCI "application/vnd.oci.image."

static const char layout[] = "{\"imageLayoutVersion\":\"1.0.0\"}";

int build_result_add_placeholders(const struct build_base *b, const char *dir, struct err *err) {
    size_t i;
    json_t *layer;
    int r = files_write_in_dir(dir, layout, sizeof layout - 1, err, "oci-layout");
    json_array_foreach(b->layers, i, layer) {
        const char *diff = json_string_value(json_object_get(layer, "diff-digest"));
        if (r == 0) r = files_write_in_dir(dir, "", 0, err, "blobs/sha256/%s", diff + PREFIX_LEN);
    }
    return r;
}

/* ---- layers that the store has ---- */

static const char *base_digest_in_history_entry(const json_t *step) {
    const char *by = json_string_value(json_object_get(step, "created_by"));
    return by && str_starts(by, BUILD_BASE_MARK) ? by + strlen(BUILD_BASE_MARK) : NULL;
}

/* The base image's digest from the last history mark, or NULL for FROM scratch. */
static const char *base_image_digest(const json_t *config) {
    const json_t *history = json_object_get(config, "history");
    for (size_t i = json_array_size(history); i-- > 0;) {
        const char *digest = base_digest_in_history_entry(json_array_get(history, i));
        if (digest) return digest;
    }
    return NULL;
}

/* Docker's types are refused by some registries, OCI's by none. */
static void set_oci_media_type(json_t *layer) {
    const char *type = json_string_value(json_object_get(layer, "mediaType"));
    const char *oci = !type                    ? OCI "layer.v1.tar"
                      : str_ends(type, "gzip") ? OCI "layer.v1.tar+gzip"
                      : str_ends(type, "zstd") ? OCI "layer.v1.tar+zstd"
                                               : OCI "layer.v1.tar";
    ensure(json_object_set_new(layer, "mediaType", json_string(oci)) == 0);
}

/* True if the blob is missing, or is the empty placeholder that Buildah was given. */
static bool is_blob_missing_or_empty(const char *dir, const char *digest) {
    auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", dir, digest + PREFIX_LEN));
    struct stat st;
    return stat(path, &st) < 0 || st.st_size == 0;
}

/* Copies the blob into the layout if the base image was pulled for a tenant. */
static int copy_blob_if_tenant_private(const struct build_base *b, const char *dir,
                                       const json_t *layer, struct err *err) {
    const char *digest = json_string_value(json_object_get(layer, "digest"));
    if (!digest || !build_base_is_private(b, digest)) return 0;
    auto_free char *own = need(mem_printf("%s/blobs/sha256/%s", b->images, digest + PREFIX_LEN));
    auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", dir, digest + PREFIX_LEN));
    auto_fd int from = open(own, O_RDONLY | O_CLOEXEC);
    auto_fd int to = from < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ssize_t n = to < 0 ? -1 : 1;
    while (n > 0) n = sendfile(to, from, NULL, 1 << 30);
    return n < 0 ? err_set(err, -errno, "cannot copy %s", own) : 0;
}

/* BASE is the base image's manifest, or NULL. Only it may supply the blobs of the base's layers. */
static int resolve_layer_descriptors(const struct build_base *b, const Orlop__ImageListAnswer *all,
                                     const json_t *base, const char *dir, const json_t *config,
                                     json_t *manifest, struct err *err) {
    const json_t *diffs = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
    json_t *layers = json_object_get(manifest, "layers");
    for (size_t i = 0; i < json_array_size(layers); i++) {
        json_t *layer = json_array_get(layers, i);
        const json_t *of_base = json_array_get(json_object_get(base, "layers"), i);
        const char *digest = json_string_value(json_object_get(layer, "digest")),
                   *diff = json_string_value(json_array_get(diffs, i));
        if (!build_base_is_digest(digest) || !build_base_is_digest(diff))
            return err_say(err, -EBADMSG, "Buildah's manifest is damaged");
        if (of_base || is_blob_missing_or_empty(dir, digest)) {
            layer =
                of_base ? need(json_deep_copy(of_base)) : layer_blob_find(b, all, dir, diff, err);
            if (!layer) return -ENOENT;
            ensure(json_array_set_new(layers, i, layer) == 0);
            int r = copy_blob_if_tenant_private(b, dir, layer, err);
            if (r < 0) return r;
        } else {
            layer_blob_record(b, diff, layer);
        }
        set_oci_media_type(layer);
    }
    return 0;
}

/* ---- the configuration ---- */

/* Replaces the descriptions of Buildah's steps, which follow the base's mark, with INSTRUCTIONS, and their
 * dates with CREATED unless that is NULL. */
static void rewrite_history(json_t *config, const json_t *instructions, json_t *created) {
    json_t *history = json_object_get(config, "history");
    size_t at = json_array_size(history);
    while (at && !base_digest_in_history_entry(json_array_get(history, at - 1))) at--;
    if (at) ensure(json_array_remove(history, --at) == 0);
    const size_t first = at;
    for (size_t i = 0; history && i < json_array_size(instructions); i++) {
        json_t *text = json_array_get(json_array_get(instructions, i), 0);
        json_int_t steps = json_integer_value(json_array_get(json_array_get(instructions, i), 1));
        if (!steps) {
            json_t *date =
                json_object_get(at ? json_array_get(history, at - 1) : config, "created");
            ensure(json_array_insert_new(history, at++,
                                         json_pack("{s:O*, s:O, s:b}", "created", date,
                                                   "created_by", text, "empty_layer", true)) == 0);
        }
        for (; steps && at < json_array_size(history); steps--)
            ensure(json_object_set(json_array_get(history, at++), "created_by", text) == 0);
    }
    for (size_t i = first; created && i < json_array_size(history); i++)
        ensure(json_object_set(json_array_get(history, i), "created", created) == 0);
}

static void apply_dockerfile_config(json_t *config, const json_t *image) {
    json_t *author = json_object_get(image, "author"), *created = json_object_get(image, "created");
    ensure(json_object_set(config, "config", json_object_get(image, "config")) == 0);
    if (author) ensure(json_object_set(config, "author", author) == 0);
    if (created) ensure(json_object_set(config, "created", created) == 0);
    (void) json_object_del(config, "container_config"); /* may be absent */
    rewrite_history(config, json_object_get(image, "history"), created);
}

/* ---- the layout ---- */

static json_t *read_blob(const char *dir, const char *digest, struct err *err) {
    auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", dir, digest + PREFIX_LEN));
    json_t *doc = json_load_file(path, 0, NULL);
    if (!doc) (void) err_say(err, -EBADMSG, "cannot read Buildah's output %s as JSON", path);
    return doc;
}

/* DOC becomes a blob of DIR; its digest and size go into DESCRIPTOR. */
static int put_blob(const char *dir, const json_t *doc, json_t *descriptor, struct err *err) {
    char hex[FILES_HEX];
    char *text = need(json_dumps(doc, JSON_COMPACT));
    size_t n = strlen(text);
    files_sha256(text, n, hex);
    int r = files_write_in_dir(dir, text, n, err, "blobs/sha256/%s", hex);
    mem_free(text);
    auto_free char *digest = need(mem_printf("sha256:%s", hex));
    ensure(json_object_set_new(descriptor, "digest", json_string(digest)) == 0);
    ensure(json_object_set_new(descriptor, "size", json_integer((json_int_t) n)) == 0);
    return r;
}

static json_t *read_oci_index(const char *dir, const char **ret_digest, struct err *err) {
    auto_free char *path = need(mem_printf("%s/index.json", dir));
    json_t *index = json_load_file(path, 0, NULL);
    const json_t *first = json_array_get(json_object_get(index, "manifests"), 0);
    *ret_digest = json_string_value(json_object_get(first, "digest"));
    if (*ret_digest && strlen(*ret_digest) == PREFIX_LEN + FILES_HEX - 1) return index;
    json_decref(index);
    (void) err_say(err, -EBADMSG, "Buildah wrote no image to %s", dir);
    return NULL;
}

/* Writes one entry per name, from which the importer tags the image. */
static int put_index(const char *dir, json_t *descriptor, const struct strv *names,
                     struct err *err) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < names->n; i++) {
        json_t *entry = need(json_deep_copy(descriptor));
        ensure(json_object_set_new(
                   entry, "annotations",
                   json_pack("{s:s}", "org.opencontainers.image.ref.name", names->v[i])) == 0);
        ensure(json_array_append_new(list, entry) == 0);
    }
    json_auto_t *index = need(json_pack("{s:i, s:o}", "schemaVersion", 2, "manifests", list));
    char *text = need(json_dumps(index, JSON_COMPACT));
    int r = files_write_in_dir(dir, text, strlen(text), err, "index.json");
    mem_free(text);
    return r;
}

static void remove_placeholder_blobs(const struct build_base *b, const char *dir) {
    size_t i;
    json_t *layer;
    json_array_foreach(b->layers, i, layer) {
        const char *diff = json_string_value(json_object_get(layer, "diff-digest"));
        auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", dir, diff + PREFIX_LEN));
        struct stat st;
        if (stat(path, &st) == 0 && st.st_size == 0) (void) unlink(path); /* no harm if it stays */
    }
}

int build_result_finish(const struct build_base *b, const Orlop__ImageListAnswer *all,
                        const char *dir, const json_t *image, const struct strv *names,
                        struct err *err) {
    const char *digest;
    json_auto_t *index = read_oci_index(dir, &digest, err);
    json_auto_t *manifest = index ? read_blob(dir, digest, err) : NULL;
    json_t *d = json_object_get(manifest, "config");
    digest = json_string_value(json_object_get(d, "digest"));
    json_auto_t *config = digest ? read_blob(dir, digest, err) : NULL;
    json_auto_t *entry = need(json_pack("{s:s}", "mediaType", OCI "manifest.v1+json"));
    const char *named = base_image_digest(config);
    json_t *base = named ? json_object_get(b->added, named) : NULL;
    int r = config ? 0 : -EBADMSG;
    if (manifest && !digest) r = err_say(err, -EBADMSG, "Buildah's manifest is damaged");
    if (named && !base) r = err_say(err, -EBADMSG, "Buildah used an unexpected base image");
    if (config) apply_dockerfile_config(config, image);
    if (r == 0) r = resolve_layer_descriptors(b, all, base, dir, config, manifest, err);
    if (r == 0) r = put_blob(dir, config, d, err);
    if (r == 0) {
        ensure(json_object_set_new(d, "mediaType", json_string(OCI "config.v1+json")) == 0);
        ensure(json_object_set_new(manifest, "mediaType", json_string(OCI "manifest.v1+json")) ==
               0);
        r = put_blob(dir, manifest, entry, err);
    }
    if (r == 0) r = put_index(dir, entry, names, err);
    if (r == 0) remove_placeholder_blobs(b, dir);
    return r;
}

/* ---- an earlier result ---- */

static const char *digest_in(const json_t *descriptor) {
    return json_string_value(json_object_get(descriptor, "digest"));
}

static bool is_reusable(const struct build_base *b, const char *digest) {
    return build_base_is_digest(digest) && build_base_is_public(b, digest);
}

/* Returns the document's size, or 0 on failure. */
static size_t copy_json_blob_to_layout(const struct build_base *b, const char *digest,
                                       const char *dir) {
    if (!is_reusable(b, digest)) return 0;
    auto_free char *path = need(mem_printf("%s/blobs/sha256/%s", b->images, digest + PREFIX_LEN)),
                   *text = NULL;
    size_t n;
    if (fd_read_file(AT_FDCWD, path, FILES_DOCUMENT_MAX, &text, &n) < 0) return 0;
    return files_write_in_dir(dir, text, n, NULL, "blobs/sha256/%s", digest + PREFIX_LEN) < 0 ? 0
                                                                                              : n;
}

bool build_result_reuse(const struct build_base *b, const char *digest, const char *dir,
                        const struct strv *names) {
    struct err err = {0};
    size_t size = copy_json_blob_to_layout(b, digest, dir);
    json_auto_t *manifest = size ? read_blob(dir, digest, &err) : NULL;
    if (!copy_json_blob_to_layout(b, digest_in(json_object_get(manifest, "config")), dir))
        return false;
    const json_t *layers = json_object_get(manifest, "layers");
    for (size_t i = 0; i < json_array_size(layers); i++)
        if (!is_reusable(b, digest_in(json_array_get(layers, i)))) return false;
    json_auto_t *entry = need(json_pack("{s:s, s:s, s:I}", "mediaType", OCI "manifest.v1+json",
                                        "digest", digest, "size", (json_int_t) size));
    return files_write_in_dir(dir, layout, sizeof layout - 1, &err, "oci-layout") == 0 &&
           put_index(dir, entry, names, &err) == 0;
}
