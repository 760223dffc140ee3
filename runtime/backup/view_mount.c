// SPDX-License-Identifier: Apache-2.0
/* The protocol is described in fuse(4). */
#include "runtime/backup/view_mount.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { VIEW_REPLY_MAX = 1 << 20, VIEW_CACHE_S = 86400, VIEW_PROTOCOL_MINOR = 28 };

struct view_request {
    struct fuse_in_header header;
    union {
        struct fuse_read_in read;
        char name[FUSE_MIN_READ_BUFFER];
    };
};

static int create_detached_fuse_mount(int device) {
    char number[16];
    snprintf(number, sizeof number, "%d", device);
    const char *const options[][2] = {
        {"fd", number}, {"rootmode", "40000"}, {"user_id", "0"}, {"group_id", "0"}};
    auto_fd int fs = sys_fsopen("fuse", FSOPEN_CLOEXEC);
    int r = fs;
    for (size_t i = 0; r >= 0 && i < array_len(options); i++)
        r = sys_fsconfig(fs, FSCONFIG_SET_STRING, options[i][0], options[i][1], 0);
    if (r >= 0) r = sys_fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r < 0) return r;
    return sys_fsmount(fs, FSMOUNT_CLOEXEC,
                       MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                           MOUNT_ATTR_NOEXEC);
}

int view_mount_init(struct view_mount *m, struct tree_view *view, struct err *err) {
    *m = (struct view_mount){.root = -1, .view = view, .reply = mem_alloc(VIEW_REPLY_MAX)};
    m->device = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (m->device < 0)
        return err_set(err, -errno, "backups need the kernel's fuse module: cannot open /dev/fuse");
    int r = m->reply ? create_detached_fuse_mount(m->device) : -ENOMEM;
    if (r < 0) return err_set(err, r, "cannot mount a FUSE file system");
    m->root = r;
    return 0;
}

void view_mount_fini(struct view_mount *m) {
    fd_close(&m->device);
    fd_close(&m->root);
    mem_free(steal_ptr(&m->reply));
}

static struct fuse_attr attributes_of(const struct view_mount *m, uint64_t node) {
    const struct stat st = tree_view_stat(m->view, node);
    return (struct fuse_attr){.ino = st.st_ino,
                              .size = (uint64_t) st.st_size,
                              .mtime = (uint64_t) st.st_mtim.tv_sec,
                              .mtimensec = (uint32_t) st.st_mtim.tv_nsec,
                              .ctime = (uint64_t) st.st_ctim.tv_sec,
                              .ctimensec = (uint32_t) st.st_ctim.tv_nsec,
                              .mode = st.st_mode,
                              .nlink = (uint32_t) st.st_nlink,
                              .uid = st.st_uid,
                              .gid = st.st_gid};
}

static ssize_t set_reply(struct view_mount *m, const void *data, size_t len) {
    if (len > VIEW_REPLY_MAX) return -EIO;
    memcpy(m->reply, data, len);
    return (ssize_t) len;
}

static ssize_t reply_lookup(struct view_mount *m, uint64_t dir, const char *name) {
    struct fuse_entry_out out = {.nodeid = tree_view_lookup(m->view, dir, name),
                                 .entry_valid = VIEW_CACHE_S,
                                 .attr_valid = VIEW_CACHE_S};
    if (!out.nodeid) return -ENOENT;
    out.attr = attributes_of(m, out.nodeid);
    return set_reply(m, &out, sizeof out);
}

static ssize_t reply_readdir(struct view_mount *m, uint64_t dir, uint64_t position, size_t size) {
    const char *name;
    size_t len = 0;
    for (uint64_t node; (node = tree_view_readdir(m->view, dir, &position, &name));) {
        const struct fuse_dirent e = {
            .ino = node, .off = position, .namelen = (uint32_t) strlen(name)};
        if (len + FUSE_DIRENT_SIZE(&e) > size) break;
        memset(m->reply + len, 0, FUSE_DIRENT_SIZE(&e));
        memcpy(m->reply + len, &e, FUSE_NAME_OFFSET);
        memcpy(m->reply + len + FUSE_NAME_OFFSET, name, e.namelen);
        len += FUSE_DIRENT_SIZE(&e);
    }
    return (ssize_t) len;
}

/* Returns the length of the reply, or a negative errno for the reader. */
static ssize_t build_fuse_reply(struct view_mount *m, const struct view_request *q,
                                struct err *err) {
    uint64_t node = q->header.nodeid;
    switch (q->header.opcode) {
    case FUSE_INIT: {
        const struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
                                          .minor = VIEW_PROTOCOL_MINOR,
                                          .flags = FUSE_MAX_PAGES,
                                          .max_pages = (uint16_t) (VIEW_REPLY_MAX / getpagesize())};
        return set_reply(m, &out, sizeof out);
    }
    case FUSE_LOOKUP:
        return reply_lookup(m, node, q->name);
    case FUSE_GETATTR: {
        const struct fuse_attr_out out = {.attr_valid = VIEW_CACHE_S,
                                          .attr = attributes_of(m, node)};
        return set_reply(m, &out, sizeof out);
    }
    case FUSE_READLINK: {
        const char *target = tree_view_readlink(m->view, node);
        return set_reply(m, target, strlen(target));
    }
    case FUSE_OPEN:
    case FUSE_OPENDIR: { /* each file is read once, so caching it would only evict other pages */
        const struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
        return set_reply(m, &out, sizeof out);
    }
    case FUSE_READDIR:
        return reply_readdir(m, node, q->read.offset, MIN(q->read.size, VIEW_REPLY_MAX));
    case FUSE_READ:
        return tree_view_read(m->view, node, q->read.offset, m->reply,
                              MIN(q->read.size, VIEW_REPLY_MAX), err);
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR:
        return 0;
    default:
        return -ENOSYS;
    }
}

int view_mount_serve_one_request(struct view_mount *m, struct err *err) {
    struct view_request q;
    if (read(m->device, &q, sizeof q) < 0)
        return errno == EAGAIN || errno == EINTR || errno == ENOENT
                   ? 0
                   : err_set(err, -errno, "cannot read from /dev/fuse");
    uint32_t opcode = q.header.opcode;
    if (opcode == FUSE_FORGET || opcode == FUSE_BATCH_FORGET || opcode == FUSE_INTERRUPT) return 0;
    struct err why = {0};
    ssize_t n = build_fuse_reply(m, &q, &why);
    size_t len = n < 0 ? 0 : (size_t) n;
    int failure = opcode == FUSE_READ && n < 0 ? (int) n : 0;
    struct fuse_out_header header = {.len = (uint32_t) (sizeof header + len),
                                     .error = failure ? -EIO : (int) MIN(n, 0),
                                     .unique = q.header.unique};
    const struct iovec parts[] = {{&header, sizeof header}, {m->reply, len}};
    if (opcode == FUSE_READ) m->read_bytes += len;
    if (writev(m->device, parts, 2) < 0 && errno != ENOENT) /* ENOENT: the reader was killed */
        return err_set(err, -errno, "cannot write to /dev/fuse");
    if (failure == -ETXTBSY) m->changed = why;
    return failure && failure != -ETXTBSY ? err_say(err, failure, "%s", why.text) : 0;
}
