// SPDX-License-Identifier: Apache-2.0
#include "base.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "dockerfile.h"
#include "layer_mask.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"

enum { HEX_LEN = 64, LINK_LEN = 26, PREFIX_LEN = sizeof "sha256:" - 1 };

/* A fixed time, because Buildah's cache compares the base image's history. */
#define LONG_AGO "2020-01-01T00:00:00Z"

/* ---- layers ---- */

/* The ID that Buildah computes when it commits a step. With any other, it would copy the base's layers into its cache. */
static void layer_id(const char *parent, const char *diff, char ret[static HEX_LEN + 1]) {
    if (!*parent) {
        snprintf(ret, HEX_LEN + 1, "%s", diff + PREFIX_LEN);
        return;
    }
    auto_free char *text = need(mem_printf("%s+%s", parent, diff + PREFIX_LEN));
    files_sha256(text, strlen(text), ret);
}

/* A short link name, because overlayfs limits the length of its mount options. */
static void overlay_link_name(const char *id, char ret[static LINK_LEN + 1]) {
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    char sum[HEX_LEN + 1];
    files_sha256(id, strlen(id), sum);
    for (size_t i = 0; i < LINK_LEN; i++) {
        uint8_t byte;
        ensure(hex_decode(sum + 2 * i, 1, &byte) == 0);
        ret[i] = letters[byte % 32];
    }
    ret[LINK_LEN] = 0;
}

static int write_overlay_layer_entry(const struct build_base *b, const char *id, const char *diff,
                                     const char *below, struct err *err) {
    char link[LINK_LEN + 1], path[PATHS_FULL_MAX * 2], target[PATHS_FULL_MAX * 2];
    overlay_link_name(id, link);
    int r = files_write_in_dir(b->dir, link, strlen(link), err, "overlay/%s/link", id);
    if (r == 0 && *below)
        r = files_write_in_dir(b->dir, below, strlen(below), err, "overlay/%s/lower", id);
    if (r < 0) return r;
    snprintf(path, sizeof path, "%s/overlay/%s/diff", b->dir, id);
    snprintf(target, sizeof target, "%s/layers/%s", b->images, diff + PREFIX_LEN);
    if (symlink(target, path) < 0)
        return err_set(err, -errno, "cannot create the symlink %s", path);
    snprintf(path, sizeof path, "%s/overlay/l/%s", b->dir, link);
    snprintf(target, sizeof target, "../%s/diff", id);
    return symlink(target, path) < 0 ? err_set(err, -errno, "cannot create the symlink %s", path)
                                     : 0;
}

static bool is_in_layers(const json_t *layers, const char *id) {
    for (size_t i = 0; i < json_array_size(layers); i++) {
        const char *other = json_string_value(json_object_get(json_array_get(layers, i), "id"));
        if (other && str_eq(other, id)) return true;
    }
    return false;
}

static bool has_layer(const struct build_base *b, const char *id) {
    return is_in_layers(b->layers, id);
}

/* The directories below the next layer, bottom first. */
struct lower_dirs {
    struct strv ids, diffs;
};

static void lower_dirs_clear(struct lower_dirs *lower) {
    strv_fini(&lower->ids);
    strv_fini(&lower->diffs);
}

/* overlayfs refuses a directory that is given twice. The highest use of a layer hides all of the lower ones. */
static void lower_dirs_remove(struct lower_dirs *lower, const char *diff) {
    struct lower_dirs kept = {0};
    for (size_t i = 0; i < lower->ids.n; i++)
        if (!str_eq(lower->diffs.v[i], diff))
            ensure(strv_add(&kept.ids, lower->ids.v[i]) == 0 &&
                   strv_add(&kept.diffs, lower->diffs.v[i]) == 0);
    lower_dirs_clear(lower);
    *lower = kept;
}

static void lower_dirs_push(struct lower_dirs *lower, const char *id, const char *diff) {
    lower_dirs_remove(lower, diff);
    ensure(strv_add(&lower->ids, id) == 0 && strv_add(&lower->diffs, diff) == 0);
}

/* "l/NEAREST:l/NEXT" */
static char *lower_dirs_format(const struct lower_dirs *lower) {
    char link[LINK_LEN + 1], *text = need(mem_zalloc(lower->ids.n * (LINK_LEN + 3) + 1)),
                             *end = text;
    for (size_t i = lower->ids.n; i-- > 0;) {
        overlay_link_name(lower->ids.v[i], link);
        end += snprintf(end, LINK_LEN + 4, "l/%s%s", link, i ? ":" : "");
    }
    return text;
}

/* Puts the mask of the layer ID, if it has one, on top of LOWER. */
static int push_mask(const struct build_base *b, const char *id, const char *diff,
                     struct lower_dirs *lower, struct err *err) {
    auto_free char *mask_id = need(mem_printf("%s" LAYER_MASK_SUFFIX, id));
    auto_free char *mask_diff = need(mem_printf("%s" LAYER_MASK_SUFFIX, diff));
    auto_free char *path = need(mem_printf("%s/layers/%s", b->images, mask_diff + PREFIX_LEN));
    if (!lower->ids.n || access(path, F_OK) < 0) return 0;

    lower_dirs_push(lower, mask_id, mask_diff);
    return has_layer(b, id) ? 0 : write_overlay_layer_entry(b, mask_id, mask_diff, "", err);
}

/* Registers IMAGE's layers. RET is the top layer's ID, or "" if a layer is not on this node. */
static int register_image_layers(struct build_base *b, const Orlop__ImageInfo *image,
                                 char ret[static HEX_LEN + 1], struct err *err) {
    char parent[HEX_LEN + 1] = "", id[HEX_LEN + 1], path[PATHS_FULL_MAX * 2];
    struct lower_dirs lower = {0};
    int r = 0;
    *ret = 0;
    for (size_t i = 0; r == 0 && i < image->n_layers; i++) {
        const char *diff = image->layers[i];
        snprintf(path, sizeof path, "%s/layers/%s", b->images, diff + PREFIX_LEN);
        if (access(path, F_OK) < 0) goto out;
        layer_id(parent, diff, id);
        /* overlayfs does not honour an opaque root. */
        if (layer_mask_has_opaque_root(path)) lower_dirs_clear(&lower);
        lower_dirs_remove(&lower, diff);
        r = push_mask(b, id, diff, &lower, err);
        if (r == 0 && !has_layer(b, id)) {
            auto_free char *below = lower_dirs_format(&lower);
            r = write_overlay_layer_entry(b, id, diff, below, err);
            json_t *layer = need(json_pack("{s:s, s:s, s:s, s:i}", "id", id, "created", LONG_AGO,
                                           "diff-digest", diff, "diff-size", 1));
            if (*parent) ensure(json_object_set_new(layer, "parent", json_string(parent)) == 0);
            ensure(json_array_append_new(b->layers, layer) == 0);
        }
        lower_dirs_push(&lower, id, diff);
        memcpy(parent, id, sizeof parent);
    }
    memcpy(ret, parent, sizeof parent);
out:
    lower_dirs_clear(&lower);
    return r;
}

/* ---- documents ---- */

static int write_store_json(const struct build_base *b, const json_t *doc, const char *name,
                            struct err *err) {
    char *text = need(json_dumps(doc, JSON_COMPACT));
    int r = files_write_in_dir(b->dir, text, strlen(text), err, "%s", name);
    mem_free(text);
    return r;
}

json_t *build_base_read_json_blob(const struct build_base *b, const char *digest, struct err *err) {
    char path[PATHS_FULL_MAX * 2];
    auto_free char *text = NULL;
    size_t n;
    snprintf(path, sizeof path, "%s/blobs/sha256/%s", b->images, digest + PREFIX_LEN);
    int r = fd_read_file(AT_FDCWD, path, FILES_DOCUMENT_MAX, &text, &n);
    json_t *doc = r == 0 ? json_loadb(text, n, 0, NULL) : NULL;
    if (!doc) (void) err_set(err, r < 0 ? r : -EBADMSG, "cannot read %s", path);
    return doc;
}

/* containers/storage needs one history entry per layer, which not every image has. Volumes are
 * removed here and restored in the result, because Buildah discards what RUN writes to them. */
static void fix_history_and_drop_volumes(json_t *config, size_t n_layers) {
    size_t i, n = 0;
    json_t *step, *history = json_object_get(config, "history");
    json_array_foreach(history, i, step) n += !json_is_true(json_object_get(step, "empty_layer"));
    if (n != n_layers) {
        history = need(json_array());
        for (i = 0; i < n_layers; i++)
            ensure(json_array_append_new(history, json_pack("{s:s}", "created", LONG_AGO)) == 0);
        ensure(json_object_set_new(config, "history", history) == 0);
    }
    (void) json_object_del(json_object_get(config, "config"), "Volumes"); /* may be absent */
}

/* Prevents cache poisoning. Buildah identifies a base by its layers and history, which an image
 * with different ENV, SHELL or ONBUILD can copy, so DIGEST is appended to the history. "history" is
 * moved to the end, because the last of several keys that differ only in case wins. */
static void append_digest_to_history(json_t *config, const char *digest) {
    json_t *history = json_incref(json_object_get(config, "history"));
    json_t *mark = json_pack("{s:s, s:s+, s:b}", "created", LONG_AGO, "created_by", BUILD_BASE_MARK,
                             digest, "empty_layer", true);
    ensure(json_array_append_new(history, mark) == 0);
    ensure(json_object_del(config, "history") == 0);
    ensure(json_object_set_new(config, "history", history) == 0);
}

static int check_onbuild_triggers(const json_t *triggers, const char *name, struct err *err) {
    const json_t *one;
    size_t i;
    json_array_foreach(triggers, i, one) {
        const char *s = json_string_value(one);
        if (s && !dockerfile_is_safe_trigger(s))
            return err_say(err, -EPERM, "image %s: 'ONBUILD %.100s' is not supported", name, s);
    }
    return 0;
}

/* The translator (dockerfile.h) runs ONBUILD triggers itself. Buildah's keys are
 * case-insensitive. */
static int remove_onbuild_triggers(json_t *config, const char *name, struct err *err) {
    const char *outer, *key;
    json_t *part, *value;
    int r = 0;
    json_object_foreach(config, outer, part) {
        json_object_foreach(part, key, value) {
            if (r < 0 || strcasecmp(key, "OnBuild") != 0) continue;
            r = check_onbuild_triggers(value, name, err);
            (void) json_array_clear(value); /* fails for null */
        }
    }
    return r;
}

/* Other keys could make Buildah parse it as a schema 1 manifest, which embeds a configuration. */
static void remove_unknown_manifest_keys(json_t *manifest) {
    const char *key;
    json_t *value;
    void *next;
    json_object_foreach_safe(manifest, next, key, value) {
        if (!str_eq(key, "schemaVersion") && !str_eq(key, "mediaType") && !str_eq(key, "config") &&
            !str_eq(key, "layers") && !str_eq(key, "annotations"))
            ensure(json_object_del(manifest, key) == 0);
    }
}

static json_t *make_storage_image_entry(const char *id, const char *name, const char *layer,
                                        const char *manifest, const char *config) {
    char sum[HEX_LEN + 1];
    auto_free char *key = need(mem_printf("sha256:%s", id));
    files_sha256(manifest, strlen(manifest), sum);
    auto_free char *digest = need(mem_printf("sha256:%s", sum));
    return need(json_pack("{s:s, s:s, s:[s], s:s, s:s, s:s, s:[s,s], s:{s:I, s:I}, s:{s:s, s:s}}",
                          "id", id, "digest", digest, "names", name, "layer", layer, "metadata",
                          "{}", "created", LONG_AGO, "big-data-names", "manifest", key,
                          "big-data-sizes", "manifest", (json_int_t) strlen(manifest), key,
                          (json_int_t) strlen(config), "big-data-digests", "manifest", digest, key,
                          key));
}

/* containers/storage encodes a key that is not a plain file name as "=" plus its base64. */
static int write_image_config(const struct build_base *b, const char *id, const char *config,
                              struct err *err) {
    auto_free char *key = need(mem_printf("sha256:%s", id));
    auto_free char *name = need(base64_of_text(key));
    return files_write_in_dir(b->dir, config, strlen(config), err, "overlay-images/%s/=%s", id,
                              name);
}

static int register_image(struct build_base *b, json_t *manifest, json_t *config, const char *name,
                          const char *layer, struct err *err) {
    char id[HEX_LEN + 1];
    char *text = need(json_dumps(config, JSON_COMPACT));
    files_sha256(text, strlen(text), id);
    auto_free char *digest = need(mem_printf("sha256:%s", id));
    json_t *d = json_object_get(manifest, "config");
    ensure(json_object_set_new(d, "digest", json_string(digest)) == 0);
    ensure(json_object_set_new(d, "size", json_integer((json_int_t) strlen(text))) == 0);
    char *m = need(json_dumps(manifest, JSON_COMPACT));
    int r = files_write_in_dir(b->dir, m, strlen(m), err, "overlay-images/%s/manifest", id);
    if (r == 0) r = write_image_config(b, id, text, err);
    /* All names of an image share one entry. */
    size_t i;
    json_t *other, *same = NULL, *entry = make_storage_image_entry(id, name, layer, m, text);
    json_array_foreach(b->list, i,
                       other) if (str_eq(json_string_value(json_object_get(other, "id")), id))
        same = other;
    if (same) {
        json_t *names = json_object_get(same, "names");
        ensure(json_array_append_new(names, json_string(name)) == 0);
        json_decref(entry);
    } else {
        ensure(json_array_append_new(b->list, entry) == 0);
    }
    mem_free(m);
    mem_free(text);
    return r;
}

/* ImageInfo also omits layers that the caller may not use, so the manifest decides. */
static bool has_no_layers(const struct build_base *b, const char *digest) {
    struct err err = {0};
    if (!build_base_is_digest(digest) || !build_base_is_public(b, digest)) return false;
    json_auto_t *manifest = build_base_read_json_blob(b, digest, &err);
    const json_t *layers = json_object_get(manifest, "layers");
    return json_is_array(layers) && !json_array_size(layers);
}

int build_base_add(struct build_base *b, const Orlop__ImageInfo *image, const char *name,
                   struct err *err) {
    char layer[HEX_LEN + 1];
    int r = register_image_layers(b, image, layer, err);
    if (r == 0 && !*layer && !has_no_layers(b, image->digest))
        r = err_say(err, -ENOENT, "image %s is not on this node", name);
    json_t *manifest = r == 0 ? build_base_read_json_blob(b, image->digest, err) : NULL;
    const char *digest =
        json_string_value(json_object_get(json_object_get(manifest, "config"), "digest"));
    json_t *config = digest ? build_base_read_json_blob(b, digest, err) : NULL;
    if (config) {
        ensure(json_object_set_new(b->added, image->digest, json_deep_copy(manifest)) == 0);
        fix_history_and_drop_volumes(config, image->n_layers);
        append_digest_to_history(config, image->digest);
        remove_unknown_manifest_keys(manifest);
        r = remove_onbuild_triggers(config, name, err);
        if (r == 0) r = register_image(b, manifest, config, name, layer, err);
    } else if (r == 0) {
        r = -EBADMSG;
    }
    json_decref(config);
    json_decref(manifest);
    /* A pull may have added layers. */
    if (r == 0) r = write_store_json(b, b->layers, "overlay-layers/layers.json", err);
    return r == 0 ? write_store_json(b, b->list, "overlay-images/images.json", err) : r;
}

/* Returns 1 for a private blob, 0 for a public one, or -ENOENT. */
static int blob_privacy(const struct build_base *b, const char *digest) {
    char path[PATHS_FULL_MAX * 2];
    if (!str_starts(digest, "sha256:")) return -ENOENT;
    snprintf(path, sizeof path, "%s/blobs/sha256/%s", b->images, digest + PREFIX_LEN);
    if (getxattr(path, IMAGE_PRIVATE_XATTR, NULL, 0) >= 0) return 1;
    return errno == ENOENT ? -ENOENT : 0;
}

bool build_base_is_private(const struct build_base *b, const char *digest) {
    return blob_privacy(b, digest) == 1;
}

bool build_base_is_public(const struct build_base *b, const char *digest) {
    return blob_privacy(b, digest) == 0;
}

bool build_base_is_digest(const char *text) {
    char hex[IMAGE_HEX_MAX];
    return text && str_starts(text, "sha256:") && image_digest_parse(text, hex, NULL) == 0;
}

static json_t *read_json_blob_if_present(const struct build_base *b, const char *digest) {
    struct err err = {0};
    return build_base_is_digest(digest) ? build_base_read_json_blob(b, digest, &err) : NULL;
}

json_t *build_base_config(const struct build_base *b, const char *digest) {
    json_auto_t *manifest = read_json_blob_if_present(b, digest);
    json_t *config = read_json_blob_if_present(
        b, json_string_value(json_object_get(json_object_get(manifest, "config"), "digest")));
    return config;
}

void build_base_read_layers(const struct build_base *b, Orlop__ImageInfo *image, struct arena *a) {
    json_auto_t *config = build_base_config(b, image->digest);
    const json_t *diffs = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
    size_t n = json_array_size(diffs), i = 0;
    image->layers = need(arena_alloc(a, (n + 1) * sizeof *image->layers));
    for (const char *diff; build_base_is_digest(diff = json_string_value(json_array_get(diffs, i)));
         i++)
        image->layers[i] = need(arena_strdup(a, diff));
    image->n_layers = i == n ? n : 0;
}

void build_base_sanitize_image_list(const struct build_base *b, Orlop__ImageListAnswer *all,
                                    struct arena *a) {
    for (size_t i = 0; i < all->n_images; i++) {
        Orlop__ImageInfo *m = all->images[i];
        m->n_names = 0;
        if (m->n_layers || blob_privacy(b, m->digest) == 0) build_base_read_layers(b, m, a);
    }
}

int build_base_open(struct build_base *b, const Orlop__ImageListAnswer *all, struct err *err) {
    char layer[HEX_LEN + 1];
    b->layers = need(json_array());
    b->list = need(json_array());
    b->added = need(json_object());
    int r = files_write_in_dir(b->dir, "", 0, err, "overlay-layers/layers.lock");
    if (r == 0) r = files_write_in_dir(b->dir, "", 0, err, "overlay-images/images.lock");
    auto_free char *links = need(mem_printf("%s/overlay/l", b->dir));
    if (r == 0 && (r = fd_mkdirs(AT_FDCWD, links, 0700)) < 0)
        (void) err_set(err, r, "cannot create %s", links);
    for (size_t i = 0; r == 0 && i < all->n_images; i++)
        if (blob_privacy(b, all->images[i]->digest) == 0)
            r = register_image_layers(b, all->images[i], layer, err);
    if (r == 0) r = write_store_json(b, b->layers, "overlay-layers/layers.json", err);
    if (r == 0) r = write_store_json(b, b->list, "overlay-images/images.json", err);
    return r;
}

void build_base_close(struct build_base *b) {
    json_decref(b->layers);
    json_decref(b->list);
    json_decref(b->added);
    b->layers = b->list = b->added = NULL;
}

/* Whether a record of RECORDS has a KEY that names a layer that is neither in OWN nor in the base. */
static bool refers_to_lost_layer(const struct build_base *b, const json_t *own,
                                 const json_t *records, const char *key) {
    for (size_t i = 0; i < json_array_size(records); i++) {
        const char *id = json_string_value(json_object_get(json_array_get(records, i), key));
        if (!str_empty(id) && !is_in_layers(b->layers, id) && !is_in_layers(own, id)) return true;
    }
    return false;
}

bool build_base_cache_has_lost_layers(const struct build_base *b, const char *root) {
    auto_free char *layers_path = need(mem_printf("%s/overlay-layers/layers.json", root));
    auto_free char *images_path = need(mem_printf("%s/overlay-images/images.json", root));
    json_auto_t *layers = json_load_file(layers_path, 0, NULL),
                *images = json_load_file(images_path, 0, NULL);
    return refers_to_lost_layer(b, layers, layers, "parent") ||
           refers_to_lost_layer(b, layers, images, "layer");
}
