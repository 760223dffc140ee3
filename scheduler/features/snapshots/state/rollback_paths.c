// SPDX-License-Identifier: Apache-2.0
/* Plans the restore of bind mounts, and of single paths in volumes and bind mounts. */
#include <errno.h>
#include <stdio.h>

#include "binds.h"
#include "info.h"
#include "proto/base/mem.h"
#include "proto/model/restore_operand.h"
#include "rollback_internal.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "subset.h"
#include "swaps.h"

enum { RESTORE_PATH_MAX = 1024 };

/* DIR or REST may be empty. */
static char *join_paths(const char *dir, const char *rest) {
    return mem_printf("%s%s%s", dir, *dir && *rest ? "/" : "", rest);
}

/* --- bind mounts ----------------------------------------------------------------------------- */

static bool is_on_several_nodes(const struct rollback *b, const Orlop__SnapPart *p) {
    for (size_t i = 0; i < b->snap->n_parts; i++)
        if (b->snap->parts[i] != p && str_eq(b->snap->parts[i]->place->path, p->place->path))
            return true;
    return false;
}

/* The node on which the services that mount PATH will run. NULL: any. */
static const struct node *node_of_mounting_services(const struct rollback *b, const char *path) {
    const struct node *current = NULL;
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        if (!binds_mounts_at_or_below(def, path) || !snap_covers(b->snap, def->name)) continue;
        const Orlop__SwapFill *volume = swaps_lookup_mounted_volume(b->spec, def, 1, &b->volumes);
        const struct node *n =
            volume ? state_node(b->s, volume->node) : map_get(&b->bind_nodes, def->name);
        if (n) return n;
        const struct service *svc = b->app ? map_get(&b->app->services, def->name) : NULL;
        n = svc ? swaps_bind_node(svc, 1) : NULL;
        if (!current && n && n->up) current = n;
    }
    if (b->app || (!b->snap->data_only && str_empty(b->options->path))) return current;
    current = data_records_bind_node(b->s, b->snap->app, path);
    return current && current->up ? current : NULL;
}

static int pin_mounting_services_to_node(struct rollback *b, const char *path,
                                         const struct node *n) {
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        if (!binds_mounts_at_or_below(def, path) || !snap_covers(b->snap, def->name) ||
            map_get(&b->bind_nodes, def->name))
            continue;
        if (map_set(&b->bind_nodes, def->name, (void *) (uintptr_t) n) < 0) return -ENOMEM;
        binds_plan_service_node(b->arena, b->swap, def->name, n);
    }
    return 0;
}

/* Notes what the snapshot omitted from P, such as file systems that were mounted below it. */
static void note_omissions(struct rollback *b, const Orlop__SnapPart *p) {
    char prefix[ERR_TEXT_MAX];
    snprintf(prefix, sizeof prefix, "host path %.100s:", p->place->path);
    for (size_t i = 0; i < b->snap->n_left_out; i++)
        if (str_starts(b->snap->left_out[i], prefix))
            rollback__note(b, "not saved, so not restored: %s", b->snap->left_out[i]);
}

/* Restores the host path PATH, which P contains. */
static int plan_host_path_restore(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                                  const struct node *n, struct err *why) {
    if (!n || !n->up || !snap_live_node_with_part(b->s, p, NULL))
        return rollback__fail_part_unavailable(b, p, why);
    const int r = binds_check_unshared(n, b->snap->app, path, why);
    if (r < 0) return r;
    Orlop__SwapFill *f = rollback__add_part_restore(b, p->place, n, p);
    if (!f || !(f->subpath = arena_strdup(b->arena, subpath_of(path, p->place->path))))
        return -ENOMEM;
    f->overwrite = b->options->binds == ROLLBACK_BINDS_OVERWRITE;
    note_omissions(b, p);
    return strv_add(&b->host_paths, path);
}

static int plan_bind_restore(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                             struct err *why) {
    const struct node *origin = state_node(b->s, p->node);
    if (is_on_several_nodes(b, p)) return plan_host_path_restore(b, p, path, origin, why);
    const struct node *n = node_of_mounting_services(b, path);
    if (!n) n = snap_live_node_with_part(b->s, p, origin);
    int r = plan_host_path_restore(b, p, path, n, why);
    return r < 0 ? r : pin_mounting_services_to_node(b, path, n);
}

/* The host paths of the selected services: those with DATA, and ALL that a restore considers. In ALL, a directory
 * precedes its contents. */
static int list_host_paths(const struct rollback *b, struct strv *all, struct strv *data) {
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (!binds_is_host_path(def, m) || !snap_covers(b->snap, def->name)) continue;
            bool is_data = binds_is_data(def, m);
            if ((!is_data || locality_is_system_mount(m)) && !binds_find_part(b->snap, m->source))
                continue;
            if (strv_add(all, m->source) < 0 || (is_data && strv_add(data, m->source) < 0))
                return -ENOMEM;
        }
    }
    strv_sort(all);
    return 0;
}

static bool path_restore_is_planned(const struct rollback *b, const char *path) {
    for (size_t i = 0; i < b->host_paths.n; i++)
        if (subpath_of(path, b->host_paths.v[i])) return true;
    return false;
}

static void note_path_on_down_node(struct rollback *b, const char *path) {
    for (size_t i = 0; b->app && i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        const struct service *svc = map_get(&b->app->services, def->name);
        const struct node *n =
            svc && binds_mounts_at_or_below(def, path) ? swaps_bind_node(svc, 1) : NULL;
        if (n && !n->up && snap_covers(b->snap, def->name))
            rollback__note(b,
                           "host path %.200s is on node %s, which is down: on another node, %s "
                           "starts without those files",
                           path, n->name, def->name);
    }
}

/* The node that has PATH, for services that have no container there: where they were moved or saved. */
static const struct node *last_known_node_of_path(const struct rollback *b,
                                                  const Orlop__SnapPart *p, const char *path) {
    char key[LOCALITY_COPY_MAX];
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        const char *node = locality_node(b->s, locality_bind_key(b->snap->app, def->name, key));
        if (node && binds_mounts_at_or_below(def, path)) return state_node(b->s, node);
    }
    return state_node(b->s, b->app && b->app->origin ? b->app->origin : p->node);
}

/* Whether the services that mount PATH would find all of their host paths on another node. */
static bool mounting_services_may_relocate(const struct rollback *b, const char *path) {
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        for (size_t k = 0, n = binds_mounts_at_or_below(def, path) ? def->n_mounts : 0; k < n;
             k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (binds_is_host_path(def, m) && !locality_is_system_mount(m) &&
                !binds_find_part(b->snap, m->source))
                return false;
        }
    }
    return true;
}

/* A container that the restore does not stop would keep the replaced directory. */
static bool is_mounted_by_other_containers(const struct rollback *b, const char *path,
                                           const struct node *n) {
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (t->holds && binds_mounts_at_or_below(t->def->def, path) &&
            (t->service->app != b->app || t->service->oneoff ||
             !snap_covers(b->snap, t->service->name)))
            return true;
    }
    return false;
}

/* Plans to restore PATH from P unless the node has files there. Returns 1, or 0 if that is not possible. */
static int plan_restore_if_missing(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                                   bool is_data) {
    const bool per_node = is_on_several_nodes(b, p);
    const struct node *holder = snap_live_node_with_part(b->s, p, NULL),
                      *last = last_known_node_of_path(b, p, path),
                      *n =
                          per_node ? state_node(b->s, p->node) : node_of_mounting_services(b, path);
    if (!n && !per_node && last && last->up) n = last;
    const bool relocates = !n && !per_node && mounting_services_may_relocate(b, path);
    if (relocates) n = holder;
    if (!holder || !n || !n->up || (is_data && is_mounted_by_other_containers(b, path, n)))
        return 0;
    Orlop__SwapFill *f = rollback__add_part_restore(b, p->place, n, p);
    if (!f || !(f->subpath = arena_strdup(b->arena, subpath_of(path, p->place->path))))
        return -ENOMEM;
    /* What another node has at that path is not the service's data, so the swap must fail on it. */
    f->if_missing = !(relocates && is_data);
    if (!f->if_missing && strv_add(&b->host_paths, path) < 0) return -ENOMEM;
    return per_node || pin_mounting_services_to_node(b, path, n) == 0 ? 1 : -ENOMEM;
}

static int plan_restore_or_note(struct rollback *b, const char *path, bool is_data,
                                struct err *why) {
    const bool replaces = is_data && b->options->binds != ROLLBACK_BINDS_LEAVE;
    bool saved = false, planned = true;
    for (size_t i = 0; i < b->snap->n_parts; i++) {
        const Orlop__SnapPart *p = b->snap->parts[i];
        if (!subpath_of(path, p->place->path)) continue;
        int r = replaces ? plan_bind_restore(b, p, path, why)
                         : plan_restore_if_missing(b, p, path, is_data);
        if (r < 0) return r;
        saved = true;
        planned &= r == 1;
    }
    if (path_restore_is_planned(b, path)) return 0;
    if (saved && planned) {
        rollback__note(b, "host path %.200s is left unchanged, unless it is missing or empty%s",
                       path, is_data ? ": this restore excludes bind mounts" : "");
        return 0;
    }
    rollback__note(b, "host path %.200s is left unchanged: %s", path,
                   !saved    ? "the snapshot does not have it"
                   : is_data ? "this restore excludes bind mounts"
                             : "it is read-only");
    note_path_on_down_node(b, path);
    return 0;
}

int rollback__plan_bind_restores(struct rollback *b, struct err *why) {
    auto_strv struct strv paths = {0};
    auto_strv struct strv data = {0};
    int r = list_host_paths(b, &paths, &data);
    /* Data mounts come first, because they determine the node of a service. */
    for (int is_data = 1; is_data >= 0; is_data--)
        for (size_t i = 0; !r && i < paths.n; i++) {
            const char *path = paths.v[i];
            if ((i && str_eq(path, paths.v[i - 1])) || strv_has(&data, path) != is_data) continue;
            if (!path_restore_is_planned(b, path)) r = plan_restore_or_note(b, path, is_data, why);
        }
    return r;
}

/* --- one path -------------------------------------------------------------------------------- */

static int plan_volume_path_restore(struct rollback *b, const Orlop__SnapPart *p,
                                    const char *subpath, struct err *why) {
    int r = rollback__plan_volume_restore(b, p, why);
    if (r < 0) return r;
    Orlop__SwapFill *f = map_get(&b->volumes, p->place->volume);
    if (!f->was_here || f->was_lost)
        return err_say(why, -EHOSTDOWN,
                       "volume %s is not available; restore the service without --path",
                       tenant_bare(p->place->volume));
    if (!*subpath) return 0;
    if (p->place->machine)
        return err_say(
            why, -ENOTSUP,
            "a micro-VM's volume is one disk image: start a copy with `orlop clone`, and "
            "fetch the path with `orlop cp`");
    f->subpath = arena_strdup(b->arena, subpath);
    return f->subpath ? 0 : -ENOMEM;
}

static int plan_bind_path_restore(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                                  struct err *why) {
    if (b->options->binds == ROLLBACK_BINDS_LEAVE)
        return err_say(why, -EINVAL,
                       "that is host path %.160s, and this restore excludes bind mounts", path);
    const struct node *n = is_on_several_nodes(b, p) ? state_node(b->s, p->node)
                                                     : node_of_mounting_services(b, p->place->path);
    if (!n && !b->app)
        return err_say(why, -EHOSTDOWN,
                       "host path %.160s is not available; restore the service without --path",
                       p->place->path);
    return plan_host_path_restore(b, p, path, n, why);
}

/* The path is relative to the root of the named volume. */
static int plan_restore_by_volume(struct rollback *b, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < b->snap->n_parts; i++)
        if (restore_operand_matches_volume(b->options->services[0],
                                           tenant_bare(b->snap->parts[i]->place->volume)))
            r = plan_volume_path_restore(b, b->snap->parts[i], b->options->path + 1, why);
    return r;
}

int rollback__plan_path_restore(struct rollback *b, struct err *why) {
    const char *path = b->options->path;
    if (strlen(path) > RESTORE_PATH_MAX || !subpath_is_clean_absolute(path))
        return err_say(why, -EINVAL,
                       "--path must be an absolute path in the %s, without . or .., of at most %d "
                       "bytes",
                       b->by_volume ? "volume" : "container", RESTORE_PATH_MAX);
    if (b->options->n_services != 1)
        return err_say(why, -EINVAL, "--path needs exactly one service or volume");
    if (b->by_volume) return plan_restore_by_volume(b, why);
    const struct spec_service *def = spec_find(b->spec, b->options->services[0]);
    if (b->app && !spec_find(b->app->spec, def->def->name))
        return err_say(why, -ENOENT, "%s is not deployed; restore it without --path",
                       def->def->name);
    const Orlop__Mount *m = subset_innermost_mount(def->def, path);
    bool is_bind = m && binds_is_host_path(def->def, m);
    auto_free char *source =
        m ? join_paths(is_bind ? m->source : m->subpath, subpath_of(path, m->target)) : NULL;
    int r = m && !source ? -ENOMEM : 0;
    for (size_t i = 0; !r && source && i < b->snap->n_parts; i++) {
        const Orlop__SnapPart *p = b->snap->parts[i];
        if (is_bind && subpath_of(source, p->place->path))
            r = plan_bind_path_restore(b, p, source, why);
        else if (subset_mounts_volume(b->spec, def, m, p->place->volume))
            r = plan_volume_path_restore(b, p, source, why);
    }
    if (r < 0 || b->swap->n_fills) return r;
    return err_say(why, -ENOENT,
                   "%.120s is not in a named volume or bind mount that the snapshot has", path);
}
