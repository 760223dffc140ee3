// SPDX-License-Identifier: Apache-2.0
/* A file is named APP~HASH. It has a header with service and route, then SERIES_LONG_STEPS records in the byte order of
 * the node. */
#include "agent/metrics/metric_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/tenant.h"

struct header {
    char magic[16], service[80], route[928];
};

struct record {
    uint32_t step;
    uint16_t samples, known;
    float values[METRIC_VALUES];
};

static const char magic[] = "orlop metrics 1";

void metric_sums_add(struct metric_sums *to, const struct metric_sums *more) {
    to->samples += more->samples;
    to->known |= more->known;
    for (size_t i = 0; i < METRIC_VALUES; i++) to->values[i] += more->values[i];
}

/* The range check also drops a NaN from a corrupted file. */
static struct metric_sums record_to_sums(const struct record *r) {
    struct metric_sums s = {.samples = r->samples, .known = r->known};
    for (size_t i = 0; i < METRIC_VALUES; i++)
        s.values[i] = r->values[i] >= 0 && r->values[i] < 1e17F ? (double) r->values[i] : 0;
    return s;
}

static void make_header_and_file_name(struct metric_key key, struct header *h,
                                      char name[static NAME_MAX + 1]) {
    *h = (struct header){0};
    memcpy(h->magic, magic, sizeof magic);
    snprintf(h->service, sizeof h->service, "%s", key.service);
    snprintf(h->route, sizeof h->route, "%s", key.route);
    snprintf(name, NAME_MAX + 1, "%.200s~%016" PRIx64, key.app, str_hash(h, sizeof *h));
}

int metric_files_add(int directory, struct metric_key key, int64_t step,
                     const struct metric_sums *sums) {
    struct header h, found;
    struct record r = {0};
    char name[NAME_MAX + 1];
    if (step <= 0 || step > UINT32_MAX || strchr(key.app, '/')) return -EINVAL;
    make_header_and_file_name(key, &h, name);
    auto_fd int fd = openat(directory, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return -errno;
    const bool is_new =
        pread(fd, &found, sizeof found, 0) != sizeof found || memcmp(&found, &h, sizeof h) != 0;
    int e = is_new ? fd_pwrite_all(fd, &h, sizeof h, 0) : 0;
    const uint64_t offset = sizeof h + (uint64_t) (step % SERIES_LONG_STEPS) * sizeof r;
    if (pread(fd, &r, sizeof r, (off_t) offset) != sizeof r || r.step != step)
        r = (struct record){0};
    struct metric_sums all = record_to_sums(&r);
    metric_sums_add(&all, sums);
    r.step = (uint32_t) step;
    r.samples = (uint16_t) (all.samples < UINT16_MAX ? all.samples : UINT16_MAX);
    r.known = (uint16_t) all.known;
    for (size_t i = 0; i < METRIC_VALUES; i++) r.values[i] = (float) all.values[i];
    if (e == 0) e = fd_pwrite_all(fd, &r, sizeof r, offset);
    return e < 0 ? e : is_new;
}

/* --- reading --------------------------------------------------------------------------------- */

struct reader {
    int directory;
    const struct series_window *window;
    metric_visit *visit;
    void *ctx;
    struct metric_sums points[SERIES_LONG_POINTS];
    struct header header;
    struct record records[SERIES_LONG_STEPS];
};

/* Returns how many of the COUNT records from position FIRST the file has. */
static size_t read_records(int fd, size_t first, size_t count, struct record *ret) {
    const ssize_t len =
        pread(fd, ret, count * sizeof *ret, (off_t) (sizeof(struct header) + first * sizeof *ret));
    return len < 0 ? 0 : (size_t) len / sizeof *ret;
}

/* Reads only the window's part of the ring, which may wrap around its end. */
static size_t read_window(struct reader *r, int fd) {
    const struct series_window *w = r->window;
    if (w->since > w->until) return 0;
    const size_t count = (size_t) MIN(w->until - w->since + 1, SERIES_LONG_STEPS);
    const size_t first = (size_t) (w->since % SERIES_LONG_STEPS);
    const size_t before_end = MIN(count, SERIES_LONG_STEPS - first);

    const size_t n = read_records(fd, first, before_end, r->records);
    return count == before_end ? n : n + read_records(fd, 0, count - before_end, r->records + n);
}

static void read_series(struct reader *r, const char *name, const char *app) {
    const struct series_window *w = r->window;
    struct header *h = &r->header;
    bool any = false;
    auto_fd int fd = openat(r->directory, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const ssize_t len = fd < 0 ? -1 : fd_read_full(fd, h, sizeof *h);
    if (len < (ssize_t) sizeof *h || memcmp(h->magic, magic, sizeof magic) != 0) return;
    memset(r->points, 0, sizeof r->points);
    for (size_t i = 0, n = read_window(r, fd); i < n; i++) {
        const struct record *one = &r->records[i];
        if (!one->samples || one->step < w->since || one->step > w->until) continue;
        const struct metric_sums sums = record_to_sums(one);
        metric_sums_add(&r->points[(one->step - w->first) / w->factor], &sums);
        any = true;
    }
    h->service[sizeof h->service - 1] = h->route[sizeof h->route - 1] = '\0';
    str_make_printable(h->service, "");
    str_make_printable(h->route, "");
    if (any) r->visit(r->ctx, (struct metric_key){app, h->service, h->route}, r->points);
}

int metric_files_read(int directory, const char *app, const struct series_window *w,
                      metric_visit *visit, void *ctx) {
    char name[NAME_MAX + 1];
    auto_free struct reader *r = mem_alloc(sizeof *r);
    if (!r) return -ENOMEM;
    r->directory = directory;
    r->window = w;
    r->visit = visit;
    r->ctx = ctx;
    make_header_and_file_name((struct metric_key){"", "", ""}, &r->header, name);
    read_series(r, name, "");
    auto_dir DIR *d = app ? fd_entries(directory) : NULL;
    if (app && !d) return -errno;
    for (const struct dirent *e; d && (e = fd_next_entry(d));) {
        snprintf(name, sizeof name, "%.*s", (int) strcspn(e->d_name, "~"), e->d_name);
        if (*name && (*tenant_bare(app) ? str_eq(app, name) : tenant_same(app, name)))
            read_series(r, e->d_name, name);
    }
    return 0;
}

/* --- pruning --------------------------------------------------------------------------------- */

struct file_age {
    char name[NAME_MAX + 1];
    int64_t written_s;
    size_t rank; /* among the files of its owner, from the freshest */
};

static int by_owner_and_age(const void *left, const void *right) {
    const struct file_age *a = left, *b = right;
    const struct tenant_id of_a = tenant_of(a->name), of_b = tenant_of(b->name);
    const int order = strcmp(of_a.name, of_b.name);
    return order ? order : (a->written_s < b->written_s) - (a->written_s > b->written_s);
}

static int by_age_rank_within_owner(const void *left, const void *right) {
    const struct file_age *a = left, *b = right;
    return (a->rank > b->rank) - (a->rank < b->rank);
}

static void evict_excess_files(int directory, struct file_age *files, size_t n) {
    qsort(files, n, sizeof *files, by_owner_and_age);
    for (size_t i = 1; i < n; i++)
        if (tenant_same(files[i - 1].name, files[i].name)) files[i].rank = files[i - 1].rank + 1;
    qsort(files, n, sizeof *files, by_age_rank_within_owner);
    for (size_t i = METRIC_FILES_MAX; i < n; i++) (void) unlinkat(directory, files[i].name, 0);
}

int metric_files_prune(int directory, int64_t now_ms) {
    const int64_t oldest_s = (now_ms - (int64_t) SERIES_LONG_STEPS * SERIES_LONG_STEP_MS) / 1000;
    VEC(struct file_age) files = {0};
    struct stat st;
    int r = 0;
    auto_dir DIR *d = fd_entries(directory);
    if (!d) return -errno;
    for (const struct dirent *e; !r && (e = fd_next_entry(d));) {
        struct file_age one = {0};
        if (fstatat(directory, e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0) continue;
        snprintf(one.name, sizeof one.name, "%s", e->d_name);
        one.written_s = st.st_mtim.tv_sec;
        if (one.written_s < oldest_s)
            (void) unlinkat(directory, e->d_name, 0); /* the next pass tries again */
        else if (*e->d_name != '~')
            r = vec_push(&files, one);
    }
    if (files.n > METRIC_FILES_MAX) evict_excess_files(directory, files.v, files.n);
    mem_free(files.v);
    return r < 0 ? r : (int) MIN(files.n, METRIC_FILES_MAX);
}
