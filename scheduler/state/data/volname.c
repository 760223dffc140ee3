// SPDX-License-Identifier: Apache-2.0
#include "volname.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/release_claims.h"

static const char *service_of(const Orlop__Service *def) {
    return def->oneoff ? def->oneoff->service : def->name;
}

const char *volname_of(const Orlop__Volume *v, const Orlop__Service *def, uint32_t slot,
                       char buf[static TEMPLATE_VOLUME_MAX]) {
    return template_volume(v->name, service_of(def), slot, buf);
}

const Orlop__Volume *volname_mounted(const struct spec *p, const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(p, m->source) : NULL;
}

uint32_t volname_count_expansions(const Orlop__Volume *v, uint32_t replicas) {
    return replicas > 1 && !template_has(v->name, TEMPLATE_TASK_SLOT) ? 1 : replicas;
}

static bool service_mounts_volume(const Orlop__Service *def, const Orlop__Volume *v) {
    for (size_t i = 0; i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            str_eq(def->mounts[i]->source, v->key))
            return true;
    return false;
}

/* Whether NAME equals PATTERN with each newline replaced by the N DIGITS, truncated to the maximum
 * volume name length. */
static bool matches_with_slot(const char *pattern, const char *digits, size_t n, const char *name) {
    const size_t most = TEMPLATE_VOLUME_MAX - 1;
    size_t len = 0;
    while (*pattern && len < most) {
        size_t literal = strcspn(pattern, "\n"), more = literal ? literal : n;
        if (more > most - len) more = most - len;
        if (strncmp(name + len, literal ? pattern : digits, more) != 0) return false;
        pattern += literal ? literal : 1;
        len += more;
    }
    return !name[len];
}

/* Like template_gives_volume, but avoids expanding the pattern, because each of a tenant's names is
 * compared with all of its patterns. */
static bool matches_pattern(const char *pattern, const char *name) {
    enum { DIGITS_MAX = 11 };
    size_t at = strcspn(pattern, "\n");
    if (strncmp(pattern, name, at) != 0) return false;
    if (!pattern[at]) return !name[at];
    for (size_t n = 0; n < DIGITS_MAX && name[at] != '0' && isdigit((unsigned char) name[at + n]);
         n++)
        if (matches_with_slot(pattern, name + at, n + 1, name)) return true;
    return false;
}

/* Like volname_expands_to, for templated names in a sealed P. If V is NULL, any volume matches. */
static bool matches_template(const struct spec *p, const Orlop__Volume *v, const char *name) {
    for (size_t i = 0; i < p->n_templates; i++)
        if ((!v || p->templates[i].volume == v) && matches_pattern(p->templates[i].pattern, name))
            return true;
    return false;
}

bool volname_expands_to(const struct spec *p, const Orlop__Volume *v, const char *name) {
    if (str_eq(v->name, name)) return true;
    if (!strstr(v->name, "{{")) return false;
    if (p->services) return matches_template(p, v, name);
    for (size_t i = 0; i < p->app->n_services; i++)
        if (service_mounts_volume(p->app->services[i], v) &&
            template_gives_volume(v->name, service_of(p->app->services[i]), name))
            return true;
    return false;
}

bool volname_is_mounted_by_task(const struct task *t, const char *name) {
    char buf[TEMPLATE_VOLUME_MAX];
    const Orlop__Service *def = t->def->def;
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        const Orlop__Volume *v =
            m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(t->spec, m->source) : NULL;
        if (v && str_eq(volname_of(v, def, t->slot, buf), name)) return true;
    }
    return false;
}

/* Whether A's volumes are tracked per node, and its templated volumes count against a quota. */
static bool is_tracked_for_quota(const struct app *a) {
    return a->owner.set && a->state->rules >= RULES_VOLUMES_ON_NODES;
}

static int add_existing_volume_names(const struct state *s, const struct app *a,
                                     const Orlop__Volume *v, struct strv *ret) {
    char name[TEMPLATE_VOLUME_MAX];
    const char *key;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->homes, &i, &key, NULL);) {
        if (!tenant_same(v->name, key)) continue;
        snprintf(name, sizeof name, "%.*s", (int) strcspn(key, "/"),
                 key); /* strip a copy's /NODE */
        if (matches_template(a->spec, v, name)) r = strv_add(ret, name);
    }
    return r;
}

/* A global service's slots are node numbers. For a tenant only existing nodes are listed, as its
 * quota counts them. */
static int add_replica_volume_names(const struct state *s, const struct app *a,
                                    const Orlop__Volume *v, const Orlop__Service *def,
                                    struct strv *ret) {
    char name[TEMPLATE_VOLUME_MAX];
    bool global = def->mode == ORLOP__SERVICE__MODE__GLOBAL,
         counted = global && is_tracked_for_quota(a);
    uint32_t last = global ? s->last_number : def->replicas,
             left = volname_count_expansions(v, last);
    int r = 0;
    if (counted && !def->replicas) return 0;
    for (uint32_t slot = 1; !r && left && slot <= last; slot++) {
        if (counted && !state_node_numbered(s, slot)) continue;
        r = strv_add(ret, volname_of(v, def, slot, name));
        left--;
    }
    return r;
}

static void sort_uniquely(struct strv *l) {
    size_t kept = 0;
    strv_sort(l);
    for (size_t i = 0; i < l->n; i++) {
        char *name = str_writable(steal_ptr(&l->v[i]));
        if (kept && str_eq(l->v[kept - 1], name))
            mem_free(name);
        else
            l->v[kept++] = name;
    }
    l->n = kept;
}

int volname_list_expansions(const struct state *s, const struct app *a, const Orlop__Volume *v,
                            struct strv *ret) {
    if (!strstr(v->name, "{{")) return strv_add(ret, v->name);
    int r = add_existing_volume_names(s, a, v, ret);
    for (size_t i = 0; !r && i < a->spec->app->n_services; i++)
        if (service_mounts_volume(a->spec->app->services[i], v))
            r = add_replica_volume_names(s, a, v, a->spec->app->services[i], ret);
    sort_uniquely(ret);
    return r;
}

static bool spec_declares_volume(const struct spec *p, const char *name, uint64_t hash) {
    return spec_has_volume(p, name, hash) || matches_template(p, NULL, name);
}

bool volname_is_in_spec(const struct spec *p, const char *name) {
    return spec_declares_volume(p, name, spec_hash_of(name));
}

/* Whether SVC's rollback revision declares the volume NAME. Each service can have a different one, so for a tenant only
 * the service's own templates are checked. */
static bool is_in_last_good_spec(const struct service *svc, const char *name, uint64_t hash) {
    const struct spec *p = svc->update.good;
    if (!is_tracked_for_quota(svc->app)) return spec_declares_volume(p, name, hash);
    const struct spec_service *def = p->n_templates ? spec_find(p, svc->name) : NULL;
    for (uint32_t i = 0; def && i < def->n_templates; i++)
        if (matches_pattern(p->templates[def->first_template + i].pattern, name)) return true;
    return spec_has_volume(p, name, hash);
}

static bool app_uses_volume(const struct app *a, const char *volume, uint64_t hash) {
    const struct spec *seen = NULL; /* services often share a rollback revision */
    if (a->owner.set && !tenant_same(a->name, volume)) return false;
    const struct spec *p;
    for (size_t i = 0; (p = release_claim(a, i)); i++)
        if (spec_declares_volume(p, volume, hash)) return true;
    map_each (const struct service, svc, &a->services) {
        if (svc->update.good && svc->update.good != seen) {
            if (is_in_last_good_spec(svc, volume, hash)) return true;
            if (!is_tracked_for_quota(a)) seen = svc->update.good;
        }
        if (svc->oneoff && spec_declares_volume(svc->oneoff, volume, hash)) return true;
    }
    return false;
}

bool volname_is_used_by_app(const struct app *a, const char *volume) {
    return app_uses_volume(a, volume, spec_hash_of(volume));
}

/* A is removed, apart from tasks on dead nodes that do not mount VOLUME. */
static bool has_released(const struct app *a, const char *volume) {
    if (!a->removing || a->remove_volumes || !a->n_tasks || a->state->rules < RULES_DEAD_NODES)
        return false;
    map_each (const struct service, svc, &a->services)
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            if (!t->node || t->node->up || volname_is_mounted_by_task(t, volume)) return false;
    return true;
}

bool volname_is_user(const struct app *a, const char *volume) {
    return volname_is_used_by_app(a, volume) && !has_released(a, volume);
}

const struct app *volname_user(const struct state *s, const char *volume, const struct app *but) {
    const uint64_t hash = spec_hash_of(volume);
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (value != but && app_uses_volume(value, volume, hash) && !has_released(value, volume))
            return value;
    return NULL;
}

int volname_collect_old_running_specs(const struct app *a, struct index *ret) {
    list_each_entry (const struct service, svc, &a->state->services_changed, changed) {
        if (!tenant_same(a->name, svc->app->name)) continue;
        list_each_entry (struct task, t, &svc->tasks, service_link) {
            if (!t->holds || !t->node->up || t->spec == state_newest_spec(svc)) continue;
            if (index_set(ret, (uintptr_t) t->spec, t) < 0) return -ENOMEM;
        }
    }
    return 0;
}

const struct app *volname_find_app_in_old_specs(const struct index *older, const char *volume) {
    const uint64_t hash = spec_hash_of(volume);
    const struct task *t;
    for (size_t i = 0; (t = index_next(older, &i));)
        if (spec_declares_volume(t->spec, volume, hash)) return t->service->app;
    return NULL;
}
