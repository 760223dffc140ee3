// SPDX-License-Identifier: Apache-2.0
#include "clone_app.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "binds.h"
#include "clone_context.h"
#include "info.h"
#include "pb_list.h"
#include "proto/model/check_bounds.h"
#include "proto/model/docker_socket.h"
#include "proto/model/egress.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"
#include "proto/model/standby.h"
#include "proto/validate/check.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/removed_clones.h"

enum { CLONE_PORT_FIRST = 32768, CLONE_PORT_LAST = 60999 };

struct renaming {
    struct arena *arena;
    Orlop__App *app; /* has its new name */
    Orlop__Swap *swap;
    const struct clone_options *options;
    const char *original;              /* the app's previous name */
    const struct clone_context *later; /* NULL: the clone is being created */
    const struct strv *only;           /* with LATER: the services that will run; empty: all */
};

static printf_like(2, 3) void note_change(struct renaming *c, const char *fmt, ...) {
    char text[ERR_TEXT_MAX] = "and more";
    va_list args;
    va_start(args, fmt);
    if (c->swap->n_notes < CLONE_NOTES_MAX) vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    str_make_printable(text, "");
    PB_LIST_ADD_WORD(c->arena, c->swap, notes, text);
}

static bool runs_beside_original(const struct renaming *c) {
    return !c->later || c->later->original;
}

static bool is_preview(const struct renaming *c) {
    return c->later && c->later->preview;
}

static const char *prefix_with_app(struct renaming *c, char between, const char *rest) {
    size_t size = strlen(c->app->name) + strlen(rest) + 2;
    char *name = arena_alloc(c->arena, size);
    if (name) snprintf(name, size, "%s%c%s", c->app->name, between, rest);
    return name ? name : "";
}

/* --- bind mounts ----------------------------------------------------------------------------- */

static const char *add_bind_volume(struct renaming *c, const char *path) {
    char key[CLONE_KEY_MAX];
    Orlop__App *app = c->app;
    clone_bind_key(path, key);
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i]->key;
    Orlop__Volume **all = arena_alloc(c->arena, (app->n_volumes + 1) * sizeof *all),
                  *v = pb_new(c->arena, volume);
    if (!all || !v || !(v->key = arena_strdup(c->arena, key))) return "";
    v->name = prefix_with_app(c, '_', key);
    for (size_t i = 0; i < app->n_volumes; i++) all[i] = app->volumes[i];
    all[app->n_volumes++] = v;
    app->volumes = all;
    note_change(c, "the clone uses volume %s instead of host path %s", v->name, path);
    return v->key;
}

/* As clone_find_bind_copy(). */
static const char *find_bind_copy(const struct renaming *c, const Orlop__Mount *m,
                                  char path[static PATH_MAX]) {
    if (c->later) return clone_find_bind_copy(c->later, m, path);

    const Orlop__SnapPart *p = binds_find_part(c->options->snap, m->source);
    if (!p) return NULL;
    snprintf(path, PATH_MAX, "%s", p->place->path);
    return *p->place->file ? p->place->file : subpath_of(m->source, path);
}

/* With volumes, the clone writes to no host path, and `down -v` removes all of it. */
static void replace_binds_with_volumes(struct renaming *c, Orlop__Service *d) {
    for (size_t i = 0; !microvm_wanted(d) && i < d->n_mounts; i++) {
        Orlop__Mount *m = d->mounts[i], volume = ORLOP__MOUNT__INIT;
        char path[PATH_MAX];
        const char *subpath = binds_is_host_path(d, m) ? find_bind_copy(c, m, path) : NULL;
        if (!subpath) continue;
        volume.kind = ORLOP__MOUNT__KIND__VOLUME;
        volume.source = add_bind_volume(c, path);
        volume.subpath = subpath;
        volume.target = m->target;
        volume.read_only = m->read_only;
        volume.nocopy = true;
        *m = volume;
    }
}

/* --- isolation checks ------------------------------------------------------------------------- */

/* Driver options store such a volume outside Orlop, so the clone would share its files. */
static bool is_stored_by_driver_options(const Orlop__Volume *v) {
    for (size_t i = 0; i < v->n_options; i++)
        if (str_eq(v->options[i]->key, "type") && str_eq(v->options[i]->value, "tmpfs"))
            return false;
    return v->n_options > 0;
}

/* Returns the source of M if the clone would share it with the original, otherwise NULL. */
static const char *shared_source(const struct renaming *c, const Orlop__Service *d,
                                 const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__BIND) {
        if (m->is_socket || docker_socket_is(d, m)) return NULL;
        return !c->later || clone_original_mounts_path(c->later, m->source) ? m->source : NULL;
    }
    for (size_t i = 0; m->kind == ORLOP__MOUNT__KIND__VOLUME && i < c->app->n_volumes; i++)
        if (str_eq(c->app->volumes[i]->key, m->source) &&
            is_stored_by_driver_options(c->app->volumes[i]))
            return m->source;
    return NULL;
}

static int check_mounts(struct renaming *c, const Orlop__Service *d, struct err *why) {
    for (size_t i = 0; i < d->n_mounts; i++) {
        const Orlop__Mount *m = d->mounts[i];
        const char *common = shared_source(c, d, m);
        bool is_bind = m->kind == ORLOP__MOUNT__KIND__BIND;
        if (!common) continue;
        if (!m->read_only)
            return err_say(
                why, -EINVAL,
                "%s may write to %s %.100s, and its clone would write to the same "
                "files: mount it read-only, or %s",
                d->oneoff ? d->oneoff->service : d->name, is_bind ? "host path" : "volume", common,
                is_bind && !c->later ? "list it in x-orlop.snapshot.binds for a new snapshot"
                                     : "use a plain volume");
        note_change(c, "%s reads the same files at %s as the original", d->name, m->target);
    }
    return 0;
}

static bool has_host_access(const Orlop__Service *d) {
    for (size_t i = 0; i < d->n_mounts; i++)
        if (d->mounts[i]->is_socket || docker_socket_is_path(d->mounts[i]->source)) return true;
    return d->privileged || *d->pid_mode || *d->ipc_mode;
}

static int check_isolated(struct renaming *c, const Orlop__Service *d, struct err *why) {
    if (str_eq(d->network_mode, "host"))
        return err_say(why, -EINVAL,
                       "%s uses the host network, so its clone's ports would conflict", d->name);
    if ((c->options->verification || is_preview(c)) && has_host_access(d))
        return err_say(why, -EINVAL, "%s has access to its node, so its clone cannot be isolated",
                       d->name);
    if (shared_ns_any_container(d))
        return err_say(why, -EINVAL, "%s shares a namespace with another app's container", d->name);
    for (size_t i = 0; i < d->n_devices; i++)
        if (!locality_is_common_device(d->devices[i]->source))
            return err_say(why, -EINVAL, "%s uses device %.100s, which cannot be cloned", d->name,
                           d->devices[i]->source);
    return check_mounts(c, d, why);
}

/* --- services -------------------------------------------------------------------------------- */

static void use_ephemeral_ports(struct renaming *c, Orlop__Service *d) {
    for (size_t i = 0; i < d->n_ports; i++) {
        Orlop__Port *p = d->ports[i];
        /* A port that only a preview has would conflict with the next preview. */
        if (c->later && !is_preview(c) && !clone_original_has_port(c->later, p)) continue;
        note_change(c, "%s is published on other ports: `orlop -p %s ps` shows them", d->name,
                    c->app->name);
        p->published = 0;
        if (p->slot) p->first = CLONE_PORT_FIRST;
        if (p->slot) p->last = CLONE_PORT_LAST;
    }
}

/* With these labels, Traefik would route the original's requests to the clone. */
static bool drop_traefik_labels(Orlop__KeyValue **labels, size_t *n) {
    size_t had = *n;
    *n = 0;
    for (size_t i = 0; i < had; i++)
        if (!str_starts(labels[i]->key, "traefik.")) labels[(*n)++] = labels[i];
    return *n < had;
}

static void add_alias(struct renaming *c, Orlop__ServiceNetwork *n, const char *alias) {
    if (pb_list_has(n->aliases, n->n_aliases, alias)) return;
    const char **all = arena_alloc(c->arena, (n->n_aliases + 1) * sizeof *all);
    if (!all) return;
    for (size_t i = 0; i < n->n_aliases; i++) all[i] = n->aliases[i];
    all[n->n_aliases++] = alias;
    n->aliases = all;
}

/* The old name stays as a network alias, because the other services may use it. */
static void rename_container(struct renaming *c, Orlop__Service *d) {
    for (size_t i = 0; i < d->n_networks; i++) add_alias(c, d->networks[i], d->container_name);
    d->container_name = prefix_with_app(c, '-', d->container_name);
    note_change(c, "the container of %s is called %s", d->name, d->container_name);
}

/* A later revision may have host names of its own. The others become aliases, or they would lead to the original. */
static void drop_routes(struct renaming *c, Orlop__Service *d) {
    const size_t had = d->n_routes;
    d->n_routes = 0;
    for (size_t k = 0; k < had; k++) {
        Orlop__Route *route = d->routes[k];
        const bool is_taken = !c->later || clone_original_has_host(c->later, route->host);
        if (!is_taken || is_preview(c))
            d->routes[d->n_routes++] = route; /* features/previews renames it */
        for (size_t i = 0; is_taken && *route->host != '*' && i < d->n_networks; i++)
            add_alias(c, d->networks[i], route->host);
    }

    bool had_labels = drop_traefik_labels(d->labels, &d->n_labels);
    had_labels |= drop_traefik_labels(d->service_labels, &d->n_service_labels);
    d->unread_labels = "";

    if (!d->n_routes && (had || had_labels))
        note_change(c, "%s has no routes: the original keeps them", d->name);
    else if (d->n_routes < had)
        note_change(c, "%s has no routes for the original's host names", d->name);
}

static int index_addresses(const Orlop__App *app, struct map *ret) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_networks; k++) {
            Orlop__ServiceNetwork *n = app->services[i]->networks[k];
            if (*n->ipv4_address && map_set(ret, n->ipv4_address, n) < 0) return -ENOMEM;
        }
    return 0;
}

/* The clone gets new addresses, so `extra_hosts` entries for a service's static address become aliases. */
static int replace_extra_hosts(struct renaming *c) {
    struct map by_address = {0};
    int r = index_addresses(c->app, &by_address);
    for (size_t i = 0; !r && i < c->app->n_services; i++) {
        Orlop__Service *d = c->app->services[i];
        size_t had = d->n_extra_hosts;
        d->n_extra_hosts = 0;
        for (size_t k = 0; k < had; k++) {
            Orlop__ServiceNetwork *n = map_get(&by_address, d->extra_hosts[k]->value);
            if (n)
                add_alias(c, n, d->extra_hosts[k]->key);
            else
                d->extra_hosts[d->n_extra_hosts++] = d->extra_hosts[k];
        }
    }
    map_fini(&by_address);
    return r;
}

/* With the original's secrets, a clone would send its mail and charge its customers. */
static void restrict_egress(const struct renaming *c, Orlop__Service *d) {
    if (*c->app->clone_egress && d->n_networks && !str_eq(d->egress, EGRESS_NONE))
        d->egress = c->app->clone_egress;
}

/* A test restore must not serve, or take capacity from, anything else. */
static void isolate_service(Orlop__Service *d) {
    d->n_ports = 0;
    if (d->choice) d->choice->priority = 0;
}

/* A restore of the clone would overwrite a listed host path, even one that the clone mounts read-only. */
static void unlist_paths_of_original(struct renaming *c, Orlop__SnapshotPolicy *p) {
    const size_t had = p->n_binds;
    p->n_binds = 0;
    for (size_t i = 0; c->later && i < had; i++)
        if (!clone_original_mounts_path(c->later, p->binds[i]))
            p->binds[p->n_binds++] = p->binds[i];
}

static void drop_data_policies(struct renaming *c, Orlop__Service *d) {
    if (d->snapshot) unlist_paths_of_original(c, d->snapshot);
    if (d->standby) note_change(c, "%s does not inherit its standby", d->name);
    d->standby = NULL;
    standby_set_lease(d, NULL);
    if (d->snapshot && (*d->snapshot->schedule || d->snapshot->n_copies || *d->snapshot->verify)) {
        const Orlop__SnapshotPolicy was = *d->snapshot;
        orlop__snapshot_policy__init(d->snapshot);
        d->snapshot->before = was.before;
        d->snapshot->after = was.after;
        d->snapshot->no_backup = was.no_backup;
        d->snapshot->no_backup_mounts = was.no_backup_mounts;
        d->snapshot->n_no_backup_mounts = was.n_no_backup_mounts;
        d->snapshot->disposable = was.disposable;
        note_change(c, "%s does not inherit scheduled snapshots or their copies", d->name);
    }
}

static void exclude_from_backups(struct renaming *c, Orlop__Service *d) {
    if (!d->snapshot) d->snapshot = pb_new(c->arena, snapshot_policy);
    if (d->snapshot) d->snapshot->no_backup = true;
}

static void adapt_service_for_clone(struct renaming *c, Orlop__Service *d) {
    /* A rollback sends a definition that is already renamed, and `run` chooses its container's name. */
    const bool keeps_name = c->later && (*d->cloned_from || d->oneoff);
    if (!*d->cloned_from) d->cloned_from = c->original;

    if (c->options->verification) isolate_service(d);
    restrict_egress(c, d);
    use_ephemeral_ports(c, d);
    if (runs_beside_original(c)) drop_routes(c, d);
    if (*d->container_name && !keeps_name) rename_container(c, d);
    for (size_t i = 0; i < d->n_networks; i++) {
        Orlop__ServiceNetwork *n = d->networks[i];
        if (*n->ipv4_address || *n->ipv6_address || *n->mac_address)
            note_change(c, "%s gets new addresses", d->name);
        n->ipv4_address = n->ipv6_address = n->mac_address = "";
    }
    if (runs_beside_original(c)) drop_data_policies(c, d);
    if (is_preview(c)) exclude_from_backups(c, d);
}

static bool has_volumes(const Orlop__Service *d) {
    for (size_t i = 0; i < d->n_mounts; i++)
        if (d->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME) return true;
    return false;
}

/* A job would repeat side effects, such as sending invoices. */
static bool omit_if_scheduled(struct renaming *c, const Orlop__Service *d) {
    if (d->schedule) note_change(c, "%s is left out: it is a scheduled job", d->name);
    return d->schedule != NULL;
}

/* 1: D is part of the clone; 0: it is left out. */
static int decide_if_service_is_cloned(struct renaming *c, Orlop__Service *d, struct err *why) {
    const struct clone_options *o = c->options;
    struct err refusal = {0};
    bool saved = snap_covers(o->snap, d->name);
    if (o->n_services && !pb_list_has(o->services, o->n_services, d->name)) return 0;
    if (!saved && !o->n_services) {
        note_change(c, "%s is left out: the snapshot does not have it", d->name);
        return 0;
    }
    if (omit_if_scheduled(c, d)) return 0;
    if (!saved && has_volumes(d))
        return err_say(why, -ENOENT, "snapshot %s does not have the volumes of %s", o->snap->name,
                       d->name);
    replace_binds_with_volumes(c, d);
    if (check_isolated(c, d, &refusal) == 0) return 1;
    return o->verification && !has_volumes(d) ? 0 : err_say(why, refusal.code, "%s", refusal.text);
}

/* The same for a later manifest, which may add services. */
static int decide_if_service_is_deployed(struct renaming *c, Orlop__Service *d, struct err *why) {
    replace_binds_with_volumes(c, d);
    if (!runs_beside_original(c)) return 1;
    if (omit_if_scheduled(c, d)) return 0;

    const bool will_run = !c->only->n || strv_has(c->only, d->name);
    const int r = will_run ? check_isolated(c, d, why) : 0;
    return r < 0 ? r : 1;
}

static void drop_dependencies(Orlop__Service *d, const struct map *omitted) {
    size_t had = d->n_depends_on;
    d->n_depends_on = 0;
    for (size_t i = 0; i < had; i++)
        if (!map_get(omitted, d->depends_on[i]->service))
            d->depends_on[d->n_depends_on++] = d->depends_on[i];
}

static int select_and_adapt_services(struct renaming *c, struct err *why) {
    Orlop__App *app = c->app;
    struct map omitted = {0};
    size_t had = app->n_services;
    int r = replace_extra_hosts(c);
    app->n_services = 0;
    for (size_t i = 0; r >= 0 && i < had; i++) {
        Orlop__Service *d = app->services[i];
        r = c->later ? decide_if_service_is_deployed(c, d, why)
                     : decide_if_service_is_cloned(c, d, why);
        if (r == 1) {
            adapt_service_for_clone(c, d);
            app->services[app->n_services++] = d;
        } else if (r == 0) {
            r = map_set(&omitted, d->name, d);
        }
    }
    for (size_t i = 0; i < app->n_services; i++) drop_dependencies(app->services[i], &omitted);
    map_fini(&omitted);
    if (r < 0 || app->n_services) return r < 0 ? r : 0;

    if (c->later)
        return err_say(why, -EINVAL,
                       "a clone has no scheduled jobs while its original is deployed");
    return err_say(why, -EINVAL,
                   "the app has only scheduled jobs, or services that cannot be cloned");
}

/* --- networks and volumes -------------------------------------------------------------------- */

/* On a shared network, the clone would answer to the original's DNS names and connect to the
 * original's peers. */
static void adapt_network_for_clone(struct renaming *c, Orlop__Network *n) {
    if (n->macvlan)
        note_change(c, "the clone uses a private network instead of macvlan network %s", n->key);
    n->macvlan = NULL;
    if (n->external)
        note_change(c, "the clone uses a private network instead of external network %s", n->name);
    if (*n->subnet) note_change(c, "network %s gets a new subnet instead of %s", n->key, n->subnet);
    n->name = prefix_with_app(c, '_', n->key);
    n->external = false;
    n->subnet = n->gateway = n->ip_range = "";
    n->n_aux_addresses = 0;
    if (n->ipv6 && *n->ipv6->subnet)
        note_change(c, "network %s gets a new subnet instead of %s", n->key, n->ipv6->subnet);
    if (n->ipv6) orlop__ipv6_config__init(n->ipv6);
}

/* NAME without the prefix "APP_", or NULL if it lacks that. */
static const char *without_app_prefix(const char *name, const char *app) {
    const size_t len = strlen(app);
    return str_starts(name, app) && name[len] == '_' ? name + len + 1 : NULL;
}

/* Uses Compose's APP_KEY naming, but preserves template placeholders. */
static void rename_volume(struct renaming *c, Orlop__Volume *v) {
    const char *was = tenant_bare(v->name);
    v->external = false;
    if (c->later && clone_has_volume(c->later, was)) return;

    const char *rest = c->later ? without_app_prefix(was, c->app->name) : NULL;
    if (!rest) rest = without_app_prefix(was, c->original);
    v->name = prefix_with_app(c, '_', !strstr(was, "{{") ? v->key : rest ? rest : was);
    if (!rest) note_change(c, "the clone uses volume %s instead of %s", v->name, was);
}

static int adapt_app(struct renaming *c, struct err *why) {
    const Orlop__App *app = c->app;
    const size_t n_volumes = app->n_volumes; /* without those for bind mounts */
    const int r = select_and_adapt_services(c, why);
    for (size_t i = 0; i < app->n_networks; i++) adapt_network_for_clone(c, app->networks[i]);
    for (size_t i = 0; i < n_volumes; i++) rename_volume(c, app->volumes[i]);
    return c->arena->exhausted ? -ENOMEM : r;
}

int clone_app(struct arena *a, Orlop__App *app, const struct clone_options *o, Orlop__Swap *swap,
              struct err *why) {
    struct renaming c = {.arena = a, .app = app, .swap = swap, .options = o, .original = app->name};
    const char *name = o->name;
    if (!check_is_app_name(name))
        return err_say(why, -EINVAL,
                       "invalid app name \"%.80s\": use at most %d lower-case letters, digits, - "
                       "and _, starting with a letter or digit",
                       name, CHECK_NAME_MAX);
    app->name = name;
    app->verification = o->verification;
    app->clone_egress = o->egress;
    return adapt_app(&c, why);
}

int clone_app_again(const struct state *s, Orlop__App *app, const struct strv *only,
                    struct arena *a, struct strv *warnings, struct err *why) {
    struct clone_context context;
    app->clone_egress = "";
    if (!clone_context_find(s, app, &context)) return 0;
    int r = check_app(app, why); /* its limits bound the work */
    if (r < 0) return r;

    const struct clone_options defaults = {0};
    Orlop__Swap changes = ORLOP__SWAP__INIT;
    struct renaming c = {.arena = a,
                         .app = app,
                         .swap = &changes,
                         .options = &defaults,
                         .original = context.original_name,
                         .later = &context,
                         .only = only};
    if (context.original &&
        !(app->clone_egress = arena_strdup(a, removed_clones_egress_of(s, context.key))))
        return -ENOMEM;
    r = adapt_app(&c, why);
    const char *kind = context.preview ? "preview" : "clone";
    if (r == -EINVAL) return err_wrap(why, r, "%s is a %s of %s", app->name, kind, c.original);

    for (size_t i = 0; !r && i < changes.n_notes; i++) {
        char text[2 * ERR_TEXT_MAX];
        snprintf(text, sizeof text, "%s of %s: %s", kind, c.original, changes.notes[i]);
        r = strv_add(warnings, text);
    }
    return r;
}
