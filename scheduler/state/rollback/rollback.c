// SPDX-License-Identifier: Apache-2.0
#include "rollback.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "compose.h"
#include "proto/base/mem.h"
#include "proto/model/data_mount.h"
#include "proto/model/revision.h"
#include "proto/model/upgrade.h"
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
                                const struct spec *to) {
    for (size_t i = 0; i < in->named.n; i++)
        if (data_mount_find_moved(from->app, to->app, in->named.v[i])) return true;
    return false;
}

/* The newest revision before FROM that differs from it, did not fail, and was not rolled back. */
static const struct spec *find_release_before(const struct rollback_input *in,
                                              const struct spec *from, struct arena *arena) {
    const struct spec *p;
    for (size_t i = 1; (p = app_history_at(in->app, i)); i++) {
        if (p->revision >= from->revision || app_history_rollback_skips(in->app, p)) continue;
        const bool differs =
            selection_differs(in, from->app, p->app) || moves_named_service(in, from, p);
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

static void note_failed_target(const struct rollback_input *in, struct arena *arena,
                               struct rollback *ret) {
    size_t n;
    const char **failed = app_history_list_failed_services(in->app, in->target, true, arena, &n);
    for (size_t i = 0; i < n; i++) {
        if (!is_selected(in, failed[i])) continue;
        const bool superseded = spec_find(in->target, failed[i])->superseded;
        consequence_add(&ret->notes, CONSEQUENCE_NOTICE, failed[i], NULL,
                        "service %s %s in revision %" PRIu64, failed[i],
                        superseded ? "was never accepted" : "failed", ret->plan.to);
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

    *ret = (struct rollback){.plan = ORLOP__APP_ROLLBACK_PLAN__INIT, .notes.arena = arena};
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
    bool keeps = selection_differs(in, in->target->app, manifest);
    for (size_t i = 0; !keeps && i < manifest->n_services; i++) {
        const struct spec_service *old = spec_find(in->target, manifest->services[i]->name);
        keeps = old && in->mode == ROLLBACK_FILE && is_selected(in, old->def->name) &&
                old->def->replicas != manifest->services[i]->replicas;
    }
    return keeps && !changes_services(in, manifest);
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
static int fail_without_change(const struct rollback_input *in, const struct rollback *result,
                               struct arena *arena, struct err *why) {
    char older[80] = "";
    if (result->notes.n)
        return err_say(why, -ENOENT, "nothing to roll back: %s", result->notes.v[0]->text);

    const uint64_t revision = find_other_code(*in, arena);
    if (revision)
        snprintf(older, sizeof older, "; add --to %" PRIu64 " for the code before that", revision);
    if (in->mode == ROLLBACK_CODE)
        return err_say(why, -ENOENT,
                       "revision %" PRIu64
                       " has the same code%s. Without --code-only, its settings would return",
                       result->plan.to, older);
    return err_say(why, -ENOENT,
                   "revision %" PRIu64 " differs only in variables, secrets, replica counts or "
                   "route restrictions, which stay unless you add --all%s",
                   result->plan.to, older);
}

/* Services can share a volume whose name has changed, and the manifest has only one definition of it. */
static int check_others_keep_data(const struct rollback_input *in, const Orlop__App *manifest,
                                  struct err *why) {
    for (size_t i = 0; i < manifest->n_services; i++) {
        const char *name = manifest->services[i]->name;
        if (is_selected(in, name)) continue;
        const char *path = data_mount_find_moved(in->app->spec->app, manifest, name);
        if (path)
            return err_say(why, -EINVAL,
                           "the rollback would also move %s to another volume at %.100s; name "
                           "that service too, or use --code-only",
                           name, path);
    }
    return 0;
}

/* --- the plan -------------------------------------------------------------------------------- */

static void list_image(const Orlop__Service *def, struct arena *arena,
                       Orlop__AppRollbackPlan *plan) {
    for (size_t i = 0; i < plan->n_images; i++)
        if (str_eq(plan->images[i]->digest, def->image_digest)) return;

    Orlop__RevisionImage *image = pb_new(arena, revision_image);
    if (!image) return;
    image->service = def->name;
    image->image = def->image;
    image->digest = def->image_digest;
    image->never_pull = def->never_pull;
    plan->images[plan->n_images++] = image;
}

/* Lists the services to wait for, and the earlier images that they need. */
static void list_services(const struct rollback_input *in, struct arena *arena,
                          struct rollback *ret) {
    const Orlop__App *before = in->app->spec->app, *after = ret->manifest;
    Orlop__AppRollbackPlan *plan = &ret->plan;
    plan->services = arena_alloc(arena, (after->n_services + 1) * sizeof *plan->services);
    plan->images = arena_alloc(arena, (after->n_services + 1) * sizeof(void *));

    for (size_t i = 0; plan->services && plan->images && i < after->n_services; i++) {
        const Orlop__Service *def = after->services[i];
        const struct spec_service *now = spec_find(in->app->spec, def->name);
        const bool selected = is_selected(in, def->name);
        const bool shares = !selected && now &&
                            revisions_mounted_values_changed(before, after, &in->named, now->def);
        if (selected || shares) plan->services[plan->n_services++] = def->name;
        if (shares)
            consequence_add(
                &ret->notes, CONSEQUENCE_NOTICE, def->name, NULL,
                "%s is replaced too, because it shares a secret or config that goes back",
                def->name);

        /* A tenant cannot look up the nodes' images by digest. */
        const bool is_other_image = !now || !str_eq(now->def->image_digest, def->image_digest);
        if (selected && is_other_image && *def->image_digest && !*after->tenant)
            list_image(def, arena, plan);
    }
}

/* NULL: no rollback is rolling out. `scale` meanwhile writes revisions that only repeat it. */
static const struct spec *rollback_under_way(const struct app *a) {
    const struct spec *candidate = release_candidate_unless_failed(a);
    const struct spec *p;
    for (size_t i = 0; candidate && (p = app_history_at(a, i)); i++) {
        if (p->revision <= a->release.accepted->revision ||
            revisions_differ(candidate->app, p->app, NULL, 0))
            break;
        if (p->cause == SPEC_ROLLBACK) return p;
    }
    return NULL;
}

/* Its default target would be the accepted release, which is the one that the first rollback is replacing. */
static bool repeats_rollback(const struct rollback_input *in, const struct spec *first,
                             uint64_t to) {
    const bool is_same_target = !to || to == first->rollback_to || to == first->revision;
    return is_same_target && (!in->named.n || selection_differs(in, first->app, in->accepted->app));
}

static int join_rollback(const struct rollback_input *in, const struct spec *first,
                         struct arena *arena, struct rollback *ret) {
    const struct spec *newest = app_history_at(in->app, 0);
    *ret = (struct rollback){
        .plan = ORLOP__APP_ROLLBACK_PLAN__INIT, .notes.arena = arena, .is_under_way = true};
    ret->plan.revision = newest->revision;
    ret->plan.to = first->rollback_to ? first->rollback_to : first->revision;
    ret->manifest = arena_copy(arena, &newest->app->base);
    if (!ret->manifest) return -ENOMEM;

    consequence_add(&ret->notes, CONSEQUENCE_NOTICE, tenant_bare(in->app->name), NULL,
                    "revision %" PRIu64
                    " is a rollback that is still rolling out, so this one only waits for it",
                    first->revision);
    list_services(in, arena, ret);
    return 0;
}

static int prepare(struct rollback_input *in, uint64_t to, struct arena *arena,
                   struct rollback *ret, struct err *why) {
    const struct spec *first = rollback_under_way(in->app);
    if (first && repeats_rollback(in, first, to)) return join_rollback(in, first, arena, ret);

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
        return fail_without_change(in, ret, arena, why);

    note_failed_target(in, arena, ret);
    list_services(in, arena, ret);
    return check_others_keep_data(in, ret->manifest, why);
}

/* --- the request ----------------------------------------------------------------------------- */

static void allow(Orlop__Consent *consent, struct arena *arena, enum consequence_kind kind,
                  const char *object) {
    auto_free char *text =
        mem_printf("%s%s%s", consequence_kind_names[kind], *object ? ":" : "", object);
    const char *copy = text ? arena_strdup(arena, text) : NULL;
    if (copy) consent->allow[consent->n_allow++] = copy;
    arena->exhausted |= !copy;
}

/* The options and the named services accept what they are for. NULL: out of memory. */
static Orlop__Consent *consent_of(const struct rollback_input *in, const Orlop__Consent *given,
                                  bool is_under_way, struct arena *arena) {
    Orlop__Consent *m = pb_new(arena, consent);
    const size_t most =
        (given ? given->n_allow : 0) + 2 * in->named.n + CONSEQUENCE_HARMFUL_KINDS + 1;
    if (!m || !(m->allow = arena_alloc(arena, most * sizeof *m->allow))) return NULL;
    for (size_t i = 0; given && i < given->n_allow; i++) m->allow[m->n_allow++] = given->allow[i];
    if (given) m->plan = given->plan;

    for (enum consequence_kind kind = 0;
         (in->mode == ROLLBACK_ALL || is_under_way) && kind < CONSEQUENCE_HARMFUL_KINDS; kind++)
        allow(m, arena, kind, "");
    if (in->mode == ROLLBACK_CODE)
        allow(m, arena, CONSEQUENCE_OLD_CREDENTIAL, ""); /* commands go back as they were */
    for (size_t i = 0; i < in->named.n; i++) {
        allow(m, arena, CONSEQUENCE_OLD_SOFTWARE, in->named.v[i]);
        allow(m, arena, CONSEQUENCE_DATA_LOSS, in->named.v[i]);
    }
    return m;
}

static void make_request(const struct rollback_input *in, const Orlop__AppRollbackRequest *request,
                         struct arena *arena, struct rollback *ret) {
    Orlop__AppApplyRequest *apply = &ret->apply;
    const bool is_whole = !request->n_services;
    orlop__app_apply_request__init(apply);
    apply->request = request->request;
    apply->app = ret->manifest;
    apply->only = request->services;
    apply->n_only = request->n_services;
    apply->remove_orphans = is_whole;
    apply->skip_canary = true;
    apply->skip_migrations =
        is_whole && in->mode != ROLLBACK_ALL && upgrade_is_complete(in->app->state->rules);
    apply->rollback_to = ret->plan.to;
    apply->consent = consent_of(in, request->consent, ret->is_under_way, arena);

    /* The manifest has parts of the current release, so it must not overwrite a write that is still in flight. */
    apply->has_revision = true;
    apply->revision = ret->plan.revision;
}

int rollback_prepare(const struct state *s, const Orlop__AppRollbackRequest *request,
                     struct arena *arena, struct rollback *ret, struct err *why) {
    const struct app *a = state_app(s, request->app);
    const char *name = tenant_bare(request->app);
    if (!a) return err_say(why, -ENOENT, "no such app: %s", name);
    if (a->removing) return err_say(why, -EBUSY, "app %s is being removed", name);
    if (request->all && request->code_only)
        return err_say(why, -EINVAL, "--all and --code-only exclude each other");
    if (request->revision && request->revision != app_history_at(a, 0)->revision)
        return err_say(why, -EBUSY, "app %s was changed by another request; retry", name);

    /* A name that is repeated must not repeat the work. */
    auto_strv struct strv named = {0};
    for (size_t i = 0; i < request->n_services; i++)
        if (!strv_has(&named, request->services[i]) && strv_add(&named, request->services[i]) < 0)
            return err_say(why, -ENOMEM, "out of memory");

    struct spec *accepted = release_pin_accepted(a);
    struct rollback_input in = {.app = a,
                                .accepted = accepted,
                                .named = named,
                                .mode = request->all         ? ROLLBACK_ALL
                                        : request->code_only ? ROLLBACK_CODE
                                                             : ROLLBACK_FILE};
    const int r = accepted ? prepare(&in, request->to, arena, ret, why) : -ENOMEM;
    if (r == 0) make_request(&in, request, arena, ret);
    spec_unpin(accepted);
    return r == -ENOMEM || arena->exhausted ? err_say(why, -ENOMEM, "out of memory") : r;
}
