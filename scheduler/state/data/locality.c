// SPDX-License-Identifier: Apache-2.0
#include "locality.h"

#include <errno.h>
#include <stdio.h>

#include "data_records.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"
#include "volname.h"

enum { TENANT_HOMES_MAX = STATE_HOMES_MAX / 8 };

/* --- resources available on every node -------------------------------------------------------- */

static bool is_below(const char *path, const char *const *roots, size_t n) {
    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(roots[i]);
        if (strncmp(path, roots[i], len) == 0 && (!path[len] || path[len] == '/')) return true;
    }
    return false;
}

bool locality_is_system_mount(const Orlop__Mount *m) {
    static const char *const roots[] = {"/dev", "/etc/localtime", "/etc/timezone", "/etc/ssl",
                                        "/lib", "/proc",          "/run",          "/sys",
                                        "/usr", "/var/run"};
    return m->is_socket || str_eq(m->source, "/") || is_below(m->source, roots, array_len(roots));
}

bool locality_is_common_device(const char *path) {
    static const char *const common[] = {"/dev/fuse", "/dev/kvm", "/dev/net", "/dev/null"};
    return is_below(path, common, array_len(common));
}

bool locality_is_remote(const Orlop__Volume *v) {
    static const char *const types[] = {"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "9p"};
    for (size_t i = 0; i < v->n_options; i++)
        for (size_t k = 0; str_eq(v->options[i]->key, "type") && k < array_len(types); k++)
            if (str_eq(v->options[i]->value, types[k])) return true;
    return false;
}

/* --- what a service needs -------------------------------------------------------------------- */

/* Returns the name of the node-local volume at mount I of replica SLOT, or NULL. Hot callers
 * declare BUF inside their loop, because the compiler zeroes it and most services have no
 * mounts. */
static const char *local_volume(const struct spec *spec, const Orlop__Service *def, uint32_t slot,
                                size_t i, char buf[static TEMPLATE_VOLUME_MAX]) {
    const Orlop__Mount *m = def->mounts[i];
    const Orlop__Volume *v =
        m->kind == ORLOP__MOUNT__KIND__VOLUME && *m->source ? spec_volume(spec, m->source) : NULL;
    return v && !locality_is_remote(v) ? volname_of(v, def, slot, buf) : NULL;
}

static bool needs_host_path(const Orlop__Service *def, char *what) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__BIND || locality_is_system_mount(m)) continue;
        snprintf(what, LOCALITY_TEXT_MAX, "directory %s", m->source);
        return true;
    }
    for (size_t i = 0; i < def->n_devices; i++) {
        if (locality_is_common_device(def->devices[i]->source)) continue;
        snprintf(what, LOCALITY_TEXT_MAX, "device %s", def->devices[i]->source);
        return true;
    }
    return false;
}

bool locality_needs_host_resource(const Orlop__Service *def, char *what) {
    if (needs_host_path(def, what)) return true;
    if (def->n_device_requests) snprintf(what, LOCALITY_TEXT_MAX, "its GPU");
    return def->n_device_requests > 0;
}

/* A CDI device pins a container only to a node that does not report its devices. */
static bool is_pinned_by_host_resource(const struct node *n, const Orlop__Service *def,
                                       char *what) {
    return def->n_device_requests && !devices_are_known(n) ? locality_needs_host_resource(def, what)
                                                           : needs_host_path(def, what);
}

/* A static address that an unreachable node holds cannot move to another node. */
static bool holds_static_address_on_down_node(const struct task *t, char *what) {
    const Orlop__Service *def = t->def->def;
    for (size_t i = 0; t->node && !t->node->up && i < def->n_networks; i++) {
        const Orlop__ServiceNetwork *use = def->networks[i];
        const char *address = *use->ipv4_address ? use->ipv4_address : use->ipv6_address;
        if (!*address) continue;
        snprintf(what, LOCALITY_TEXT_MAX, "address %s", address);
        return true;
    }
    return false;
}

bool locality_is_pinned(const struct task *t, char *what) {
    char text[LOCALITY_TEXT_MAX], buf[TEMPLATE_VOLUME_MAX];
    if (!what) what = text;
    for (size_t i = 0; i < t->def->def->n_mounts; i++) {
        const char *volume = local_volume(t->spec, t->def->def, t->slot, i, buf);
        if (volume) snprintf(what, LOCALITY_TEXT_MAX, "volume %s", tenant_bare(volume));
        if (volume) return true;
    }
    return is_pinned_by_host_resource(t->node, t->def->def, what) ||
           holds_static_address_on_down_node(t, what);
}

const char *locality_bind_key(const char *app, const char *service,
                              char buf[static LOCALITY_COPY_MAX]) {
    snprintf(buf, LOCALITY_COPY_MAX, "/%s/%s", app, service);
    return buf;
}

/* The node that SVC's bind mounts were moved or restored to, else the one its app was deployed from. For an app
 * from a remote client or an older release, the node of SVC's last task. */
static const struct node *node_of_bind_mounts(const struct state *s, const struct service *svc,
                                              const Orlop__Service *def) {
    char key[LOCALITY_COPY_MAX];
    const char *service = def->oneoff ? def->oneoff->service : def->name;
    const char *name = locality_node(s, locality_bind_key(svc->app->name, service, key));
    if (!name) name = svc->app->origin;
    const struct node *n = name ? state_node(s, name) : NULL;
    for (struct list *it = svc->tasks.prev; !n && it != &svc->tasks; it = it->prev)
        n = list_entry(it, struct task, service_link)->node;
    return n;
}

const struct node *locality_node_of_volumes(const struct state *s, const struct spec *spec,
                                            const struct spec_service *def, uint32_t slot,
                                            char what[static LOCALITY_TEXT_MAX]) {
    for (size_t i = 0; i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *volume = local_volume(spec, def->def, slot, i, buf);
        const char *node = volume ? locality_node(s, volume) : NULL;
        if (volume) snprintf(what, LOCALITY_TEXT_MAX, "volume %s", tenant_bare(volume));
        if (node && state_node(s, node)) return state_node(s, node);
    }
    return NULL;
}

const struct node *locality_required_node(const struct state *s, const struct service *svc,
                                          const struct spec *spec, const struct spec_service *def,
                                          uint32_t slot, char what[static LOCALITY_TEXT_MAX]) {
    *what = '\0';
    if (spec_is_global(def)) return NULL; /* each node has its own */
    const struct node *n = locality_node_of_volumes(s, spec, def, slot, what);
    if (n) return n;
    if (!def->def->n_device_requests && !needs_host_path(def->def, what)) return NULL;
    n = node_of_bind_mounts(s, svc, def->def);
    return is_pinned_by_host_resource(n, def->def, what) ? n : NULL;
}

/* --- homes of volumes ------------------------------------------------------------------------ */

const char *locality_node(const struct state *s, const char *volume) {
    const struct home *h = map_get(&s->homes, volume);
    return h ? h->node : NULL;
}

void locality_forget(struct state *s, const char *volume) {
    mem_free(map_del(&s->homes, volume));
}

const char *locality_copy_key(const char *volume, const char *node,
                              char buf[static LOCALITY_COPY_MAX]) {
    snprintf(buf, LOCALITY_COPY_MAX, "%s/%s", volume, node);
    return buf;
}

bool locality_is_on(const struct state *s, const char *volume, const char *node) {
    char key[LOCALITY_COPY_MAX];
    const char *home = locality_node(s, volume);
    return (home && str_eq(home, node)) || locality_node(s, locality_copy_key(volume, node, key));
}

void locality_forget_everywhere(struct state *s, const char *volume) {
    char key[LOCALITY_COPY_MAX];
    const char *node;
    data_records_forget_volume(s, volume, NULL);
    locality_forget(s, volume);
    for (size_t i = 0; tenant_of(volume).set && map_next(&s->nodes, &i, &node, NULL);)
        locality_forget(s, locality_copy_key(volume, node, key));
}

bool locality_awaits_losses(const struct state *s) {
    return s->rules >= RULES_AWAITED_LOSSES;
}

void locality_node_removed(struct state *s, const struct node *n) {
    if (locality_awaits_losses(s)) {
        locality_mark_node_volumes_lost(s, n);
        return;
    }
    const char *volume;
    void *home;
    for (size_t i = 0; map_next(&s->homes, &i, &volume, &home);)
        if (str_eq(((const struct home *) home)->node, n->name)) locality_forget(s, volume);
}

void locality_node_added(struct node *n) {
    map_each (const struct home, h, &n->state->homes)
        n->has_lost |= h->lost && str_eq(h->node, n->name);
}

const char *locality_find_used_volume_on(const struct state *s, const struct node *n) {
    const char *volume;
    void *home;
    for (size_t i = 0; map_next(&s->homes, &i, &volume, &home);)
        if (str_eq(((const struct home *) home)->node, n->name) && volname_user(s, volume, NULL))
            return volume;
    return NULL;
}

/* Returns the home to evict for the new VOLUME, or NULL. A tenant at its share evicts its own
 * oldest, because a service that loses its home may start elsewhere with an empty volume. */
static const char *home_to_evict(const struct state *s, const char *volume) {
    const char *name, *oldest = NULL, *own = NULL;
    size_t all = map_len(&s->homes), n = 0;
    bool shares = tenant_of(volume).set && s->rules >= RULES_VOLUMES_LEFT;
    if (all < (shares ? TENANT_HOMES_MAX : STATE_HOMES_MAX)) return NULL;
    for (size_t i = 0; map_next(&s->homes, &i, &name, NULL);) {
        if (!oldest) oldest = name;
        if (!shares) break;
        if (tenant_same(name, volume) && n++ == 0) own = name;
    }
    if (n >= TENANT_HOMES_MAX) return own;
    return all < STATE_HOMES_MAX ? NULL : own ? own : oldest;
}

bool locality_removal_is_final(const struct state *s, const char *volume) {
    return tenant_of(volume).set && s->rules >= RULES_VOLUMES_ON_NODES;
}

/* KEY names a new volume or copy. Its old tombstone must be removed, or a node that receives it late would
 * delete the new data. */
static void cancel_removal(struct state *s, const char *key) {
    char volume[LOCALITY_COPY_MAX];
    snprintf(volume, sizeof volume, "%.*s", (int) strcspn(key, "/"), key);
    state__drop_volume_tombstone(s, volume);
}

int locality_record_volume_node(struct state *s, const char *volume, const char *node,
                                uint64_t size_bytes) {
    if (locality_removal_is_final(s, volume) && !locality_node(s, volume))
        cancel_removal(s, volume);
    const char *old = locality_node(s, volume) ? NULL : home_to_evict(s, volume);
    if (old) locality_forget(s, old);
    return locality_insert_volume_record(s, volume, node, size_bytes);
}

int locality_insert_volume_record(struct state *s, const char *volume, const char *node,
                                  uint64_t size_bytes) {
    size_t len = strlen(node) + 1;
    struct home *h = map_get(&s->homes, volume);
    if (h && size_bytes) h->size_bytes = size_bytes; /* it may have grown */
    if (h) return 0;
    h = mem_zalloc(sizeof *h + len);
    if (h) {
        h->size_bytes = size_bytes;
        memcpy(h->node, node, len);
        if (map_set(&s->homes, volume, h) == 0) return 0;
    }
    mem_free(h);
    return -ENOMEM;
}

/* Sizes are not recorded before state version 3. */
static uint64_t size_of(const struct state *s, const struct spec *spec, const char *key) {
    const Orlop__Volume *v = s->rules >= RULES_SHARES ? spec_volume(spec, key) : NULL;
    return v && !v->external ? v->size_bytes : 0;
}

static uint64_t larger(uint64_t size_bytes, const struct home *h) {
    return h && h->size_bytes > size_bytes ? h->size_bytes : size_bytes;
}

uint64_t locality_size_on(const struct state *s, const char *volume, const char *node) {
    char key[LOCALITY_COPY_MAX];
    return larger(larger(0, map_get(&s->homes, volume)),
                  map_get(&s->homes, locality_copy_key(volume, node, key)));
}

/* A tenant's quota counts each node's copy, with the largest size that it has had: a smaller limit removes no data. */
static int record_tenant_volume(struct state *s, const struct task *t, const char *volume,
                                const Orlop__Volume *v) {
    char key[LOCALITY_COPY_MAX];
    const char *node = t->node->name;
    const struct home *home = map_get(&s->homes, volume);
    const struct home *copy = map_get(&s->homes, locality_copy_key(volume, node, key));
    uint64_t size_bytes = larger(v->external ? 0 : v->size_bytes, copy);
    if (v->external && !copy) return 0; /* nodes do not create external volumes */
    if (home ? !str_eq(home->node, node) : spec_is_global(t->def))
        return locality_record_volume_node(s, key, node, size_bytes);
    size_bytes = larger(size_bytes, home);
    locality_forget(s, key);
    return locality_record_volume_node(s, volume, node, size_bytes);
}

int locality_record_task(struct state *s, const struct task *t) {
    int r = 0;
    for (size_t i = 0; i < t->def->def->n_mounts && !r; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *volume = local_volume(t->spec, t->def->def, t->slot, i, buf);
        const char *key = t->def->def->mounts[i]->source;
        if (volume && tenant_of(volume).set && s->rules >= RULES_VOLUMES_ON_NODES)
            r = record_tenant_volume(s, t, volume, spec_volume(t->spec, key));
        else if (volume && !spec_is_global(t->def))
            r = locality_record_volume_node(s, volume, t->node->name, size_of(s, t->spec, key));
        else if (volume)
            r = data_records_add_global(s, volume, t->node);
    }
    return r;
}

/* --- volumes of a former disk ---------------------------------------------------------------- */

void locality_set_lost(struct state *s, const char *volume, bool lost) {
    struct home *h = map_get(&s->homes, volume);
    if (!h) return;
    h->lost = lost;
    h->missing = false;

    struct node *n = state_node(s, h->node);
    if (n) n->has_lost |= lost;
}

void locality_set_missing(struct state *s, const char *volume, bool missing) {
    struct home *h = map_get(&s->homes, volume);
    locality_set_lost(s, volume, missing);
    if (h) h->missing = missing && h->lost;
}

bool locality_is_missing(const struct state *s, const char *volume) {
    const struct home *h = map_get(&s->homes, volume);
    return h && h->missing;
}

const char *locality_next_missing(const struct node *n, size_t *pos) {
    const char *volume;
    void *value;
    while (n->has_lost && map_next(&n->state->homes, pos, &volume, &value)) {
        const struct home *h = value;
        if (h->missing && str_eq(h->node, n->name)) return volume;
    }
    return NULL;
}

/* Copies are dropped instead of marked lost: no task waits for them, and they must not count
 * against a quota. */
void locality_mark_node_volumes_lost(struct state *s, const struct node *n) {
    const char *key;
    void *home;
    for (size_t i = 0; s->rules >= RULES_LOST_VOLUMES && map_next(&s->homes, &i, &key, &home);) {
        if (!str_eq(((const struct home *) home)->node, n->name)) continue;
        if (strchr(key, '/'))
            locality_forget(s, key);
        else
            locality_set_lost(s, key, true);
    }
}

bool locality_is_lost(const struct state *s, const char *volume) {
    const struct home *h = map_get(&s->homes, volume);
    return h && h->lost;
}

bool locality_is_on_removed_node(const struct state *s, const char *volume) {
    const struct home *h = map_get(&s->homes, volume);
    return h && h->lost && !state_node(s, h->node);
}

static int fail_missing(const struct state *s, const char *volume, const char *node,
                        struct err *why) {
    char advice[ERR_TEXT_MAX];
    if (!STATE_FEATURES_CALL(find_standby, s, volume, advice))
        snprintf(advice, sizeof advice,
                 "restore it, or start empty after `orlop volume rm --node %s %s`", node,
                 tenant_bare(volume));
    return err_say(why, -ENODATA, "volume %s is missing on node %s: mount its disk; otherwise %s",
                   tenant_bare(volume), node, advice);
}

int locality_check_volume_not_lost(const struct state *s, const char *volume, struct err *why) {
    if (!locality_is_lost(s, volume)) return 0;
    const char *node = locality_node(s, volume);
    if (locality_is_missing(s, volume)) return fail_missing(s, volume, node, why);
    if (locality_is_on_removed_node(s, volume))
        return err_say(
            why, -ENODATA,
            "volume %s was on node %s, which was removed: restore it with `orlop "
            "restore APP SERVICE --from SOURCE`, or start empty after `orlop volume rm %s`",
            tenant_bare(volume), node, tenant_bare(volume));
    return err_say(why, -ENODATA,
                   "volume %s was on the former disk of node %s: restore it with `orlop restore "
                   "--from SOURCE`, "
                   "or start empty after `orlop volume rm --node %s %s`",
                   tenant_bare(volume), node, node, tenant_bare(volume));
}

/* --- volumes that block placement ------------------------------------------------------------- */

/* A global service is only blocked on the volume's home node, where it would recreate the volume
 * empty for the other services too. */
static int check_lost(const struct state *s, const struct task *t, const char *volume,
                      struct err *why) {
    if (!locality_is_lost(s, volume)) return 0;
    const struct node *home = state_node(s, locality_node(s, volume));
    bool is_meant = !spec_is_global(t->def) || (home && home->number == t->slot);
    return is_meant ? locality_check_volume_not_lost(s, volume, why) : 0;
}

static bool volume_exists_for_task(const struct state *s, const struct task *t,
                                   const char *volume) {
    char key[LOCALITY_COPY_MAX];
    const struct node *n = spec_is_global(t->def) ? state_node_numbered(s, t->slot) : NULL;
    return locality_node(s, volume) ||
           (n && locality_node(s, locality_copy_key(volume, n->name, key)));
}

static int check_volume_not_swap_locked(const struct state *s, const struct task *t,
                                        const char *volume, struct err *why) {
    const Orlop__Swap *w = snaps_swap_of_volume(s, volume);
    if (!w || w->phase >= ORLOP__SWAP__PHASE__STARTING) return 0;
    if (!snaps_swap_holds(w) && str_eq(w->app, t->service->app->name) &&
        volume_exists_for_task(s, t, volume))
        return 0;
    return err_say(why, -ENODATA, "waits for the %s of app %s, which has locked volume %s",
                   snaps_swap_kind_name(w), tenant_bare(w->app), tenant_bare(volume));
}

int locality_check_volumes(const struct task *t, struct err *why) {
    const struct state *s = t->service->app->state;
    int r = STATE_FEATURES_CALL(check_task_data, t, why);
    for (size_t i = 0; !r && i < t->def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *volume = local_volume(t->spec, t->def->def, t->slot, i, buf);
        if (volume) r = check_lost(s, t, volume, why);
        if (volume && !r) r = check_volume_not_swap_locked(s, t, volume, why);
    }
    return r;
}

/* Refuses to create another copy of a tenant's volume on N. Older releases made such copies, so one
 * without a size is allowed while no tenant can be at its limit of homes. */
int locality_check_no_second_copy(const struct state *s, const struct spec *spec,
                                  const struct spec_service *def, uint32_t slot,
                                  const struct node *n, struct err *why) {
    if (!*spec->app->tenant || s->rules < RULES_VOLUMES_ON_NODES || spec_is_global(def)) return 0;
    for (size_t i = 0; i < def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *volume = local_volume(spec, def->def, slot, i, buf);
        const char *home = volume ? locality_node(s, volume) : NULL;
        if (!home || locality_is_on(s, volume, n->name) || locality_is_on_removed_node(s, volume))
            continue;
        const Orlop__Volume *v = spec_volume(spec, def->def->mounts[i]->source);
        if (!v->external && (v->size_bytes || map_len(&s->homes) >= TENANT_HOMES_MAX))
            return err_say(why, -ENOSPC, "volume %s is on node %s", tenant_bare(volume), home);
    }
    return 0;
}

static bool has_unacked_removal(const struct state *s, const char *volume, uint64_t acked_idx) {
    for (struct list *it = s->volumes_gone.prev; it != &s->volumes_gone; it = it->prev) {
        const struct tomb *gone = list_entry(it, struct tomb, link);
        if (gone->idx <= acked_idx) break;
        if (str_eq(gone->name, volume)) return true;
    }
    return false;
}

int locality_check_removals_acked(const struct task *t, uint64_t acked_idx, struct err *why) {
    const struct state *s = t->service->app->state;
    for (size_t i = 0; t->service->app->owner.set && i < t->def->def->n_mounts; i++) {
        char buf[TEMPLATE_VOLUME_MAX];
        const char *volume = local_volume(t->spec, t->def->def, t->slot, i, buf);
        if (volume && !locality_node(s, volume) && has_unacked_removal(s, volume, acked_idx))
            return err_say(why, -ENODATA, "waits until all nodes know that volume %s was removed",
                           tenant_bare(volume));
    }
    return 0;
}
