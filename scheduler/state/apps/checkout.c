// SPDX-License-Identifier: Apache-2.0
#include "checkout.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "proto/model/revision.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"

/* --- what became of the checkout's deployment ------------------------------------------------- */

/* NULL: the history no longer has it. */
static const struct spec *deployed_revision(const struct app *a) {
    if (!*a->checkout.id) return app_history_at(a, 0);

    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (p->revision == a->checkout.revision) return p;
    return NULL;
}

static bool has_definition(const struct spec *p, const struct spec_service *def) {
    const struct spec_service *found = p ? spec_find(p, def->def->name) : NULL;
    return found && spec_is_alike(found, def);
}

static bool is_claimed(const struct app *a, const struct spec_service *def) {
    const struct spec *p;
    for (size_t i = 0; (p = release_claim(a, i)); i++)
        if (has_definition(p, def)) return true;
    return false;
}

/* Whether the client's files have SERVICE, but R does not deploy it. */
static bool skips_service(const Orlop__AppApplyRequest *r, const char *service) {
    const struct strv only = {.v = r->only, .n = r->n_only}, keep = {.v = r->keep, .n = r->n_keep};
    if (!only.n || strv_has(&only, service)) return false;
    return strv_has(&keep, service) || revisions_find_service(r->app, service);
}

/* Whether a service of DEPLOYED is neither accepted nor still rolling out. Services that the request NEXT (may be NULL)
 * deploys again do not count. */
static bool has_withdrawn_service(const struct app *a, const struct spec *deployed,
                                  const Orlop__AppApplyRequest *next) {
    const bool rollout_failed = app_history_has_failed(a, app_history_at(a, 0));
    struct spec *accepted = release_pin_accepted(a);
    bool found = false;
    for (size_t i = 0; !found && i < deployed->app->n_services; i++) {
        const struct spec_service *def = &deployed->services[i];
        const bool stands =
            has_definition(accepted, def) || (!rollout_failed && is_claimed(a, def));
        found = !stands && (!next || skips_service(next, def->def->name));
    }
    spec_unpin(accepted);
    return found;
}

static bool was_rolled_back(const struct app *a) {
    if (!*a->checkout.id) return app_history_at(a, 0)->cause == SPEC_ROLLBACK;

    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)) && p->revision > a->checkout.revision; i++)
        if (p->cause == SPEC_ROLLBACK) return true;
    return false;
}

/* --- deployments ------------------------------------------------------------------------------ */

/* Whether all services of A come from R's checkout after R. `up SERVICE` may leave others as they were. */
static bool defines_whole_app(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (!a || a->removing || !r->n_only) return true;

    const bool is_same_checkout = !*a->checkout.id || str_eq(a->checkout.id, r->checkout);
    const struct spec *deployed = is_same_checkout ? deployed_revision(a) : NULL;
    if (deployed) return !has_withdrawn_service(a, deployed, r);

    for (size_t i = 0; i < a->spec->app->n_services; i++)
        if (skips_service(r, a->spec->app->services[i]->name)) return false;
    return true;
}

void checkout_admit(const struct state *s, Orlop__AppApplyRequest *r) {
    char key[TENANT_FULL_MAX];
    const struct app *a = r->app ? state_app(s, state_app_key(s, r->app, key)) : NULL;

    /* A source deletes its checkout. The HTTP API names only its files. */
    const bool has_id = !r->commit && strlen(r->checkout) == sizeof a->checkout.id - 1;
    if (!has_id) r->checkout = r->commit || *r->files ? "-" : "";

    if (has_id && !defines_whole_app(a, r)) r->checkout = "";
}

void checkout_record(struct app *a, const char *id, uint64_t revision) {
    if (!*id) return;
    snprintf(a->checkout.id, sizeof a->checkout.id, "%s", id);
    a->checkout.revision = revision;
}

/* --- queries ---------------------------------------------------------------------------------- */

/* An app that was deployed before release 0.6 has only the paths of its files, and perhaps their node. */
static bool matches_stored_files(const struct app *a, const char *directory, const char *node) {
    const bool has_source = map_get(&a->state->sources, a->name) || app_history_at(a, 0)->commit;
    const bool is_same_computer = a->origin ? node && str_eq(a->origin, node) : !node;
    return !has_source && is_same_computer && a->files && *directory &&
           subpath_of(a->files, directory);
}

/* Then there is no deployment to protect. */
static bool runs_nothing(const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        if (app->services[i]->replicas || app->services[i]->schedule) return false;
    return true;
}

Orlop__AppCheckout__Relation
checkout_relation(const struct state *s, const Orlop__AppCheckoutRequest *q, const char *node) {
    const struct app *a = state_app(s, q->app);
    if (!a || a->removing) return ORLOP__APP_CHECKOUT__RELATION__CURRENT;

    /* An app that `run` has created has no files. */
    const bool may_be_from_run = !a->files && !app_history_at(a, 0)->commit;
    if (may_be_from_run && runs_nothing(a->spec->app))
        return ORLOP__APP_CHECKOUT__RELATION__CURRENT;

    const bool has_deployed = *a->checkout.id ? str_eq(a->checkout.id, q->checkout)
                                              : matches_stored_files(a, q->directory, node);
    if (!has_deployed || was_rolled_back(a)) return ORLOP__APP_CHECKOUT__RELATION__FOREIGN;

    const struct spec *deployed = deployed_revision(a);
    return deployed && !has_withdrawn_service(a, deployed, NULL)
               ? ORLOP__APP_CHECKOUT__RELATION__CURRENT
               : ORLOP__APP_CHECKOUT__RELATION__DIVERGED;
}
