// SPDX-License-Identifier: Apache-2.0
#include "cpio.h"

#include <string.h>
#include <sys/stat.h>

struct entry {
    const char *name;
    unsigned mode, major, minor;
    const void *data;
    size_t size;
};

static void pad(struct buf *b) {
    static const char zeros[4];
    (void) buf_add(b, zeros, -b->len & 3); /* the error stays in the buffer */
}

static void add_entry(struct buf *b, const struct entry *e) {
    unsigned size = (unsigned) e->size, name_size = (unsigned) strlen(e->name) + 1;
    unsigned links = S_ISDIR(e->mode) ? 2 : 1;
    /* magic, inode, mode, uid, gid, nlink, mtime, size, dev, rdev, name size, checksum */
    (void) buf_printf(b, "070701%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x%08x", 0u, e->mode,
                      0u, 0u, links, 0u, size, 0u, 0u, e->major, e->minor, name_size, 0u);
    (void) buf_add(b, e->name, name_size);
    pad(b);
    if (e->size) (void) buf_add(b, e->data, e->size);
    pad(b);
}

void cpio_add_dir(struct buf *b, const char *name) {
    add_entry(b, &(struct entry){.name = name, .mode = S_IFDIR | 0755});
}

void cpio_add_file(struct buf *b, const char *name, unsigned mode, const void *data, size_t n) {
    add_entry(b, &(struct entry){.name = name, .mode = S_IFREG | mode, .data = data, .size = n});
}

void cpio_add_device(struct buf *b, const char *name, unsigned mode, unsigned major,
                     unsigned minor) {
    add_entry(
        b, &(struct entry){.name = name, .mode = S_IFCHR | mode, .major = major, .minor = minor});
}

void cpio_end(struct buf *b) {
    add_entry(b, &(struct entry){.name = "TRAILER!!!"});
}
