// SPDX-License-Identifier: Apache-2.0
#include "shown_images.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "layer_mask.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/linux/userns.h"

enum { PREFIX_LEN = sizeof "sha256:" - 1 };

static int write_list(const struct shown_images *s, struct err *err) {
    auto_free char *path = need(mem_printf("%s/" SHOWN_IMAGES_LIST, s->directory));
    struct buf text;
    buf_init(&text, FILES_DOCUMENT_MAX);
    for (size_t i = 0; i < s->digests.n; i++) buf_printf(&text, "%s\n", s->digests.v[i]);
    const int r = fd_replace_file(AT_FDCWD, path, buf_str(&text), text.len, 0644);
    buf_fini(&text);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

int shown_images_open(struct shown_images *s, const struct paths *node, const char *directory,
                      int userns, struct err *err) {
    *s = (struct shown_images){.userns = userns};
    paths_state(node, "images", s->store.images);
    paths_state(node, "build/made/masks", s->store.made);
    snprintf(s->directory, sizeof s->directory, "%s", directory);

    auto_free char *blobs = need(mem_printf("%s/blobs/sha256", directory));
    auto_free char *layers = need(mem_printf("%s/layers", directory));
    int r = sys_mount("images", directory, "tmpfs", MS_NOSUID | MS_NODEV,
                      "size=16m,nr_inodes=200k,mode=755");
    if (r == 0) r = sys_mount(NULL, directory, NULL, MS_SHARED, NULL);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, blobs, 0755);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, layers, 0755);
    return r < 0 ? err_set(err, r, "cannot create %s", directory) : write_list(s, err);
}

/* Returns 1 if it has mounted FROM, and 0 if that is missing or was mounted before. */
static int mount_once(const struct shown_images *s, const char *from, const char *to,
                      struct err *err) {
    static const struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NODEV};
    struct stat st;
    if (access(to, F_OK) == 0) return 0;
    auto_fd int tree = sys_open_tree(AT_FDCWD, from, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree == -ENOENT) return 0;
    if (tree < 0 || fstat(tree, &st) < 0)
        return err_set(err, tree < 0 ? tree : -errno, "cannot open %s", from);

    int r = userns_idmap_mount(tree, s->userns, err);
    if (r < 0) return r;
    r = sys_mount_setattr(tree, "", AT_EMPTY_PATH, &read_only);
    if (r == 0 && (S_ISDIR(st.st_mode) ? mkdir(to, 0755) : mknod(to, S_IFREG, 0)) < 0) r = -errno;
    if (r == 0) r = sys_move_mount(tree, "", AT_FDCWD, to, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount %s", from) : 1;
}

static int show_blob(const struct shown_images *s, const char *digest, struct err *err) {
    if (!build_base_is_digest(digest) || !build_base_is_public(&s->store, digest)) return 0;
    auto_free char *from =
        need(mem_printf("%s/blobs/sha256/%s", s->store.images, digest + PREFIX_LEN));
    auto_free char *to = need(mem_printf("%s/blobs/sha256/%s", s->directory, digest + PREFIX_LEN));
    const int r = mount_once(s, from, to, err);
    return r < 0 ? r : 0;
}

static int show_layer(const struct shown_images *s, const char *diff, struct err *err) {
    if (!build_base_is_digest(diff)) return 0;
    auto_free char *from = need(mem_printf("%s/layers/%s", s->store.images, diff + PREFIX_LEN));
    auto_free char *to = need(mem_printf("%s/layers/%s", s->directory, diff + PREFIX_LEN));
    const int r = mount_once(s, from, to, err);
    return r <= 0 ? r : layer_mask_create(from, to, s->store.made, err);
}

static const char *digest_in(const json_t *descriptor) {
    return json_string_value(json_object_get(descriptor, "digest"));
}

static int show_image(const struct shown_images *s, const char *digest, struct err *err) {
    json_auto_t *config =
        build_base_is_public(&s->store, digest) ? build_base_config(&s->store, digest) : NULL;
    json_auto_t *manifest = config ? build_base_read_json_blob(&s->store, digest, NULL) : NULL;
    if (!manifest) return err_say(err, -ENOENT, "it is not on this node");

    const json_t *blobs = json_object_get(manifest, "layers");
    const json_t *diffs = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
    int r = show_blob(s, digest, err);
    if (r == 0) r = show_blob(s, digest_in(json_object_get(manifest, "config")), err);
    for (size_t i = 0; r == 0 && i < json_array_size(blobs); i++)
        r = show_blob(s, digest_in(json_array_get(blobs, i)), err);
    for (size_t i = 0; r == 0 && i < json_array_size(diffs); i++)
        r = show_layer(s, json_string_value(json_array_get(diffs, i)), err);
    return r;
}

static void move_to_end(struct strv *list, const char *text) {
    for (size_t i = 0; i + 1 < list->n; i++) {
        if (!str_eq(list->v[i], text)) continue;
        const char *found = list->v[i];
        list->v[i] = list->v[i + 1];
        list->v[i + 1] = found;
    }
}

int shown_images_add(struct shown_images *s, const char *digest, struct err *err) {
    if (strv_has(&s->digests, digest)) {
        move_to_end(&s->digests, digest);
        return 0;
    }

    const int r = show_image(s, digest, err);
    if (r < 0) return r;
    ensure(strv_add(&s->digests, digest) == 0);
    return write_list(s, err);
}

void shown_images_fini(struct shown_images *s) {
    strv_fini(&s->digests);
}
