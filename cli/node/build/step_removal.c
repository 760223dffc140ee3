// SPDX-License-Identifier: Apache-2.0
#include "step_removal.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

enum { LIST_MAX = 256 << 20 };

/* The directories of containers/storage. Buildah can write to them, so no symlink is followed, and IDs are validated. */
struct store {
    int images, layers, contents, links;
};

static int open_dir(int parent, const char *name) {
    return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static const char *id_field(const json_t *record, const char *key) {
    const char *id = json_string_value(json_object_get(record, key));
    return id && strlen(id) == IMAGE_HEX_LEN && image_is_hex(id, IMAGE_HEX_LEN) ? id : NULL;
}

static json_t *read_list(int dir, const char *name) {
    auto_free char *text = NULL;
    return fd_read_file(dir, name, LIST_MAX, &text, NULL) < 0 ? NULL : json_loads(text, 0, NULL);
}

static int write_list(int dir, const char *name, const json_t *list) {
    auto_free char *text = need(json_dumps(list, JSON_COMPACT));
    return fd_replace_file(dir, name, text, strlen(text), 0600);
}

/* Appends the remaining images to KEPT. */
static int remove_images(const struct store *s, const struct map *steps, json_t *kept) {
    json_auto_t *images = read_list(s->images, "images.json");
    if (!json_is_array(images)) return -EBADMSG;

    for (size_t i = 0; i < json_array_size(images); i++) {
        json_t *image = json_array_get(images, i);
        const char *id = id_field(image, "id");
        if (!id) return -EBADMSG;

        if (!map_get(steps, id)) {
            ensure(json_array_append(kept, image) == 0);
            continue;
        }
        const int r = fd_remove_tree(s->images, id);
        if (r < 0) return r;
    }
    return write_list(s->images, "images.json", kept);
}

/* Fills RET with the LAYERS that none of IMAGES has, by ID. */
static void find_unused_layers(const json_t *layers, const json_t *images, struct map *ret) {
    for (size_t i = 0; i < json_array_size(layers); i++) {
        json_t *layer = json_array_get(layers, i);
        const char *id = id_field(layer, "id");
        if (id) ensure(map_set(ret, id, layer) == 0);
    }

    /* A chain ends at a base image's layer, or at one that an earlier chain has reached. */
    for (size_t i = 0; i < json_array_size(images); i++) {
        const char *id = id_field(json_array_get(images, i), "layer");
        while (id) id = id_field(map_del(ret, id), "parent");
    }
}

static int remove_layer_files(const struct store *s, const char *id) {
    auto_free char *tar_headers = need(mem_printf("%s.tar-split.gz", id));
    int r = fd_remove_tree(s->contents, id);
    if (r == 0) r = fd_remove_tree(s->layers, id);
    return r < 0 ? r : fd_remove_tree(s->layers, tar_headers);
}

static int remove_unused_layers(const struct store *s, const json_t *images) {
    json_auto_t *layers = read_list(s->layers, "layers.json"), *kept = need(json_array());
    if (!json_is_array(layers)) return -EBADMSG;
    struct map unused = {0};
    find_unused_layers(layers, images, &unused);

    int r = 0;
    for (size_t i = 0; r == 0 && i < json_array_size(layers); i++) {
        json_t *layer = json_array_get(layers, i);
        const char *id = id_field(layer, "id");
        if (id && map_get(&unused, id))
            r = remove_layer_files(s, id);
        else
            ensure(json_array_append(kept, layer) == 0);
    }
    map_fini(&unused);
    return r < 0 ? r : write_list(s->layers, "layers.json", kept);
}

/* Each layer has a short symlink, for the mount options. */
static void remove_links_of_removed_layers(const struct store *s) {
    auto_dir DIR *links = fd_entries(s->links);
    for (const struct dirent *e; links && (e = fd_next_entry(links)) != NULL;) {
        const bool dangles = faccessat(s->links, e->d_name, F_OK, 0) < 0 && errno == ENOENT;
        if (dangles) (void) unlinkat(s->links, e->d_name, 0); /* harmless if it stays */
    }
}

static int remove_steps(const char *path, const struct map *steps) {
    auto_fd int root = open_dir(AT_FDCWD, path);
    auto_fd int images = open_dir(root, "overlay-images");
    auto_fd int layers = open_dir(root, "overlay-layers");
    auto_fd int contents = open_dir(root, "overlay");
    auto_fd int links = open_dir(contents, "l");
    if (images < 0 || layers < 0 || links < 0) return -EBADMSG;
    const struct store s = {images, layers, contents, links};

    json_auto_t *kept_images = need(json_array());
    int r = remove_images(&s, steps, kept_images);
    if (r == 0) r = remove_unused_layers(&s, kept_images);
    if (r == 0) remove_links_of_removed_layers(&s);
    return r;
}

int step_removal_run(const char *cache, const char *build_dir, const struct map *steps,
                     struct err *err) {
    if (rename(cache, build_dir) < 0) return 0; /* there is no cache, or it stays as it is */
    if (remove_steps(build_dir, steps) == 0 && rename(build_dir, cache) == 0) return 0;

    const int r = fd_remove_tree(AT_FDCWD, build_dir);
    return r < 0 ? err_set(err, r, "cannot remove %s", build_dir) : 0;
}
