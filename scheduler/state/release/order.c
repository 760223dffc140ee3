// SPDX-License-Identifier: Apache-2.0
#include "order.h"

#include <errno.h>
#include <string.h>

#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* A repeated field of messages. */
struct repeated {
    const ProtobufCMessage **v;
    size_t n;
};

static struct repeated get_repeated_field(const ProtobufCMessage *m,
                                          const ProtobufCFieldDescriptor *f) {
    struct repeated l;
    memcpy(&l.n, (const char *) m + f->quantifier_offset, sizeof l.n);
    memcpy(&l.v, (const char *) m + f->offset, sizeof l.v);
    return l;
}

/* Returns the key field if a list of D represents a mapping, otherwise NULL. */
static const ProtobufCFieldDescriptor *map_key_field(const ProtobufCMessageDescriptor *d) {
    const char *name = d == &orlop__key_value__descriptor         ? "key"
                       : d == &orlop__service_network__descriptor ? "network"
                       : d == &orlop__dependency__descriptor      ? "service"
                       : d == &orlop__ulimit__descriptor          ? "name"
                                                                  : NULL;
    return name ? protobuf_c_message_descriptor_get_field_by_name(d, name) : NULL;
}

static const char *key_text(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *key) {
    const char *s;
    memcpy(&s, (const char *) m + key->offset, sizeof s);
    return s;
}

/* Reorders L to match OLD; new entries follow in their own order. L stays unchanged if memory runs
 * out. */
static void reorder_like(struct repeated l, struct repeated old,
                         const ProtobufCFieldDescriptor *key) {
    size_t done = 0;
    while (done < l.n && done < old.n &&
           str_eq(key_text(l.v[done], key), key_text(old.v[done], key)))
        done++;
    if (done == l.n || done == old.n) return;
    struct entry {
        const ProtobufCMessage *m; /* NULL once placed */
        struct entry *next;        /* of the same key */
    };
    auto_free struct entry *all = mem_array(l.n, sizeof *all);
    struct map first = {0};
    int r = all ? 0 : -ENOMEM;
    for (size_t k = l.n; !r && k-- > done;) {
        all[k] = (struct entry){l.v[k], map_get(&first, key_text(l.v[k], key))};
        r = map_set(&first, key_text(l.v[k], key), &all[k]);
    }
    for (size_t i = done; !r && i < old.n; i++) {
        struct entry *e = map_get(&first, key_text(old.v[i], key));
        if (!e || !e->m) continue;
        l.v[done++] = steal_ptr(&e->m);
        if (e->next) (void) map_set(&first, key_text(old.v[i], key), e->next); /* cannot fail */
    }
    for (size_t k = 0; !r && k < l.n; k++)
        if (all[k].m) l.v[done++] = all[k].m;
    map_fini(&first);
}

static void align_lists(const ProtobufCMessage *m, const ProtobufCMessage *old, bool ranked) {
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        if (f->label != PROTOBUF_C_LABEL_REPEATED || f->type != PROTOBUF_C_TYPE_MESSAGE) continue;
        if (ranked && f->descriptor == &orlop__service_network__descriptor) continue;
        struct repeated l = get_repeated_field(m, f), before = get_repeated_field(old, f);
        const ProtobufCFieldDescriptor *key = map_key_field(f->descriptor);
        if (key) reorder_like(l, before, key);
        /* Recurse, because hooks have environment lists too. */
        for (size_t k = 0; !key && k < l.n && k < before.n; k++)
            align_lists(l.v[k], before.v[k], false);
    }
}

/* Aligns M with the entry of OLD that has its name. Each entry is used only once. */
static void align_once(struct map *old, const char *name, const ProtobufCMessage *m, bool ranked) {
    const ProtobufCMessage *before = map_del(old, name);
    if (before) align_lists(m, before, ranked);
}

void order_lists_like_old_manifest(const Orlop__AppApplyRequest *r, const Orlop__App *old) {
    const Orlop__App *app = r->app;
    struct map services = {0}, networks = {0}, volumes = {0}, ranked = {0};
    int e = 0;
    for (size_t i = 0; !e && i < old->n_services; i++)
        e = map_set(&services, old->services[i]->name, old->services[i]);
    for (size_t i = 0; !e && i < old->n_networks; i++)
        e = map_set(&networks, old->networks[i]->key, old->networks[i]);
    for (size_t i = 0; !e && i < old->n_volumes; i++)
        e = map_set(&volumes, old->volumes[i]->key, old->volumes[i]);
    for (size_t i = 0; !e && i < r->n_ranked; i++) e = map_set(&ranked, r->ranked[i], &ranked);
    for (size_t i = 0; !e && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        align_once(&services, s->name, &s->base, map_get(&ranked, s->name) != NULL);
    }
    for (size_t i = 0; !e && i < app->n_networks; i++)
        align_once(&networks, app->networks[i]->key, &app->networks[i]->base, false);
    for (size_t i = 0; !e && i < app->n_volumes; i++)
        align_once(&volumes, app->volumes[i]->key, &app->volumes[i]->base, false);
    map_fini(&services);
    map_fini(&networks);
    map_fini(&volumes);
    map_fini(&ranked);
}
