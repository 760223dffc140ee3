// SPDX-License-Identifier: Apache-2.0
/* Who reads an app, changes it and writes it again names the revision that it has read; and may have its containers taken
 * along into the new one, with their files and ids, while none of them runs. */
#include <errno.h>

#include "apply_internal.h"
#include "proto/rules.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "slots.h"
#include "update.h"

/* Without what a start makes anew. The rest has made the container's files. */
static uint8_t *pack_lasting(const Orlop__Service *def, size_t *ret_len) {
    static char none[] = "";
    Orlop__Resources room = ORLOP__RESOURCES__INIT;
    Orlop__Service bare = *def;
    room.root_bytes = def->resources ? def->resources->root_bytes : 0;
    bare.resources = &room;
    bare.restart = NULL;
    bare.n_networks = 0;
    bare.network_mode = none;
    return pb_pack(&bare.base, ret_len);
}

static int check_service(const struct service *svc, const struct spec *p, struct err *why) {
    const struct spec_service *def = spec_find(p, svc->name);
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        size_t n = 0, m = 0;
        bool stays_down = t->newer || rule_over(t) || slots_has(&svc->resting, t->slot);
        if (!rule_final(t) || t->holds || !stays_down)
            return err_say(why, -EBUSY, "a container of %s runs, or is about to", svc->name);
        auto_free uint8_t *before = pack_lasting(t->def->def, &n);
        auto_free uint8_t *after = pack_lasting(def ? def->def : t->def->def, &m);
        if (!before || !after) return -ENOMEM;
        if (!def || (!t->newer && (n != m || memcmp(before, after, n) != 0)))
            return err_say(why, -EINVAL,
                           "of %s only limits, restart policy and networks change in place",
                           svc->name);
    }
    return 0;
}

int apply__check_in_place(const struct state *s, const struct app *a, const struct spec *p,
                          const Orlop__AppApplyRequest *r, bool asked, struct err *why) {
    uint64_t now = a && !a->removing ? a->spec->revision : 0;
    void *svc;
    int e = 0;
    if (!asked && s->rules < RULES_IN_PLACE) return 0; /* an older scheduler applies it, too */
    if (r->has_revision && r->revision != now)
        return err_say(why, -EBUSY, "app %s has been changed meanwhile", p->app->name);
    if (!r->in_place) return 0;
    if (s->rules < RULES_IN_PLACE)
        return err_say(why, -ENOTSUP,
                       "no container is changed in place before all machines have this release");
    if (!now) return err_say(why, -ENOENT, "there is no app %s", p->app->name);
    for (size_t i = 0; !e && map_next(&a->services, &i, NULL, &svc);)
        e = check_service(svc, p, why);
    return e;
}

void apply__take_in_place(struct state *s, struct app *a) {
    void *value;
    for (size_t i = 0; s->rules >= RULES_IN_PLACE && map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        update_end(svc);
        list_each (it, &svc->tasks) {
            struct task *t = list_entry(it, struct task, service_link);
            if (t->newer) continue;
            state__respec(t, a->spec);
            t->n_addresses = 0; /* they were of the networks before */
            t->generation = svc->generation;
            state__touch_task(s, t);
        }
    }
}
