// SPDX-License-Identifier: Apache-2.0
#include "data_list.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "bind_mounts.h"
#include "data_inventory.h"
#include "data_unsaved.h"
#include "proto/base/subpath.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules.h"
#include "system_paths.h"
#include "volname.h"
#include "volume_users.h"

static const char opted_out[] = "its service has `backup: false`",
                  shared_volume[] = "several apps use it",
                  stored_elsewhere[] = "driver_opts stores it elsewhere",
                  outside_project[] = "it is outside the project directory",
                  system_path[] = "it belongs to the node's system",
                  diverged_copy[] = "it is a diverged copy",
                  removed_container[] = "its container was removed",
                  preview_data[] = "it belongs to a preview",
                  temporary_container[] = "its container is temporary", no_text[] = "";

/* --- entries --- */

const char *data_key(const Orlop__DataEntry *e, char buf[static DATA_KEY_MAX]) {
    snprintf(buf, DATA_KEY_MAX, "%d %s %s %s %s", (int) e->kind, e->node,
             e->kind == DATA_KIND(VOLUME) ? "" : e->app,
             data_is_loss(e) ? "lost"
             : e->diverged   ? e->task
                             : "",
             e->name);
    return buf;
}

int data_compare(const void *a, const void *b) {
    const Orlop__DataEntry *x = *(Orlop__DataEntry *const *) a, *y = *(Orlop__DataEntry *const *) b;
    int r = strcmp(x->app, y->app);
    if (!r) r = (int) x->kind - (int) y->kind;
    if (!r) r = strcmp(x->name, y->name);
    if (!r) r = strcmp(x->node, y->node);
    if (!r) r = data_is_loss(x) - data_is_loss(y);
    return r ? r : strcmp(x->task, y->task);
}

const char *data_describe(const Orlop__DataEntry *e, char buf[static DATA_TEXT_MAX]) {
    static const char *const kinds[] = {[DATA_KIND(VOLUME)] = "volume",
                                        [DATA_KIND(BIND)] = "host path",
                                        [DATA_KIND(ANONYMOUS)] = "anonymous volumes of",
                                        [DATA_KIND(VM_DISK)] = "the disk of micro-VM",
                                        [DATA_KIND(PROJECT_FILE)] = "host path"};
    snprintf(buf, DATA_TEXT_MAX, "%s %s", kinds[e->kind], e->name);
    str_make_printable(buf, "");
    return buf;
}

/* A nested path is saved with the outer one, unless the snapshot lists it as omitted. */
static bool contains_path(const Orlop__Snap *snap, const char *outer, const char *path) {
    char note[ERR_TEXT_MAX];
    const char *rest = subpath_of(path, outer);
    if (!rest) return false;
    snprintf(note, sizeof note, "host path %.100s:", path);
    for (size_t i = 0; *rest && i < snap->n_left_out; i++)
        if (str_starts(snap->left_out[i], note)) return false;
    return true;
}

bool data_is_in_snapshot_part(const Orlop__DataEntry *e, const Orlop__Snap *snap,
                              const Orlop__SnapPart *part) {
    const Orlop__SnapPlace *p = part->place;
    if (e->diverged || (e->per_node && !str_eq(e->node, part->node))) return false;
    if (e->kind == DATA_KIND(VOLUME)) return str_eq(p->volume, e->name);
    if (!str_eq(e->app, snap->app)) return false;
    if (!*e->task) return contains_path(snap, p->path, e->name);
    return p->slot == e->slot && str_eq(p->service, e->service) &&
           p->kind == (e->kind == DATA_KIND(VM_DISK) ? ORLOP__SNAP_PLACE__KIND__ROOT
                                                     : ORLOP__SNAP_PLACE__KIND__ANONYMOUS);
}

const struct app *data_deployed_app(const struct state *s, const char *name) {
    const struct app *a = state_app(s, name);
    return a && !a->removing ? a : NULL;
}

/* --- collecting --- */

struct collector {
    const struct state *s;
    struct data_filter filter;
    struct arena *arena;
    struct map entries;        /* by data_key */
    struct volume_users users; /* unused if the filter is a deployed app, which has few volumes */
};

static bool selects_owner(const struct collector *c, const char *owner) {
    const char *app = c->filter.app;
    return str_empty(app) || (*tenant_bare(app) ? str_eq(app, owner) : tenant_same(app, owner));
}

/* Data that several services use is backed up if that holds for any of them. */
static void add_entry_if_selected(struct collector *c, Orlop__DataEntry e) {
    char key[DATA_KEY_MAX], owner[TENANT_FULL_MAX];
    if (!selects_owner(c, *e.app ? e.app : tenant_beside(e.name, DATA_NO_APP, owner)) ||
        (!str_empty(c->filter.node) && !str_eq(c->filter.node, e.node)) ||
        (e.kind == DATA_KIND(PROJECT_FILE) && !c->filter.project_files) ||
        (data_is_loss(&e) && !c->filter.losses))
        return;
    const struct app *a = state_app(c->s, e.app);
    if (a && a->spec->app->verification) e.excluded = temporary_container;
    if (state_preview(c->s, e.app)) e.excluded = preview_data;
    if (e.diverged && !e.lost) e.excluded = e.unsaved ? removed_container : diverged_copy;
    const Orlop__DataEntry *known = map_get(&c->entries, data_key(&e, key));
    if (known && (!*known->excluded || *e.excluded)) return;
    Orlop__DataEntry *copy = arena_copy(c->arena, &e.base);
    if (copy && map_set(&c->entries, key, copy) < 0) c->arena->exhausted = true;
}

/* --- volumes --- */

static void set_service_from_mounts(Orlop__DataEntry *e, const struct spec *p,
                                    const char *service) {
    const struct spec_service *found = spec_find(p, service);
    const Orlop__Service *def = found ? found->def : NULL;
    for (size_t k = 0; def && k < def->n_mounts && (!*e->service || *e->excluded); k++) {
        const Orlop__Volume *v = volname_mounted(p, def->mounts[k]);
        if (!v || !volname_expands_to(p, v, e->name)) continue;
        e->service = def->name;
        e->per_node |= spec_is_global(found);
        e->excluded = v->n_options                                      ? stored_elsewhere
                      : data_mount_has_backups_off(def, def->mounts[k]) ? opted_out
                                                                        : no_text;
    }
}

/* No service mounts E any more, but P, a revision that the app may return to, says whether backups exclude it. */
static void inherit_exclusion(Orlop__DataEntry *e, const struct spec *p) {
    Orlop__DataEntry former = *e;
    for (size_t i = 0; i < p->app->n_services; i++)
        set_service_from_mounts(&former, p, p->app->services[i]->name);
    e->excluded = former.excluded;
}

/* After a failed update, the running definition can mount a volume that the newest one lacks. */
static void set_volume_user(Orlop__DataEntry *e, const struct app *a) {
    e->app = a->name;
    e->service = e->excluded = no_text;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const char *name = a->spec->app->services[i]->name;
        const struct service *svc = map_get(&a->services, name);
        set_service_from_mounts(e, a->spec, name);
        if (svc && svc->update.good && a->state->rules >= RULES_OLD_MOUNTS)
            set_service_from_mounts(e, svc->update.good, name);
    }
    if (*e->service || a->state->rules < RULES_OLD_MOUNTS) return;
    for (size_t i = 0; !*e->excluded && i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (svc && svc->update.good) inherit_exclusion(e, svc->update.good);
    }
}

static bool is_external(const struct spec *p, const char *volume) {
    for (size_t i = 0; i < p->app->n_volumes; i++)
        if (volname_expands_to(p, p->app->volumes[i], volume)) return p->app->volumes[i]->external;
    return false;
}

/* The best owner mounts the volume without `backup: false`. Next, it does not call it `external`. Last, it is a Compose
 * project, not a standalone container. */
static int rank_as_backup_owner(const struct app *a, const char *volume) {
    Orlop__DataEntry e = ORLOP__DATA_ENTRY__INIT;
    e.name = volume;
    set_volume_user(&e, a);
    const bool wants_backup = *e.service && !*e.excluded, declares = !is_external(a->spec, volume);
    return 4 * wants_backup + 2 * declares + (a->files != NULL);
}

const struct app *data_volume_backup_owner(const struct state *s, const char *volume) {
    const struct app *owner = NULL;
    int best = -1;
    map_each (const struct app, a, &s->apps) {
        if (a->removing || !volname_is_used_by_app(a, volume)) continue;
        const int rank = rank_as_backup_owner(a, volume);
        if (rank <= best) continue;
        owner = a;
        best = rank;
    }
    return owner;
}

static const struct app *find_user(const struct collector *c, const char *volume,
                                   const struct app *but) {
    return c->users.state ? volume_users_find(&c->users, volume, but)
                          : volname_user(c->s, volume, but);
}

static void collect_volume(struct collector *c, Orlop__DataEntry e) {
    const char *filter = c->filter.app;
    if (!str_empty(filter) && !tenant_same(filter, e.name)) return;
    const struct app *a = str_empty(filter) ? NULL : data_deployed_app(c->s, filter);
    if (a) set_volume_user(&e, a);
    /* The same test as in volname_user, or a volume would belong to A but be missing from A's list and backup. */
    if (a && !*e.service && !volname_is_used_by_app(a, e.name)) return;
    if (!a) a = find_user(c, e.name, NULL);
    const struct app *other = a ? find_user(c, e.name, a) : NULL;
    if (a && !other && a->remove_volumes && !is_external(a->spec, e.name)) return;
    const bool saves_shared = c->s->rules >= RULES_SHARED_BACKUPS;
    const struct app *owner =
        other && saves_shared && str_empty(filter) ? data_volume_backup_owner(c->s, e.name) : NULL;
    if (a) set_volume_user(&e, owner ? owner : a);
    if (other && !saves_shared && !*e.excluded) e.excluded = shared_volume;
    if (!a && data_deployed_app(c->s, e.app)) e.app = e.service = no_text;
    if (!a && str_eq(e.excluded, shared_volume)) e.excluded = no_text;
    add_entry_if_selected(c, e);
}

static void collect_located_volumes(struct collector *c) {
    char name[LOCALITY_COPY_MAX], record_key[DATA_KEY_MAX];
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&c->s->homes, &i, &key, &value);) {
        struct home *h = value;
        Orlop__DataEntry e = ORLOP__DATA_ENTRY__INIT;
        if (locality_is_bind_key(key)) continue;
        snprintf(name, sizeof name, "%.*s", (int) strcspn(key, "/"), key);
        e.kind = DATA_KIND(VOLUME);
        e.name = name;
        e.node = h->node;
        e.per_node = strchr(key, '/') != NULL;
        const Orlop__DataEntry *record = map_get(&c->s->data_records, data_key(&e, record_key));
        if (record) e = *record;
        e.lost = h->lost;
        collect_volume(c, e);
    }
}

/* Before state version 9, these had no record. */
static void collect_global_volumes(struct collector *c, const struct task *t, Orlop__DataEntry e) {
    e.kind = DATA_KIND(VOLUME);
    for (struct data_mount d = data_mounts(t->service, t->spec, t->def, t->slot);
         t->holds && data_mounts_next(&d);) {
        e.name = d.name;
        if (d.volume && d.node_local) collect_volume(c, e);
    }
}

/* --- apps --- */

static Orlop__DataEntry entry_of_service(const struct service *svc, const struct spec_service *def,
                                         const struct node *n) {
    Orlop__DataEntry e = ORLOP__DATA_ENTRY__INIT;
    e.node = n->name;
    e.app = svc->app->name;
    e.service = svc->name;
    e.per_node = spec_is_global(def);
    if (data_has_backups_off(def->def)) e.excluded = opted_out;
    if (svc->oneoff) e.excluded = temporary_container;
    return e;
}

static void collect_binds(struct collector *c, const struct service *svc,
                          const struct spec_service *def, const struct node *n) {
    const struct app *other;
    for (struct data_mount d = data_mounts(svc, state_spec_of(svc), def, 1);
         n && data_mounts_next(&d);) {
        if (d.volume) continue;
        Orlop__DataEntry e = entry_of_service(svc, def, n);
        e.kind = d.kind;
        e.name = d.name;
        const enum data_omission omission = data_mount_backup_exclusion(&d, &other);
        if (!*e.excluded && data_mount_has_backups_off(def->def, d.mount)) e.excluded = opted_out;
        if (omission) e.excluded = outside_project;
        if (omission == DATA_SYSTEM_PATH && binds_include_all_writable(c->s))
            e.excluded = system_path;
        if (!*e.excluded || (d.kind == DATA_KIND(BIND) && d.node_local))
            add_entry_if_selected(c, e);
    }
}

/* PARTS: UNSAVED_* */
static void collect_task_parts(struct collector *c, const struct task *t, Orlop__DataEntry e,
                               unsigned parts) {
    char name[STATE_NAME_MAX], full[TENANT_FULL_MAX];
    e.name = tenant_beside(e.app, state_task_name(t, name), full);
    e.slot = t->slot;
    e.task = t->id;
    e.kind = DATA_KIND(ANONYMOUS);
    if (parts & UNSAVED_ANONYMOUS) add_entry_if_selected(c, e);
    e.kind = DATA_KIND(VM_DISK);
    if (parts & UNSAVED_DISK) add_entry_if_selected(c, e);
}

static void collect_task_data(struct collector *c, const struct task *t, Orlop__DataEntry e) {
    e.diverged = data_has_diverged(t);
    e.node_away = t->superseded && t->holds && !t->node->up;
    collect_task_parts(c, t, e,
                       (data_in_anonymous_volumes(t) ? UNSAVED_ANONYMOUS : 0) |
                           (data_in_vm_disk(t) ? UNSAVED_DISK : 0));
}

/* Includes removed containers that are still stopping, such as on a node that is down. */
static void collect_unsaved(struct collector *c, const struct service *svc) {
    const uint32_t replicas = rule_replicas(svc);
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const bool removed = t->forget || t->slot > replicas;
        const unsigned parts = removed || t->unsaved ? unsaved_data_kinds_of_task(t, removed) : 0;
        if (!parts) continue;
        Orlop__DataEntry e = entry_of_service(svc, t->def, t->node);
        e.diverged = e.unsaved = true;
        collect_task_parts(c, t, e, parts);
    }
}

static bool is_last_placed(const struct task *t) {
    for (const struct task *next = t->newer; next; next = next->newer)
        if (next->node) return false;
    return !rule_forgotten(t) && !t->forget;
}

static void collect_service(struct collector *c, const struct service *svc) {
    const struct spec_service *def = rule_wanted(svc);
    char what[LOCALITY_TEXT_MAX];
    bool placed = false;
    if (!def) return;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!t->node) continue;
        if (data_in_task(t)) collect_task_data(c, t, entry_of_service(svc, def, t->node));
        if (svc->oneoff || !is_last_placed(t)) continue;
        placed = true;
        collect_binds(c, svc, def, t->node);
        if (spec_is_global(def)) collect_global_volumes(c, t, entry_of_service(svc, def, t->node));
    }
    /* Such as a job, or a service that is scaled to zero. */
    if (!placed && !svc->oneoff)
        collect_binds(c, svc, def,
                      locality_required_node(c->s, svc, state_spec_of(svc), def, 1, what));
}

static void collect_compose_files(struct collector *c, const struct app *a) {
    char path[DATA_TEXT_MAX];
    const char *dir;
    Orlop__DataEntry e = ORLOP__DATA_ENTRY__INIT;
    if (a->owner.set || !a->files || !a->origin || !state_node(c->s, a->origin)) return;
    e.kind = DATA_KIND(PROJECT_FILE);
    e.name = path;
    e.node = a->origin;
    e.app = a->name;
    for (const char *file = a->files, *end; file; file = end ? end + 1 : NULL) {
        end = strstr(file, ",/");
        snprintf(path, sizeof path, "%.*s", (int) (end ? (size_t) (end - file) : strlen(file)),
                 file);
        /* Such as /dev/stdin, which means another file to the agent. */
        bool is_special = subpath_of(path, "/dev") || subpath_of(path, "/proc");
        if (subpath_is_clean_absolute(path) && !is_special) add_entry_if_selected(c, e);
    }
    size_t len = binds_project_directory(a, a->spec->app->services[0], &dir);
    snprintf(path, sizeof path, "%.*s/.env", (int) len, dir);
    if (len && subpath_is_clean_absolute(path)) add_entry_if_selected(c, e);
}

static void collect_apps(struct collector *c) {
    void *value;
    for (size_t i = 0; map_next(&c->s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        if (!selects_owner(c, a->name)) continue;
        for (size_t k = 0; c->filter.unsaved && map_next(&a->services, &k, NULL, &value);)
            collect_unsaved(c, value);
        if (a->removing) continue;
        for (size_t k = 0; map_next(&a->services, &k, NULL, &value);) collect_service(c, value);
        collect_compose_files(c, a);
    }
}

/* --- the list --- */

/* An app that was removed before state version 11 has records of host paths that backups then omitted. */
static Orlop__DataEntry with_current_exclusion(const struct state *s, Orlop__DataEntry e) {
    if (binds_include_all_writable(s) && str_eq(e.excluded, outside_project) &&
        subpath_is_clean_absolute(e.name))
        e.excluded = system_paths_contain(e.name) ? system_path : no_text;
    return e;
}

static void collect_records(struct collector *c) {
    map_each (const Orlop__DataEntry, e, &c->s->data_records) {
        if (e->kind != DATA_KIND(VOLUME) && !data_deployed_app(c->s, e->app))
            add_entry_if_selected(c, with_current_exclusion(c->s, *e));
        if (e->kind == DATA_KIND(VOLUME) && e->per_node) collect_volume(c, *e);
    }
    map_each (const Orlop__DataEntry, e, &c->s->data_diverged) {
        const struct node *n = state_node(c->s, e->node);
        Orlop__DataEntry copy = *e;
        copy.node_away = n && !n->up && n->down_ms <= e->since_unix_ms;
        add_entry_if_selected(c, copy);
    }
}

int data_list(const struct state *s, struct data_filter filter, struct data_list *ret) {
    struct collector c = {.s = s, .filter = filter, .arena = &ret->arena};
    *ret = (struct data_list){0};
    arena_init(&ret->arena, SIZE_MAX / 2); /* bounded by the state */
    const bool is_one_app = !str_empty(filter.app) && data_deployed_app(s, filter.app);
    if (!is_one_app && volume_users_init(&c.users, s) < 0) ret->arena.exhausted = true;
    collect_located_volumes(&c);
    collect_apps(&c);
    collect_records(&c);
    ret->v = rows_list(&ret->arena, &c.entries, &ret->n);
    map_fini(&c.entries);
    volume_users_fini(&c.users);
    if (!ret->v || ret->arena.exhausted) {
        ret->n = 0;
        return -ENOMEM;
    }
    qsort(ret->v, ret->n, sizeof(Orlop__DataEntry *), data_compare);
    return 0;
}

void data_list_fini(struct data_list *list) {
    arena_fini(&list->arena);
    *list = (struct data_list){0};
}

/* These reasons take precedence over `backup: false` in E. */
bool data_cannot_be_saved(const struct state *s, const Orlop__DataEntry *e) {
    if (!str_eq(e->excluded, shared_volume) && !str_eq(e->excluded, stored_elsewhere) &&
        !str_eq(e->excluded, outside_project) && !str_eq(e->excluded, system_path))
        return false;
    const struct app *a = data_deployed_app(s, e->app);
    const struct spec_service *def = a ? spec_find(a->spec, e->service) : NULL;
    return !def || !data_has_backups_off(def->def);
}
