// SPDX-License-Identifier: Apache-2.0
#include "zone_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { HEAD_BYTES = 44, TYPE_BYTES = 6, FILE_MAX = 1 << 20 };

/* A TZif file has two data blocks, with 32-bit and 64-bit times. */
struct block {
    const uint8_t *times, *indices, *types;
    size_t n_times, n_types, n_leaps, bytes;
};

static uint64_t big_endian(const uint8_t *p, size_t n) {
    uint64_t v = 0;
    while (n--) v = v << 8 | *p++;
    return v;
}

static bool read_block(const uint8_t *p, size_t len, size_t time_bytes, struct block *ret) {
    enum { UT, STD, LEAPS, TIMES, TYPES, CHARS, COUNTS };
    uint64_t n[COUNTS];
    if (len < HEAD_BYTES || memcmp(p, "TZif", 4) != 0 || p[4] < '2') return false;
    for (size_t i = 0; i < COUNTS; i++) n[i] = big_endian(p + 20 + 4 * i, 4);
    uint64_t bytes = HEAD_BYTES + n[TIMES] * (time_bytes + 1) + n[TYPES] * TYPE_BYTES + n[CHARS] +
                     n[LEAPS] * (time_bytes + 4) + n[STD] + n[UT];
    if (bytes > len || !n[TYPES]) return false;
    *ret = (struct block){.times = p + HEAD_BYTES,
                          .n_times = n[TIMES],
                          .n_types = n[TYPES],
                          .n_leaps = n[LEAPS],
                          .bytes = bytes};
    ret->indices = ret->times + n[TIMES] * time_bytes;
    ret->types = ret->indices + n[TIMES];
    for (size_t i = 0; i < ret->n_times; i++)
        if (ret->indices[i] >= ret->n_types) return false;
    return true;
}

static int64_t transition_time(const struct block *b, size_t i) {
    return (int64_t) big_endian(b->times + 8 * i, 8);
}

static int32_t utc_offset_before_transition(const struct block *b, size_t i) {
    return (int32_t) big_endian(b->types + (size_t) TYPE_BYTES * (i ? b->indices[i - 1] : 0), 4);
}

/* Whether RULE gives the right offset between transitions I - 1 and I. */
static bool rule_covers_interval(const struct zone *rule, const struct block *b, size_t i) {
    int64_t from = i ? transition_time(b, i - 1) : 0, until;
    if (from < ZONE_FILE_FROM_S) from = ZONE_FILE_FROM_S;
    return from <= ZONE_LAST_S &&
           zone_offset(rule, from, &until) == utc_offset_before_transition(b, i) &&
           until >= transition_time(b, i);
}

static int copy_transitions(const struct block *b, struct arena *a, Orlop__Zone *ret,
                            struct err *err) {
    struct zone rule;
    size_t first = 0, end = b->n_times;
    int r = zone_parse(ret, &rule, err);
    if (r < 0) return r;
    while (first < end && transition_time(b, first) <= ZONE_FILE_FROM_S) first++;
    while (end > first && rule_covers_interval(&rule, b, end - 1)) end--;
    ret->until_unix_s = arena_alloc(a, (end - first + 1) * sizeof *ret->until_unix_s);
    ret->offset_s = arena_alloc(a, (end - first + 1) * sizeof *ret->offset_s);
    if (!ret->until_unix_s || !ret->offset_s) return -ENOMEM;
    for (size_t i = first; i < end; i++) {
        ret->until_unix_s[ret->n_until_unix_s++] = transition_time(b, i);
        ret->offset_s[ret->n_offset_s++] = utc_offset_before_transition(b, i);
    }
    return zone_parse(ret, &rule, err);
}

int zone_file_parse(const uint8_t *data, size_t len, struct arena *a, Orlop__Zone *ret,
                    struct err *err) {
    struct block old, b;
    bool ok =
        read_block(data, len, 4, &old) && read_block(data + old.bytes, len - old.bytes, 8, &b);
    size_t at = ok ? old.bytes + b.bytes : 0;
    if (!ok || b.n_leaps || len - at < 2 || data[at] != '\n' || data[len - 1] != '\n')
        return err_say(err, -EINVAL, "time zone %.64s is not supported for schedules", ret->name);
    ret->rule = arena_alloc(a, len - at - 1);
    if (!ret->rule) return -ENOMEM;
    memcpy(str_writable(ret->rule), data + at + 1, len - at - 2);
    str_writable(ret->rule)[len - at - 2] = '\0';
    return copy_transitions(&b, a, ret, err);
}

static bool is_valid_zone_name(const char *s) {
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
    return *s >= 'A' && *s <= 'Z' && !s[strspn(s, letters)] && strlen(s) <= ZONE_NAME_MAX;
}

static const char *zoneinfo_dir(void) {
    return str_empty(getenv("TZDIR")) ? "/usr/share/zoneinfo" : getenv("TZDIR");
}

static struct map kept_zones; /* name -> struct iovec */

/* PREFIX: "" or "America/". */
static void preload_directory(int parent, const char *subdir, const char *prefix) {
    auto_fd int dir = openat(parent, subdir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = dir < 0 ? NULL : fd_entries(dir);
    for (struct dirent *e; entries && (e = readdir(entries));) {
        auto_free char *name = mem_printf("%s%s/", prefix, e->d_name);
        auto_free struct iovec *file = mem_zalloc(sizeof *file);
        auto_free char *data = NULL;
        if (!name || !file || !is_valid_zone_name(name)) continue;
        int r = fd_read_file(dir, e->d_name, FILE_MAX, &data, &file->iov_len);
        if (r == -EISDIR) preload_directory(dir, e->d_name, name);
        name[strlen(name) - 1] = 0;
        if (r == 0 && map_set(&kept_zones, name, file) == 0)
            steal_ptr(&file)->iov_base = steal_ptr(&data);
    }
    if (entries) (void) closedir(entries); /* the directory was only read */
}

void zone_file_preload_all(void) {
    preload_directory(AT_FDCWD, zoneinfo_dir(), "");
}

int zone_file_load(const char *name, struct arena *a, Orlop__Zone **ret, struct err *err) {
    const char *dir = zoneinfo_dir();
    const struct iovec *kept = map_get(&kept_zones, name);
    auto_free char *path = mem_printf("%s/%s", dir, name);
    auto_free char *data = NULL;
    size_t len = kept ? kept->iov_len : 0;
    Orlop__Zone *z = arena_alloc(a, sizeof *z);
    if (!path || !z) return -ENOMEM;
    if (!kept &&
        (!is_valid_zone_name(name) || fd_read_file(AT_FDCWD, path, FILE_MAX, &data, &len) < 0))
        return err_say(err, -EINVAL,
                       "unknown time zone \"%.64s\" in %.80s (package tzdata): use a name such as "
                       "Europe/Berlin",
                       name, dir);
    orlop__zone__init(z);
    int r = (z->name = arena_strdup(a, name))
                ? zone_file_parse(kept ? kept->iov_base : data, len, a, z, err)
                : -ENOMEM;
    if (!r) *ret = z;
    return r;
}
