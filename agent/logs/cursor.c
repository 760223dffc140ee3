// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/cursor.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"

struct record {
    uint64_t number[2], offset[2], hash;
};

static uint64_t hash_of(const struct record *r) {
    return str_hash(r, offsetof(struct record, hash));
}

int log_cursor_read(const char *path, struct log_place *ret) {
    struct record r;
    *ret = (struct log_place){0};
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return -errno;
    ssize_t n = fd_read_full(fd, &r, sizeof r);
    if (n < 0) return (int) n;
    if (n != sizeof r || r.hash != hash_of(&r)) return -EBADMSG;
    for (int i = 0; i < 2; i++) ret->of[i] = (struct log_mark){(uint32_t) r.number[i], r.offset[i]};
    return 0;
}

int log_cursor_write(const char *path, const struct log_place *p) {
    struct record r = {{p->of[0].number, p->of[1].number}, {p->of[0].offset, p->of[1].offset}, 0};
    r.hash = hash_of(&r);
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return fd < 0 ? -errno : fd_write_all(fd, &r, sizeof r);
}
