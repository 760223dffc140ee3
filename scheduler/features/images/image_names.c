// SPDX-License-Identifier: Apache-2.0
/* A request by name goes first to the node that tagged the image. If that node is unavailable, IMAGE_NAME first tags
 * the image on all nodes that have it.
 * When no node knows the name, IMAGE_RESOLVE sends IMAGE_NAME and retries once if the tagging node was lost during
 * the request, or if an app from an older release uses the name. If no node has the image either, it reports the
 * last known location or ENOENT. */
#include "image_names.h"

#include <errno.h>
#include <stdio.h>

#include "image_access.h"
#include "image_verify.h"
#include "leader.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/built_image.h"
#include "proto/model/tenant.h"
#include "scheduler/api/api.h"
#include "scheduler/core/events.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/policy.h"
#include "tag_moves.h"

enum { RESPONSE_BYTES = 16 << 20 }; /* a response includes the image config */
enum { ID_DIGITS = 12 };
enum { WORKER_NAMES_MAX = 64 }; /* tags accepted per image; each costs a log entry */

/* Returns the fully qualified name, or NULL if TEXT is invalid or already specifies a digest. */
static char *qualified_tag_name(const char *text) {
    char *full = NULL, hex[IMAGE_HEX_MAX];
    if (image_name_parse(text, &full, hex, NULL) < 0) return NULL;
    if (*hex || image_name_is_digest(full)) mem_free(steal_ptr(&full));
    return full;
}

/* --- recording names -------------------------------------------------------------------------- */

/* Best effort: if the proposal is lost, deployed apps still record the digest. */
static void propose_name_record(struct sched *s, Orlop__ImageName *m) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_IMAGE_NAME;
    e.image_name = m;
    tag_moves_propose(s, &e);
}

/* APP is as for tag_moves_next(). */
static void propose_image_name(struct sched *s, const char *full, const char *digest,
                               const char *node, Orlop__ImageOrigin origin, const char *app) {
    char hex[IMAGE_HEX_MAX];
    if (*digest && image_digest_parse(digest, hex, NULL) < 0) return; /* untrusted input */

    Orlop__TagMove move;
    const Orlop__ImageName *was = images_find(&s->state, full);
    const bool moved = tag_moves_next(s, (struct tag_key){"", full}, digest, app, &move);
    const bool same = was && !moved && was->origin == origin;
    if (same && (str_eq(was->node, node) || !*digest || agents_conn(s->agents, was->node))) return;

    /* Until the old image has its own record, only this tag shows that it is local. */
    if (was && was->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE && moved)
        image_copies_record_now(&images_leader(s)->copies);

    Orlop__ImageName m = ORLOP__IMAGE_NAME__INIT;
    m.name = full;
    m.digest = digest;
    m.node = node;
    m.origin = origin;
    m.move = &move;
    propose_name_record(s, &m);
}

static void emit_image_event(struct sched *s, const char *kind, const char *name,
                             const char *digest) {
    events_emit(s->events, kind, sched_now_ms(s), "", name, digest);
    sched__wake_loop(s);
}

/* A compromised worker could report the digest of any private image. The tenant could then run that
 * image, and the worker would receive it. */
static void grant_if_trusted(struct sched *s, const char *tenant, const char *digest,
                             const char *node) {
    if (forward_is_scheduler_node(s, node)) image_access_grant(s, tenant, digest);
}

struct arrival {
    struct sched *sched;
    uint32_t method;
    bool arrived; /* only the first reported image is recorded */
    bool
        pull_follows; /* a registry query after which the client pulls a new image, except in a dry run */
    char *full;       /* the requested name; NULL: use the names in the response */
    char tenant[TENANT_NAME_MAX]; /* a tenant's pull creates no cluster-wide name */
    char app[TENANT_FULL_MAX];    /* whose deployment has requested the image, or "" */
};

/* A registry query moves the node's tag if the node has the new image. Otherwise the nodes pull the image later, by
 * digest, and those that lack the tag then set it. */
static void record_registry_query(const struct arrival *w, const Orlop__ImageInfo *m,
                                  const char *node) {
    struct sched *s = w->sched;
    Orlop__TagMove move;
    if (!w->full || !forward_is_scheduler_node(s, node) || (m->remote && w->pull_follows)) return;
    if (!tag_moves_next(s, (struct tag_key){"", w->full}, m->digest, w->app, &move)) return;

    /* An existing record keeps its digest until the tag moves on the node that it names. */
    const Orlop__ImageName *was = images_find(&s->state, w->full);
    const bool is_new = !was || !*was->digest;
    if (is_new || (!m->remote && str_eq(was->node, node))) {
        propose_image_name(s, w->full, m->digest, node, ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY,
                           w->app);
        return;
    }

    Orlop__ImageName record = *was;
    record.move = &move;
    propose_name_record(s, &record);
}

/* As in Docker, a pull takes the name from the app's own build. */
static void forget_own_build(const struct arrival *w) {
    auto_free char *stored = w->full && *w->app ? built_image_stored_name(w->app, w->full) : NULL;
    const Orlop__ImageName *was = stored ? images_find(&w->sched->state, stored) : NULL;
    if (was && *was->digest) image_names_forget(w->sched, stored, was->node);
}

static void record_new_image(const struct arrival *w, const Orlop__ImageInfo *m, const char *node) {
    bool file = w->method == ORLOP__METHOD__IMAGE_IMPORT;
    if (w->method != ORLOP__METHOD__IMAGE_RESOLVE)
        image_copies_check_again(&images_leader(w->sched)->copies, m->digest, node);
    if (*w->tenant && file) {
        grant_if_trusted(w->sched, w->tenant, m->digest, node);
        propose_image_name(w->sched, w->full, m->digest, node, ORLOP__IMAGE_ORIGIN__IMAGE_FILE, "");
        return;
    }
    if (*w->tenant) {
        grant_if_trusted(w->sched, w->tenant, m->digest, node);
        if (w->full && forward_is_scheduler_node(w->sched, node))
            image_access_set_tag(w->sched, w->tenant, w->full, m->digest, w->app);
        return;
    }
    if (w->method == ORLOP__METHOD__IMAGE_RESOLVE) {
        record_registry_query(w, m, node);
        return;
    }
    forget_own_build(w);
    emit_image_event(w->sched, file ? "image.imported" : "image.pulled",
                     w->full      ? image_name_short(w->full)
                     : m->n_names ? m->names[0]
                                  : m->digest,
                     m->digest);
    if (!file && !w->full && !forward_is_scheduler_node(w->sched, node))
        return; /* pulled by its digest */
    size_t left = w->full                                     ? 1
                  : forward_is_scheduler_node(w->sched, node) ? SIZE_MAX
                                                              : WORKER_NAMES_MAX;
    for (size_t i = 0; left && i < m->n_names; i++) {
        auto_free char *full = qualified_tag_name(m->names[i]);
        if (!full || (w->full && !str_eq(full, w->full))) continue;
        propose_image_name(
            w->sched, full, m->digest, node,
            file ? ORLOP__IMAGE_ORIGIN__IMAGE_FILE : ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY, w->app);
        left--;
    }
}

static void on_forwarded_response(void *ctx, const char *node, const uint8_t *body, size_t len) {
    struct arrival *w = ctx;
    if (!body) {
        mem_free(w->full);
        mem_free(w);
        return;
    }
    if (w->arrived) return;
    SCOPED_ARENA(a, RESPONSE_BYTES);
    const Orlop__ImageInfo *m = NULL;
    if (w->method != ORLOP__METHOD__IMAGE_PULL) {
        m = arena_unpack(&a, &orlop__image_info__descriptor, body, len);
    } else {
        const Orlop__ImagePullAnswer *p =
            arena_unpack(&a, &orlop__image_pull_answer__descriptor, body, len);
        if (p && p->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE) m = p->image;
    }
    if (m) record_new_image(w, m, node);
    w->arrived = m != NULL;
}

static void forward_and_record(struct sched *s, struct bus_stream *stream, const char *node,
                               uint32_t method, const ProtobufCMessage *req, const char *name,
                               const char *tenant, const char *app) {
    struct arrival *w = mem_alloc(sizeof *w);
    if (!w) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *w = (struct arrival){
        .sched = s, .method = method, .full = *name ? qualified_tag_name(name) : NULL};
    snprintf(w->tenant, sizeof w->tenant, "%s", tenant);
    snprintf(w->app, sizeof w->app, "%s", app);
    if (method == ORLOP__METHOD__IMAGE_RESOLVE)
        w->pull_follows =
            ((const Orlop__ImageRef *) (const void *) req)->ask == ORLOP__IMAGE_REF__ASK__STALE;
    forward_observed(s, stream, node, method, req, on_forwarded_response, w);
}

void image_names_import(struct sched *s, struct bus_stream *stream,
                        const Orlop__ImageImportRequest *r) {
    forward_and_record(s, stream, r->node, ORLOP__METHOD__IMAGE_IMPORT, &r->base,
                       *r->tenant ? r->stored_name : r->name, r->tenant, "");
}

void image_names_forget(struct sched *s, const char *full, const char *node) {
    propose_image_name(s, full, "", node, ORLOP__IMAGE_ORIGIN__IMAGE_ORIGIN_UNSET, "");
}

void image_names_pull(struct sched *s, struct bus_stream *stream,
                      const Orlop__ImagePullRequest *r) {
    const Orlop__Tenant *t = state_tenant(&s->state, r->tenant);
    Orlop__ImagePullRequest out = *r;
    out.image_bytes = t ? t->disk_bytes : 0;
    forward_and_record(s, stream, r->node, ORLOP__METHOD__IMAGE_PULL, &out.base, r->name, r->tenant,
                       r->for_app);
}

void image_names_query_registry(struct sched *s, struct bus_stream *stream,
                                const Orlop__ImageRef *r) {
    /* A tenant always queries the registry. MISSING, which dry runs use, must not move its tag. */
    const char *tag = r->ask == ORLOP__IMAGE_REF__ASK__MISSING || r->keep_name ? "" : r->name;
    Orlop__ImageRef always = *r;
    always.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    if (*r->tenant)
        forward_and_record(s, stream, "", ORLOP__METHOD__IMAGE_RESOLVE, &always.base, tag,
                           r->tenant, r->for_app);
    else if (*r->for_app && *tag)
        forward_and_record(s, stream, "", ORLOP__METHOD__IMAGE_RESOLVE, &r->base, tag, "",
                           r->for_app);
    else
        forward_to_node(s, stream, "", ORLOP__METHOD__IMAGE_RESOLVE, &r->base);
}

void image_names_on_tagged(struct sched *s, const ProtobufCMessage *req,
                           const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageTagRequest *r = (const void *) req;
    auto_free char *full = qualified_tag_name(r->to);
    const char *digest = ((const Orlop__ImageTagAnswer *) (const void *) one)->digest;
    if (!full) return;
    propose_image_name(s, full, digest, node, ORLOP__IMAGE_ORIGIN__IMAGE_FILE, "");
    emit_image_event(s, "image.tagged", image_name_short(full), digest);
}

/* A worker may only remove a tag that it created, or the one named in the request. */
static bool may_untag(const struct sched *s, const ProtobufCMessage *req, const char *full,
                      const char *node) {
    const Orlop__ImageName *was = images_find(&s->state, full);
    if (was && str_eq(was->node, node)) return true;
    if (was && agents_conn(s->agents, was->node)) return false;
    if (forward_is_scheduler_node(s, node)) return true;
    if (req->descriptor != &orlop__image_ref__descriptor) return false;
    auto_free char *asked =
        qualified_tag_name(((const Orlop__ImageRef *) (const void *) req)->name);
    return asked && str_eq(asked, full);
}

void image_names_on_removed(struct sched *s, const ProtobufCMessage *req,
                            const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageRemoveAnswer *m = (const void *) one;
    /* Only garbage collection reports what it has reclaimed. See images_store_name(). */
    const Orlop__ImageOrigin origin = m->reclaimed ? ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY
                                                   : ORLOP__IMAGE_ORIGIN__IMAGE_ORIGIN_UNSET;
    struct map done = {0};
    for (size_t i = 0; i < m->n_untagged; i++) {
        auto_free char *full = qualified_tag_name(m->untagged[i]);
        if (!full || map_get(&done, full) || !may_untag(s, req, full, node)) continue;
        emit_image_event(s, "image.untagged", image_name_short(full), "");
        propose_image_name(s, full, "", node, origin, "");
        (void) map_set(&done, full, s); /* a failure only risks a duplicate entry */
    }
    for (size_t i = 0; forward_is_scheduler_node(s, node) && i < m->n_deleted; i++)
        emit_image_event(s, "image.deleted", m->deleted[i], m->deleted[i]);
    for (size_t i = 0; i < m->n_deleted; i++)
        image_copies_check_again(&images_leader(s)->copies, m->deleted[i], node);
    map_fini(&done);
}

/* --- listing names ---------------------------------------------------------------------------- */

bool image_names_node_is_unavailable(const struct sched *s, const Orlop__ImageName *m) {
    const struct node *n = state_node(&s->state, m->node);
    /* The connection of a node that lost power outlasts its heartbeats. */
    return *m->digest && (!n || !n->up || !agents_conn(s->agents, m->node));
}

static int add_name(struct arena *a, Orlop__ImageInfo *to, const char *full) {
    const char *name = image_name_short(full);
    for (size_t i = 0; i < to->n_names; i++)
        if (str_eq(to->names[i], name)) return 0;
    const char **v = arena_alloc(a, (to->n_names + 1) * sizeof *v);
    if (!v || !(v[to->n_names] = arena_strdup(a, name))) return -ENOMEM;
    if (to->n_names) memcpy(v, to->names, to->n_names * sizeof *v);
    to->names = v;
    to->n_names++;
    return 0;
}

int image_names_add_offline_tags(const struct sched *s, struct arena *a, ProtobufCMessage *sum) {
    const Orlop__ImageListAnswer *m = (const void *) sum;
    struct map by_digest = {0};
    int r = 0;
    for (size_t i = 0; i < m->n_images && !r; i++) {
        Orlop__ImageInfo *x = m->images[i];
        if (x->n_nodes && forward_is_scheduler_node(s, x->nodes[0]))
            x->disputed = false; /* the entry comes from a trusted node */
        r = map_set(&by_digest, x->digest, x);
    }
    const Orlop__ImageName *name;
    for (size_t i = 0; !r && (name = images_next(&s->state, &i));) {
        Orlop__ImageInfo *to = map_get(&by_digest, name->digest);
        if (to && image_names_node_is_unavailable(s, name)) r = add_name(a, to, name->name);
    }
    map_fini(&by_digest);
    return r;
}

/* --- validating node responses ---------------------------------------------------------------- */

/* Looks NAME up in the recorded tags, then in the deployed apps. Returns "" if it is unknown. */
static const char *digest_of_name(const struct sched *s, const char *name) {
    auto_free char *full = qualified_tag_name(name);
    const Orlop__ImageName *m = full ? images_find(&s->state, full) : NULL;
    const char *digest = m      ? m->digest
                         : full ? images_newest_deployed_digest(&s->state, full)
                                : NULL;
    return digest ? digest : "";
}

static bool resolves_to(const struct sched *s, const char *name, const char *digest) {
    const char *at = strchr(name, '@');
    const char *own = at ? at + 1 : image_name_is_digest(name) ? name : NULL;
    return *digest && str_eq(digest, own ? own : digest_of_name(s, name));
}

static const char SHA256[] = "sha256:";

/* Returns the hex digits of a full or abbreviated image ID, or NULL. Shorter prefixes than
 * ID_DIGITS are rejected because a collision is easy to produce. */
static const char *id_digits(const char *text) {
    const char *hex = str_starts(text, SHA256) ? text + strlen(SHA256) : text;
    return strlen(hex) >= ID_DIGITS && !hex[strspn(hex, "0123456789abcdef")] ? hex : NULL;
}

static bool is_id_of(const char *text, const char *digest) {
    const char *hex = id_digits(text);
    return hex && str_starts(digest, SHA256) && str_starts(digest + strlen(SHA256), hex);
}

char *image_names_digest_prefix(const struct sched *s, const char *name, bool *ret_by_tag) {
    const char *tagged = digest_of_name(s, name), *at = strchr(name, '@');
    *ret_by_tag = *tagged != 0;
    if (*tagged) return mem_strdup(tagged);

    const char *hex = id_digits(at ? at + 1 : name);
    return hex ? mem_printf("%s%s", SHA256, hex) : NULL;
}

bool image_names_is_known(const struct sched *s, const char *name) {
    return *digest_of_name(s, name) || strchr(name, '@') || id_digits(name);
}

bool image_names_lookup_record(const struct sched *s, const char *name, struct arena *a,
                               Orlop__ImageName *ret) {
    auto_free char *full = qualified_tag_name(name);
    const Orlop__ImageName *m = full ? images_find(&s->state, full) : NULL;
    if (!full || !*digest_of_name(s, name)) return false;
    orlop__image_name__init(ret);
    ret->name = arena_strdup(a, full);
    ret->digest = arena_strdup(a, digest_of_name(s, name));
    if (m) ret->node = arena_strdup(a, m->node);
    ret->origin = m ? m->origin : ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY;
    return ret->name && ret->digest && ret->node;
}

bool image_names_tag_response_valid(const struct sched *s, const ProtobufCMessage *req,
                                    const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageTagRequest *r = (const void *) req;
    const Orlop__ImageTagAnswer *m = (const void *) one;
    /* An older node would give a deployer's name to any image. */
    if (r->built && !m->built && str_starts(r->to, BUILT_IMAGE_PREFIX)) return false;
    return forward_is_scheduler_node(s, node) || resolves_to(s, r->name, m->digest) ||
           is_id_of(r->name, m->digest);
}

/* A compromised worker could return its own image for any name, and other nodes would run it. So
 * its digest must match the recorded one. */
static bool is_expected_image(const struct sched *s, const ProtobufCMessage *req,
                              const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageRef *r = (const void *) req;
    const char *got = ((const Orlop__ImageInfo *) (const void *) one)->digest;
    return forward_is_scheduler_node(s, node) || resolves_to(s, r->name, got);
}

bool image_names_digest_is_plausible(const struct sched *s, const ProtobufCMessage *req,
                                     const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageRef *r = (const void *) req;
    const char *got = ((const Orlop__ImageInfo *) (const void *) one)->digest;
    return !image_names_is_known(s, r->name) || is_expected_image(s, req, one, node) ||
           is_id_of(r->name, got);
}

/* Containers and builds use the config, so a worker's copy is verified against the digest. The
 * redacted config that viewers get cannot be verified. */
bool image_names_inspection_is_valid(const struct sched *s, const ProtobufCMessage *req,
                                     const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageRef *r = (const void *) req;
    if (!image_names_digest_is_plausible(s, req, one, node)) return false;
    return forward_is_scheduler_node(s, node) || r->without_values ||
           !image_names_is_known(s, r->name) || image_verify_config((const void *) one);
}

/* A request that is deferred until the image has been located or tagged. */
struct waiting {
    struct sched *sched;
    struct arena arena;
    uint32_t method;
    ProtobufCMessage *req;
    const struct fanout_ops *kind;
    Orlop__ImageName *name; /* the tag to create first, or NULL */
};

static void deferred_request_free(struct waiting *w) {
    if (!w) return;
    arena_fini(&w->arena);
    mem_free(w);
}

/* On failure, fails STREAM and returns NULL. */
static struct waiting *deferred_request_new(struct sched *s, struct bus_stream *stream,
                                            uint32_t method, const ProtobufCMessage *req,
                                            const struct fanout_ops *kind,
                                            const Orlop__ImageName *name) {
    struct waiting *w = mem_zalloc(sizeof *w);
    if (w) {
        *w = (struct waiting){.sched = s, .method = method, .kind = kind};
        arena_init(&w->arena, API_BUDGET_BYTES);
        w->req = arena_copy(&w->arena, req);
        if (name) w->name = arena_copy(&w->arena, &name->base);
    }
    if (w && w->req && (w->name || !name)) return w;
    deferred_request_free(w);
    bus_fail(stream, -ENOMEM, "out of memory");
    return NULL;
}

/* A push from a worker would reveal the registry credentials to it. */
static bool would_leak_credentials(const struct waiting *w, const char *node) {
    const Orlop__ImagePushRequest *r = (const void *) w->req;
    return w->method == ORLOP__METHOD__IMAGE_PUSH && r->login && node &&
           !forward_is_scheduler_node(w->sched, node);
}

static void forward_to_located_node(void *ctx, struct bus_stream *stream,
                                    const struct fanout_result *found) {
    struct waiting *w = ctx;
    const char *node = found->node;
    if (stream && would_leak_credentials(w, node))
        bus_fail(stream, -EPERM,
                 "the image is only on worker node %s, which is not trusted with your registry "
                 "credentials; copy it here with 'orlop image save' and 'orlop image import'",
                 node);
    else if (stream && node && w->kind && !forward_is_scheduler_node(w->sched, node))
        w->kind->plain(w->sched, stream, node, w->req);
    else if (stream)
        forward_to_node(w->sched, stream, node ? node : "", w->method, w->req);
    deferred_request_free(w);
}

static const struct fanout_ops locate_ops = {.answer = &orlop__image_info__descriptor,
                                             .first = true,
                                             .counts = image_names_digest_is_plausible};

/* NODE, if not NULL, is tried first. */
static void dispatch_request(struct sched *s, struct bus_stream *stream, const char *node,
                             const char *name, uint32_t method, const ProtobufCMessage *req,
                             const struct fanout_ops *kind) {
    if (kind && !kind->plain) {
        fanout_all_starting_with(s, stream, node, method, req, kind);
        return;
    }
    struct waiting *w = deferred_request_new(s, stream, method, req, kind, NULL);
    Orlop__ImageRef who = ORLOP__IMAGE_REF__INIT;
    who.name = name;
    if (w)
        fanout_with_callback(s, stream, NULL, ORLOP__METHOD__IMAGE_RESOLVE, &who.base, &locate_ops,
                             forward_to_located_node, w);
}

/* A worker can falsely claim to have the image, so only a trusted node becomes the tag's owner. */
static void on_tag_created(void *ctx, struct bus_stream *stream,
                           const struct fanout_result *named) {
    struct waiting *w = ctx;
    const char *node = named->node;
    const Orlop__ImageName *m = w->name;
    if (node && forward_is_scheduler_node(w->sched, node))
        propose_image_name(w->sched, m->name, m->digest, node, m->origin,
                           m->move ? m->move->app : "");
    if (stream) dispatch_request(w->sched, stream, node, m->name, w->method, w->req, w->kind);
    deferred_request_free(w);
}

/* Creates the tag on the nodes that have the image, then sends REQ. */
static void tag_then_dispatch(struct sched *s, struct bus_stream *stream,
                              const Orlop__ImageName *name, uint32_t method,
                              const ProtobufCMessage *req, const struct fanout_ops *kind) {
    static const struct fanout_ops all = {.answer = &orlop__empty__descriptor};
    struct waiting *w = deferred_request_new(s, stream, method, req, kind, name);
    if (w)
        fanout_with_callback(s, stream, NULL, ORLOP__METHOD__IMAGE_NAME, &w->name->base, &all,
                             on_tag_created, w);
}

void image_names_route_request(struct sched *s, struct bus_stream *stream, const char *name,
                               uint32_t method, const ProtobufCMessage *req,
                               const struct fanout_ops *kind) {
    auto_free char *full = qualified_tag_name(name);
    const Orlop__ImageName *m = full ? images_find(&s->state, full) : NULL;
    if (m && image_names_node_is_unavailable(s, m))
        tag_then_dispatch(s, stream, m, method, req, kind);
    else
        dispatch_request(s, stream, m ? m->node : NULL, name, method, req, kind);
}

/* ---- IMAGE_RESOLVE ---- */

/* Tenants only see imported images, because a pull may have used another user's credentials. */
static const Orlop__ImageName *find_visible_name(const struct sched *s, const Orlop__ImageRef *r,
                                                 const char *full) {
    const Orlop__ImageName *m = images_find(&s->state, full);
    bool is_others = m && *r->tenant && m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_FILE;
    return m && *m->digest && !is_others ? m : NULL;
}

char *image_names_tenant_pinned_ref(struct sched *s, const Orlop__ImageRef *r) {
    auto_free char *full = *r->tenant ? qualified_tag_name(r->name) : NULL;
    uint64_t max_age_ms = r->ask == ORLOP__IMAGE_REF__ASK__STALE ? r->stale_ms : UINT64_MAX;
    const char *digest = full && !find_visible_name(s, r, full)
                             ? image_access_digest_of_tag(s, r->tenant, full, max_age_ms)
                             : NULL;
    return digest ? mem_printf("%s@%s", full, digest) : NULL;
}

static bool respond_with_lost_image(struct sched *s, struct bus_stream *stream,
                                    const ProtobufCMessage *req, const struct err *why) {
    const Orlop__ImageRef *r = (const void *) req;
    auto_free char *full = qualified_tag_name(r->name);
    const Orlop__ImageName *m = full ? find_visible_name(s, r, full) : NULL;
    if (!m || !r->known || why->code != -ENOENT) return false;
    Orlop__ImageInfo answer = ORLOP__IMAGE_INFO__INIT;
    answer.digest = m->digest;
    answer.names = (const char **) (uintptr_t) &m->name;
    answer.n_names = 1;
    answer.remote = true;
    answer.lost_on = m->node;
    answer.origin = m->origin;
    bus_respond_pb(stream, &answer.base);
    return true;
}

/* Records names that an older release did not store in the log. The origin decides whether tenants
 * may use the image, so it is only accepted from a trusted node. */
static void record_resolved_name(struct sched *s, const ProtobufCMessage *req,
                                 const ProtobufCMessage *one, const char *node) {
    const Orlop__ImageInfo *m = (const void *) one;
    const Orlop__ImageRef *r = (const void *) req;
    if (*r->tenant) grant_if_trusted(s, r->tenant, m->digest, node);
    auto_free char *full = *r->tenant ? NULL : qualified_tag_name(r->name);
    if (full && m->origin && forward_is_scheduler_node(s, node) && !images_find(&s->state, full))
        propose_image_name(s, full, m->digest, node, m->origin,
                           m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY ? r->for_app : "");
}

/* Tenants' pulls set no names. The response has no digest, because their credentials may have been needed for it. */
static bool respond_with_tenant_pull(struct sched *s, struct bus_stream *stream,
                                     const Orlop__ImageRef *r) {
    auto_free char *full = r->tenant_pulls && !*r->tenant ? qualified_tag_name(r->name) : NULL;
    Orlop__ImageInfo answer = ORLOP__IMAGE_INFO__INIT;
    if (!full || find_visible_name(s, r, full) ||
        !(image_access_any_tenant_has_tag(s, full) || images_used_by_tenants(&s->state, full)))
        return false;
    answer.remote = true;
    answer.origin = ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY;
    bus_respond_pb(stream, &answer.base);
    return true;
}

static bool resolve_from_apps(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req, const struct err *why) {
    static const struct fanout_ops again = {.answer = &orlop__image_info__descriptor,
                                            .first = true,
                                            .counts = is_expected_image,
                                            .nobody = respond_with_lost_image};
    const Orlop__ImageRef *r = (const void *) req;
    auto_free char *full = qualified_tag_name(r->name);
    const char *digest = full && !*r->tenant && !images_find(&s->state, full)
                             ? images_newest_deployed_digest(&s->state, full)
                             : NULL;
    if (!digest) return respond_with_lost_image(s, stream, req, why);
    Orlop__ImageName m = ORLOP__IMAGE_NAME__INIT;
    m.name = full;
    m.digest = digest;
    m.origin = ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY; /* unknown origin: hide it from tenants */
    tag_then_dispatch(s, stream, &m, ORLOP__METHOD__IMAGE_RESOLVE, req, &again);
    return true;
}

static const struct fanout_ops last_attempt = {.answer = &orlop__image_info__descriptor,
                                               .first = true,
                                               .counts = is_expected_image,
                                               .done = record_resolved_name,
                                               .nobody = resolve_from_apps};

/* Nodes that run a copy know the image only by its digest, until they are told the name. False: the node that gave the name
 * is available, and nothing was done. */
static bool retag_and_resolve_if_node_down(struct sched *s, struct bus_stream *stream,
                                           const Orlop__ImageRef *r) {
    auto_free char *full = qualified_tag_name(r->name);
    const Orlop__ImageName *m = full ? images_find(&s->state, full) : NULL;
    if (!m || !image_names_node_is_unavailable(s, m)) return false;
    tag_then_dispatch(s, stream, m, ORLOP__METHOD__IMAGE_RESOLVE, &r->base, &last_attempt);
    return true;
}

static bool on_unresolved(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                          const struct err *why) {
    return retag_and_resolve_if_node_down(s, stream, (const void *) req) ||
           resolve_from_apps(s, stream, req, why) ||
           respond_with_tenant_pull(s, stream, (const void *) req);
}

void image_names_resolve(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r) {
    static const struct fanout_ops kind = {.answer = &orlop__image_info__descriptor,
                                           .first = true,
                                           .counts = is_expected_image,
                                           .done = record_resolved_name,
                                           .nobody = on_unresolved};
    if (!retag_and_resolve_if_node_down(s, stream, r))
        image_names_route_request(s, stream, r->name, ORLOP__METHOD__IMAGE_RESOLVE, &r->base,
                                  &kind);
}
