// SPDX-License-Identifier: Apache-2.0
/* IMAGE_TAG, IMAGE_NAME, IMAGE_PRUNE and IMAGE_USAGE. */
#include <errno.h>

#include "agent/images/internal.h"
#include "agent/images/state_usage.h"
#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/model/built_image.h"
#include "runtime/linux/build_cache.h"

struct manage_call {
    struct images_call call;
    uint32_t method;
    struct arena arena; /* of the request */
    const void *request;

    struct image_removed removed;
    struct collection collection; /* if its request is set */
    struct image_usage *usage;
    size_t n;
    uint64_t bytes;
    Orlop__StateUsage *state; /* in ARENA */
    char digest[IMAGE_DIGEST_MAX];
};

static void manage_call_free(struct images_call *call) {
    struct manage_call *c = container_of(call, struct manage_call, call);
    if (c->collection.request) collection_end(&c->collection, call->owner);
    image_removed_fini(&c->removed);
    if (c->usage) image_usage_free(c->usage, c->n);
    arena_fini(&c->arena);
    mem_free(c);
}

/* ---- work ---- */

void agent_images_set_paths(struct agent_images *a, const struct paths *p) {
    a->paths = p;
}

static int measure_usage(struct manage_call *c) {
    const Orlop__ImageUsageRequest *q = c->request;
    const struct agent_images *a = c->call.owner;
    auto_free struct image_group *groups = mem_array(q->n_apps + 1, sizeof *groups);
    if (!groups) return err_set(&c->call.err, -ENOMEM, "cannot measure the images");
    for (size_t i = 0; i < q->n_apps; i++)
        groups[i] =
            (struct image_group){.digests = q->apps[i]->images, .n_digests = q->apps[i]->n_images};

    int r = image_usage(a->store, groups, q->n_apps, &c->usage, &c->n, &c->bytes, &c->call.err);
    if (r < 0 || !q->state || !a->paths) return r;
    return state_usage_measure(a->paths->state, q, groups, &c->arena, &c->state, &c->call.err);
}

static int prune_images(struct manage_call *c) {
    const Orlop__ImagePruneRequest *q = c->request;
    const struct agent_images *a = c->call.owner;
    const struct strv only = {.v = q->only, .n = q->n_only};
    const struct image_prune p = {.in_use = &c->call.in_use,
                                  .takes = c->call.takes,
                                  .keep = q->keep,
                                  .n_keep = q->n_keep,
                                  .only = q->filtered ? &only : NULL,
                                  .all = q->all,
                                  .unused_ms = q->unused_ms};
    const int r = image_prune(a->store, &p, &c->removed, &c->call.err);
    if (r < 0) return r;
    if (*q->build_cache_of && a->paths)
        return build_cache_remove_app(a->paths, q->build_cache_of, &c->call.err);
    if (q->until_roomy) return collection_run(&c->collection, a, &p, &c->removed, &c->call.err);

    if (!q->filtered && !q->unused_ms)
        c->removed.freed_bytes += image_store_remove_partials(a->store);
    return 0;
}

static bool has_name(struct manage_call *c, const char *digest, const char *name) {
    return image_resolve(c->call.owner->store, name, c->digest, NULL) == 0 &&
           str_eq(c->digest, digest);
}

static int tag_image(struct manage_call *c) {
    const Orlop__ImageTagRequest *q = c->request;
    struct image_store *s = c->call.owner->store;
    /* Tagging it again would make the name a person's, which never expires. */
    if (q->built && has_name(c, q->name, q->to)) return 0;
    /* A deployer must not get an image that it has not built. */
    if (q->built && str_starts(q->to, BUILT_IMAGE_PREFIX))
        return err_say(&c->call.err, -ENOENT, "the latest build of that name is not %.80s",
                       q->name);

    int r = image_tag(s, q->name, q->to, false, &c->call.err);
    return r < 0 ? r : image_resolve(s, q->to, c->digest, &c->call.err);
}

/* Gives the image a name that it has on another node. */
static int tag_with_peer_name(struct manage_call *c) {
    const Orlop__ImageName *q = c->request;
    bool pulled = q->origin != ORLOP__IMAGE_ORIGIN__IMAGE_FILE;
    return image_tag(c->call.owner->store, q->digest, q->name, pulled, &c->call.err);
}

static int run_method(struct images_call *call) {
    struct manage_call *c = container_of(call, struct manage_call, call);
    if (c->method == ORLOP__METHOD__IMAGE_TAG) return tag_image(c);
    if (c->method == ORLOP__METHOD__IMAGE_NAME) return tag_with_peer_name(c);
    if (c->method == ORLOP__METHOD__IMAGE_PRUNE) return prune_images(c);
    return measure_usage(c);
}

/* ---- responses ---- */

static void respond_with_usage(struct manage_call *c) {
    Orlop__ImageUsageAnswer m = ORLOP__IMAGE_USAGE_ANSWER__INIT;
    auto_free Orlop__ImageUsage *infos = mem_array(c->n + 1, sizeof *infos);
    auto_free Orlop__ImageUsage **each = mem_array(c->n + 1, sizeof(Orlop__ImageUsage *));
    if (!infos || !each) {
        bus_fail(c->call.stream, ENOMEM, "out of memory");
        return;
    }
    agent_images__collect_in_use(&c->call, c->call.owner);
    strv_sort(&c->call.in_use);
    for (size_t i = 0; i < c->n; i++) {
        struct image_usage *u = &c->usage[i];
        orlop__image_usage__init(&infos[i]);
        infos[i].digest = u->digest;
        infos[i].names = u->names.v;
        infos[i].n_names = u->names.n;
        infos[i].shared_bytes = u->shared_bytes;
        infos[i].own_bytes = u->own_bytes;
        infos[i].in_use = agent_images__has_digest(&c->call.in_use, u->digest);
        each[i] = &infos[i];
    }
    m.images = each;
    m.n_images = c->n;
    m.bytes = c->bytes;
    m.nodes = &c->state;
    m.n_nodes = c->state ? 1 : 0;
    bus_respond_pb(c->call.stream, &m.base);
}

static void send_response(struct images_call *call) {
    struct manage_call *c = container_of(call, struct manage_call, call);
    Orlop__ImageTagAnswer tagged = ORLOP__IMAGE_TAG_ANSWER__INIT;
    tagged.digest = c->digest;
    if (c->method == ORLOP__METHOD__IMAGE_TAG)
        tagged.built = ((const Orlop__ImageTagRequest *) c->request)->built;
    if (c->method == ORLOP__METHOD__IMAGE_TAG || c->method == ORLOP__METHOD__IMAGE_NAME)
        bus_respond_pb(call->stream, &tagged.base);
    else if (c->method == ORLOP__METHOD__IMAGE_PRUNE)
        agent_images__respond_removed(call->stream, &c->removed,
                                      c->collection.request ? &c->collection.reclaimed : NULL);
    else
        respond_with_usage(c);
}

static void begin_prune(struct manage_call *c, struct agent_images *a) {
    const Orlop__ImagePruneRequest *q = c->request;
    agent_images__collect_in_use(&c->call, a);
    if (q->until_roomy) collection_begin(&c->collection, a, q);
}

static const ProtobufCMessageDescriptor *request_descriptor(uint32_t method) {
    switch (method) {
    case ORLOP__METHOD__IMAGE_TAG:
        return &orlop__image_tag_request__descriptor;
    case ORLOP__METHOD__IMAGE_NAME:
        return &orlop__image_name__descriptor;
    case ORLOP__METHOD__IMAGE_PRUNE:
        return &orlop__image_prune_request__descriptor;
    case ORLOP__METHOD__IMAGE_USAGE:
        return &orlop__image_usage_request__descriptor;
    case ORLOP__METHOD__IMAGE_SAVE:
        return &orlop__image_save_request__descriptor;
    default:
        return NULL;
    }
}

bool agent_images__handle_management(struct agent_images *a, struct bus_stream *s, uint32_t method,
                                     const uint8_t *body, size_t len) {
    static const struct images_call_ops ops = {run_method, send_response, manage_call_free};
    const ProtobufCMessageDescriptor *desc = request_descriptor(method);
    if (!desc) return false;
    struct manage_call *c = mem_zalloc(sizeof *c);
    if (!c) {
        bus_fail(s, ENOMEM, "out of memory");
        return true;
    }
    c->method = method;
    arena_init(&c->arena, AGENT_IMAGES_DIGESTS_REQUEST_MAX);
    c->request = arena_unpack(&c->arena, desc, body, len);
    const Orlop__ImageSaveRequest *save = c->request;
    if (c->request && method == ORLOP__METHOD__IMAGE_USAGE) {
        agent_images__start_call_on(&c->call, &ops, a, s, &a->walks, "");
        return true;
    }
    if (c->request && method != ORLOP__METHOD__IMAGE_SAVE) {
        if (method == ORLOP__METHOD__IMAGE_PRUNE) begin_prune(c, a);
        agent_images__start_call(&c->call, &ops, a, s);
        return true;
    }
    if (c->request)
        agent_images__save(a, s, save->names, save->n_names);
    else
        bus_fail(s, EBADMSG, "the request is malformed");
    manage_call_free(&c->call);
    return true;
}
