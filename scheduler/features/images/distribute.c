// SPDX-License-Identifier: Apache-2.0
/* On IMAGE_SOURCE, the leader selects a source node and sends it IMAGE_OFFER. Once the source is ready, the
 * requesting node gets its address and becomes a source too. After a refusal or timeout, another source is tried. If
 * none is known, all requesters wait for a search (image_search.c), which may end in ENOENT.
 * Both streams stay open until the transfer completes, but the transfer survives their loss. */
#include "distribute.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "bus.pb-c.h"
#include "image_authz.h"
#include "image_search.h"
#include "image_sources.h"
#include "images.pb-c.h"
#include "leader.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "scheduler/core/roles.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/spec.h"
#include "state/images.h"
#include "state/local_images.h"

enum { TICKET_LEN = 16, ANSWER_BUDGET = 1024, FOUND_MAX = 4 };

struct spread_image {
    struct sched *sched;
    char digest[IMAGE_SEARCH_DIGEST_MAX];
    struct image_sources holders;
    struct list takers;
    struct image_search *find; /* the running search for sources, or NULL */
    int64_t used_ms;
    bool not_found; /* by the last search */
};

struct taker {
    struct list link;
    struct spread_image *image;
    struct bus_stream *stream;
    char node[IMAGE_SOURCES_NODE_MAX], not_from[IMAGE_SOURCES_NODE_MAX];
    struct holder *from, *self; /* NULL until a source is selected */
    struct node_call *offer;    /* the open IMAGE_OFFER call to FROM, or NULL */
    uint8_t ticket[TICKET_LEN];
    bool told, whole;
};

static const struct bus_stream_ops no_callbacks = {0};

/* ---- images ---- */

static void image_distribution_free(struct spread_image *i) {
    (void) map_del(&images_leader(i->sched)->transfers, i->digest);
    image_search_stop(i->find);
    image_sources_fini(&i->holders);
    mem_free(i);
}

static void free_idle_distributions(struct sched *s) {
    int64_t now = clock_mono_ms();
    map_each (struct spread_image, i, &images_leader(s)->transfers)
        if (list_empty(&i->takers) && now - i->used_ms > DISTRIBUTE_KEEP_MS)
            image_distribution_free(i);
}

/* Nodes that already run the image can all serve as sources. */
static void add_running_nodes_as_sources(struct spread_image *i) {
    map_each (const struct task, t, &i->sched->state.tasks) {
        if (t->node && t->status.state == ORLOP__TASK_STATE__RUNNING &&
            image_authz_task_uses(t, i->digest))
            (void) image_sources_add(&i->holders,
                                     t->node->name); /* a failure only omits one source */
    }
}

static struct spread_image *find_or_add_distribution(struct sched *s, const char *digest) {
    struct map *all = &images_leader(s)->transfers;
    struct spread_image *i = map_get(all, digest);
    if (i && i->not_found && list_empty(&i->takers)) add_running_nodes_as_sources(i);
    if (i) return i;
    i = strlen(digest) < IMAGE_SEARCH_DIGEST_MAX ? mem_zalloc(sizeof *i) : NULL;
    if (!i) return NULL;
    i->sched = s;
    snprintf(i->digest, sizeof i->digest, "%s", digest);
    image_sources_init(&i->holders);
    list_init(&i->takers);
    if (map_set(all, digest, i) < 0) {
        mem_free(i);
        return NULL;
    }
    add_running_nodes_as_sources(i);
    return i;
}

/* --- source assignment ------------------------------------------------------------------------ */

static void assign_source(struct taker *t, struct holder *from, struct holder *self) {
    holder_ref(from);
    holder_ref(self);
    from->gives++;
    self->from = from;
    t->from = from;
    t->self = self;
}

static void release_source(struct taker *t) {
    if (!t->from) return;
    t->from->gives--;
    t->from->failed += t->told && !t->whole;
    t->self->from = NULL;
    if (!t->whole) t->self->gone = true;
    holder_unref(t->from);
    holder_unref(t->self);
    t->from = t->self = NULL;
}

static void image_request_free(struct taker *t) {
    node_call_cancel(t->offer);
    release_source(t);
    list_del(&t->link);
    t->image->used_ms = clock_mono_ms();
    mem_free(t);
}

/* --- response to the requesting node ---------------------------------------------------------- */

static void send_source_to_requester(struct taker *t, uint32_t port) {
    Orlop__ImageSource m = ORLOP__IMAGE_SOURCE__INIT;
    char address[HOST_MAX];
    node_call_peer_address(t->image->sched, t->node, t->from->node, port,
                           address); /* "": use the relay */
    m.node = t->from->node;
    m.address = address;
    m.ticket = (ProtobufCBinaryData){TICKET_LEN, t->ticket};
    t->told = true;
    if (bus_send_pb(t->stream, &m.base) < 0) bus_fail(t->stream, -ENOMEM, "out of memory");
}

/* --- offer to the source node ----------------------------------------------------------------- */

static void select_source(struct taker *t);
static void search_more_sources(struct spread_image *i);

static void on_source_ready(void *ctx, struct node_call *call, const void *message) {
    const Orlop__ImageOffered *m = message;
    struct taker *t = ctx;
    timer_stop(&call->timeout);
    if (m && m->port <= UINT16_MAX && !t->told)
        send_source_to_requester(t, m->port);
    else
        bus_fail(call->stream, -EBADMSG, "malformed response");
}

static void on_offer_closed(void *ctx, const struct node_call *, const struct err *err) {
    struct taker *t = ctx;
    if (t->told) return;
    struct holder *from = t->from;
    holder_ref(from);
    release_source(t);
    if (err->code == -ENOENT || err->code == -ETIMEDOUT)
        from->gone = true;
    else if (err->code == -ENOSYS || err->code == -EOPNOTSUPP)
        from->by_scheduler = true;
    else
        from->not_before_ms = clock_mono_ms() + IMAGE_SOURCES_REFUSED_MS;
    bool refuses = !from->gone && !from->by_scheduler;
    holder_unref(from);
    if (refuses) search_more_sources(t->image);
    select_source(t);
}

static int send_offer_to_source(struct taker *t) {
    static const struct node_call_ops ops = {.type = &orlop__image_offered__descriptor,
                                             .decode_bytes = ANSWER_BUDGET,
                                             .streaming = true,
                                             .response = on_source_ready,
                                             .done = on_offer_closed};
    struct sched *s = t->image->sched;
    Orlop__ImageOffer m = ORLOP__IMAGE_OFFER__INIT;
    if (getrandom(t->ticket, TICKET_LEN, 0) != TICKET_LEN) return -EIO;
    m.digest = t->image->digest;
    m.node = t->node;
    m.ticket = (ProtobufCBinaryData){TICKET_LEN, t->ticket};
    int r = node_call_start(s, t->from->node, ORLOP__IMAGES_METHOD__IMAGE_OFFER, &m.base, &ops, t,
                            &t->offer);
    if (r == 0) node_call_set_timeout(s, t->offer, IMAGE_SEARCH_TIMEOUT_MS);
    return r;
}

/* --- searching for sources -------------------------------------------------------------------- */

static void select_sources_for_waiting(struct spread_image *i) {
    list_each_entry (struct taker, t, &i->takers, link)
        if (!t->from) select_source(t);
}

static bool on_found(void *ctx, const char *node) {
    struct spread_image *i = ctx;
    (void) image_sources_add(&i->holders, node); /* on failure, the requesters retry */
    i->not_found = false;
    bool enough = image_sources_count(&i->holders) >= FOUND_MAX;
    if (enough) i->find = NULL;
    select_sources_for_waiting(i);
    return enough;
}

static void fail_request(const struct taker *t, int code, const char *text) {
    bus_fail(t->stream, code, "%s %s", text, t->image->digest);
}

/* After ENOENT a node tries the registry, which for a name without a host is Docker Hub. */
static void on_search_ended(void *ctx) {
    struct spread_image *i = ctx;
    const bool must_not_pull = local_images_forbid_pull(&i->sched->state, i->digest);
    i->find = NULL;
    list_each_entry (struct taker, t, &i->takers, link) {
        if (t->from) continue;
        i->not_found = true;
        if (must_not_pull)
            bus_fail(t->stream, -ENODATA,
                     "no available node has it, so it must be built again or imported");
        else
            fail_request(t, -ENOENT, "no available node has image");
    }
}

static int start_search(struct spread_image *i) {
    static const struct image_search_ops ops = {on_found, on_search_ended};
    return i->find ? 0 : image_search_begin(i->sched, i->digest, NULL, &ops, i, &i->find);
}

static void search_or_fail(struct taker *t) {
    if (start_search(t->image) < 0) on_search_ended(t->image);
}

/* Called when a source has refused or failed. Nodes that store the image without running it can
 * only be found by a search. */
static void search_more_sources(struct spread_image *i) {
    if (image_sources_count(&i->holders) < FOUND_MAX) (void) start_search(i); /* best effort */
}

/* --- requests --------------------------------------------------------------------------------- */

static void select_source(struct taker *t) {
    struct spread_image *i = t->image;
    struct holder *from, *self;
    bool busy;
    while (
        (from = image_sources_choose(&i->holders, t->node, t->not_from, clock_mono_ms(), &busy)) &&
        !agents_conn(i->sched->agents, from->node))
        image_sources_drop(from);
    if (busy) {
        fail_request(t, -EAGAIN, "no source node is free to send image");
    } else if (!from) {
        search_or_fail(t);
    } else if (!(self = image_sources_add(&i->holders, t->node))) {
        fail_request(t, -ENOMEM, "out of memory while locating image");
    } else {
        if (from->failed) search_more_sources(i);
        assign_source(t, from, self);
        if (from->by_scheduler)
            send_source_to_requester(t, 0);
        else if (send_offer_to_source(t) < 0)
            fail_request(t, -EAGAIN, "too many open requests to the node that has image");
    }
}

static void on_transfer_complete(void *ctx, struct bus_stream *stream) {
    ((struct taker *) ctx)->whole = true;
    bus_end(stream);
}

static void on_request_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct taker *t = ctx;
    struct spread_image *i = t->image;
    (void) err;
    image_request_free(t);
    if (list_empty(&i->takers) && list_empty(&i->holders.all) && !i->not_found)
        image_distribution_free(i);
}

/* Allows one request per node and image, so that a node cannot occupy every source. A request that
 * names the current source as failed cancels the earlier request. */
static bool has_active_request(struct spread_image *i, const Orlop__ImageWanted *m) {
    list_each_entry (struct taker, t, &i->takers, link) {
        if (!str_eq(t->node, m->node)) continue;
        if (!t->from || !str_eq(t->from->node, m->not_from)) return true;
        bus_stream_accept(t->stream, &no_callbacks, NULL);
        bus_cancel(t->stream);
        image_request_free(t);
        break;
    }
    return false;
}

void distribute_handle_source_request(struct sched *s, struct bus_stream *stream,
                                      const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.end = on_transfer_complete,
                                              .closed = on_request_closed};
    const Orlop__ImageWanted *m = (const void *) req;
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    free_idle_distributions(s);
    if (!roles_may_act_as_node(&peer, m->node) || strlen(m->node) >= IMAGE_SOURCES_NODE_MAX) {
        bus_fail(stream, -EAGAIN, "the leader has changed; retry");
        return;
    }
    if (!image_authz_node_may_fetch(s, m->node, m->digest)) {
        bus_fail(stream, -EPERM, "no container on the requesting node needs image %s", m->digest);
        return;
    }
    struct spread_image *i = find_or_add_distribution(s, m->digest);
    if (i && has_active_request(i, m)) {
        bus_fail(stream, -EAGAIN, "image %s is already being sent to that node", i->digest);
        return;
    }
    struct taker *t = i ? mem_zalloc(sizeof *t) : NULL;
    if (!t) {
        bus_fail(stream, -EINVAL, "invalid image digest");
        return;
    }
    t->image = i;
    t->stream = stream;
    snprintf(t->node, sizeof t->node, "%s", m->node);
    snprintf(t->not_from, sizeof t->not_from, "%s", m->not_from);
    list_add_tail(&i->takers, &t->link);
    bus_stream_accept(stream, &ops, t);
    select_source(t);
}

bool distribute_image_is_lost(struct sched *s, const Orlop__Service *def) {
    const struct spread_image *i = map_get(&images_leader(s)->transfers, def->image_digest);
    if (!i || !i->not_found || image_sources_count(&i->holders)) return false;
    const Orlop__ImageName *m = images_find_imported(&s->state, def->image, def->image_digest);
    const struct node *builder = m ? state_node(&s->state, m->node) : NULL;
    return m && (!builder || !builder->up);
}

void distribute_close(struct sched *s) {
    map_each (struct spread_image, i, &images_leader(s)->transfers) {
        list_each_safe (it, &i->takers) {
            struct taker *t = list_entry(it, struct taker, link);
            bus_stream_accept(t->stream, &no_callbacks, NULL);
            image_request_free(t);
        }
        image_distribution_free(i);
    }
    map_fini(&images_leader(s)->transfers);
}
