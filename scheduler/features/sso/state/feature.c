// SPDX-License-Identifier: Apache-2.0
/* The provider and the rules of sign-in. A credential has the rights that the rules gave it at its sign-in, so every change
 * that could take rights away ends all sign-ins. */
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"
#include "settings.h"

enum { SETTINGS_BUDGET = 8 << 20 };

struct planned_change {
    Orlop__SsoSettings settings; /* borrows from the request and from the state */
    Orlop__SsoRule *rules[SSO_RULES_MAX + 1];
    bool ends_sign_ins;
};

static bool has_same_condition(const Orlop__SsoRule *a, const Orlop__SsoRule *b) {
    return b && str_eq(a->claim, b->claim) && str_eq(a->value, b->value);
}

static bool grants_no_less(const Orlop__SsoRule *next, const Orlop__SsoRule *old) {
    const struct strv apps = {.v = next->apps, .n = next->n_apps};
    for (size_t i = 0; i < old->n_apps; i++)
        if (!strv_has(&apps, old->apps[i])) return false;
    return str_eq(next->role, old->role);
}

static bool keeps_sign_ins(const Orlop__SsoProvider *next, const Orlop__SsoProvider *old) {
    return str_eq(next->issuer, old->issuer) && str_eq(next->client_id, old->client_id) &&
           sso_max_age_ms(next) >= sso_max_age_ms(old);
}

static int check_request(const struct state *s, const Orlop__SsoChangeRequest *r, struct err *why) {
    if (!!r->provider + !!r->allow + !!r->remove + !!r->disable != 1)
        return err_say(why, -EINVAL, "the request must have exactly one change");
    if (r->provider) return sso_check_provider(r->provider, why);
    if (!s->sso && !r->disable)
        return err_say(why, -ENOENT, "sign-in has no provider; run `orlop sso set` first");
    return r->allow ? sso_check_rule(r->allow, why) : 0;
}

static int plan_change(const struct state *s, const Orlop__SsoChangeRequest *r,
                       struct planned_change *c, struct err *why) {
    const Orlop__SsoSettings *old = s->sso;
    const int e = check_request(s, r, why);
    if (e < 0) return e;
    *c =
        (struct planned_change){.settings = ORLOP__SSO_SETTINGS__INIT, .ends_sign_ins = r->disable};
    if (r->disable) return 0;

    c->settings.provider = r->provider ? r->provider : old->provider;
    c->ends_sign_ins = old && !keeps_sign_ins(c->settings.provider, old->provider);

    c->settings.rules = c->rules;
    for (size_t i = 0; old && i < old->n_rules; i++) {
        Orlop__SsoRule *rule = old->rules[i];
        if (has_same_condition(rule, r->remove))
            c->ends_sign_ins = true;
        else if (has_same_condition(rule, r->allow))
            c->ends_sign_ins = !grants_no_less(r->allow, rule);
        else
            c->rules[c->settings.n_rules++] = rule;
    }
    if (r->allow) c->rules[c->settings.n_rules++] = r->allow;

    if (r->remove && !c->ends_sign_ins)
        return err_say(why, -ENOENT, "there is no rule %.64s=%.64s", r->remove->claim,
                       r->remove->value);
    if (c->settings.n_rules > SSO_RULES_MAX)
        return err_say(why, -ENOSPC, "sign-in has at most %d rules", SSO_RULES_MAX);
    return 0;
}

static void fini(struct state *s) {
    if (s->sso)
        explicit_bzero(str_writable(s->sso->provider->client_secret),
                       strlen(s->sso->provider->client_secret));
    row_free(steal_ptr(&s->sso));
}

static int put_settings(struct state *s, const Orlop__SsoSettings *m, struct err *why) {
    void *row = NULL;
    const int r =
        m->provider ? row_new(&m->base, SETTINGS_BUDGET, "sign-in settings", &row, why) : 0;
    if (r < 0) return r;
    fini(s);
    s->sso = row;
    return 0;
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    struct planned_change c;
    if (e->what_case == ORLOP__ENTRY__WHAT_SIGN_IN_EXPIRY)
        return identities_end_sign_ins(s, s->now_ms);
    if (e->what_case != ORLOP__ENTRY__WHAT_SSO_CHANGE) return ENTRY_NOT_HANDLED;

    int r = plan_change(s, e->sso_change, &c, why);
    if (!r) r = put_settings(s, &c.settings, why);
    return !r && c.ends_sign_ins ? identities_end_sign_ins(s, INT64_MAX) : r;
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    struct planned_change c;
    return what == ORLOP__ENTRY__WHAT_SSO_CHANGE ? plan_change(s, request, &c, why) : 0;
}

/* The rules are now those of the backup. */
static int end_all_sign_ins(struct state *s, struct replaced_state *) {
    return identities_end_sign_ins(s, INT64_MAX);
}

static int save(struct arena *, const struct state *s, Orlop__Snapshot *out) {
    out->sso = s->sso;
    return 0;
}

static int load(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    const Orlop__SsoSettings *m = snapshot->sso;
    if (!m) return 0;
    const int r = m->provider && m->n_rules <= SSO_RULES_MAX ? put_settings(s, m, why) : -EINVAL;
    return state_load_result(r, "the settings of sign-in", why);
}

const struct state_feature sso_state = {
    .apply = apply_entry,
    .admit = admit_write,
    .save = save,
    .load = load,
    .fini = fini,
    .backup_restored = end_all_sign_ins,
};
