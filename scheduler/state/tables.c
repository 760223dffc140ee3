// SPDX-License-Identifier: Apache-2.0
#include "tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "network/net.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "release/app_history.h"
#include "release/update.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/placement/rules_place.h"
#include "state_feature.h"

static void free_task(struct task *t);

static void free_service(struct service *svc) {
    list_each_safe (it, &svc->tasks) free_task(list_entry(it, struct task, service_link));
    list_del(&svc->changed);
    update_end(svc);
    spec_unref(svc->legacy.spec);
    spec_unref(svc->oneoff);
    derived_drop_replica_counts(svc);
    mem_free(svc->newest);
    mem_free(svc->job.text);
    mem_free(svc->scale.text);
    mem_free(svc->vips);
    mem_free(svc->name);
    mem_free(svc);
}

static void free_node(struct node *n) {
    void *label;
    for (size_t i = 0; map_next(&n->labels, &i, NULL, &label);) mem_free(label);
    map_fini(&n->labels);
    arena_fini(&n->arena);
    list_del(&n->changed);
    mem_free(n->name);
    mem_free(n);
}

void state_fini(struct state *s) {
    void *value;
    derived_invalidate(s);
    derived_drop_id_prefix_index(s);
    derived_drop_container_name_index(s);
    for (size_t i = 0; (value = index_next(&s->networks, &i));) net_free_network(value);
    map_each (struct app, a, &s->apps) {
        map_each (struct service, svc, &a->services) free_service(svc);
        state__free_app(a);
    }
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) free_node(value);
    for (size_t i = 0; (value = index_next(&s->addresses, &i));) mem_free(value);
    list_each_safe (it, &s->clients_by_age)
        state__delete_client(s, list_entry(it, struct client, age));
    list_each_safe (it, &s->tombs) state__free_tomb(list_entry(it, struct tomb, link));
    list_each_safe (it, &s->volumes_gone) state__free_tomb(list_entry(it, struct tomb, link));
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);) secret_store_free(value);
    for (size_t i = 0; map_next(&s->homes, &i, NULL, &value);) mem_free(value);
    map_fini(&s->homes);
    STATE_FEATURES_NOTIFY(fini, s);
    mem_free(s->numbered);
    map_fini(&s->contents);
    identities_fini(&s->identities);
    map_fini(&s->apps);
    map_fini(&s->nodes);
    map_fini(&s->tasks);
    map_fini(&s->unsaved_tasks);
    map_fini(&s->clients);
    map_fini(&s->network_names);
    index_fini(&s->networks);
    index_fini(&s->addresses);
    state_init(s);
}

/* --- rows ------------------------------------------------------------------------------------- */

int state__add_app(struct state *s, const char *name, struct app **ret) {
    struct app *a = mem_zalloc(sizeof *a);
    if (!a) return -ENOMEM;
    list_init(&a->networks);
    a->state = s;
    a->owner = tenant_of(name);
    a->name = mem_strdup(name);
    if (!a->name || map_set(&s->apps, name, a) < 0) {
        state__free_app(a);
        return -ENOMEM;
    }
    *ret = a;
    return 0;
}

void state__free_app(struct app *a) {
    spec_unref(a->spec);
    spec_unref(a->release.accepted);
    spec_unref(a->release.newest);
    for (size_t i = 0; i < a->release.n_variants; i++) spec_unref(a->release.variants[i]);
    mem_free(a->release.variants);
    mem_free(a->release.candidate);
    for (size_t i = 0; i < a->n_history; i++) spec_unref(a->history[i]);
    mem_free(a->history);
    credentials_fini(&a->logins);
    map_fini(&a->services);
    mem_free(a->origin);
    mem_free(a->files);
    mem_free(a->log_nodes);
    mem_free(a->lost_logs.node);
    mem_free(a->name);
    mem_free(a);
}

int state__add_service(struct state *s, struct app *a, const char *name, struct service **ret) {
    struct service *svc = mem_zalloc(sizeof *svc);
    if (!svc) return -ENOMEM;
    list_init(&svc->tasks);
    svc->app = a;
    svc->name = mem_strdup(name);
    if (!svc->name || map_set(&a->services, name, svc) < 0) {
        mem_free(svc->name);
        mem_free(svc);
        return -ENOMEM;
    }
    list_add_tail(&s->services_changed, &svc->changed);
    svc->ver = s->applied_idx;
    *ret = svc;
    return 0;
}

int state__delete_service(struct state *s, struct service *svc) {
    ensure(list_empty(&svc->tasks));
    net_unreserve(s, svc);
    int r = net_drop_vips(s, svc, NULL);
    if (r < 0) return r;
    map_del(&svc->app->services, svc->name);
    free_service(svc);
    return 0;
}

bool state__has_completed_hash(const struct service *svc, const char *hash) {
    for (size_t i = 0; i < svc->n_facts; i++)
        if (str_eq(svc->facts[i], hash)) return true;
    return false;
}

void state__record_completed_hash(struct service *svc, const char *hash) {
    if (state__has_completed_hash(svc, hash)) return;
    if (svc->n_facts == STATE_FACTS_MAX) svc->n_facts--;
    memmove(svc->facts + 1, svc->facts, svc->n_facts * sizeof svc->facts[0]);
    snprintf(svc->facts[0], SPEC_HASH_MAX, "%s", hash);
    svc->n_facts++;
}

/* Allocates round-robin, so that a removed node's number is reused as late as possible. */
static uint32_t next_free_number(struct state *s) {
    uint32_t number;
    do number = s->next_node++ % state_nodes_max(s) + 1;
    while (state_node_numbered(s, number));
    return number;
}

static void update_highest_node_number(struct state *s, uint32_t given) {
    if (given > s->last_number) s->last_number = given;
    while (s->last_number && !s->numbered[s->last_number]) s->last_number--;
}

int state__set_node_number(struct node *n, uint32_t number) {
    struct state *s = n->state;
    if (number >= s->n_numbered) {
        uint32_t more = number + 1 + number / 4;
        struct node **v = mem_resize(s->numbered, more, sizeof *v);
        if (!v) return -ENOMEM;
        memset(v + s->n_numbered, 0, (more - s->n_numbered) * sizeof *v);
        s->numbered = v;
        s->n_numbered = more;
    }
    if (s->numbered[n->number] == n) s->numbered[n->number] = NULL;
    n->number = number;
    s->numbered[number] = n;
    update_highest_node_number(s, number);
    return 0;
}

int state__add_node(struct state *s, const char *name, struct node **ret) {
    struct node *n = mem_zalloc(sizeof *n);
    if (!n) return -ENOMEM;
    list_init(&n->tasks);
    list_init(&n->claims);
    list_init(&n->stirred);
    n->state = s;
    derived_invalidate(s);
    arena_init(&n->arena, 0);
    n->name = mem_strdup(name);
    if (!n->name || map_set(&s->nodes, name, n) < 0) {
        free_node(n);
        return -ENOMEM;
    }
    if (state__set_node_number(n, next_free_number(s)) < 0) return -ENOMEM;
    state__touch_node(s, n);
    *ret = n;
    return 0;
}

void state__delete_node(struct state *s, struct node *n) {
    ensure(list_empty(&n->tasks));
    list_each_safe (it, &n->claims)
        preemption__drop_claim(list_entry(it, struct preemption, link)->task);
    derived_invalidate(s);
    map_del(&s->nodes, n->name);
    s->numbered[n->number] = NULL;
    update_highest_node_number(s, 0);
    free_node(n);
}

int state__add_client(struct state *s, const char *key, struct client **ret) {
    struct client *c = mem_zalloc(sizeof *c);
    if (!c) return -ENOMEM;
    snprintf(c->key, sizeof c->key, "%s", key);
    c->tenant = c->error_text = "";
    if (map_set(&s->clients, key, c) < 0) {
        mem_free(c);
        return -ENOMEM;
    }
    list_add_tail(&s->clients_by_age, &c->age);
    *ret = c;
    return 0;
}

static void free_client_text(const char *text) {
    if (*text) mem_free(str_writable(text));
}

static int set_client_text(const char **field, const char *text, size_t size) {
    const char *copy = *text ? mem_strndup(text, strnlen(text, size - 1)) : "";
    if (!copy) return -ENOMEM;
    free_client_text(*field);
    *field = copy;
    return 0;
}

int state__set_client_tenant(struct client *c, const char *tenant) {
    return set_client_text(&c->tenant, tenant, TENANT_NAME_MAX);
}

int state__set_client_error(struct client *c, int code, const char *text) {
    c->error = code;
    return set_client_text(&c->error_text, text, ERR_TEXT_MAX);
}

void state__delete_client(struct state *s, struct client *c) {
    map_del(&s->clients, c->key);
    list_del(&c->age);
    mem_free(c->answer);
    free_client_text(c->tenant);
    free_client_text(c->error_text);
    mem_free(c);
}

/* --- tasks ------------------------------------------------------------------------------------ */

static int grow_slot_array(struct service *svc, uint32_t slot) {
    if (slot < svc->n_slots) return 0;
    uint32_t n = slot + 1 + slot / 4;
    struct task **v = mem_resize(svc->newest, n, sizeof *v);
    if (!v) return -ENOMEM;
    memset(v + svc->n_slots, 0, (n - svc->n_slots) * sizeof *v);
    svc->newest = v;
    svc->n_slots = n;
    return 0;
}

int state__add_task(struct state *s, struct service *svc, const char *id, uint32_t slot,
                    struct spec *spec, struct task **ret) {
    const struct spec_service *def = state_def_in(spec, svc);
    size_t before = map_len(&s->tasks);
    struct task *t = def && grow_slot_array(svc, slot) == 0 ? mem_alloc(sizeof *t) : NULL;
    if (!t || map_set(&s->tasks, id, t) < 0) {
        mem_free(t);
        return -ENOMEM;
    }
    ensure(map_len(&s->tasks) > before);
    derived_drop_id_prefix_index(s);
    task__init(t, s->tasks.entries[s->tasks.n - 1].key);
    t->service = svc;
    t->slot = slot;
    t->spec = spec_ref(spec);
    t->def = def;
    svc->place = (uint32_t) (def - spec->services);
    t->older = svc->newest[slot];
    if (t->older) t->older->newer = t;
    svc->newest[slot] = t;
    list_add_tail(&svc->tasks, &t->service_link);
    svc->app->n_tasks++;
    *ret = t;
    return 0;
}

static void free_task(struct task *t) {
    preemption__free(t);
    if (t->older) t->older->newer = t->newer;
    if (t->newer)
        t->newer->older = t->older;
    else
        t->service->newest[t->slot] = t->older;
    list_del(&t->service_link);
    list_del(&t->node_link);
    task__fini(t);
    spec_unref(t->spec);
    mem_free(t);
}

int state__delete_task(struct state *s, struct task *t) {
    int r = state__release_task_resources(s, t);
    if (!r && t->node) r = state__add_tombstone(s, TOMB_TASK, 0, t->id, t->node->name);
    if (!r) r = app_history_record_log_node(t);
    if (r < 0) return r;
    if (!t->newer) t->service->newest[t->slot] = t->older; /* before the observer runs */
    state__emit(s, CHANGE_TASK_DELETED, t->service->app, t->service, t, NULL);
    map_del(&s->tasks, t->id);
    if (t->unsaved) map_del(&s->unsaved_tasks, t->id);
    derived_drop_id_prefix_index(s);
    t->service->app->n_tasks--;
    struct app *a = t->service->app;
    free_task(t);
    app_history_trim(a);
    return 0;
}

static void update_node_reservations(struct node *n, const struct task *t, int sign) {
    const Orlop__Resources *r = t->def->def->resources;
    uint64_t cpu = r ? r->cpu_reservation_millis : 0;
    uint64_t memory = rule_reserved_memory_bytes(t->def->def);
    derived_mark_dirty(n);
    if (t->more->devices) devices__update_node_usage(n, t, sign);
    if (sign > 0) {
        n->n_tasks++;
        n->n_global += spec_is_global(t->def);
        n->n_light += rule_is_light(memory);
        n->cpu_reserved_millis += cpu;
        n->memory_reserved_bytes += memory;
        n->told_bytes += t->def->task_bytes;
    } else {
        n->n_tasks--;
        n->n_global -= spec_is_global(t->def);
        n->n_light -= rule_is_light(memory);
        n->cpu_reserved_millis -= cpu;
        n->memory_reserved_bytes -= memory;
        n->told_bytes -= t->def->task_bytes;
    }
}

void state__assign_task_to_node(struct task *t, struct node *n, bool holds) {
    t->node = n;
    t->holds = holds;
    n->has_moves |= t->move; /* when loading a snapshot */
    list_add_tail(&n->tasks, &t->node_link);
    if (holds) update_node_reservations(n, t, +1);
    preemption__drop_claim(t);
    derived_update_replica_count(t);
}

/* What check_hello lets through (64 KiB packed) always fits, also when it is all unknown fields. */
enum { INVENTORY_BUDGET_BYTES = 16 << 20 };

int state__set_node_inventory(struct node *n, const Orlop__Inventory *inv) {
    static const Orlop__Inventory none = ORLOP__INVENTORY__INIT;
    derived_invalidate(n->state);
    arena_fini(&n->arena);
    arena_init(&n->arena, INVENTORY_BUDGET_BYTES);
    n->inventory = arena_copy(&n->arena, inv ? &inv->base : &none.base);
    return n->inventory ? 0 : -ENOMEM;
}

int state__set_label(struct node *n, const char *name, const char *value) {
    char *copy = value ? mem_strdup(value) : NULL;
    if (value && !copy) return -ENOMEM;
    derived_invalidate(n->state);
    mem_free(map_get(&n->labels, name));
    if (copy) return map_set(&n->labels, name, copy);
    map_del(&n->labels, name);
    return 0;
}

void state__set_task_spec(struct task *t, struct spec *p) {
    if (t->holds) update_node_reservations(t->node, t, -1);
    spec_unref(t->spec);
    t->spec = spec_ref(p);
    t->def = spec_find(p, t->service->name);
    preemption__drop_claim(t); /* its reservation may have changed */
    if (t->holds) update_node_reservations(t->node, t, +1);
}

int state__release_task_resources(struct state *s, struct task *t) {
    preemption__drop_claim(t);
    if (!t->holds) return 0;
    t->holds = false;
    derived_update_replica_count(t);
    update_node_reservations(t->node, t, -1);
    return net_release_task(s, t);
}
