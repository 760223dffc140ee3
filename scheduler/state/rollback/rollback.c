// SPDX-License-Identifier: Apache-2.0
#include "rollback.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "compose.h"
#include "proto/model/revision.h"
#include "proto/model/rollback_effects.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"

static bool is_selected(const struct rollback_input *in, const char *service) {
    return !in->named.n || strv_has(&in->named, service);
}

static bool selection_differs(const struct rollback_input *in, const Orlop__App *a,
                              const Orlop__App *b) {
    return revisions_differ(a, b, in->named.v, in->named.n);
}

/* --- the target ------------------------------------------------------------------------------ */

static const struct spec *find_revision(const struct app *a, uint64_t revision) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (p->revision == revision) return legacy_as_accepted(a, p);
    return NULL;
}

static bool would_fail_again(const struct rollback_input *in, const struct spec *p,
                             struct arena *arena) {
    size_t n;
    const char **failed = app_history_list_failed_services(in->app, p, true, arena, &n);
    for (size_t i = 0; i < n; i++)
        if (is_selected(in, failed[i])) return true;
    return false;
}

/* The definition of a service has only the keys of its volumes, so it does not show that one was renamed. */
static bool moves_named_service(const struct rollback_input *in, const struct spec *from,
                                const struct spec *to, struct arena *arena) {
    for (size_t i = 0; i < in->named.n; i++)
        if (rollback_find_moved_mount(from->app, to->app, in->named.v[i], arena)) return true;
    return false;
}

/* The newest revision before FROM that differs from it, did not fail, and was not rolled back. */
static const struct spec *find_release_before(const struct rollback_input *in,
                                              const struct spec *from, struct arena *arena) {
    const struct spec *p;
    for (size_t i = 1; (p = app_history_at(in->app, i)); i++) {
        if (p->revision >= from->revision || app_history_rollback_skips(in->app, p)) continue;
        const bool differs =
            selection_differs(in, from->app, p->app) || moves_named_service(in, from, p, arena);
        if (differs && !would_fail_again(in, p, arena)) return p;
    }
    return NULL;
}

/* Whether P runs the named services as the accepted release does. */
static bool has_accepted_services(const struct rollback_input *in, const struct spec *p) {
    for (size_t i = 0; i < in->named.n; i++) {
        const struct spec_service *accepted = spec_find(in->accepted, in->named.v[i]);
        const struct spec_service *def = spec_find(p, in->named.v[i]);
        if (accepted && !(def && spec_is_alike(def, accepted))) return false;
    }
    return true;
}

static const struct spec *default_target(const struct rollback_input *in, struct arena *arena) {
    if (!in->named.n) return app_history_rollback_target(in->app);

    /* During a rollout or after a rejection, the services return to their accepted definition. */
    const struct spec *newest = app_history_at(in->app, 0), *p;
    if (!has_accepted_services(in, newest))
        for (size_t i = 1; (p = app_history_at(in->app, i)); i++)
            if (has_accepted_services(in, p)) return p;
    return find_release_before(in, newest, arena);
}

static int fail_without_target(const struct rollback_input *in, uint64_t to, struct err *why) {
    const char *app = tenant_bare(in->app->name);
    if (to)
        return err_say(why, -ENOENT,
                       "app %s has no revision %" PRIu64
                       "; 'orlop app history' lists the retained revisions",
                       app, to);

    for (size_t i = 0; i < in->named.n; i++) {
        const char *name = in->named.v[i];
        uint64_t number;
        if (spec_find(app_history_at(in->app, 0), name)) continue;
        if (str_to_u64(name, UINT64_MAX, &number) < 0)
            return err_say(why, -ENOENT, "no such service '%.64s'", name);
        return err_say(why, -ENOENT,
                       "no such service '%.64s'; to select a revision, use --to %" PRIu64, name,
                       number);
    }
    return err_say(why, -ENOENT,
                   "%s has no earlier revision that changes %s and did not fail or get rolled "
                   "back; see 'orlop app history'",
                   app, in->named.n ? in->named.v[0] : "anything");
}

/* --- the manifest ---------------------------------------------------------------------------- */

static void warn_about_failed_target(const struct rollback_input *in, struct arena *arena,
                                     Orlop__AppRollbackPlan *plan) {
    size_t n;
    const char **failed = app_history_list_failed_services(in->app, in->target, true, arena, &n);
    for (size_t i = 0; i < n; i++) {
        if (!is_selected(in, failed[i])) continue;
        const bool superseded = spec_find(in->target, failed[i])->superseded;
        rollback_warn(plan, arena, "service %s %s in revision %" PRIu64, failed[i],
                      superseded ? "was never accepted" : "failed", plan->to);
    }
}

/* TO is the revision that the request names, or 0. */
static int compose_target(const struct rollback_input *in, uint64_t to, struct arena *arena,
                          struct rollback *ret, struct err *why) {
    if (!in->target) return fail_without_target(in, to, why);
    for (size_t i = 0; i < in->named.n; i++)
        if (!spec_find(in->target, in->named.v[i]))
            return err_say(why, -ENOENT, "revision %" PRIu64 " has no service %.64s",
                           in->target->revision, in->named.v[i]);

    orlop__app_rollback_plan__init(&ret->plan);
    ret->plan.revision = app_history_at(in->app, 0)->revision;
    ret->plan.to = in->target->revision;
    return rollback_compose(in, arena, ret);
}

static bool changes_services(const struct rollback_input *in, const Orlop__App *manifest) {
    const struct spec *newest = app_history_at(in->app, 0);
    if (!in->named.n && manifest->n_services != newest->app->n_services) return true;

    for (size_t i = 0; i < manifest->n_networks; i++)
        if (revisions_resource_changed(newest->app, manifest, "network",
                                       manifest->networks[i]->key))
            return true;
    for (size_t i = 0; i < manifest->n_services; i++) {
        const Orlop__Service *def = manifest->services[i];
        const struct spec_service *now = spec_find(newest, def->name);
        if (!is_selected(in, def->name)) continue;
        if (!now || now->def->replicas != def->replicas ||
            revisions_differ(newest->app, manifest, &def->name, 1))
            return true;
    }
    return false;
}

/* Whether the target differs from the app only in parts that this rollback keeps. */
static bool keeps_everything(const struct rollback_input *in, const Orlop__App *manifest) {
    return selection_differs(in, in->target->app, manifest) && !changes_services(in, manifest);
}

/* Whether the newest revision, apart from scaling, is a rollback. */
static bool follows_rollback(const struct app *a) {
    const struct spec *newest = app_history_at(a, 0), *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++) {
        if (revisions_differ(newest->app, p->app, NULL, 0)) break;
        if (p->cause == SPEC_ROLLBACK) return true;
    }
    return false;
}

/* The newest release before the target to which this rollback would change something; 0: none. */
static uint64_t find_other_code(struct rollback_input in, struct arena *arena) {
    while ((in.target = find_release_before(&in, in.target, arena))) {
        SCOPED_ARENA(attempt, SPEC_BUDGET_BYTES);
        struct rollback result;
        if (compose_target(&in, 0, &attempt, &result, &(struct err){0}) < 0) break;
        if (changes_services(&in, result.manifest)) return in.target->revision;
    }
    return 0;
}

/* It does not go further back by itself, because a variable may be the cause, and the code before may be months old. */
static int fail_without_change(const struct rollback_input *in, const Orlop__AppRollbackPlan *plan,
                               struct arena *arena, struct err *why) {
    char older[80] = "";
    if (plan->n_warnings)
        return err_say(why, -ENOENT, "nothing to roll back: %s", plan->warnings[0]);

    const uint64_t revision = find_other_code(*in, arena);
    if (revision)
        snprintf(older, sizeof older, "; add --to %" PRIu64 " for the code before that", revision);
    return err_say(why, -ENOENT,
                   "revision %" PRIu64 " has the same code%s. Without --code-only, its variables, "
                   "secrets and settings would return",
                   plan->to, older);
}

/* Services can share a volume whose name has changed, and the manifest has only one definition of it. */
static int check_others_keep_data(const struct rollback_input *in, const Orlop__App *manifest,
                                  struct arena *arena, struct err *why) {
    for (size_t i = 0; i < manifest->n_services; i++) {
        const char *name = manifest->services[i]->name;
        if (is_selected(in, name)) continue;
        const char *path = rollback_find_moved_mount(in->app->spec->app, manifest, name, arena);
        if (path)
            return err_say(why, -EINVAL,
                           "the rollback would also move %s to another volume at %.100s; name "
                           "that service too, or use --code-only",
                           name, path);
    }
    return 0;
}

static int prepare(struct rollback_input *in, uint64_t to, struct arena *arena,
                   struct rollback *ret, struct err *why) {
    in->target = to ? find_revision(in->app, to) : default_target(in, arena);
    int r = compose_target(in, to, arena, ret, why);
    if (r < 0) return r;

    /* After a rollback that kept parts, its target still differs. A second rollback must go further back all the same. */
    const bool is_repeated = keeps_everything(in, ret->manifest) && follows_rollback(in->app);
    if (is_repeated && !to) {
        in->target = find_release_before(in, in->target, arena);
        r = compose_target(in, to, arena, ret, why);
        if (r < 0) return r;
    }

    const bool is_already_done = is_repeated && to;
    if (!is_already_done && keeps_everything(in, ret->manifest))
        return fail_without_change(in, &ret->plan, arena, why);

    warn_about_failed_target(in, arena, &ret->plan);
    rollback_describe_effects(in->app->spec->app, ret->manifest, &in->named, arena, &ret->plan);
    return check_others_keep_data(in, ret->manifest, arena, why);
}

int rollback_prepare(const struct state *s, const Orlop__AppRollbackRequest *request,
                     struct arena *arena, struct rollback *ret, struct err *why) {
    const struct app *a = state_app(s, request->app);
    const char *name = tenant_bare(request->app);
    if (!a) return err_say(why, -ENOENT, "no such app: %s", name);
    if (a->removing) return err_say(why, -EBUSY, "app %s is being removed", name);
    if (request->revision && request->revision != app_history_at(a, 0)->revision)
        return err_say(why, -EBUSY, "app %s was changed by another request; retry", name);

    /* A name that is repeated must not repeat the work. */
    auto_strv struct strv named = {0};
    for (size_t i = 0; i < request->n_services; i++)
        if (!strv_has(&named, request->services[i]) && strv_add(&named, request->services[i]) < 0)
            return err_say(why, -ENOMEM, "out of memory");

    struct spec *accepted = release_pin_accepted(a);
    struct rollback_input in = {
        .app = a, .accepted = accepted, .named = named, .code_only = request->code_only};
    const int r = accepted ? prepare(&in, request->to, arena, ret, why) : -ENOMEM;
    spec_unpin(accepted);
    return r == -ENOMEM || arena->exhausted ? err_say(why, -ENOMEM, "out of memory") : r;
}
