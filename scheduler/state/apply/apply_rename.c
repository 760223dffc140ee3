// SPDX-License-Identifier: Apache-2.0
/* Renames a container without restarting it: creates a revision that differs only in the name, and moves the
 * existing tasks to it. */
#include <errno.h>

#include "apply_internal.h"
#include "apply_release.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"

static struct task *find_app_container(const struct state *s, const struct app *a,
                                       const char *name) {
    char full[TENANT_FULL_MAX];
    struct task *t = state_task_named(s, tenant_beside(a->name, name, full));
    return t && t->service->app == a ? t : NULL;
}

int apply__may_rename(const struct state *s, const struct app *a, const Orlop__AppLifeRequest *r,
                      struct err *why) {
    char full[TENANT_FULL_MAX];
    const struct task *t = r->n_names == 1 ? find_app_container(s, a, r->names[0]) : NULL;
    if (!t)
        return err_say(why, -ENOENT, "app %s has no container %s", tenant_bare(a->name),
                       r->n_names ? r->names[0] : "");
    const struct service *svc = t->service;
    if (svc->oneoff || svc->removed || rule_replicas(svc) != 1)
        return err_say(why, -EINVAL, "cannot rename %s: it is not the only replica of a service",
                       r->names[0]);
    if (svc->update.phase || state_spec_of(svc) != a->spec)
        return err_say(why, -EBUSY, "%s is being updated", r->names[0]);
    int e = *r->to ? value_container(r->to, why) : err_say(why, -EINVAL, "the new name is missing");
    if (!e && state_task_named(s, tenant_beside(a->name, r->to, full)))
        e = err_say(why, -EEXIST, "container %s already exists", r->to);
    return e < 0 ? e : release_check_no_candidate(a, why);
}

static void replace_if_equal(const char **at, const char *from, char *to) {
    if (str_eq(*at, from)) *at = to;
}

/* Sets the container name, and updates a hostname or network alias that equals the old name. */
static int set_container_name(struct spec *p, const char *service, const char *from,
                              const char *to) {
    char *name = arena_strdup(&p->arena, to);
    if (!name) return -ENOMEM;
    for (size_t i = 0; i < p->app->n_services; i++) {
        Orlop__Service *svc = p->app->services[i];
        if (!str_eq(svc->name, service)) continue;
        svc->container_name = name;
        if (value_hostname(name, NULL) == 0) replace_if_equal(&svc->hostname, from, name);
        for (size_t k = 0; k < svc->n_networks; k++)
            for (size_t m = 0; m < svc->networks[k]->n_aliases; m++)
                replace_if_equal(&svc->networks[k]->aliases[m], from, name);
    }
    return 0;
}

static int switch_to_renamed_revision(struct state *s, struct app *a, struct service *svc,
                                      struct spec *p) {
    struct spec *old = a->spec;
    const struct spec_service *before = spec_find(old, svc->name);
    list_each_entry (struct task, t, &svc->tasks, service_link) {
        if (!str_eq(t->def->hash, before->hash)) continue;
        state__set_task_spec(t, p);
        state__touch_task(s, t);
    }
    a->spec = spec_ref(p);
    derived_index_container_names(a, p);
    const int r = legacy_applies(a) ? legacy_record_revision(a, old) : apply__record_edit(a, p);
    spec_unref(old);
    app_history_trim(a);
    apply__update_quota_usage(a);
    return r;
}

static int make_renamed_spec(const struct state *s, const struct app *a,
                             const Orlop__AppLifeRequest *r, struct spec **ret, struct err *why) {
    struct spec *p;
    int e = spec_copy(a->spec->app, state_revision(a) + 1, &p);
    if (e < 0) return e;
    e = set_container_name(p, find_app_container(s, a, r->names[0])->service->name, r->names[0],
                           r->to);
    if (!e) e = check_app_kept(p->app, why);
    if (!e) e = spec_seal(p);
    if (!e) e = quota_bytes_check(s, a, p, false, why);
    const struct quota_nodes q = {.app = a, .spec = p, .takes_along = true};
    if (!e) e = apply__check_capacity(s, &q, why);
    if (e < 0)
        spec_unref(p);
    else
        *ret = p;
    return e;
}

int apply__admits_rename(const struct state *s, const struct app *a, const Orlop__AppLifeRequest *r,
                         struct err *why) {
    struct spec *p = NULL;
    if (!*a->spec->app->tenant) return 0;
    int e = make_renamed_spec(s, a, r, &p, why);
    if (!e) e = apply__admit_capacity(s, &(struct quota_nodes){.app = a, .spec = p}, false, why);
    spec_unref(p);
    return e;
}

int apply__rename(struct state *s, struct app *a, const Orlop__AppLifeRequest *r, struct err *why) {
    struct task *t = find_app_container(s, a, r->names[0]);
    struct service *svc = t->service;
    struct spec *p = NULL;
    int e = make_renamed_spec(s, a, r, &p, why);
    if (!e && switch_to_renamed_revision(s, a, svc, p) < 0) e = -ENOMEM;
    spec_unref(p);
    if (e < 0) return e;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    a->mod = s->applied_idx;
    state__emit(s, CHANGE_TASK_TOLD, a, svc, t, "renamed");
    return 0;
}
