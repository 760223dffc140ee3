// SPDX-License-Identifier: Apache-2.0
/* STATE/raft as it might lie on a disk: what libraft has written, which once carried over can be opened; and the
 * log itself, with records whose checksums are right. */
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "scheduler/raft/legacy/convert.h"
#include "scheduler/raft/legacy/segment.h"
#include "scheduler/raft/raftlog.h"
#include "scheduler/raft/snapshot_frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { INPUT_MAX = 16384 };

static char dir[] = "/dev/shm/orlop-fuzz-raft-XXXXXX";

static void clean_up(void) {
    if (fd_remove_tree(AT_FDCWD, dir) < 0) abort();
}

static int make_dir(void) {
    ensure(mkdtemp(dir));
    atexit(clean_up);
    return open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* With the checksums that belong to it: else nearly everything would end there. */
static void seal(uint8_t *p, size_t size) {
    for (size_t at = 8; size - at >= 40 && size > at;) {
        uint64_t n;
        memcpy(&n, p + at + 8, sizeof n);
        if (n < 1 || n > (size - at - 16) / 16) return;
        size_t head = 16 + (size_t) n * 16, sum = head;
        for (uint64_t i = 0; i < n; i++) {
            uint32_t bytes;
            memcpy(&bytes, p + at + 16 + i * 16 + 12, sizeof bytes);
            sum += bytes;
        }
        if (sum > size - at) return;
        uint32_t crc[2] = {segment_crc(p + at + 8, head - 8),
                           segment_crc(p + at + head, sum - head)};
        memcpy(p + at, crc, sizeof crc);
        at += sum;
    }
}

static void check_scan(const uint8_t *p, size_t size) {
    struct segment s;
    segment_scan(p, size, &s);
    ensure(s.end && s.used <= size && s.behind <= size - s.used && s.size == size);
    ensure(s.entries == 0 || s.used > 8);
    if (s.end == SEGMENT_WHOLE || s.end == SEGMENT_EXACT) ensure(s.behind == 0);
    uint64_t conf_index;
    struct raft_buffer conf;
    (void) !segment_check_meta(p, size, &conf_index, &conf);
    struct snapshot_frame f;
    if (snapshot_frame_check(p, size, &f) == 0) ensure(f.len == size - sizeof f);
}

static void put(int at, const char *name, const uint8_t *data, size_t n) {
    auto_fd int fd = openat(at, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ensure(fd >= 0 && fd_write_all(fd, data, n) == 0);
}

static int open_log(int at) {
    struct raftlog l;
    struct raftlog_found f;
    struct strv said = {0};
    struct err err = {0};
    int r = raftlog_open(&l, at, &f, &said, &err);
    ensure(r == 0 || err.text[0]);
    if (r == 0) {
        ensure(f.start >= 1 && l.next == f.start + f.n);
        raftlog_found_fini(&f);
        raftlog_close(&l);
    }
    strv_fini(&said);
    return r;
}

static void carry(int at) {
    struct strv said = {0};
    struct err err = {0};
    int r = convert_old_log(at, true, &said, &err);
    ensure(r == 0 || err.text[0]);
    if (r == 0) ensure(open_log(at) == 0);
    convert_clean(at);
    strv_fini(&said);
}

/* Each record as long as its first byte says. */
static void check_records(int at, const uint8_t *data, size_t size) {
    struct buf file;
    buf_init(&file, 4 * INPUT_MAX);
    while (size) {
        size_t n = data[0] < size ? data[0] : size - 1;
        ensure(storelog_frame(&file, data + 1, n) == 0);
        data += n + 1;
        size -= n + 1;
    }
    ensure(raftlog_create_file(at, &file, NULL) == 0);
    buf_fini(&file);
    if (open_log(at) == 0) ensure(open_log(at) == 0);
}

static const char *const names[] = {"open-1",
                                    "0000000000000001-0000000000000001",
                                    "0000000000000002-0000000000000003",
                                    "snapshot-1-1-1",
                                    "snapshot-1-1-1.meta",
                                    "open-2",
                                    "metadata1",
                                    "metadata2",
                                    "orlop-term"};

/* A bit per name: is it there? Then for each a share of what is left. */
static void check_directory(int at, const uint8_t *data, size_t size) {
    uint32_t which = data[0] | (uint32_t) (data[1] & 1) << 8;
    data += 2;
    size -= 2;
    for (size_t i = 0; i < array_len(names); i++) {
        (void) unlinkat(at, names[i], 0);
        if (!(which & 1U << i) || size == 0) continue;
        size_t n = 1 + data[0] * (size - 1) / 255;
        put(at, names[i], data, n);
        data += n;
        size -= n;
    }
    carry(at);
    ensure(fd_remove_tree(AT_FDCWD, dir) == 0 && mkdir(dir, 0700) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 3 || size > INPUT_MAX) return 0;
    auto_free uint8_t *copy = mem_dup(data, size);
    if (!copy) return 0;
    if (copy[0] & 2) seal(copy + 1, size - 1);
    check_scan(copy + 1, size - 1);
    if (!(copy[0] & 1)) return 0;
    static bool made;
    if (!made) {
        int first = make_dir();
        fd_close(&first);
        made = true;
    }
    auto_fd int at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ensure(at >= 0);
    if (copy[0] & 4) check_records(at, copy + 1, size - 1);
    check_directory(at, copy + 1, size - 1);
    return 0;
}
