// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/ledger.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/random.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum {
    LEDGER_BYTES = 32 << 20,
    /* In reports. A sample may arrive after its attempt's last, and an attempt that a reboot ends has no last one. */
    ENDED_KEPT = 3,
    UNSEEN_KEPT = 1440,
};

struct amounts {
    uint64_t cpu_usec, sent_bytes;
    unsigned reports_left; /* of an attempt */
};

struct ledger {
    pthread_mutex_t mutex;
    char *path;
    struct map attempts, open, closed; /* of struct amounts */
    uint64_t closed_id;
};

static struct amounts *find_or_add_amounts(struct map *all, const char *name) {
    struct amounts *m = map_get(all, name);
    if (!m && (m = mem_zalloc(sizeof *m)) && map_set(all, name, m) < 0) mem_free(steal_ptr(&m));
    return m;
}

static void clear_amounts(struct map *all) {
    void *m;
    for (size_t i = 0; map_next(all, &i, NULL, &m);) mem_free(m);
    map_fini(all);
}

/* --- the file --- */

static Orlop__UsageAmount **encode_amounts(const struct map *all, struct arena *a, size_t *ret_n) {
    Orlop__UsageAmount *items = arena_alloc(a, (map_len(all) + 1) * sizeof *items);
    Orlop__UsageAmount **list = arena_alloc(a, (map_len(all) + 1) * sizeof *list);
    const char *name;
    void *value;
    *ret_n = 0;
    for (size_t i = 0; items && list && map_next(all, &i, &name, &value); items++) {
        const struct amounts *m = value;
        orlop__usage_amount__init(items);
        items->name = arena_strdup(a, name);
        items->cpu_usec = m->cpu_usec;
        items->sent_bytes = m->sent_bytes;
        list[(*ret_n)++] = items;
    }
    return list;
}

static void decode_amounts(Orlop__UsageAmount *const *list, size_t n, struct map *ret) {
    for (size_t i = 0; i < n; i++) {
        struct amounts *m = find_or_add_amounts(ret, list[i]->name);
        if (m) *m = (struct amounts){list[i]->cpu_usec, list[i]->sent_bytes, UNSEEN_KEPT};
    }
}

static int replace_without_sync(const char *path, const void *data, size_t n) {
    auto_free char *temporary = mem_printf("%s.new", path);
    if (!temporary) return -ENOMEM;
    auto_fd int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : fd_write_all(fd, data, n);
    return r == 0 && rename(temporary, path) < 0 ? -errno : r;
}

/* Only a new report must be DURABLE: an older file would have its amounts in the next report too. */
static int save_ledger(const struct ledger *l, bool durable) {
    Orlop__UsageLedger m = ORLOP__USAGE_LEDGER__INIT;
    Orlop__UsageReport closed = ORLOP__USAGE_REPORT__INIT;
    SCOPED_ARENA(a, LEDGER_BYTES);
    m.attempts = encode_amounts(&l->attempts, &a, &m.n_attempts);
    m.open = encode_amounts(&l->open, &a, &m.n_open);
    closed.tenants = encode_amounts(&l->closed, &a, &closed.n_tenants);
    closed.id = l->closed_id;
    m.closed = &closed;
    uint8_t *data = a.exhausted ? NULL : arena_alloc(&a, orlop__usage_ledger__get_packed_size(&m));
    if (!data) return -ENOMEM;
    const size_t n = orlop__usage_ledger__pack(&m, data);
    return durable ? fd_replace_file(AT_FDCWD, l->path, data, n, 0600)
                   : replace_without_sync(l->path, data, n);
}

static int load_ledger(struct ledger *l) {
    auto_free char *data = NULL;
    size_t n;
    SCOPED_ARENA(a, LEDGER_BYTES);
    int r = fd_read_file(AT_FDCWD, l->path, LEDGER_BYTES, &data, &n);
    if (r < 0) return r == -ENOENT ? 0 : r;
    const Orlop__UsageLedger *m = arena_unpack(&a, &orlop__usage_ledger__descriptor, data, n);
    if (!m || !m->closed) return -EBADMSG;
    decode_amounts(m->attempts, m->n_attempts, &l->attempts);
    decode_amounts(m->open, m->n_open, &l->open);
    decode_amounts(m->closed->tenants, m->closed->n_tenants, &l->closed);
    l->closed_id = m->closed->id;
    return 0;
}

struct ledger *ledger_new(const char *path) {
    struct ledger *l = mem_zalloc(sizeof *l);
    if (!l || !(l->path = mem_strdup(path))) {
        mem_free(l);
        return NULL;
    }
    pthread_mutex_init(&l->mutex, NULL); /* cannot fail with default attributes */
    int r = load_ledger(l);
    if (r < 0)
        log_warn("usage.ledger", "path=%s err=\"%s\" next=\"unreported usage is lost\"", path,
                 err_text(r));
    return l;
}

void ledger_free(struct ledger *l) {
    if (!l) return;
    clear_amounts(&l->attempts);
    clear_amounts(&l->open);
    clear_amounts(&l->closed);
    pthread_mutex_destroy(&l->mutex);
    mem_free(l->path);
    mem_free(l);
}

/* --- counting --- */

static uint64_t counter_increase(int64_t now, uint64_t counted) {
    return now > 0 && (uint64_t) now > counted ? (uint64_t) now - counted : 0;
}

/* Returns true if S adds something. */
static bool add_sample(struct ledger *l, const struct ledger_sample *s) {
    struct amounts none = {0},
                   *counted = s->attempt ? find_or_add_amounts(&l->attempts, s->attempt) : &none;
    if (!counted) return false;
    const uint64_t cpu_usec = counter_increase(s->cpu_usec, counted->cpu_usec),
                   sent_bytes = counter_increase(s->sent_bytes, counted->sent_bytes);
    struct amounts *sum = cpu_usec || sent_bytes ? find_or_add_amounts(&l->open, s->tenant) : NULL;
    counted->reports_left = s->ended ? ENDED_KEPT : UNSEEN_KEPT;
    if (!sum) return false;
    counted->cpu_usec += cpu_usec;
    counted->sent_bytes += sent_bytes;
    sum->cpu_usec += cpu_usec;
    sum->sent_bytes += sent_bytes;
    return true;
}

void ledger_add(struct ledger *l, const struct ledger_sample *samples, size_t n) {
    bool changed = false;
    pthread_mutex_lock(&l->mutex);
    for (size_t i = 0; i < n; i++) changed |= add_sample(l, &samples[i]);
    if (changed) (void) save_ledger(l, false); /* the next report saves it, or fails */
    pthread_mutex_unlock(&l->mutex);
}

static void expire_attempts(struct ledger *l) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&l->attempts, &i, &name, &value);) {
        if (--((struct amounts *) value)->reports_left) continue;
        map_del(&l->attempts, name);
        mem_free(value);
    }
}

static int start_next_report(struct ledger *l) {
    clear_amounts(&l->closed);
    if (!map_len(&l->open)) return 0;
    if (getrandom(&l->closed_id, sizeof l->closed_id, 0) < 0) return -errno;
    l->closed = l->open;
    l->open = (struct map){0};
    return 0;
}

int ledger_ack_and_get_report(struct ledger *l, uint64_t counted, struct arena *a,
                              Orlop__UsageReport *ret) {
    pthread_mutex_lock(&l->mutex);
    expire_attempts(l);
    int r = l->closed_id == counted || !map_len(&l->closed) ? start_next_report(l) : 0;
    if (r == 0 && map_len(&l->closed)) r = save_ledger(l, true);
    orlop__usage_report__init(ret);
    ret->id = l->closed_id;
    ret->tenants = encode_amounts(&l->closed, a, &ret->n_tenants);
    pthread_mutex_unlock(&l->mutex);
    return r == 0 && a->exhausted ? -ENOMEM : r;
}
