// SPDX-License-Identifier: Apache-2.0
/* The guest's own view of its usage during the last hour. Its users can falsify it, so billing does not use it. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "handlers.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/timestamp.h"

enum { SAMPLE_MS = 5000, FIRST_SAMPLE_MS = 1000, SAMPLES_MAX = 720, PROC_FILE_MAX = 1 << 20 };

struct sample {
    uint64_t sandbox; /* a fork has the memory of another */
    time_t unix_s;
    double cpu_percent;
    json_int_t memory_total, memory_used, memory_cache, disk_total, disk_used;
};

struct cpu_ticks {
    uint64_t all, idle;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct sample samples[SAMPLES_MAX];
static size_t n_samples; /* ever taken */

static struct cpu_ticks read_cpu_ticks(void) {
    enum { IDLE = 3, IO_WAIT = 4, COLUMNS = 8 };
    struct cpu_ticks t = {0};
    auto_free char *text = NULL;
    if (fd_read_file(AT_FDCWD, "/proc/stat", PROC_FILE_MAX, &text, NULL) < 0) return t;
    char *at = text + strcspn(text, " ");
    for (int i = 0; i < COLUMNS; i++) {
        const uint64_t ticks = strtoull(at, &at, 10);
        t.all += ticks;
        if (i == IDLE || i == IO_WAIT) t.idle += ticks;
    }
    return t;
}

static json_int_t meminfo_bytes(const char *text, const char *label) {
    const char *at = strstr(text, label);
    return at ? strtoll(at + strlen(label), NULL, 10) * 1024 : 0;
}

static void take_sample(struct cpu_ticks before, struct cpu_ticks now) {
    auto_free char *memory = NULL;
    struct statvfs disk;
    if (now.all <= before.all || statvfs("/", &disk) < 0 ||
        fd_read_file(AT_FDCWD, "/proc/meminfo", PROC_FILE_MAX, &memory, NULL) < 0)
        return;
    const double idle =
        ((double) now.idle - (double) before.idle) / (double) (now.all - before.all);
    struct sample s = {.sandbox = account_sandbox_identity(),
                       .unix_s = time(NULL),
                       .cpu_percent = 100 * (1 - idle),
                       .memory_total = meminfo_bytes(memory, "MemTotal:"),
                       .memory_cache = meminfo_bytes(memory, "\nCached:"),
                       .disk_total = (json_int_t) (disk.f_blocks * disk.f_frsize),
                       .disk_used = (json_int_t) ((disk.f_blocks - disk.f_bfree) * disk.f_frsize)};
    s.memory_used = s.memory_total - meminfo_bytes(memory, "MemAvailable:");
    pthread_mutex_lock(&lock);
    samples[n_samples++ % SAMPLES_MAX] = s;
    pthread_mutex_unlock(&lock);
}

void *metrics_sample_forever(void *) {
    struct cpu_ticks before = read_cpu_ticks();
    for (int ms = FIRST_SAMPLE_MS;; ms = SAMPLE_MS) {
        (void) poll(NULL, 0, ms);
        const struct cpu_ticks now = read_cpu_ticks();
        take_sample(before, now);
        before = now;
    }
    return NULL;
}

static json_t *describe_sample(const struct sample *s) {
    char date[TIMESTAMP_MAX];
    timestamp_utc(s->unix_s, TIMESTAMP_RFC3339, date);
    return json_pack("{s:s, s:I, s:i, s:f, s:I, s:I, s:I, s:I, s:I}", "timestamp", date,
                     "timestampUnix", (json_int_t) s->unix_s, "cpuCount",
                     (int) sysconf(_SC_NPROCESSORS_ONLN), "cpuUsedPct", s->cpu_percent, "memTotal",
                     s->memory_total, "memUsed", s->memory_used, "memCache", s->memory_cache,
                     "diskTotal", s->disk_total, "diskUsed", s->disk_used);
}

int metrics_list(struct request *q, struct err *err) {
    const char *from = request_query(q, "start"), *to = request_query(q, "end");
    uint64_t start = 0, end = INT64_MAX;
    if ((*from && str_to_u64(from, INT64_MAX, &start) < 0) ||
        (*to && str_to_u64(to, INT64_MAX, &end) < 0))
        return err_say(err, -EINVAL, "start and end must be seconds since 1970");
    const uint64_t sandbox = account_sandbox_identity();
    json_t *all = json_array();
    pthread_mutex_lock(&lock);
    for (size_t i = n_samples > SAMPLES_MAX ? n_samples - SAMPLES_MAX : 0; i < n_samples; i++) {
        const struct sample *s = &samples[i % SAMPLES_MAX];
        if (s->sandbox == sandbox && s->unix_s >= (time_t) start && s->unix_s <= (time_t) end)
            (void) json_array_append_new(all, describe_sample(s));
    }
    pthread_mutex_unlock(&lock);
    return response_send_json(q, all);
}
