// SPDX-License-Identifier: Apache-2.0
/* Plans the restore of bind mounts, and of single paths in volumes and bind mounts. */
#include <errno.h>

#include "binds.h"
#include "info.h"
#include "proto/base/mem.h"
#include "rollback_internal.h"
#include "scheduler/state/locality.h"
#include "subset.h"
#include "swaps.h"

enum { RESTORE_PATH_MAX = 1024 };

/* Either may be empty. */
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
static const struct node *node_of_users(const struct rollback *b, const char *path) {
    const struct node *current = NULL;
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        if (!binds_uses(def, path) || !snap_covers(b->snap, def->name)) continue;
        const Orlop__SwapFill *volume = swaps_mounts(b->spec, def, 1, &b->volumes);
        const struct node *n =
            volume ? state_node(b->s, volume->node) : map_get(&b->bind_nodes, def->name);
        if (n) return n;
        const struct service *svc = b->app ? map_get(&b->app->services, def->name) : NULL;
        n = svc ? swaps_bind_node(svc, 1) : NULL;
        if (!current && n && n->up) current = n;
    }
    return current;
}

static int pin_users(struct rollback *b, const char *path, const struct node *n) {
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        if (!binds_uses(def, path) || !snap_covers(b->snap, def->name) ||
            map_get(&b->bind_nodes, def->name))
            continue;
        if (map_set(&b->bind_nodes, def->name, (void *) (uintptr_t) n) < 0) return -ENOMEM;
        binds_plan_home(b->arena, b->swap, def->name, n);
    }
    return 0;
}

/* Restores the host path PATH, which P contains. */
static int fill_host_path(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                          const struct node *n, struct err *why) {
    if (!n || !n->up || !snap_holder(b->s, p, NULL)) return rollback__refuse_away(b, p, why);
    int r = binds_check_release(n, why);
    if (!r) r = binds_check_unshared(n, b->snap->app, path, why);
    if (r < 0) return r;
    Orlop__SwapFill *f = rollback__add_fill(b, p->place, n, p);
    if (!f || !(f->subpath = arena_strdup(b->arena, subpath_of(path, p->place->path))))
        return -ENOMEM;
    f->overwrite = b->options->binds == ROLLBACK_BINDS_OVERWRITE;
    return strv_add(&b->host_paths, path);
}

static int fill_bind(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                     struct err *why) {
    const struct node *origin = state_node(b->s, p->node);
    if (is_on_several_nodes(b, p)) return fill_host_path(b, p, path, origin, why);
    const struct node *n = node_of_users(b, path);
    if (!n) n = snap_holder(b->s, p, origin);
    int r = fill_host_path(b, p, path, n, why);
    return r < 0 ? r : pin_users(b, path, n);
}

/* The host paths that hold data of the selected services. A directory precedes its contents. */
static int list_host_paths(const struct rollback *b, struct strv *ret) {
    for (size_t i = 0; i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (!binds_is_host_path(def, m) || !snap_covers(b->snap, def->name)) continue;
            if (m->read_only && !binds_is_listed(def, m)) continue;
            if (locality_is_everywhere(m) && !binds_find_part(b->snap, m->source)) continue;
            if (strv_add(ret, m->source) < 0) return -ENOMEM;
        }
    }
    strv_sort(ret);
    return 0;
}

static bool is_replaced(const struct rollback *b, const char *path) {
    for (size_t i = 0; i < b->host_paths.n; i++)
        if (subpath_of(path, b->host_paths.v[i])) return true;
    return false;
}

static void note_left_behind(struct rollback *b, const char *path) {
    for (size_t i = 0; b->app && i < b->spec->app->n_services; i++) {
        const Orlop__Service *def = b->spec->app->services[i];
        const struct service *svc = map_get(&b->app->services, def->name);
        const struct node *n = svc && binds_uses(def, path) ? swaps_bind_node(svc, 1) : NULL;
        if (n && !n->up && snap_covers(b->snap, def->name))
            rollback__note(b,
                           "host path %.200s is on node %s, which is down: on another node, %s "
                           "starts without those files",
                           path, n->name, def->name);
    }
}

static int fill_or_note(struct rollback *b, const char *path, struct err *why) {
    bool saved = binds_find_part(b->snap, path) != NULL;
    int r = 0;
    if (!saved || b->options->binds == ROLLBACK_BINDS_LEAVE) {
        rollback__note(b, "host path %.200s is left unchanged: %s", path,
                       saved ? "--binds restores it" : "the snapshot does not have it");
        note_left_behind(b, path);
        return 0;
    }
    for (size_t i = 0; !r && i < b->snap->n_parts; i++)
        if (subpath_of(path, b->snap->parts[i]->place->path))
            r = fill_bind(b, b->snap->parts[i], path, why);
    return r;
}

int rollback__fill_binds(struct rollback *b, struct err *why) {
    auto_strv struct strv paths = {0};
    int r = list_host_paths(b, &paths);
    for (size_t i = 0; !r && i < paths.n; i++)
        if (!is_replaced(b, paths.v[i])) r = fill_or_note(b, paths.v[i], why);
    return r;
}

/* --- one path -------------------------------------------------------------------------------- */

static const Orlop__Mount *innermost_mount(const Orlop__Service *def, const char *path) {
    const Orlop__Mount *found = NULL;
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (subpath_of(path, m->target) && (!found || strlen(m->target) > strlen(found->target)))
            found = m;
    }
    return found;
}

static int fill_volume_path(struct rollback *b, const Orlop__SnapPart *p, const char *subpath,
                            struct err *why) {
    int r = rollback__fill_volume(b, p, why);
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
    if (!(f->subpath = arena_strdup(b->arena, subpath))) return -ENOMEM;
    return binds_check_release(state_node(b->s, f->node), why);
}

static int fill_bind_path(struct rollback *b, const Orlop__SnapPart *p, const char *path,
                          struct err *why) {
    if (b->options->binds == ROLLBACK_BINDS_LEAVE)
        return err_say(why, -EINVAL, "that is host path %.160s; add --binds to overwrite it", path);
    const struct node *n =
        is_on_several_nodes(b, p) ? state_node(b->s, p->node) : node_of_users(b, p->place->path);
    return fill_host_path(b, p, path, n, why);
}

int rollback__fill_path(struct rollback *b, struct err *why) {
    const char *path = b->options->path;
    if (strlen(path) > RESTORE_PATH_MAX || !subpath_is_clean_absolute(path))
        return err_say(why, -EINVAL,
                       "--path must be an absolute path in the container, without . or .., of at "
                       "most %d bytes",
                       RESTORE_PATH_MAX);
    if (b->options->n_services != 1)
        return err_say(why, -EINVAL, "--path needs exactly one service");
    const struct spec_service *def = spec_find(b->spec, b->options->services[0]);
    if (!b->app || !spec_find(b->app->spec, def->def->name))
        return err_say(why, -ENOENT, "%s is not deployed; restore it without --path",
                       def->def->name);
    const Orlop__Mount *m = innermost_mount(def->def, path);
    bool is_bind = m && binds_is_host_path(def->def, m);
    auto_free char *source =
        m ? join_paths(is_bind ? m->source : m->subpath, subpath_of(path, m->target)) : NULL;
    int r = m && !source ? -ENOMEM : 0;
    for (size_t i = 0; !r && source && i < b->snap->n_parts; i++) {
        const Orlop__SnapPart *p = b->snap->parts[i];
        if (is_bind && subpath_of(source, p->place->path))
            r = fill_bind_path(b, p, source, why);
        else if (subset_mounts_volume(b->spec, def, m, p->place->volume))
            r = fill_volume_path(b, p, source, why);
    }
    if (r < 0 || b->swap->n_fills) return r;
    return err_say(why, -ENOENT,
                   "%.120s is not in a named volume or bind mount that the snapshot has", path);
}
