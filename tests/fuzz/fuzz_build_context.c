// SPDX-License-Identifier: Apache-2.0
/* The listings, files and link targets of a build context, as a client sends them for two builds. Each chunk follows a byte
 * with its length. The builder changes nothing outside its copy of the context. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/node/build/mirror.h"
#include "scratch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
typeof(symlink) __real_symlink, __wrap_symlink;

static const char *link_target;

/* Every link points to one directory, so following a link is both detected and harmless. */
int __wrap_symlink(const char *target, const char *path) {
    return __real_symlink(*target ? link_target : target, path);
}

static int request_objects(void *, const uint8_t *hashes, size_t n) {
    ensure(hashes && n);
    return 0;
}

static int read_chunk(void *ctx, ProtobufCBinaryData *ret) {
    ProtobufCBinaryData *rest = ctx;
    if (!rest->len || rest->data[0] >= rest->len) return -EPIPE;
    *ret = (ProtobufCBinaryData){rest->data[0], rest->data + 1};
    rest->data += ret->len + 1;
    rest->len -= ret->len + 1;
    return 0;
}

static void remove_unchanged(const char *dir) {
    struct stat st;
    ensure(stat(dir, &st) == 0 && st.st_mode == (S_IFDIR | 0700) && rmdir(dir) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *outside = scratch_path("outside"), *parent = scratch_path("parent");
    ProtobufCBinaryData rest = {size, (uint8_t *) (uintptr_t) data};
    const struct mirror_source source = {request_objects, read_chunk, &rest};
    link_target = outside;
    ensure(mkdir(outside, 0700) == 0 && mkdir(parent, 0700) == 0);
    auto_free char *copy = scratch_path("parent/copy");
    for (uint8_t build = 0; build < 2; build++) {
        const uint8_t root[FILE_TREE_HASH] = {build};
        struct err err = {0};
        ensure(mirror_update(copy, root, &source, &err) == 0 || *err.text);
    }
    ensure(fd_remove_tree(AT_FDCWD, copy) == 0);
    remove_unchanged(outside);
    remove_unchanged(parent);
    return 0;
}
