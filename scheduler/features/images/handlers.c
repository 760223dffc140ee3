// SPDX-License-Identifier: Apache-2.0
/* Handlers for image requests. They fan out to the nodes and merge the responses. */
#include <errno.h>
#include <stdlib.h>

#include "app_files.h"
#include "builds.h"
#include "distribute.h"
#include "handlers.h"
#include "image_access.h"
#include "image_names.h"
#include "image_save.h"
#include "private_images.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "prune_lists.h"
#include "scheduler/api/api.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/features/images/state/images.h"
#include "tag_moves.h"

static int append_unique(struct arena *a, const char ***list, size_t *n, const char *text) {
    for (size_t i = 0; i < *n; i++)
        if (str_eq((*list)[i], text)) return 0;
    const char **v = fanout_grow_array(a, *list, *n, 1);
    if (!v) return -ENOMEM;
    *list = v;
    v[(*n)++] = text;
    return 0;
}

/* Compares the fields that list filters use. */
static bool images_differ(const Orlop__ImageInfo *a, const Orlop__ImageInfo *b) {
    if (a->created_unix_ms != b->created_unix_ms || a->n_labels != b->n_labels) return true;
    for (size_t i = 0; i < a->n_labels; i++)
        if (!str_eq(a->labels[i], b->labels[i])) return true;
    return false;
}

/* Merges another node's entry for the same digest into INTO. */
static int merge_image_info(struct arena *a, Orlop__ImageInfo *into, const Orlop__ImageInfo *one) {
    struct map had = {0}; /* avoids quadratic time: a worker may report very many names */
    size_t n = into->n_names;
    int r = 0;
    into->in_use |= one->in_use;
    into->disputed |= images_differ(into, one);
    for (size_t i = 0; !r && i < n; i++) r = map_set(&had, into->names[i], into);
    for (size_t i = 0; !r && i < one->n_names; i++) {
        if (map_get(&had, one->names[i])) continue;
        if (into->n_names == n) into->names = fanout_grow_array(a, into->names, n, one->n_names);
        if (into->names)
            into->names[into->n_names++] = one->names[i];
        else
            r = -ENOMEM;
    }
    map_fini(&had);
    return r;
}

static void drop_invalid_names(Orlop__ImageInfo *m) {
    char hex[IMAGE_HEX_MAX];
    size_t n = 0;
    for (size_t i = 0; i < m->n_names; i++) {
        auto_free char *full = NULL;
        if (image_name_parse(m->names[i], &full, hex, NULL) == 0) m->names[n++] = m->names[i];
    }
    m->n_names = n;
}

/* Node responses are untrusted, and the output is used as command arguments: `orlop image rm
 * $(orlop image ls -q)`. */
static void drop_invalid_images(const struct sched *, const ProtobufCMessage *,
                                ProtobufCMessage *one, const char *) {
    Orlop__ImageListAnswer *m = (void *) one;
    char hex[IMAGE_HEX_MAX];
    size_t n = 0;
    for (size_t i = 0; i < m->n_images; i++) {
        if (image_digest_parse(m->images[i]->digest, hex, NULL) < 0) continue;
        drop_invalid_names(m->images[i]);
        m->images[n++] = m->images[i];
    }
    m->n_images = n;
}

static int merge_images(struct arena *a, struct map *seen, ProtobufCMessage *into,
                        ProtobufCMessage *one, const char *node) {
    Orlop__ImageListAnswer *all = (void *) into, *m = (void *) one;
    int r = 0;
    all->images = fanout_grow_array(a, all->images, all->n_images, m->n_images);
    if (!all->images) return -ENOMEM;
    for (size_t i = 0; i < m->n_images && !r; i++) {
        Orlop__ImageInfo *x = map_get(seen, m->images[i]->digest);
        if (x && x->n_nodes && x->nodes[x->n_nodes - 1] == node) continue; /* duplicate entry */
        if (x) r = merge_image_info(a, x, m->images[i]);
        if (!x) r = map_set(seen, m->images[i]->digest, m->images[i]);
        if (!x) m->images[i]->n_nodes = 0; /* ignore the node's own list */
        if (!x) x = all->images[all->n_images++] = m->images[i];
        if (!r) r = append_unique(a, &x->nodes, &x->n_nodes, node);
    }
    return r;
}

/* Nodes only know which images their containers use. Images that are protected from pruning count
 * as in use too. */
static int mark_protected_images_in_use(const struct sched *s, const ProtobufCMessage *,
                                        ProtobufCMessage *sum) {
    const Orlop__ImageListAnswer *m = (const void *) sum;
    struct map keep = {0};
    int r = image_holders_visit(&s->state, HOLDERS_ALL, image_holders_add_digest, &keep);
    for (size_t i = 0; i < m->n_images; i++)
        m->images[i]->in_use |= map_get(&keep, m->images[i]->digest) != NULL;
    map_fini(&keep);
    return r;
}

struct listed_image {
    Orlop__ImageInfo *image;
    size_t bytes;
};

/* Sorts untagged images, which include those of tenants, first; then by descending size. */
static int by_untagged_then_size(const void *left, const void *right) {
    const struct listed_image *a = left, *b = right;
    if (!a->image->n_names != !b->image->n_names) return a->image->n_names ? 1 : -1;
    return (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

/* The merged list may exceed the frame limit, so labels and layers are dropped until it fits. */
static int add_names_and_fit_to_frame(const struct sched *s, struct arena *a,
                                      ProtobufCMessage *sum) {
    enum { MOST_BYTES = BUS_FRAME_MAX - (64 << 10) };
    const Orlop__ImageListAnswer *m = (const void *) sum;
    int r = image_names_add_offline_tags(s, a, sum);
    size_t bytes = protobuf_c_message_get_packed_size(sum);
    if (r < 0 || bytes <= MOST_BYTES) return r;
    auto_free struct listed_image *v = mem_array(m->n_images + 1, sizeof *v);
    if (!v) return -ENOMEM;
    for (size_t i = 0; i < m->n_images; i++)
        v[i] =
            (struct listed_image){m->images[i], orlop__image_info__get_packed_size(m->images[i])};
    qsort(v, m->n_images, sizeof *v, by_untagged_then_size);
    for (size_t i = 0; i < m->n_images && bytes > MOST_BYTES; i++) {
        v[i].image->n_labels = v[i].image->n_layers = 0;
        bytes -= v[i].bytes - orlop__image_info__get_packed_size(v[i].image);
    }
    return 0;
}

/* Appends TEXT to LIST, which must have room, unless it is a duplicate. SEEN maps each text to a
 * bit mask of the lists that contain it. */
static int append_unseen(struct map *seen, uintptr_t bit, const char **list, size_t *n,
                         const char *text) {
    uintptr_t in = (uintptr_t) map_get(seen, text);
    if (in & bit) return 0;
    list[(*n)++] = text;
    return map_set(seen, text, (void *) (in | bit));
}

static int merge_remove_responses(struct arena *a, struct map *seen, ProtobufCMessage *into,
                                  ProtobufCMessage *one, const char *) {
    enum { UNTAGGED = 1, DELETED = 2 };
    Orlop__ImageRemoveAnswer *all = (void *) into, *m = (void *) one;
    int r = 0;
    all->freed_bytes += m->freed_bytes;
    all->untagged = fanout_grow_array(a, all->untagged, all->n_untagged, m->n_untagged);
    all->deleted = fanout_grow_array(a, all->deleted, all->n_deleted, m->n_deleted);
    if (!all->untagged || !all->deleted) return -ENOMEM;
    for (size_t i = 0; i < m->n_untagged && !r; i++)
        r = append_unseen(seen, UNTAGGED, all->untagged, &all->n_untagged, m->untagged[i]);
    for (size_t i = 0; i < m->n_deleted && !r; i++)
        r = append_unseen(seen, DELETED, all->deleted, &all->n_deleted, m->deleted[i]);
    return r;
}

static void handle_image_import(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    const Orlop__ImageImportRequest *r = (const void *) req;
    (*r->tenant ? private_images_import : image_names_import)(s, stream, r);
}

static void handle_image_list(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_list_answer__descriptor,
                                           .merge = merge_images,
                                           .sift = drop_invalid_images,
                                           .finish = add_names_and_fit_to_frame,
                                           .mark = mark_protected_images_in_use};
    static const struct fanout_ops of_tenant = {.answer = &orlop__image_list_answer__descriptor,
                                                .merge = merge_images,
                                                .sift = drop_invalid_images,
                                                .narrow = private_images_filter_list,
                                                .mark = mark_protected_images_in_use};
    const Orlop__ImageListRequest *r = (const void *) req;
    fanout_all(s, stream, ORLOP__METHOD__IMAGE_LIST, req, *r->tenant ? &of_tenant : &kind);
}

static void drop_manifest(const ProtobufCMessage *, ProtobufCMessage *one) {
    ((Orlop__ImageInfo *) (void *) one)->manifest.len = 0;
}

static void handle_image_inspect(struct sched *s, struct bus_stream *stream,
                                 const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_info__descriptor,
                                           .first = true,
                                           .counts = image_names_inspection_is_valid,
                                           .narrow = drop_manifest};
    static const struct fanout_ops whole = {.answer = &orlop__image_info__descriptor,
                                            .first = true,
                                            .counts = image_names_inspection_is_valid};
    Orlop__ImageRef r = *(const Orlop__ImageRef *) (const void *) req;
    bool wanted = r.with_manifest && !*r.tenant; /* `docker push` prints its size */
    r.with_manifest = (wanted || map_len(&s->state.nodes) > 1) && !r.without_values;
    image_names_route_request(s, stream, r.name, ORLOP__METHOD__IMAGE_INSPECT, &r.base,
                              wanted ? &whole : &kind);
}

static void handle_image_pull(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    image_names_pull(s, stream, (const void *) req);
}

/* A redacted config cannot be verified against the digest. */
static bool is_from_trusted_node(const struct sched *s, const ProtobufCMessage *,
                                 const ProtobufCMessage *, const char *node) {
    return forward_is_scheduler_node(s, node);
}

/* A tenant's deployment needs the volumes and ports of the images that it may run. */
static void inspect_for_tenant(struct sched *s, struct bus_stream *stream,
                               const Orlop__ImageRef *r) {
    static const struct fanout_ops kind = {
        .answer = &orlop__image_info__descriptor, .first = true, .counts = is_from_trusted_node};
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = r->name;
    q.tenant = r->tenant;
    q.without_values = true;
    fanout_all(s, stream, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &kind);
}

/* False: the tag decides which image R's app gets, and nothing was sent. */
static bool respond_with_kept_image(struct sched *s, struct bus_stream *stream,
                                    const Orlop__ImageRef *r) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    if (r->ask != ORLOP__IMAGE_REF__ASK__NEVER) return false;

    const struct tag_choice choice = tag_moves_choose_image(s, r->tenant, r->for_app, r->name);
    const bool may_update =
        choice.update && (!*r->tenant || image_access_has(s, r->tenant, choice.update));
    m.digest = may_update ? choice.update : choice.deployed;
    if (!m.digest) return false;

    m.origin = ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY;
    bus_respond_pb(stream, &m.base);
    return true;
}

static void handle_image_resolve(struct sched *s, struct bus_stream *stream,
                                 const ProtobufCMessage *req) {
    Orlop__ImageRef r = *(const Orlop__ImageRef *) (const void *) req;
    if (*r.tenant && private_images_resolve(s, stream, &r)) return;
    if (*r.tenant && r.known && image_name_is_digest(r.name) &&
        image_access_has(s, r.tenant, r.name)) {
        inspect_for_tenant(s, stream, &r);
        return;
    }
    if (*r.buildable && !*r.tenant && tag_moves_is_outdated(s, r.for_app, r.buildable, r.name)) {
        bus_fail(stream, -ESTALE, "app %.64s runs a later image than this build of %.100s",
                 r.for_app, r.buildable);
        return;
    }
    auto_free char *pulled = image_names_tenant_pinned_ref(s, &r);
    /* A tenant that has not pulled the name can only get a shared image, which no deployment replaces. */
    if ((pulled || !*r.tenant) && respond_with_kept_image(s, stream, &r)) return;
    if (pulled && r.known && r.ask != ORLOP__IMAGE_REF__ASK__ALWAYS) {
        r.name = pulled;
        r.ask = ORLOP__IMAGE_REF__ASK__NEVER;
    }
    const char *at = strchr(r.name, '@');
    /* A cached image may have been pulled with another user's credentials, so a tenant must first
     * prove its access at the registry. */
    r.imported = *r.tenant && !(at && image_access_has(s, r.tenant, at + 1));
    if (r.ask != ORLOP__IMAGE_REF__ASK__NEVER) {
        image_names_query_registry(s, stream, &r);
        return;
    }
    r.login = NULL; /* the request goes to all nodes, which need no credentials */
    image_names_resolve(s, stream, &r);
}

/* The removal of a tag reports the tag. A removal by ID may have nothing to report, so it says why. */
static int mark_kept_image(const struct sched *s, const ProtobufCMessage *req,
                           ProtobufCMessage *sum) {
    const Orlop__ImageRef *q = (const void *) req;
    Orlop__ImageRemoveAnswer *m = (void *) sum;
    bool by_tag;
    auto_free char *target = image_names_digest_prefix(s, q->name, &by_tag);
    for (size_t i = 0; target && !by_tag && i < q->n_in_use; i++)
        m->kept |= str_starts(q->in_use[i], target);
    return 0;
}

static void send_removal(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *q) {
    static const struct fanout_ops kind = {.answer = &orlop__image_remove_answer__descriptor,
                                           .merge = merge_remove_responses,
                                           .mark = mark_kept_image,
                                           .done = image_names_on_removed};
    image_names_route_request(s, stream, q->name, ORLOP__METHOD__IMAGE_REMOVE, &q->base, &kind);
}

/* Decides what `image rm` does with a held image. A node refuses to remove an image in Q->in_use, or with Q->force
 * removes only its tags. The list has all held images, because a removal also deletes those that were untagged earlier. */
static int protect_held_images(struct arena *a, const struct sched *s, Orlop__ImageRef *q) {
    bool by_tag;
    auto_free char *target = image_names_digest_prefix(s, q->name, &by_tag);
    const unsigned holders = target ? image_holders_of(&s->state, target) : 0;
    const bool is_required = holders & HOLDERS_REQUIRED;
    const bool deletes_anyway = holders && q->force && !by_tag && !is_required;

    /* Holders refer to the digest, so they need no tag. As in Docker, a container protects the tag too. */
    const bool needs_force = by_tag ? (holders & HOLDER_CONTAINER) != 0 : is_required;
    /* On another node, the tag may still name the image of an earlier revision. */
    const bool may_be_held = holders || (by_tag && map_len(&s->state.nodes) > 1);
    if (may_be_held && !needs_force) q->force = true;

    struct map keep = {0};
    const char *digest;
    int r = image_holders_visit(&s->state, HOLDERS_ALL, image_holders_add_digest, &keep);
    for (size_t i = 0; deletes_anyway && map_next(&keep, &i, &digest, NULL);)
        if (str_starts(digest, target)) (void) map_del(&keep, digest);
    if (!r) r = prune_lists_append_digests(a, &keep, &q->in_use, &q->n_in_use);
    map_fini(&keep);
    return r;
}

static void handle_image_remove(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    Orlop__ImageRef q = *(const Orlop__ImageRef *) (const void *) req;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    if (*q.tenant)
        private_images_remove(s, stream, &q);
    else if (!q.name_alone && protect_held_images(&a, s, &q) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        send_removal(s, stream, &q);
}

static void handle_image_tag(struct sched *s, struct bus_stream *stream,
                             const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_tag_answer__descriptor,
                                           .counts = image_names_tag_response_valid,
                                           .done = image_names_on_tagged};
    const Orlop__ImageTagRequest *r = (const void *) req;
    image_names_route_request(s, stream, r->name, ORLOP__METHOD__IMAGE_TAG, req, &kind);
}

static void handle_image_save(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.plain = image_save_via_trusted_node};
    const Orlop__ImageSaveRequest *r = (const void *) req;
    image_names_route_request(s, stream, r->n_names ? r->names[0] : "", ORLOP__METHOD__IMAGE_SAVE,
                              req, &kind);
}

static void handle_image_push(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    const Orlop__ImagePushRequest *r = (const void *) req;
    image_names_route_request(s, stream, r->name, ORLOP__METHOD__IMAGE_PUSH, req, NULL);
}

static void handle_registry_login(struct sched *s, struct bus_stream *stream,
                                  const ProtobufCMessage *req) {
    forward_to_node(s, stream, "", ORLOP__METHOD__REGISTRY_LOGIN, req);
}

static int merge_usage(struct arena *a, struct map *, ProtobufCMessage *into, ProtobufCMessage *one,
                       const char *node) {
    Orlop__ImageUsageAnswer *all = (void *) into, *m = (void *) one;
    all->images = fanout_grow_array(a, all->images, all->n_images, m->n_images);
    if (!all->images) return -ENOMEM;
    if (m->n_nodes) { /* a node reports only on itself */
        /* The list doubles, so its length is a power of two whenever it is full. */
        if (!(all->n_nodes & (all->n_nodes - 1)))
            all->nodes = fanout_grow_array(a, all->nodes, all->n_nodes, all->n_nodes);
        if (!all->nodes) return -ENOMEM;
        m->nodes[0]->node = node;
        all->nodes[all->n_nodes++] = m->nodes[0];
    }
    all->bytes += m->bytes;
    for (size_t i = 0; i < m->n_images; i++) {
        m->images[i]->node = node;
        all->images[all->n_images++] = m->images[i];
    }
    return 0;
}

/* Images that are protected from pruning count as in use, as in the image list. */
static int mark_protected_usage_in_use(const struct sched *s, const ProtobufCMessage *,
                                       ProtobufCMessage *sum) {
    const Orlop__ImageUsageAnswer *m = (const void *) sum;
    struct map keep = {0};
    int r = image_holders_visit(&s->state, HOLDERS_ALL, image_holders_add_digest, &keep);
    for (size_t i = 0; i < m->n_images; i++)
        m->images[i]->in_use |= map_get(&keep, m->images[i]->digest) != NULL;
    map_fini(&keep);
    return r;
}

static void handle_image_usage(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_usage_answer__descriptor,
                                           .merge = merge_usage,
                                           .mark = mark_protected_usage_in_use};
    Orlop__ImageUsageRequest q = *(const Orlop__ImageUsageRequest *) (const void *) req;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    if (app_files_add(&a, &s->state, &q) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        fanout_all(s, stream, ORLOP__METHOD__IMAGE_USAGE, &q.base, &kind);
}

static void handle_image_prune(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_remove_answer__descriptor,
                                           .merge = merge_remove_responses,
                                           .done = image_names_on_removed};
    Orlop__ImagePruneRequest q = *(const Orlop__ImagePruneRequest *) (const void *) req;
    SCOPED_ARENA(a, API_BUDGET_BYTES);
    if (prune_lists_add(&a, s, &q) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        fanout_all(s, stream, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &kind);
}

const struct method_binding images_methods[] = {
    {ORLOP__METHOD__IMAGE_IMPORT, .handler = handle_image_import},
    {ORLOP__METHOD__IMAGE_LIST, .handler = handle_image_list},
    {ORLOP__METHOD__IMAGE_INSPECT, .handler = handle_image_inspect},
    {ORLOP__METHOD__IMAGE_REMOVE, .handler = handle_image_remove},
    {ORLOP__METHOD__IMAGE_RESOLVE, .handler = handle_image_resolve},
    {ORLOP__METHOD__IMAGE_PULL, .handler = handle_image_pull},
    {ORLOP__METHOD__IMAGE_PUSH, .handler = handle_image_push},
    {ORLOP__METHOD__REGISTRY_LOGIN, .handler = handle_registry_login},
    {ORLOP__METHOD__IMAGE_TAG, .handler = handle_image_tag},
    {ORLOP__METHOD__IMAGE_SAVE, .handler = handle_image_save},
    {ORLOP__METHOD__IMAGE_PRUNE, .handler = handle_image_prune},
    {ORLOP__METHOD__IMAGE_USAGE, .handler = handle_image_usage},
    {ORLOP__METHOD__IMAGE_FETCH, .handler = image_relay_request},
    {ORLOP__IMAGES_METHOD__IMAGE_SOURCE, .handler = distribute_handle_source_request},
    {ORLOP__BUILD_METHOD__BUILD_NODE, .handler = builds_choose_node},
    {ORLOP__BUILD_METHOD__BUILD_RUN, .handler = builds_forward_to_node},
    {0},
};
