// SPDX-License-Identifier: Apache-2.0
#include "names.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "job_state.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/rules.h"

enum { ID_MIN = 12 }; /* the displayed length; a shorter ID could be a name */

bool names_app(const char *app, const char *name) {
    return *tenant_bare(app) ? str_eq(app, name) : tenant_same(app, name);
}

bool names_matches_task_id(const struct task *t, const char *name) {
    char id[STATE_CONTAINER_MAX];
    return str_eq(t->id, name) ||
           (strlen(name) >= ID_MIN && str_starts(task_container(t, id), name));
}

struct task *names_find_by_container_id(const struct state *s, const char *app, const char *id) {
    struct task *found = NULL;
    char whole[STATE_CONTAINER_MAX];
    bool is_hex = *id && !id[strspn(id, "0123456789abcdef")];
    int32_t head = task_parse_id_prefix(id);
    size_t n = 0;
    void *value = NULL;
    if (!is_hex) return NULL;
    struct task *const *few =
        head < 0 ? NULL : derived_tasks_with_id_prefix(s, (uint16_t) head, &n);
    for (size_t i = 0; few ? i < n : map_next(&s->tasks, &i, NULL, &value);) {
        struct task *t = few ? few[i++] : value;
        if ((head >= 0 && task_head(t) != head) || !tenant_same(app, t->service->app->name) ||
            !str_starts(task_container(t, whole), id))
            continue;
        if (found && !str_eq(task_root(found), task_root(t))) return NULL;
        if (!found || t->created_ms >= found->created_ms) found = t;
    }
    struct task *now = found ? rule_newest(s, found->service, found->slot) : NULL;
    return now && str_eq(task_root(now), task_root(found)) ? now : found;
}

struct task *names_find_task(const struct state *s, const char *app, const char *name) {
    char full[TENANT_FULL_MAX];
    struct task *t = state_task(s, name);
    if (t && tenant_same(app, t->service->app->name)) return t;
    t = tenant_of(name).set ? NULL : state_task_named(s, tenant_beside(app, name, full));
    return t || strlen(name) < ID_MIN ? t : names_find_by_container_id(s, app, name);
}

static const char *id_head(const char *id, char buf[static ID_MIN + 1]) {
    memcpy(buf, id, ID_MIN);
    buf[ID_MIN] = '\0';
    return buf;
}

int names_init(struct names *names, const char *const *v, size_t n) {
    char head[ID_MIN + 1];
    int r = 0;
    *names = (struct names){0};
    for (size_t i = 0; i < n && !r; i++) {
        size_t len = strspn(v[i], "0123456789abcdef");
        r = map_set(&names->said, v[i], names);
        if (r < 0 || v[i][len] || len < ID_MIN || len >= STATE_CONTAINER_MAX) continue;
        names->id_lengths |= UINT64_C(1) << (len - 1);
        r = map_set(&names->id_heads, id_head(v[i], head), names);
    }
    return r;
}

void names_fini(struct names *names) {
    map_fini(&names->said);
    map_fini(&names->id_heads);
}

bool names_has(const struct names *names, const char *name) {
    return map_get(&names->said, name) != NULL;
}

/* A service of APP takes precedence over a container of the same name. */
static bool means_container(const struct state *s, const char *app, const struct names *names,
                            const char *name) {
    return names_has(names, name) && !state_service(s, app, name);
}

bool names_match(const struct state *s, const char *app, const struct names *names,
                 const struct task *t) {
    char own[STATE_NAME_MAX], id[STATE_CONTAINER_MAX];
    const struct service *svc = t->service;
    if (!map_len(&names->said) || !tenant_same(app, svc->app->name)) return false;
    if ((names_has(names, svc->name) || names_has(names, jobs_service_name(svc))) &&
        str_eq(app, svc->app->name))
        return true;
    bool by_id =
        names->id_lengths && map_get(&names->id_heads, id_head(task_container(t, id), own));
    for (int len = ID_MIN; by_id && len < STATE_CONTAINER_MAX; len++) {
        if (!(names->id_lengths >> (len - 1) & 1)) continue;
        snprintf(own, sizeof own, "%.*s", len, id);
        if (means_container(s, app, names, own)) return true;
    }
    return means_container(s, app, names, t->id) ||
           means_container(s, app, names, state_task_name(t, own));
}

bool names_is_known_log_source(const struct state *s, const char *app, const char *name,
                               bool in_app) {
    if (state_service(s, app, name)) return true;
    const struct task *t = names_find_task(s, app, name);
    return t && (!in_app || str_eq(t->service->app->name, app));
}

int names_check(const struct state *s, const char *app, const char *name, struct err *why) {
    if (state_service(s, app, name)) return 0;
    const struct task *t = names_find_task(s, app, name);
    return t && !t->forget ? 0 : names_not_found_error(s, app, name, why);
}

/* --- suggestions for unknown names ------------------------------------------------------------ */

struct listing {
    char text[ERR_TEXT_MAX / 2];
    size_t len;
    bool cut;
};

static void list_name(struct listing *l, const char *name) {
    static const char more[] = ", ...";
    if (l->cut) return;
    l->cut = l->len + strlen(name) + 2 * sizeof more > sizeof l->text;
    int n = snprintf(l->text + l->len, sizeof l->text - l->len, "%s%s", l->len ? ", " : "",
                     l->cut ? more + 2 : name);
    l->len += n > 0 ? (size_t) n : 0;
}

static void list_services(struct listing *l, const struct app *a) {
    for (size_t i = 0; i < a->spec->app->n_services; i++)
        list_name(l, a->spec->app->services[i]->name);
}

static void list_replicas(struct listing *l, const struct service *svc) {
    char name[STATE_NAME_MAX];
    for (uint32_t slot = 0; !l->cut && slot < svc->n_slots; slot++) {
        const struct task *t = state_newest(svc, slot);
        if (t && !t->forget) list_name(l, state_task_name(t, name));
    }
}

static void list_containers(struct listing *l, const struct state *s, const char *app) {
    void *value, *svc;
    for (size_t i = 0; !l->cut && map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        for (size_t k = 0; tenant_same(app, a->name) && map_next(&a->services, &k, NULL, &svc);)
            list_replicas(l, svc);
    }
}

int names_not_found_error(const struct state *s, const char *app, const char *name,
                          struct err *why) {
    const struct app *a = state_app(s, app);
    struct listing l = {0};
    if (a) {
        list_services(&l, a);
        return err_say(why, -ENOENT, "no such service or container: %.64s; app %s has %s", name,
                       tenant_bare(app), l.text);
    }
    list_containers(&l, s, app);
    const char *are = l.len ? "; available: " : "";
    app = tenant_bare(app);
    if (!*app) return err_say(why, -ENOENT, "no such container: %.64s%s%s", name, are, l.text);
    return err_say(why, -ENOENT, "no such app: %.64s, and no such container: %.64s%s%s", app, name,
                   are, l.text);
}
