// SPDX-License-Identifier: Apache-2.0
#include "belongings.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "scheduler/features/previews/state/leftover.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/sources/state/sources.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/state/identity/users.h"
#include "scheduler/state/rows.h"
#include "sso.pb-c.h"

enum { PREVIEW_KEY_MAX = TENANT_FULL_MAX + sizeof PREVIEW_ALL_SUFFIX };

static const char *key_of_preview_variables(const char *app, char buf[static PREVIEW_KEY_MAX]) {
    snprintf(buf, PREVIEW_KEY_MAX, "%s" PREVIEW_ALL_SUFFIX, app);
    return buf;
}

/* --- counting -------------------------------------------------------------------------------- */

static size_t count_variables(const struct state *s, const char *key) {
    const Orlop__AppVariables *m = variables_find(s, key);
    return m ? m->n_variables : 0;
}

struct credential_count {
    const char *app;
    size_t n;
};

static void count_credential(void *ctx, const Orlop__UserCredential *c, const char *) {
    struct credential_count *count = ctx;
    count->n += str_eq(c->deploy_app, count->app) ||
                strv_has(&(struct strv){.v = c->apps, .n = c->n_apps}, count->app);
}

struct belongings belongings_count(const struct state *s, const char *app) {
    char key[PREVIEW_KEY_MAX];
    struct credential_count credentials = {.app = app};
    if (*app) users_each_credential(s, s->now_ms, count_credential, &credentials);

    struct belongings b = {.variables = count_variables(s, app) +
                                        count_variables(s, key_of_preview_variables(app, key)),
                           .credentials = credentials.n,
                           .sources = map_get(&s->sources, app) != NULL,
                           .preview_settings = map_get(&s->preview_settings, app) != NULL};
    for (size_t i = 0; snaps_next_of_app(s, app, &i);) b.snapshots++;
    for (size_t i = 0; s->sso && i < s->sso->n_rules; i++)
        b.sign_in_rules += strv_has(
            &(struct strv){.v = s->sso->rules[i]->apps, .n = s->sso->rules[i]->n_apps}, app);
    return b;
}

bool belongings_exist(struct belongings b) {
    return b.variables || b.credentials || b.sign_in_rules || b.snapshots || b.sources ||
           b.preview_settings;
}

const char *belongings_describe(struct belongings b, char buf[static BELONGINGS_TEXT_MAX]) {
    const struct {
        size_t n;
        const char *noun;
    } parts[] = {{b.variables, "stored variable"},  {b.credentials, "credential"},
                 {b.sign_in_rules, "sign-in rule"}, {b.snapshots, "snapshot"},
                 {b.sources, "Git source"},         {b.preview_settings, "preview setting"}};
    *buf = '\0';
    for (size_t i = 0; i < array_len(parts); i++) {
        const size_t len = strlen(buf);
        if (parts[i].n)
            snprintf(buf + len, BELONGINGS_TEXT_MAX - len, "%s%zu %s%s", len ? ", " : "",
                     parts[i].n, parts[i].noun, parts[i].n == 1 ? "" : "s");
    }
    return buf;
}

/* --- deleting -------------------------------------------------------------------------------- */

/* A rule for developers needs an app. */
static void remove_from_sign_in_rules(Orlop__SsoSettings *m, const char *app) {
    size_t kept = 0;
    for (size_t i = 0; i < m->n_rules; i++) {
        Orlop__SsoRule *rule = m->rules[i];
        if (users_remove_app(rule->apps, &rule->n_apps, app)) m->rules[kept++] = rule;
    }
    m->n_rules = kept;
}

int belongings_delete(struct state *s, const char *app) {
    char key[PREVIEW_KEY_MAX];
    variables_remove_all(s, app);
    variables_remove_all(s, key_of_preview_variables(app, key));
    sources_remove(s, app);
    row_free(map_del(&s->preview_settings, app));
    if (s->sso) remove_from_sign_in_rules(s->sso, app);

    const int r = identities_revoke_app(s, app);
    return r < 0 ? r : preview_delete_snapshots(s, app);
}
