// SPDX-License-Identifier: Apache-2.0
#include "image_prefetch.h"

#include <errno.h>
#include <string.h>

#include "images.pb-c.h"
#include "leader.h"
#include "proto/base/clock.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "state/images.h"

enum {
    POLL_MS = 500,
    REQUEST_TIMEOUT_MS = 30000,
    UNUSED_MS = 5000,  /* a waiting planner polls every second */
    RESULT_MS = 30000, /* then a failure is retried, and a success is verified again */
    REQUEST_BYTES = 1 << 20,
};

/* One image on one node, for one update of a service. */
struct prefetch {
    struct sched *sched;
    struct arena arena;
    char *key, *app, *service, *node, *image, *digest;
    Orlop__ImageRef *request;
    int64_t update_ms; /* identifies the update, so that another `up` retries at once */
    int64_t started_ms, used_ms, result_ms;
    struct node_call *call;
    struct timer timer;
    bool blocks;       /* a task, not only a standby, waits for the image */
    struct err status; /* 0: the image is there */
};

static void prefetch_free(struct prefetch *f) {
    if (f->key) (void) map_del(&images_leader(f->sched)->prefetches, f->key);
    node_call_cancel(f->call);
    timer_stop(&f->timer);
    arena_fini(&f->arena);
    mem_free(f);
}

/* ---- polling ---- */

static void finish_prefetch(struct prefetch *f, const char *failure) {
    f->status = (struct err){0};
    if (failure)
        err_say(&f->status, -EIO, "node %s cannot fetch image %s: %s", f->node, f->image, failure);
    str_make_printable(f->status.text, "");
    f->result_ms = clock_mono_ms();
    if (state_app(&f->sched->state, f->app))
        sched__app_planning_state(f->sched, f->app)->dirty = true;
    sched__wake_loop(f->sched);
}

static void on_response(void *ctx, const struct node_call *, const struct err *err) {
    struct prefetch *f = ctx;
    if (!err->code)
        finish_prefetch(f, NULL);
    else if (err->code == -EIO || clock_mono_ms() - f->started_ms >= UPDATE_PROGRESS_MS)
        finish_prefetch(f, err->text);
    else
        err_say(&f->status, -EINPROGRESS, "waiting for image %s on node %s: %s", f->image, f->node,
                err->text);
}

static void on_timer(void *ctx) {
    static const struct node_call_ops ops = {.done = on_response};
    struct prefetch *f = ctx;
    int64_t now = clock_mono_ms();
    bool finished = f->status.code != -EINPROGRESS;
    if (!f->sched->ready || now - f->used_ms > UNUSED_MS ||
        (finished && now - f->result_ms > RESULT_MS)) {
        prefetch_free(f);
        return;
    }
    if (finished || f->call ||
        node_call_start(f->sched, f->node, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &f->request->base,
                        &ops, f, &f->call) < 0)
        return;
    node_call_set_timeout(f->sched, f->call, REQUEST_TIMEOUT_MS);
    bus_end(f->call->stream);
}

/* ---- the planner's checks ---- */

static const Orlop__RegistryLogin *find_login(const struct service *svc, const char *image) {
    auto_free char *registry = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(image, &registry, hex, NULL) < 0) return NULL;
    registry[strcspn(registry, "/")] = 0;
    const Orlop__App *app = state_spec_of(svc)->app; /* older releases stored logins here */
    const Orlop__RegistryLogin *login =
        credentials_find(svc->app->logins.v, svc->app->logins.n, registry);
    return login ? login : credentials_find(app->logins, app->n_logins, registry);
}

static Orlop__ImageRef *build_request(struct prefetch *f, const struct service *svc) {
    const struct state *state = &f->sched->state;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    auto_free char *name = mem_printf("%s@%s", f->image, f->digest);
    if (!name) return NULL;
    q.name = name;
    q.never_pull = rule_wanted(svc)->def->never_pull;
    q.tenant = svc->app->spec->app->tenant;
    q.login = (Orlop__RegistryLogin *) (uintptr_t) find_login(svc, f->image);
    q.image_bytes =
        images_tenant_quota_bytes(state, state_tenant(state, q.tenant), rule_wanted(svc)->def);
    return arena_copy(&f->arena, &q.base);
}

/* NULL: out of memory. */
static struct prefetch *find_or_start_prefetch(struct sched *s, const struct service *svc,
                                               const char *node, const char *image,
                                               const char *digest) {
    struct map *all = &images_leader(s)->prefetches;
    auto_free char *key = mem_printf("%s %s %s %s", svc->app->name, svc->name, node, digest);
    if (!key) return NULL;
    struct prefetch *f = map_get(all, key);
    if (f && f->update_ms == svc->update.since_ms) return f;
    if (f) prefetch_free(f);
    f = mem_zalloc(sizeof *f);
    if (!f) return NULL;
    f->sched = s;
    f->update_ms = svc->update.since_ms;
    f->started_ms = clock_mono_ms();
    arena_init(&f->arena, REQUEST_BYTES);
    const char *const from[] = {key, svc->app->name, svc->name, node, image, digest};
    char **const to[] = {&f->key, &f->app, &f->service, &f->node, &f->image, &f->digest};
    for (size_t i = 0; i < array_len(to); i++)
        if (!(*to[i] = arena_strdup(&f->arena, from[i]))) break;
    if (f->digest) f->request = build_request(f, svc);
    if (!f->request || map_set(all, key, f) < 0) {
        prefetch_free(f);
        return NULL;
    }
    err_say(&f->status, -EINPROGRESS, "waiting for image %s on node %s", image, node);
    timer_repeat(&f->timer, s->loop, 0, POLL_MS, on_timer, f);
    return f;
}

static int poll_image_prefetch(struct sched *s, const struct service *svc, const char *node,
                               const char *image, const char *digest, bool blocks,
                               struct err *why) {
    if (!*digest) return 0;
    struct prefetch *f = find_or_start_prefetch(s, svc, node, image, digest);
    if (!f) return err_say(why, -EINPROGRESS, "out of memory");
    f->used_ms = clock_mono_ms();
    f->blocks |= blocks;
    *why = f->status;
    return why->code;
}

static int poll_service_prefetches(struct sched *s, const struct service *svc, const char *node,
                                   const char *present, bool blocks, struct err *why) {
    const Orlop__Service *def = rule_wanted(svc)->def;
    int r = 0;
    if (!str_eq(def->image_digest, present))
        r = poll_image_prefetch(s, svc, node, def->image, def->image_digest, blocks, why);
    for (size_t i = 0; !r && i < def->n_mounts; i++)
        r = poll_image_prefetch(s, svc, node, def->mounts[i]->source, def->mounts[i]->image_digest,
                                blocks, why);
    return r;
}

int image_prefetch_service(struct sched *s, const struct service *svc, const char *node,
                           bool blocks, struct err *why) {
    return poll_service_prefetches(s, svc, node, "", blocks, why);
}

int image_prefetch_check(struct sched *s, const struct task *old, const struct node *n,
                         struct err *why) {
    const char *present = n == old->node ? old->def->def->image_digest : "";
    return poll_service_prefetches(s, old->service, n->name, present, true, why);
}

/* ---- status ---- */

const struct err *image_prefetch_status(const struct sched *s, const struct service *svc) {
    map_each (const struct prefetch, f, &images_leader(s)->prefetches) {
        if (f->blocks && f->status.code && f->update_ms == svc->update.since_ms &&
            str_eq(f->service, svc->name) && str_eq(f->app, svc->app->name))
            return &f->status;
    }
    return NULL;
}

bool image_prefetch_pending(const struct sched *s, const char *digest, const char *node) {
    map_each (const struct prefetch, f, &images_leader(s)->prefetches)
        if (str_eq(f->digest, digest) && str_eq(f->node, node)) return true;
    return false;
}

void image_prefetch_clear(struct sched *s) {
    void *f;
    for (size_t i = 0; map_next(&images_leader(s)->prefetches, &i, NULL, &f);) prefetch_free(f);
    map_fini(&images_leader(s)->prefetches);
}
