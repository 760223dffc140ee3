// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/archive/erofs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are written as they are");

enum {
    BLOCK = 4096,
    BLOCK_BITS = 12,
    SLOT = 32, /* an inode number is its offset in these units */
    SUPER_AT = 1024,
    MAGIC = (int) 0xe0f5e1e2,
    EXTENDED = 1, /* i_format: 64 bytes, data in whole blocks */
    CHUNK = 1 << 20,
    NAMES_BYTES = 64 << 10, /* extended attribute names */
};
constexpr uint64_t INODES_BYTES = UINT64_C(1) << 30;

struct super {
    uint32_t magic, checksum, compatible;
    uint8_t block_bits, slots;
    uint16_t root;
    uint64_t inodes, time;
    uint32_t time_ns, blocks, inodes_at, attributes_at;
    uint8_t uuid[16], name[16];
    uint32_t incompatible;
    uint8_t reserved[44];
};
static_assert(sizeof(struct super) == 128, "struct erofs_super_block");

struct inode {
    uint16_t format, attributes, mode, reserved;
    uint64_t size;
    uint32_t at; /* first block, or device */
    uint32_t number, uid, gid;
    uint64_t time;
    uint32_t time_ns, links;
    uint8_t reserved2[16];
};
static_assert(sizeof(struct inode) == 64, "struct erofs_inode_extended");

struct __attribute__((packed)) name { /* struct erofs_dirent; names follow the last one */
    uint64_t inode;
    uint16_t at;
    uint8_t type, reserved;
};

struct writer {
    int out;
    struct image_budget *budget;
    uint64_t blocks;   /* written so far */
    struct buf inodes; /* written last */
    uint32_t n;
    struct map links; /* hard links: "device:inode" -> number */
    char *chunk;
};

static struct inode *inode(const struct writer *w, uint64_t number) {
    return (struct inode *) (void *) (w->inodes.data + number * SLOT);
}

/* --- data --- */

static int write_at(struct writer *w, uint64_t at, const void *data, size_t n, struct err *err) {
    int r = image__budget_bytes(w->budget, n, err);
    if (r < 0) return r;
    r = fd_pwrite_all(w->out, data, n, at);
    return r < 0 ? err_set(err, r, "cannot write the disk of the image") : 0;
}

/* Reserves whole blocks for SIZE bytes. Returns their byte offset, and the block number in *RET. */
static uint64_t allocate_blocks(struct writer *w, uint64_t size, uint32_t *ret) {
    uint64_t at = w->blocks;
    *ret = (uint32_t) at;
    w->blocks += (size + BLOCK - 1) / BLOCK;
    return at * BLOCK;
}

static int write_inode_data(struct writer *w, uint64_t number, const void *data, size_t n,
                            struct err *err) {
    inode(w, number)->size = n;
    return write_at(w, allocate_blocks(w, n, &inode(w, number)->at), data, n, err);
}

static int copy_file_data(struct writer *w, uint64_t number, int fd, struct err *err) {
    uint64_t size = inode(w, number)->size, at = allocate_blocks(w, size, &inode(w, number)->at);
    for (uint64_t done = 0; done < size;) {
        ssize_t n = fd_read_full(fd, w->chunk, CHUNK);
        if (n < 0) return err_set(err, (int) n, "cannot read a file");
        if (n == 0) return err_say(err, -EIO, "a file shrank while it was copied");
        if ((uint64_t) n > size - done) n = (ssize_t) (size - done); /* the file has grown */
        int r = write_at(w, at + done, w->chunk, (size_t) n, err);
        if (r < 0) return r;
        done += (uint64_t) n;
    }
    return 0;
}

/* --- attributes --- */

/* Strips the prefix from *NAME and returns its EROFS index, or 0 if the attribute is not copied. */
static uint8_t strip_xattr_prefix(const char **name) {
    static const struct {
        const char *prefix;
        uint8_t kind;
    } kinds[] = {{"user.", 1},
                 {"system.posix_acl_access", 2},
                 {"system.posix_acl_default", 3},
                 {"security.", 6}};
    for (size_t i = 0; i < array_len(kinds); i++) {
        if (!str_starts(*name, kinds[i].prefix)) continue;
        *name += strlen(kinds[i].prefix);
        return kinds[i].kind;
    }
    return 0;
}

static int append_xattr(int fd, const char *full, struct buf *b, char *value) {
    static const char zeros[4];
    const char *name = full;
    uint8_t kind = strip_xattr_prefix(&name);
    if (!kind) return 0;
    ssize_t n = fgetxattr(fd, full, value, IMAGE_XATTR_BYTES_MAX - 1);
    if (n < 0) return -errno;
    const struct {
        uint8_t name_len, kind;
        uint16_t size;
    } head = {(uint8_t) strlen(name), kind, (uint16_t) n};
    buf_add(b, &head, sizeof head);
    buf_puts(b, name);
    buf_add(b, value, (size_t) n);
    return buf_add(b, zeros, -b->len % sizeof zeros);
}

/* The attributes follow a 12-byte header, which is zero because none are shared. */
static int read_xattrs(int fd, struct buf *b, struct err *err) {
    static const char head[12];
    auto_free char *names = mem_alloc(NAMES_BYTES + IMAGE_XATTR_BYTES_MAX);
    ssize_t n = names ? flistxattr(fd, names, NAMES_BYTES) : -1;
    int r = n < 0 ? (names ? -errno : -ENOMEM) : 0;
    if (r == -ENOTSUP || n == 0) return 0;
    if (r == 0) r = buf_add(b, head, sizeof head);
    for (const char *p = names; r == 0 && p < names + n; p += strlen(p) + 1)
        r = append_xattr(fd, p, b, names + NAMES_BYTES);
    if (b->len == sizeof head) buf_reset(b);
    return r < 0 ? err_set(err, r, "attributes of a file of the image") : 0;
}

/* --- inodes --- */

/* Extended attributes are read from FD, unless it is -1. Inodes are 64-byte aligned, so that none
 * spans two blocks. */
static int add_inode(struct writer *w, const struct stat *st, int fd, uint64_t *ret,
                     struct err *err) {
    static const char zeros[sizeof(struct inode)];
    struct buf attributes;
    buf_init(&attributes, IMAGE_XATTR_BYTES_MAX * 4);
    int r = image__budget_entry(w->budget, err);
    if (r == 0 && fd >= 0) r = read_xattrs(fd, &attributes, err);
    bool device = S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode);
    unsigned major = major(st->st_rdev), minor = minor(st->st_rdev);
    const struct inode i = {
        .format = EXTENDED,
        .attributes = (uint16_t) (attributes.len ? (attributes.len - 12) / 4 + 1 : 0),
        .mode = (uint16_t) st->st_mode,
        .size = S_ISREG(st->st_mode) ? (uint64_t) st->st_size : 0,
        .at = device ? (minor & 0xff) | major << 8 | (minor & ~0xffU) << 12 : 0,
        .number = ++w->n,
        .uid = st->st_uid,
        .gid = st->st_gid,
        .time = (uint64_t) st->st_mtim.tv_sec,
        .time_ns = (uint32_t) st->st_mtim.tv_nsec,
        .links = S_ISDIR(st->st_mode) ? 2 : 1,
    };
    if (r == 0) {
        buf_add(&w->inodes, zeros, -w->inodes.len % sizeof zeros);
        *ret = w->inodes.len / SLOT;
        buf_add(&w->inodes, &i, sizeof i);
        if (attributes.len) buf_add(&w->inodes, attributes.data, attributes.len);
        r = buf_error(&w->inodes);
        if (r < 0) err_set(err, r, "cannot build an image disk with %u files", w->n);
    }
    buf_fini(&attributes);
    return r;
}

static int add_symlink(struct writer *w, int dir, const char *name, const struct stat *st,
                       uint64_t *ret, struct err *err) {
    char target[IMAGE_PATH_BYTES_MAX + 1];
    ssize_t n = readlinkat(dir, name, target, sizeof target);
    if (n < 0 || n == sizeof target)
        return err_set(err, n < 0 ? -errno : -ENAMETOOLONG, "cannot read the link %s", name);
    int r = add_inode(w, st, -1, ret, err);
    return r < 0 ? r : write_inode_data(w, *ret, target, (size_t) n, err);
}

/* A file with several hard links is written once. */
static int add_file(struct writer *w, int dir, const char *name, const struct stat *st,
                    uint64_t *ret, struct err *err) {
    char key[48];
    snprintf(key, sizeof key, "%ju:%ju", (uintmax_t) st->st_dev, (uintmax_t) st->st_ino);
    *ret = st->st_nlink > 1 ? (uintptr_t) map_get(&w->links, key) : 0;
    if (*ret) {
        inode(w, *ret)->links++;
        return 0;
    }
    auto_fd int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open %s of the image", name);
    int r = add_inode(w, st, fd, ret, err);
    if (r == 0 && st->st_nlink > 1 && map_set(&w->links, key, (void *) (uintptr_t) *ret) < 0)
        r = err_set(err, -ENOMEM, "links");
    return r < 0 ? r : copy_file_data(w, *ret, fd, err);
}

/* --- directories --- */

struct entries {
    struct strv names; /* with "." and ".." */
    uint64_t *inodes;
    uint8_t *types;
};

/* Adds as many entries as fit in one block, starting at FROM. Returns the next index. */
static size_t append_dirent_block(const struct entries *e, size_t from, struct buf *b) {
    size_t used = 0, to = from;
    for (; to < e->names.n; to++) {
        size_t more = sizeof(struct name) + strlen(e->names.v[to]);
        if (used + more > BLOCK) break;
        used += more;
    }
    size_t at = (to - from) * sizeof(struct name);
    for (size_t i = from; i < to; i++) {
        const struct name n = {e->inodes[i], (uint16_t) at, e->types[i], 0};
        buf_add(b, &n, sizeof n);
        at += strlen(e->names.v[i]);
    }
    for (size_t i = from; i < to; i++) buf_puts(b, e->names.v[i]);
    return to;
}

static int write_directory_entries(struct writer *w, uint64_t number, const struct entries *e,
                                   struct err *err) {
    static const char zeros[BLOCK];
    struct buf b;
    buf_init(&b, INT32_MAX);
    for (size_t i = 0; i < e->names.n;) {
        buf_add(&b, zeros, -b.len % BLOCK);
        i = append_dirent_block(e, i, &b);
    }
    int r = buf_error(&b);
    r = r < 0 ? err_set(err, r, "cannot write a directory with %zu files to the image disk",
                        e->names.n)
              : write_inode_data(w, number, b.data, b.len, err);
    buf_fini(&b);
    return r;
}

static int read_sorted_dir_names(int fd, struct entries *ret, struct err *err) {
    DIR *d = fd_entries(fd);
    int r = d ? 0 : -errno;
    struct dirent *e;
    while (r == 0 && (errno = 0, e = readdir(d)) != NULL) r = strv_add(&ret->names, e->d_name);
    if (r == 0) r = -errno;
    if (d) closedir(d);
    strv_sort(&ret->names); /* the kernel uses binary search */
    ret->inodes = mem_array(ret->names.n + 1, sizeof *ret->inodes);
    ret->types = mem_array(ret->names.n + 1, sizeof *ret->types);
    if (r == 0 && (!ret->inodes || !ret->types)) r = -ENOMEM;
    return r < 0 ? err_set(err, r, "cannot read a directory of the image") : 0;
}

static uint8_t erofs_file_type(mode_t mode) {
    static const struct {
        mode_t mode;
        uint8_t type;
    } types[] = {{S_IFREG, 1}, {S_IFDIR, 2},  {S_IFCHR, 3}, {S_IFBLK, 4},
                 {S_IFIFO, 5}, {S_IFSOCK, 6}, {S_IFLNK, 7}};
    size_t i = 0;
    while (i + 1 < array_len(types) && types[i].mode != (mode & S_IFMT)) i++;
    return types[i].type;
}

static int add_directory(struct writer *w, int fd, uint64_t parent, int depth, uint64_t *ret,
                         struct err *err);

static int add_entry(struct writer *w, int dir, const char *name, uint64_t parent, int depth,
                     uint64_t *ret, uint8_t *ret_type, struct err *err) {
    struct stat st;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return err_set(err, -errno, "cannot stat %s in the image", name);
    *ret_type = erofs_file_type(st.st_mode);
    if (S_ISREG(st.st_mode)) return add_file(w, dir, name, &st, ret, err);
    if (S_ISLNK(st.st_mode)) return add_symlink(w, dir, name, &st, ret, err);
    if (!S_ISDIR(st.st_mode)) return add_inode(w, &st, -1, ret, err);
    auto_fd int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open %s of the image", name);
    inode(w, parent)->links++;
    return add_directory(w, fd, parent, depth + 1, ret, err);
}

/* PARENT is 0 for the root directory. */
static int add_directory(struct writer *w, int fd, uint64_t parent, int depth, uint64_t *ret,
                         struct err *err) {
    struct entries e = {{0}, NULL, NULL};
    struct stat st;
    if (depth > IMAGE_DEPTH_MAX) return err_say(err, -ELOOP, "directories are nested too deeply");
    if (fstat(fd, &st) < 0) return err_set(err, -errno, "cannot stat a directory of the image");
    if (!parent)
        st.st_mtim = (struct timespec){
            0}; /* the root's mtime is that of a mount, and differs on each node */
    int r = add_inode(w, &st, fd, ret, err);
    if (r == 0) r = read_sorted_dir_names(fd, &e, err);
    for (size_t i = 0; r == 0 && i < e.names.n; i++) {
        const char *name = e.names.v[i];
        bool above = str_eq(name, ".."), itself = str_eq(name, ".");
        e.inodes[i] = above && parent ? parent : *ret;
        e.types[i] = erofs_file_type(S_IFDIR);
        if (!above && !itself)
            r = add_entry(w, fd, name, *ret, depth, &e.inodes[i], &e.types[i], err);
    }
    if (r == 0) r = write_directory_entries(w, *ret, &e, err);
    strv_fini(&e.names);
    mem_free(e.inodes);
    mem_free(e.types);
    return r;
}

/* A root directory whose only entry is the file or directory FD. */
static int add_root_with_single_entry(struct writer *w, int fd, const char *name, uint64_t *ret,
                                      struct err *err) {
    struct stat st;
    uint64_t entry = 0;
    if (fstat(fd, &st) < 0) return err_set(err, -errno, "cannot stat the source");
    int r = add_inode(w, &(struct stat){.st_mode = S_IFDIR | 0755}, -1, ret, err);
    if (r < 0) return r;
    if (S_ISDIR(st.st_mode)) {
        inode(w, *ret)->links++;
        r = add_directory(w, fd, *ret, 1, &entry, err);
    } else {
        r = add_inode(w, &st, fd, &entry, err);
        if (r == 0) r = copy_file_data(w, entry, fd, err);
    }
    const char *const names[] = {".", "..", name};
    struct entries e = {.inodes = (uint64_t[]){*ret, *ret, entry},
                        .types = (uint8_t[]){erofs_file_type(S_IFDIR), erofs_file_type(S_IFDIR),
                                             erofs_file_type(st.st_mode)}};
    for (size_t i = 0; r == 0 && i < array_len(names); i++)
        if (strv_add(&e.names, names[i]) < 0) r = err_set(err, -ENOMEM, "cannot make a disk");
    if (r == 0) r = write_directory_entries(w, *ret, &e, err);
    strv_fini(&e.names);
    return r;
}

/* --- the disk --- */

static int write_metadata(struct writer *w, uint64_t root, struct err *err) {
    struct super s = {.magic = (uint32_t) MAGIC,
                      .block_bits = BLOCK_BITS,
                      .root = (uint16_t) root,
                      .inodes = w->n};
    uint64_t at = allocate_blocks(w, w->inodes.len, &s.inodes_at);
    if (w->blocks > UINT32_MAX)
        return err_say(err, -EFBIG, "the image is too large for a disk for a micro-VM");
    s.blocks = (uint32_t) w->blocks;
    int r = write_at(w, at, w->inodes.data, w->inodes.len, err);
    if (r == 0) r = write_at(w, SUPER_AT, &s, sizeof s, err);
    if (r == 0 && ftruncate(w->out, (off_t) (w->blocks * BLOCK)) < 0)
        r = err_set(err, -errno, "cannot write the disk of the image");
    return r;
}

static int write_disk(int source, const char *name, int out, struct image_budget *budget,
                      struct err *err) {
    static const char no_inode[sizeof(struct inode)]; /* readdir(3) would skip inode 0 */
    struct writer w = {.out = out, .budget = budget, .blocks = 1};
    uint64_t number = 0;
    buf_init(&w.inodes, INODES_BYTES);
    w.chunk = mem_alloc(CHUNK);
    int r = w.chunk ? buf_add(&w.inodes, no_inode, sizeof no_inode) : -ENOMEM;
    if (r < 0) err_set(err, r, "cannot make a disk from the image");
    if (r == 0)
        r = name ? add_root_with_single_entry(&w, source, name, &number, err)
                 : add_directory(&w, source, 0, 0, &number, err);
    if (r == 0) r = write_metadata(&w, number, err);
    buf_fini(&w.inodes);
    map_fini(&w.links);
    mem_free(w.chunk);
    return r;
}

int image__write_erofs(int root, int out, struct image_budget *budget, struct err *err) {
    return write_disk(root, NULL, out, budget, err);
}

int image__write_erofs_single_entry(int source, const char *name, int out,
                                    struct image_budget *budget, struct err *err) {
    ensure(strcmp(name, "..") > 0);
    return write_disk(source, name, out, budget, err);
}
