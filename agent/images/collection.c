// SPDX-License-Identifier: Apache-2.0
#include "agent/images/collection.h"

#include <errno.h>
#include <inttypes.h>

#include "agent/images/internal.h"
#include "agent/images/rotated_logs.h"
#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "runtime/linux/build_cache.h"

enum {
    HOUR_MS = 3600 * 1000,
    DAY_MS = 24 * HOUR_MS,
    ARRIVALS_MIN = 8,
    HELD_PER_ARRIVAL = 4,
    SPACE_TIMEOUT_MS = 60000,
};

static struct disk_space read_disk(const struct agent_images *a) {
    struct disk_space disk;
    return a->paths && disk_space_read(a->paths->state, &disk) == 0 ? disk : (struct disk_space){0};
}

static bool is_nearly_full(const struct agent_images *a) {
    const struct disk_space disk = read_disk(a);
    return disk_level(&disk) != DISK_OK;
}

/* --- when to collect --- */

void collection_schedule_init(struct collection_schedule *s) {
    *s = (struct collection_schedule){.last_ms = clock_mono_ms()};
    list_init(&s->waiters);
}

void collection_record_arrival(struct agent_images *a, int result, uint64_t needed_bytes,
                               bool is_of_tenant) {
    struct collection_schedule *s = &a->schedule;
    s->arrivals += result >= 0;
    if (result != -ENOSPC || is_of_tenant) return;

    if (!s->needs_space || needed_bytes < s->needed_bytes) s->needed_bytes = needed_bytes;
    s->needs_space = true;
}

static bool is_needed_by_build(const struct agent_images *a) {
    return a->paths && build_space_is_requested(a->paths);
}

static bool needs_space(const struct agent_images *a) {
    return a->schedule.needs_space || is_needed_by_build(a);
}

bool agent_images_wants_collection(const struct agent_images *a) {
    const struct collection_schedule *s = &a->schedule;
    const int64_t age_ms = clock_mono_ms() - s->last_ms;
    if (s->running) return false;
    if (needs_space(a) || age_ms >= DAY_MS) return true;
    if (!s->arrivals) return false;

    /* A collection reads every image. With this proportion, its cost for each arrival does not grow with their number. */
    const bool has_many = s->arrivals >= ARRIVALS_MIN && s->arrivals >= s->held / HELD_PER_ARRIVAL;
    return has_many || !s->has_run || age_ms >= HOUR_MS || is_nearly_full(a);
}

static void end_wait(void *ctx) {
    struct space_waiter *w = ctx;
    list_del(&w->link);
    w->done(w->ctx);
}

void collection_await_space(struct agent_images *a, struct space_waiter *w, void (*done)(void *ctx),
                            void *ctx) {
    w->done = done;
    w->ctx = ctx;
    list_add_tail(&a->schedule.waiters, &w->link);
    timer_start(&w->timeout, a->loop, SPACE_TIMEOUT_MS, end_wait, w);
}

void collection_stop_waiting(struct agent_images *a, struct space_waiter *w) {
    if (timer_active(&w->timeout)) timer_start(&w->timeout, a->loop, 0, end_wait, w);
}

void collection_begin(struct collection *c, struct agent_images *a,
                      const Orlop__ImagePruneRequest *q) {
    struct collection_schedule *s = &a->schedule;
    *c = (struct collection){.request = q,
                             .requested_unix_ms = clock_unix_ms(),
                             .needs_space = needs_space(a),
                             .needed_bytes = is_needed_by_build(a) ? 0 : s->needed_bytes,
                             .reclaimed = ORLOP__RECLAIMED__INIT};
    s->last_ms = clock_mono_ms();
    s->arrivals = 0;
    s->held = q->n_keep;
    s->running++;
    s->has_run = true;
}

void collection_end(const struct collection *c, struct agent_images *a) {
    a->schedule.running--;
    if (!c->needs_space) return;

    a->schedule.needs_space = false;
    if (a->paths) build_space_end_request(a->paths);
    list_each (it, &a->schedule.waiters)
        collection_stop_waiting(a, list_entry(it, struct space_waiter, link));
}

/* --- the steps, in the pool --- */

struct run {
    struct collection *collection;
    const struct agent_images *owner;
    struct image_prune prune;
    struct image_removed *removed;
    bool frees_all; /* for a pull, an import or a build that has failed */
    struct err *err;
};

static bool is_short_of_space(const struct run *x) {
    return x->frees_all || is_nearly_full(x->owner);
}

static bool is_short_or_mostly_used(const struct run *x) {
    return is_short_of_space(x) || image_store_bytes_to_free(x->owner->store);
}

static int append_all(struct strv *to, const struct strv *from) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < from->n; i++) r = strv_add(to, from->v[i]);
    return r;
}

/* Returns the number of removed images. */
static int remove_garbage(struct run *x, enum image_garbage garbage, bool oldest_only) {
    struct image_removed step = {0};
    x->prune.garbage = garbage;
    x->prune.oldest_only = oldest_only;
    int r = image_prune(x->owner->store, &x->prune, &step, x->err);
    if (r < 0) return r;

    const size_t n = step.deleted.n;
    x->removed->freed_bytes += step.freed_bytes;
    r = append_all(&x->removed->untagged, &step.untagged);
    if (r == 0) r = append_all(&x->removed->deleted, &step.deleted);
    image_removed_fini(&step);
    return r < 0 ? err_set(x->err, r, "cannot list the removed images") : (int) n;
}

/* Images share layers, so the freed space is known only after each removal. It is unknown how much a failed pull or build
 * needs, so it gets everything. */
static int evict_while(struct run *x, enum image_garbage garbage,
                       bool (*is_needed)(const struct run *x), uint32_t *count) {
    const uint64_t freed_before = x->removed->freed_bytes;
    int r = 1;
    while (r > 0 && is_needed(x)) {
        r = remove_garbage(x, garbage, !x->frees_all);
        if (r > 0) *count += (uint32_t) r;
    }
    x->collection->reclaimed.image_bytes += x->removed->freed_bytes - freed_before;
    return r < 0 ? r : 0;
}

/* A failure must not stop the later steps. */
static uint64_t trim_build_cache(const struct paths *p,
                                 int (*trim)(const struct paths *, uint64_t *, struct err *)) {
    struct err err = {0};
    uint64_t freed = 0;
    const int r = p ? trim(p, &freed, &err) : 0;
    if (r < 0 && r != -EBUSY) log_warn("build.collect", "err=\"%s\"", err.text);
    if (freed) log_info("build.collect", "freed_bytes=%" PRIu64, freed);
    return freed;
}

/* Logs cannot be had again, so they go only when nothing else has helped: for the reserve, or for a deployment. */
static bool must_drop_logs(const struct run *x) {
    const struct disk_space disk = read_disk(x->owner);
    if (!disk.bytes) return false;

    const bool is_tight =
        disk_level(&disk) != DISK_OK || disk.free_bytes < DISK_IMAGE_RESERVE_BYTES;
    return disk.free_bytes < DISK_RESERVE_BYTES || (x->frees_all && is_tight);
}

static int list_garbage(const struct run *x, enum image_garbage garbage, struct strv *digests) {
    struct image_removed listed = {0};
    struct image_prune p = x->prune;
    p.garbage = garbage;
    p.dry_run = true;
    int r = image_prune(x->owner->store, &p, &listed, NULL);
    if (r == 0) r = append_all(digests, &listed.deleted);
    image_removed_fini(&listed);
    return r;
}

/* An upper bound, because it includes the layers that they share with other images. */
static int measure_evictable_images(const struct run *x, uint64_t *ret) {
    auto_strv struct strv digests = {0};
    int r = list_garbage(x, IMAGE_GARBAGE_UNUSED, &digests);
    if (r == 0) r = list_garbage(x, IMAGE_GARBAGE_OLD_RELEASE, &digests);
    if (r < 0) return r;

    struct image_group group = {.digests = digests.v, .n_digests = digests.n};
    struct image_usage *each;
    size_t n;
    uint64_t total_bytes;
    r = image_usage(x->owner->store, &group, 1, &each, &n, &total_bytes, NULL);
    if (r < 0) return r;

    image_usage_free(each, n);
    *ret = group.usage.own_bytes + group.usage.shared_bytes;
    return 0;
}

/* A built image cannot be had again, so none goes for a pull that would fail anyway. */
static bool could_free_enough(const struct run *x) {
    const uint64_t needed_bytes = x->collection->needed_bytes;
    uint64_t image_bytes;
    if (!needed_bytes || !x->owner->paths || measure_evictable_images(x, &image_bytes) < 0)
        return true;

    return read_disk(x->owner).free_bytes + build_cache_bytes(x->owner->paths) + image_bytes >=
           needed_bytes;
}

static int run_steps(struct run *x) {
    const struct paths *paths = x->owner->paths;
    Orlop__Reclaimed *reclaimed = &x->collection->reclaimed;

    /* What has expired goes whether or not the disk has space. */
    (void) trim_build_cache(paths, build_cache_expire);
    int r = remove_garbage(x, IMAGE_GARBAGE_EXPIRED, false);

    if (x->collection->needs_space || is_nearly_full(x->owner))
        reclaimed->partial_bytes = image_store_remove_partials(x->owner->store);
    x->frees_all = x->collection->needs_space && could_free_enough(x);
    if (is_short_of_space(x))
        reclaimed->build_cache_bytes = trim_build_cache(paths, build_cache_remove);
    if (r >= 0)
        r = evict_while(x, IMAGE_GARBAGE_UNUSED, is_short_or_mostly_used,
                        &reclaimed->unused_images);
    if (r >= 0)
        r = evict_while(x, IMAGE_GARBAGE_OLD_RELEASE, is_short_of_space,
                        &reclaimed->release_images);
    if (must_drop_logs(x)) reclaimed->log_bytes = rotated_logs_remove(paths);
    return r;
}

/* The leader sends ages, so that the nodes' clocks need not agree. TIMES_MS has room for all. */
static int index_superseded(const struct collection *c, int64_t *times_ms, struct map *ret) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < c->request->n_superseded; i++) {
        const Orlop__SupersededImage *m = c->request->superseded[i];
        const bool is_known = m->age_ms < (uint64_t) c->requested_unix_ms;
        times_ms[i] = is_known ? c->requested_unix_ms - (int64_t) m->age_ms : 0;
        r = map_set(ret, m->digest, &times_ms[i]);
    }
    return r;
}

int collection_run(struct collection *c, const struct agent_images *a, const struct image_prune *p,
                   struct image_removed *removed, struct err *err) {
    struct map superseded = {0};
    struct run x = {.collection = c, .owner = a, .prune = *p, .removed = removed, .err = err};
    x.prune.superseded = &superseded;

    auto_free int64_t *times_ms = mem_array(c->request->n_superseded + 1, sizeof *times_ms);
    int r = times_ms ? index_superseded(c, times_ms, &superseded) : -ENOMEM;
    r = r < 0 ? err_set(err, r, "cannot collect garbage") : run_steps(&x);
    map_fini(&superseded);
    return r;
}
