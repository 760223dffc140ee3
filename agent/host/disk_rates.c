// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_rates.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/resources.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum {
    POLL_INTERVAL_MS = 100,
    POLL_CPU_DIVISOR = 20, /* polling uses at most 1/20 of a CPU */
    POLLS_BEFORE_LIFT = 2, /* consecutive; most container exits finish sooner */
    TEXT_MAX = 64 << 10,
};

enum rate_state { RATE_UNKNOWN, RATE_ENFORCED, RATE_LIFTED };

struct rated {
    char cgroup[CGROUP_NAME_MAX];
    uint64_t bytes;
    enum rate_state state;
    unsigned blocked_polls; /* consecutive polls that found a waiter, capped */
};

struct disk_rates {
    const struct paths *paths;
    pthread_mutex_t mutex;
    struct map rated; /* by sandbox */
    atomic_bool halts;
    pthread_t thread;
    int end; /* eventfd that stops the thread; -1 if there is no thread */
};

/* Processes that may be blocked in a file system sync. */
struct waiters {
    bool any;
    char group[CGROUP_NAME_MAX]; /* their common tenant cgroup, or "" if there is none */
};

/* ---- finding blocked processes ---- */

/* Pages that a write limit delays are counted under Writeback. */
static bool has_writeback(void) {
    static const char key[] = "\nWriteback:";
    auto_free char *text = NULL;
    uint64_t kib;
    if (fd_read_file(AT_FDCWD, "/proc/meminfo", TEXT_MAX, &text, NULL) < 0) return true;
    const char *at = strstr(text, key);
    return !at || sscanf(at + sizeof key - 1, "%" SCNu64, &kib) != 1 || kib > 0;
}

/* /proc/PID/syscall shows the system call in which a thread is blocked. close() also syncs when it
 * drops the last reference to a container's root mount. */
static bool is_blocked_in_sync(int dir, const char *thread) {
    char path[NAME_MAX + sizeof "/syscall"];
    auto_free char *text = NULL;
    uint32_t call;
    snprintf(path, sizeof path, "%s/syscall", thread);
    if (fd_read_file(dir, path, TEXT_MAX, &text, NULL) < 0) return false;
    text[strcspn(text, " ")] = 0;
    return str_to_u32(text, UINT32_MAX, &call) == 0 && (call == SYS_syncfs || call == SYS_close);
}

static bool agent_blocked_in_sync(void) {
    DIR *threads = opendir("/proc/self/task");
    bool waits = false;
    if (!threads) return false;
    for (struct dirent *e; !waits && (e = readdir(threads));)
        waits = *e->d_name != '.' && is_blocked_in_sync(dirfd(threads), e->d_name);
    (void) closedir(threads);
    return waits;
}

/* The keeper briefly holds a container's root, and has the last reference if the container exits
 * first. */
static bool keeper_blocked_in_sync(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    pid_t pid = fd_lock_holder(paths_run(p, "keeper.lock", path));
    snprintf(path, sizeof path, "/proc/%d", pid);
    return pid > 0 && is_blocked_in_sync(AT_FDCWD, path);
}

static void record_sync_waiter(const char *group, void *arg) {
    struct waiters *w = arg;
    snprintf(w->group, sizeof w->group, "%s", !w->any || str_eq(w->group, group) ? group : "");
    w->any = true;
}

static void find_sync_waiters(const struct paths *p, struct waiters *ret) {
    if (!has_writeback()) return;
    if (agent_blocked_in_sync() || keeper_blocked_in_sync(p))
        record_sync_waiter("", ret);
    else
        cgroup_each_exiting(p->cgroup, record_sync_waiter, ret);
}

/* A limit is not lifted for waiters of the same tenant, which could otherwise bypass it by stopping
 * a container. */
static bool limit_delays_sync_waiters(const struct rated *r, const struct waiters *w) {
    return w->any && !(*w->group && str_ends(r->cgroup, w->group));
}

/* ---- the rates ---- */

/* Lifting removes the limit instead of raising it, because the kernel would carry over the unused
 * budget of a high limit. */
static void enforce_or_lift_write_limit(const struct disk_rates *d, struct rated *r,
                                        enum rate_state to) {
    struct cgroup_rate rate = {.kind = CGROUP_WRITE_BPS,
                               .rate = to == RATE_ENFORCED ? r->bytes : 0};
    struct err err = {0};
    int e = resources_disk(d->paths->state, &rate.major, &rate.minor, &err);
    if (e == 0) e = cgroup_set_rate(d->paths->cgroup, r->cgroup, &rate, &err);
    if (e < 0) log_debug("disk.rate", "cgroup=%s err=\"%s\"", r->cgroup, err.text);
    r->state = e < 0 ? RATE_UNKNOWN : to;
}

static void update_write_limits(struct disk_rates *d, const struct waiters *w) {
    pthread_mutex_lock(&d->mutex);
    map_each (struct rated, r, &d->rated) {
        r->blocked_polls = limit_delays_sync_waiters(r, w)
                               ? r->blocked_polls + (r->blocked_polls < POLLS_BEFORE_LIFT)
                               : 0;
        if (r->blocked_polls == POLLS_BEFORE_LIFT)
            enforce_or_lift_write_limit(
                d, r, RATE_LIFTED); /* on every poll, because live_update.c may have set it again */
        else if (r->state != RATE_ENFORCED)
            enforce_or_lift_write_limit(d, r, RATE_ENFORCED);
    }
    pthread_mutex_unlock(&d->mutex);
}

static bool has_write_limited_cgroups(struct disk_rates *d) {
    pthread_mutex_lock(&d->mutex);
    bool has = map_len(&d->rated) > 0;
    pthread_mutex_unlock(&d->mutex);
    return has;
}

static void *poll_thread(void *arg) {
    struct disk_rates *d = arg;
    struct pollfd end = {.fd = d->end, .events = POLLIN};
    for (int64_t pause = 0;
         poll(&end, 1, pause > POLL_INTERVAL_MS ? (int) pause : POLL_INTERVAL_MS) != 1;) {
        struct waiters w = {.any = d->halts};
        int64_t before = clock__ns(CLOCK_THREAD_CPUTIME_ID);
        if (!w.any && has_write_limited_cgroups(d)) find_sync_waiters(d->paths, &w);
        update_write_limits(d, &w);
        pause = (clock__ns(CLOCK_THREAD_CPUTIME_ID) - before) * POLL_CPU_DIVISOR / 1000000;
    }
    update_write_limits(d, &(struct waiters){0});
    return NULL;
}

/* ---- on the event loop ---- */

static int start_thread(struct disk_rates *d) {
    sigset_t all, before; /* signals are for other threads */
    if ((d->end = eventfd(0, EFD_CLOEXEC)) < 0) return -errno;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int r = -pthread_create(&d->thread, NULL, poll_thread, d);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (r < 0) fd_close(&d->end);
    return r;
}

int disk_rates_add_write_limit(struct disk_rates *d, const char *sandbox, const char *cgroup,
                               uint64_t bytes) {
    if (!map_get(&d->rated, sandbox)) { /* no lock: only this thread modifies the map */
        struct rated *r = mem_zalloc(sizeof *r);
        if (!r) return -ENOMEM;
        r->bytes = bytes;
        snprintf(r->cgroup, sizeof r->cgroup, "%s", cgroup);
        pthread_mutex_lock(&d->mutex);
        int e = map_set(&d->rated, sandbox, r);
        pthread_mutex_unlock(&d->mutex);
        if (e < 0) {
            mem_free(r);
            return e;
        }
    }
    return d->end < 0 ? start_thread(d) : 0;
}

/* Dirty pages can outlive a container, and the limit of a removed cgroup cannot be lifted. */
void disk_rates_remove_write_limit(struct disk_rates *d, const char *sandbox) {
    pthread_mutex_lock(&d->mutex);
    auto_free struct rated *r = map_del(&d->rated, sandbox);
    pthread_mutex_unlock(&d->mutex);
    if (r) enforce_or_lift_write_limit(d, r, RATE_LIFTED);
}

void disk_rates_lift_for_shutdown(struct disk_rates *d) {
    d->halts = true;
}

int disk_rates_new(const struct paths *paths, struct disk_rates **ret) {
    struct disk_rates *d = mem_alloc(sizeof *d);
    if (!d) return -ENOMEM;
    *d = (struct disk_rates){.paths = paths, .mutex = PTHREAD_MUTEX_INITIALIZER, .end = -1};
    *ret = d;
    return 0;
}

void disk_rates_free(struct disk_rates *d) {
    void *r;
    if (d->end >= 0) {
        ensure(eventfd_write(d->end, 1) == 0);
        (void) pthread_join(d->thread, NULL);
        fd_close(&d->end);
    }
    for (size_t i = 0; map_next(&d->rated, &i, NULL, &r);) mem_free(r);
    map_fini(&d->rated);
    mem_free(d);
}
