// SPDX-License-Identifier: Apache-2.0
#include "volname.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/base/str.h"

static const char *service_of(const Orlop__Service *def) {
    return def->oneoff ? def->oneoff->service : def->name;
}

const char *volname_of(const Orlop__Volume *v, const Orlop__Service *def, uint32_t slot,
                       char buf[static TEMPLATE_VOLUME_MAX]) {
    return template_volume(v->name, service_of(def), slot, buf);
}

static bool mounts(const Orlop__Service *def, const Orlop__Volume *v) {
    for (size_t i = 0; i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            str_eq(def->mounts[i]->source, v->key))
            return true;
    return false;
}

bool volname_is(const struct spec *p, const Orlop__Volume *v, const char *name) {
    if (str_eq(v->name, name)) return true;
    if (!strstr(v->name, "{{")) return false;
    for (size_t i = 0; i < p->app->n_services; i++)
        if (mounts(p->app->services[i], v) &&
            template_gives_volume(v->name, service_of(p->app->services[i]), name))
            return true;
    return false;
}

bool volname_of_task(const struct task *t, const char *name) {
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

/* As volname_is, of a sealed P, for names with placeholders. V NULL: any. */
static bool is_of_template(const struct spec *p, const Orlop__Volume *v, const char *name) {
    for (size_t i = 0; i < p->n_templates; i++) {
        const struct spec_template *t = &p->templates[i];
        if ((!v || t->volume == v) &&
            template_gives_volume(t->volume->name, service_of(t->service), name))
            return true;
    }
    return false;
}

static int by_name(const void *a, const void *b) {
    return strcmp(*(char *const *) a, *(char *const *) b);
}

/* Of a global service a slot is a node's number. */
static uint32_t last_slot(const struct state *s, const Orlop__Service *def) {
    uint32_t last = 0;
    if (def->mode != ORLOP__SERVICE__MODE__GLOBAL) return def->replicas;
    list_each (it, &s->nodes_changed) {
        const struct node *n = list_entry(it, struct node, changed);
        if (n->number > last) last = n->number;
    }
    return last;
}

int volname_list(const struct state *s, const struct app *a, const Orlop__Volume *v,
                 struct strv *ret) {
    char name[TEMPLATE_VOLUME_MAX];
    const char *known;
    int r = 0;
    if (!strstr(v->name, "{{")) return strv_add(ret, v->name);
    for (size_t i = 0; !r && map_next(&s->homes, &i, &known, NULL);)
        if (tenant_same(v->name, known) && is_of_template(a->spec, v, known))
            r = strv_add(ret, known);
    for (size_t i = 0; !r && i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        uint32_t last = mounts(def, v) ? last_slot(s, def) : 0;
        for (uint32_t slot = 1; !r && slot <= last; slot++)
            if (!map_get(&s->homes, volname_of(v, def, slot, name))) r = strv_add(ret, name);
    }
    if (ret->n) qsort(ret->v, ret->n, sizeof *ret->v, by_name);
    return r;
}

bool volname_in(const struct spec *p, const char *name) {
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (str_eq(p->app->volumes[i]->name, name)) return true;
    return is_of_template(p, NULL, name);
}

/* True: it may run with VOLUME, now or when its update fails. */
static bool names_volume(const struct app *a, const char *volume) {
    const struct spec *seen = NULL; /* the services of one update go back to the same */
    void *value;
    if (tenant_len(a->name) && !tenant_same(a->name, volume)) return false;
    if (volname_in(a->spec, volume)) return true;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        if (svc->update.good && svc->update.good != seen &&
            volname_in(seen = svc->update.good, volume))
            return true;
        if (svc->oneoff && volname_in(svc->oneoff, volume)) return true;
    }
    return false;
}

const struct app *volname_user(const struct state *s, const char *volume, const struct app *but) {
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (value != but && names_volume(value, volume)) return value;
    return NULL;
}
