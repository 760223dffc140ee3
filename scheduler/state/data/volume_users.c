// SPDX-License-Identifier: Apache-2.0
#include "volume_users.h"

#include "scheduler/state/release_claims.h"
#include "volname.h"

static int add_revision(struct volume_users *x, const struct app *a, const struct spec *p) {
    const bool is_listed = x->templated.n && x->templated.v[x->templated.n - 1] == a;
    int r = p->n_templates && !is_listed ? vec_push(&x->templated, a) : 0;
    for (size_t i = 0; !r && i < p->app->n_volumes; i++) {
        const char *name = p->app->volumes[i]->name;
        const void *known = map_get(&x->declared, name);
        if (known != a) r = map_set(&x->declared, name, known ? x : (void *) (uintptr_t) a);
    }
    return r;
}

/* Adds every revision that volname_is_used_by_app() examines. */
static int add_app(struct volume_users *x, const struct app *a) {
    const struct spec *p, *last_good = NULL;
    int r = 0;
    for (size_t i = 0; !r && (p = release_claim(a, i)); i++) r = add_revision(x, a, p);
    map_each_while (!r, const struct service, svc, &a->services) {
        if (svc->update.good && svc->update.good != last_good)
            r = add_revision(x, a, last_good = svc->update.good);
        if (!r && svc->oneoff) r = add_revision(x, a, svc->oneoff);
    }
    return r;
}

int volume_users_init(struct volume_users *x, const struct state *s) {
    void *app;
    int r = 0;
    x->state = s;
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &app);) r = add_app(x, app);
    return r;
}

void volume_users_fini(struct volume_users *x) {
    map_fini(&x->declared);
    mem_free(x->templated.v);
}

/* Only a volume with several candidates needs a search, which finds the first in the state's order. */
const struct app *volume_users_find(const struct volume_users *x, const char *volume,
                                    const struct app *but) {
    const void *candidate = map_get(&x->declared, volume);
    for (size_t i = 0; candidate != x && i < x->templated.n; i++) {
        const struct app *a = x->templated.v[i];
        if (a != candidate && volname_is_used_by_app(a, volume))
            candidate = candidate ? (const void *) x : a;
    }

    if (candidate == x) return volname_user(x->state, volume, but);
    return candidate && candidate != but && volname_is_user(candidate, volume) ? candidate : NULL;
}
