// SPDX-License-Identifier: Apache-2.0
/* Schedulers up to 0.5 have no rollback method, but an app may need a rollback during their upgrade. The client then
 * deploys a stored revision unchanged, and refuses whatever would need another manifest. */
#include <errno.h>
#include <inttypes.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/model/revision.h"
#include "proto/model/rollback_effects.h"
#include "rollback.h"

struct rollback_fallback {
    Orlop__AppSpecRequest spec;
    Orlop__AppHistoryRequest history;
    Orlop__AppApplyRequest apply;
    Orlop__AppRollbackPlan plan;
    struct strv named;
    const Orlop__AppSpecAnswer *newest;
    size_t tried; /* index into newest->kept */
};

static bool fetch_revision(struct rollback_client *x, uint64_t revision, rollback_step *next) {
    Orlop__AppSpecRequest *q = &x->fallback->spec;
    orlop__app_spec_request__init(q);
    q->app = x->request.app;
    q->revision = revision;
    q->as_accepted = revision != 0;
    return rollback__send(x, ORLOP__METHOD__APP_SPEC, &q->base, next);
}

static const char *find_failed_service(const struct strv *named, const Orlop__AppSpecAnswer *old) {
    for (size_t i = 0; i < old->n_failed; i++)
        if (!named->n || strv_has(named, old->failed[i])) return old->failed[i];
    return NULL;
}

static int check_target(struct rollback_client *x, const Orlop__AppSpecAnswer *old) {
    const struct rollback_fallback *f = x->fallback;
    for (size_t i = 0; i < f->named.n; i++)
        if (!revisions_find_service(old->app, f->named.v[i]))
            return err_say(&x->error, -ENOENT, "revision %" PRIu64 " has no service %s",
                           old->revision, f->named.v[i]);

    for (size_t i = 0; !f->named.n && i < old->app->n_services; i++) {
        const char *name = old->app->services[i]->name;
        if (rollback_find_moved_mount(f->newest->app, old->app, name, x->arena))
            return err_say(&x->error, -ENOTSUP,
                           "the rollback would move %s to other volumes; name the services to "
                           "roll back, or upgrade the schedulers",
                           name);
    }
    return 0;
}

static bool on_target(struct rollback_client *x) {
    struct rollback_fallback *f = x->fallback;
    const Orlop__AppSpecAnswer *old = x->response;
    if (x->error.code || check_target(x, old) < 0) return false;

    orlop__app_apply_request__init(&f->apply);
    f->apply.app = old->app;
    f->apply.skip_canary = true;
    f->apply.remove_orphans = !f->named.n;
    f->apply.only = f->named.v;
    f->apply.n_only = f->named.n;
    x->apply = &f->apply;

    orlop__app_rollback_plan__init(&f->plan);
    f->plan.to = old->revision;
    const char *failed = find_failed_service(&f->named, old);
    if (failed)
        rollback_warn(&f->plan, x->arena, "service %s was not accepted in revision %" PRIu64,
                      failed, old->revision);
    rollback_describe_effects(f->newest->app, old->app, &f->named, x->arena, &f->plan);
    if (x->arena->exhausted) {
        (void) err_say(&x->error, -ENOMEM, "out of memory");
        return false;
    }
    x->plan = &f->plan;
    return rollback__check_next_image(x);
}

static rollback_step on_older_revision;

static bool try_older_revision(struct rollback_client *x) {
    struct rollback_fallback *f = x->fallback;
    if (++f->tried < f->newest->n_kept)
        return fetch_revision(x, f->newest->kept[f->tried], on_older_revision);
    (void) err_say(&x->error, -ENOENT,
                   "%s has no earlier revision to roll back to; see 'orlop app history'",
                   x->request.app);
    return false;
}

static bool on_older_revision(struct rollback_client *x) {
    const struct rollback_fallback *f = x->fallback;
    const Orlop__AppSpecAnswer *old = x->response;
    if (x->error.code) return false;

    const bool is_target = !old->passed_over && !find_failed_service(&f->named, old) &&
                           revisions_differ(f->newest->app, old->app, f->named.v, f->named.n);
    return is_target ? on_target(x) : try_older_revision(x);
}

static bool on_history(struct rollback_client *x) {
    const Orlop__AppHistory *history = x->response;
    if (x->error.code && x->error.code != -ENOSYS) return false;
    if (x->error.code || !history->rollback_revision) return try_older_revision(x);
    return fetch_revision(x, history->rollback_revision, on_target);
}

static bool on_newest_revision(struct rollback_client *x) {
    struct rollback_fallback *f = x->fallback;
    if (!x->error.code && x->request.code_only)
        (void) err_say(&x->error, -ENOTSUP,
                       "the scheduler is too old to roll back only the code; upgrade it, or "
                       "omit --code-only");
    if (x->error.code) return false;

    f->newest = x->response;
    if (x->request.to) return fetch_revision(x, x->request.to, on_target);
    if (f->named.n) return try_older_revision(x);

    orlop__app_history_request__init(&f->history);
    f->history.app = x->request.app;
    return rollback__send(x, ORLOP__HISTORY_METHOD__APP_HISTORY, &f->history.base, on_history);
}

bool rollback__start_fallback(struct rollback_client *x) {
    x->fallback = need(arena_alloc(x->arena, sizeof *x->fallback));
    x->fallback->named = (struct strv){.v = x->request.services, .n = x->request.n_services};
    return fetch_revision(x, 0, on_newest_revision);
}
