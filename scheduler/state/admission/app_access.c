// SPDX-License-Identifier: Apache-2.0
/* A walk lists a manifest's privileges as strings. It fills a set from the administrator's revision, then looks up the
 * privileges of the new manifest in that set. */
#include "app_access.h"

#include <errno.h>
#include <stdarg.h>
#include <sys/param.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/microvm.h"
#include "proto/validate/host_access.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rows.h"

enum { ITEM_MAX = 1 << 20, SHOWN_MAX = 500, SUMMARY_MAX = 160 };

struct walk {
    const struct state *state;
    const struct app *app;      /* NULL: a new one */
    const struct app *original; /* NULL unless APP is a preview */
    const Orlop__App *manifest;
    const Orlop__Service *service; /* NULL: none */
    struct map given;
    bool recording;
    int result;
    struct consequences *denied;
    struct buf summary; /* of the first items, for the error */
    unsigned unlisted;
};

/* A staged revision still has what its release removes. */
static const Orlop__App *last_admin_manifest(const struct app *a) {
    const struct spec *p;
    size_t i = 0;
    while ((p = app_history_at(a, i++)) && p->restricted) continue;
    if (!p) p = a->spec;
    return p->requested ? p->requested->app : p->app;
}

/* Lists every refusal, because approving a deployment grants all of them. */
static void add_denied_item(struct walk *w, const char *item) {
    const int shown = (int) MIN(strcspn(item, "\n"), (size_t) SHOWN_MAX);
    const char *who = w->service ? w->service->name : w->manifest->name;
    const size_t before = w->denied->n;
    consequence_add(w->denied, CONSEQUENCE_WIDER_ACCESS, who, NULL, "%s gets %.*s", who, shown,
                    item);
    if (w->denied->n == before) return;

    auto_free char *one = mem_printf("%.*s%s%.40s", MIN(shown, SUMMARY_MAX / 2), item,
                                     w->service ? " in " : "", w->service ? who : "");
    if (one && w->summary.len + strlen(one) + 2 < SUMMARY_MAX)
        buf_printf(&w->summary, "%s%s", w->summary.len ? "; " : "", one);
    else
        w->unlisted++;
}

/* Records ITEM, or returns whether it was recorded. Messages omit what follows a newline. */
static bool record_or_is_granted(struct walk *w, const char *item) {
    if (!item || (w->recording && map_set(&w->given, item, w) < 0)) w->result = -ENOMEM;
    return !item || w->recording || map_get(&w->given, item);
}

static printf_like(2, 3) void require_grant(struct walk *w, const char *fmt, ...) {
    char item[PATH_MAX + 256]; /* only an invalid setting is truncated */
    va_list args;
    va_start(args, fmt);
    vsnprintf(item, sizeof item, fmt, args);
    va_end(args);
    if (!record_or_is_granted(w, item)) add_denied_item(w, item);
}

static void append_message_as_hex(struct buf *b, const ProtobufCMessage *m) {
    size_t len;
    auto_free uint8_t *packed = pb_pack(m, &len);
    if (!packed) b->error = -ENOMEM;
    for (size_t i = 0; packed && i < len; i++) buf_printf(b, "%02x", packed[i]);
}

/* --- the node -------------------------------------------------------------------------------- */

static bool is_confined(const Orlop__Service *s) {
    return microvm_wanted(s) || *s->userns_mode;
}

static char *build_host_access_key(const Orlop__Service *s, const char *text, bool confined,
                                   bool placed) {
    struct buf b;
    buf_init(&b, ITEM_MAX);
    buf_printf(&b, "%s\n%d", text, confined);
    for (size_t i = 0; placed && s->placement && i < s->placement->n_constraints; i++)
        buf_printf(&b, "\n%s", s->placement->constraints[i]);
    if (s->seccomp_profile && strstr(text, "seccomp"))
        append_message_as_hex(&b, &s->seccomp_profile->base);
    char *item = buf_take(&b);
    buf_fini(&b);
    return item;
}

/* Access that was given inside a user namespace, or on certain nodes, holds only there. */
static bool require_host_access(void *ctx, const char *what, const char *detail) {
    struct walk *w = ctx;
    const Orlop__Service *s = w->service;
    auto_free char *text = mem_printf("%s%s%s", what, *detail ? " " : "", detail);
    bool found = false;
    if (!text) w->result = -ENOMEM;
    for (int i = 0; text && i < (w->recording ? 1 : 4) && !found; i++) {
        auto_free char *item = build_host_access_key(s, text, is_confined(s) && !(i & 1), !(i & 2));
        found = record_or_is_granted(w, item);
    }
    if (text && !found) add_denied_item(w, text);
    if (text && w->recording && str_ends(detail, ":rw")) {
        text[strlen(text) - 1] = 'o';
        (void) require_host_access(w, what, text + strlen(what) + 1);
    }
    return !w->result;
}

/* Whatever gives root on the node comes before the mounts, of which there may be many. */
static bool require_all_but_mounts(void *ctx, const char *what, const char *detail) {
    return str_starts(what, "a bind mount") || require_host_access(ctx, what, detail);
}

static void walk_privileges(struct walk *w, const Orlop__Service *s) {
    const Orlop__SnapshotPolicy *snapshot = s->snapshot;
    char level[16];
    (void) host_access_each(s, require_host_access, w);
    snprintf(level, sizeof level, "(level %u)", (unsigned) s->docker_api);
    if (docker_socket_wanted(s)) (void) require_host_access(w, "docker.sock", level);
    if (s->apparmor_unconfined) (void) require_host_access(w, "apparmor=unconfined", "");
    if (snapshot && ((snapshot->before && snapshot->before->privileged) ||
                     (snapshot->after && snapshot->after->privileged)))
        (void) require_host_access(w, "a privileged hook", "");
    for (size_t i = 0; snapshot && i < snapshot->n_copies; i++)
        require_grant(w, "snapshot copies to %s", snapshot->copies[i]);
    for (size_t i = 0; snapshot && i < snapshot->n_binds; i++)
        require_grant(w, "snapshots of %s", snapshot->binds[i]);
    const bool on_host = str_eq(s->network_mode, "host") || *s->ipc_mode;
    for (size_t i = 0; on_host && i < s->n_sysctls; i++)
        require_grant(w, "the sysctl %s=%s", s->sysctls[i]->key, s->sysctls[i]->value);
    if (s->choice && s->choice->priority) require_grant(w, "the priority %u", s->choice->priority);
    if (*s->cloned_from) require_grant(w, "the DNS names of app %s", s->cloned_from);
    if (*s->sandbox) require_grant(w, "the sandbox %s", s->sandbox);
}

/* An administrator may have confined all of the app's services. */
static void walk_confinement(struct walk *w, const Orlop__Service *s) {
    static const char any_egress[] = "unrestricted egress";
    if (!microvm_wanted(s)) require_grant(w, "a container instead of a micro-VM");
    if (!is_confined(s)) require_grant(w, "the host's user namespace");
    if (!*s->egress)
        require_grant(w, "%s", any_egress);
    else if (!str_eq(s->egress, "none") && (w->recording || !record_or_is_granted(w, any_egress)))
        require_grant(w, "egress to %s", s->egress);
}

/* --- ports and host names -------------------------------------------------------------------- */

static bool is_host_shared(const struct walk *w, const char *host) {
    void *value;
    for (size_t i = 0; map_next(&w->state->apps, &i, NULL, &value);) {
        const struct spec *p = ((const struct app *) value)->spec;
        for (size_t k = 0; value != w->app && p->has_routes && k < p->app->n_services; k++)
            for (size_t n = 0; n < p->app->services[k]->n_routes; n++) {
                const char *other = p->app->services[k]->routes[n]->host, *dot = strchr(host, '.');
                if (str_eq(other, host) || (*other == '*' && dot && str_eq(other + 1, dot)))
                    return true;
            }
    }
    return false;
}

/* On a host that another app uses too, a new path would take requests away from it. */
static void walk_route(struct walk *w, const Orlop__Route *r) {
    auto_free char *host = mem_printf("the host name %s", r->host);
    if (w->original) return; /* the scheduler has chosen a preview's host names */
    if (!w->app && !is_host_shared(w, r->host)) return;
    if (!record_or_is_granted(w, host))
        add_denied_item(w, host);
    else if (w->recording || is_host_shared(w, r->host))
        require_grant(w, "the route %s%s, on a host of another app\n%u", r->host, r->path,
                      (unsigned) r->match);
}

/* A Traefik that runs as an app reads these labels, whether or not Orlop makes routes of them. */
static void walk_labels(struct walk *w, Orlop__KeyValue *const *labels, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (strncasecmp(labels[i]->key, "traefik.", strlen("traefik.")) == 0 &&
            strcasestr(labels[i]->key, ".rule"))
            require_grant(w, "the Traefik rule %s", labels[i]->value);
}

static void walk_addresses(struct walk *w, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_routes; i++) walk_route(w, s->routes[i]);
    if (!w->app) return;
    walk_labels(w, s->labels, s->n_labels);
    walk_labels(w, s->service_labels, s->n_service_labels);
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *p = s->ports[i];
        const char *protocol = p->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp";
        const char *ip = *p->host_ip ? p->host_ip : "every address";
        if (w->original) { /* and all of its ports */
            require_grant(w, "a port for %u/%s on %s", p->target, protocol, ip);
            continue;
        }
        if (p->first) require_grant(w, "ports %u-%u/%s on %s", p->first, p->last, protocol, ip);
        /* The scheduler chooses a replica's own port again. */
        const bool fixed = p->published && (w->recording || !p->slot);
        if (fixed) require_grant(w, "port %u/%s on %s", p->published, protocol, ip);
        if (w->recording || (!p->first && !fixed))
            require_grant(w, "a port for %u/%s on %s", p->target, protocol, ip);
    }
}

/* --- what belongs to others ------------------------------------------------------------------ */

static bool has_default_name(const struct walk *w, const char *name, const char *key) {
    const size_t n = strlen(w->manifest->name);
    return str_starts(name, w->manifest->name) && name[n] == '_' && str_eq(name + n + 1, key);
}

static const char *recorded_owner(const struct walk *w, const char *volume) {
    map_each (const Orlop__DataEntry, e, &w->state->data_records)
        if (str_eq(e->name, volume)) return e->app;
    return NULL;
}

/* "a_b_c" is the default name of volume b_c in app a, and of volume c in app a_b. */
static bool is_volume_used_by_other_app(const struct walk *w, const char *volume) {
    if (volname_user(w->state, volume, w->app)) return true;
    if (!locality_node(w->state, volume)) return false;

    /* No volume had a preview's prefix when the preview was created. */
    const char *owner = recorded_owner(w, volume);
    return owner ? !str_eq(owner, w->manifest->name) : !w->original;
}

static bool is_own_volume(const struct walk *w, const Orlop__Volume *v) {
    const bool is_renamed = w->original && !w->recording;
    return !v->external && !v->n_options && (is_renamed || has_default_name(w, v->name, v->key));
}

static void walk_volume(struct walk *w, const Orlop__Volume *v) {
    const bool own = is_own_volume(w, v);
    if (!w->recording && own && !is_volume_used_by_other_app(w, v->name)) return;
    struct buf b;
    buf_init(&b, ITEM_MAX);
    buf_printf(&b, "the %svolume %s\n", own ? "existing " : "",
               w->original && !own ? v->key : v->name);
    for (size_t i = 0; i < v->n_options; i++) append_message_as_hex(&b, &v->options[i]->base);
    if (!record_or_is_granted(w, buf_error(&b) ? NULL : buf_str(&b)))
        add_denied_item(w, buf_str(&b));
    buf_fini(&b);
}

static bool is_foreign_network(const struct walk *w, const Orlop__Network *n) {
    return n->external || n->macvlan || !has_default_name(w, n->name, n->key);
}

static void walk_network(struct walk *w, const Orlop__Network *n) {
    if (is_foreign_network(w, n)) require_grant(w, "the network %s", n->name);
    if (n->macvlan) require_grant(w, "a macvlan on %s\n%s", n->macvlan->parent, n->macvlan->mode);
    if (*n->subnet) require_grant(w, "the subnet %s", n->subnet);
    if (n->ipv6 && *n->ipv6->subnet) require_grant(w, "the subnet %s", n->ipv6->subnet);
}

/* `run` gives its container an alias that ends with a random ID. */
static bool is_oneoff_alias(const struct walk *w, const Orlop__Service *s, const char *name) {
    auto_free char *start =
        s->oneoff ? mem_printf("%s-%s-run-", w->manifest->name, s->oneoff->service) : NULL;
    return start && str_starts(name, start);
}

/* On a shared network, a name or address could pose as another app's service. */
static void walk_attachment(struct walk *w, const Orlop__Service *s, const Orlop__ServiceNetwork *m,
                            const char *network) {
    const char *const names[] = {s->oneoff ? s->oneoff->service : s->name,
                                 s->oneoff ? "" : s->container_name,
                                 s->hostname,
                                 m->ipv4_address,
                                 m->ipv6_address,
                                 m->mac_address};
    for (size_t i = 0; i < array_len(names) + m->n_aliases; i++) {
        const char *name = i < array_len(names) ? names[i] : m->aliases[i - array_len(names)];
        if (*name && !is_oneoff_alias(w, s, name))
            require_grant(w, "the name or address %s on network %s", name, network);
    }
}

static void walk_attachments(struct walk *w, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_networks; i++)
        for (size_t k = 0; k < w->manifest->n_networks; k++) {
            const Orlop__Network *n = w->manifest->networks[k];
            if (str_eq(n->key, s->networks[i]->network) && is_foreign_network(w, n))
                walk_attachment(w, s, s->networks[i], n->name);
        }
}

static bool is_replaced(const Orlop__App *next, const struct strv *only, const char *name) {
    for (size_t i = 0; i < next->n_services; i++)
        if (str_eq(next->services[i]->name, name)) return !only->n || strv_has(only, name);
    return false;
}

/* The services that stay join whatever network their key names afterwards. */
static void walk_kept_services(struct walk *w, const struct strv *only) {
    const Orlop__App *now = w->app->spec->app;
    for (size_t i = 0; i < now->n_services; i++) {
        w->service = now->services[i];
        for (size_t k = 0;
             !is_replaced(w->manifest, only, w->service->name) && k < w->manifest->n_networks;
             k++) {
            const Orlop__Network *n = w->manifest->networks[k],
                                 *was = spec_network(w->app->spec, n->key);
            if (was && !str_eq(was->name, n->name)) walk_attachments(w, w->service);
        }
    }
}

/* A volume that a deployer has created may be missing from the inventory. */
static void record_own_volumes(struct walk *w) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(w->app, i)); i++)
        for (size_t k = 0; k < p->app->n_volumes; k++)
            if (is_own_volume(w, p->app->volumes[k])) walk_volume(w, p->app->volumes[k]);
}

static void walk_app(struct walk *w, const Orlop__App *app, const struct strv *only) {
    w->manifest = app;
    for (size_t i = 0; i < app->n_services && !w->recording && !w->result; i++) {
        w->service = app->services[i];
        if (!only->n || strv_has(only, w->service->name))
            (void) host_access_each(w->service, require_all_but_mounts, w);
    }

    w->service = NULL;
    for (size_t i = 0; i < app->n_volumes && !w->result; i++) walk_volume(w, app->volumes[i]);
    for (size_t i = 0; i < app->n_networks; i++) walk_network(w, app->networks[i]);
    for (size_t i = 0; i < app->n_secrets; i++)
        if (*app->secrets[i]->external)
            require_grant(w, "the secret %s", app->secrets[i]->external);
    for (size_t i = 0; i < app->n_configs; i++)
        if (*app->configs[i]->external)
            require_grant(w, "the config %s", app->configs[i]->external);
    for (size_t i = 0; i < app->n_services && !w->result; i++) {
        w->service = app->services[i];
        if (only->n && !strv_has(only, w->service->name)) continue;
        walk_privileges(w, w->service);
        if (w->app) walk_confinement(w, w->service);
        walk_addresses(w, w->service);
        walk_attachments(w, w->service);
    }
}

/* A preview may do what its original may. Its own revisions grant nothing: the first is the scheduler's, and is not confined. */
static void record_grants(struct walk *w) {
    walk_app(w, last_admin_manifest(w->original ? w->original : w->app), &(struct strv){0});
    if (w->original)
        require_grant(w, "the DNS names of app %s", w->original->name);
    else
        record_own_volumes(w);
}

int app_access_check(const struct state *s, const struct app *a, const Orlop__App *next,
                     const struct strv *only, struct consequences *denied, struct err *why) {
    struct walk w = {.state = s, .app = a, .recording = true, .denied = denied};
    buf_init(&w.summary, 2 * SUMMARY_MAX);
    const Orlop__Preview *preview = a ? state_preview(s, a->name) : NULL;
    if (preview) w.original = state_app(s, preview->original);
    if (a) record_grants(&w);
    w.recording = false;
    walk_app(&w, next, only);
    if (a) walk_kept_services(&w, only);
    map_fini(&w.given);
    char more[32] = "";
    if (w.unlisted) snprintf(more, sizeof more, "; and %u more", w.unlisted);
    int r = 0;
    if (w.result || denied->arena->exhausted)
        r = err_say(why, -ENOMEM, "out of memory");
    else if (denied->n)
        r = err_say(why, -EPERM, "only an administrator can allow: %s%s", buf_str(&w.summary),
                    more);
    buf_fini(&w.summary);
    return r;
}
