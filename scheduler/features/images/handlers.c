// SPDX-License-Identifier: Apache-2.0
/* Handlers for images, volumes and resource usage. They fan out to the nodes and merge the responses. */
#include <errno.h>
#include <stdlib.h>

#include "image_access.h"
#include "image_names.h"
#include "image_save.h"
#include "handlers.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/model/write_outcome.h"
#include "scheduler/api/handlers.h"
#include "scheduler/api/redact.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/locality.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/volname.h"

/* A list of N with one more at the end. */
static void *append(struct arena *a, void *list, size_t n, void *item) {
    void **v = arena_alloc(a, (n + 1) * sizeof *v);
    if (!v) return NULL;
    if (n) memcpy(v, list, n * sizeof *v);
    v[n] = item;
    return v;
}

/* Room for N_MORE more. */
static void *longer(struct arena *a, void *list, size_t n, size_t n_more) {
    void **v = arena_alloc(a, (n + n_more + 1) * sizeof *v);
    if (v && n) memcpy(v, list, n * sizeof *v);
    return v;
}

static int add_text(struct arena *a, char ***list, size_t *n, char *text) {
    for (size_t i = 0; i < *n; i++)
        if (str_eq((*list)[i], text)) return 0;
    char **v = append(a, *list, *n, text);
    if (!v) return -ENOMEM;
    *list = v;
    ++*n;
    return 0;
}

/* --- images ---------------------------------------------------------------------------------- */

/* In what filters go by. */
static bool images_differ(const Orlop__ImageInfo *a, const Orlop__ImageInfo *b) {
    if (a->created_unix_ms != b->created_unix_ms || a->n_labels != b->n_labels) return true;
    for (size_t i = 0; i < a->n_labels; i++)
        if (!str_eq(a->labels[i], b->labels[i])) return true;
    return false;
}

/* The same image on another node is one image. */
static int same_image(struct arena *a, Orlop__ImageInfo *into, const Orlop__ImageInfo *one) {
    struct map had = {0}; /* a plain node may say a million */
    size_t n = into->n_names;
    int r = 0;
    into->in_use |= one->in_use;
    into->disputed |= images_differ(into, one);
    for (size_t i = 0; !r && i < n; i++) r = map_set(&had, into->names[i], into);
    for (size_t i = 0; !r && i < one->n_names; i++) {
        if (map_get(&had, one->names[i])) continue;
        if (into->n_names == n) into->names = longer(a, into->names, n, one->n_names);
        if (into->names)
            into->names[into->n_names++] = one->names[i];
        else
            r = -ENOMEM;
    }
    map_fini(&had);
    return r;
}

static void sift_names(Orlop__ImageInfo *m) {
    char hex[IMAGE_HEX_MAX];
    size_t n = 0;
    for (size_t i = 0; i < m->n_names; i++) {
        auto_free char *full = NULL;
        if (image_name_parse(m->names[i], &full, hex, NULL) == 0) m->names[n++] = m->names[i];
    }
    m->n_names = n;
}

/* What is listed becomes words of a command: `orlop image rm $(orlop image ls -q)`. */
static void sift_images(const struct sched *s, const ProtobufCMessage *req, ProtobufCMessage *one,
                        const char *node) {
    Orlop__ImageListAnswer *m = (void *) one;
    char hex[IMAGE_HEX_MAX];
    size_t n = 0;
    (void) s, (void) req, (void) node;
    for (size_t i = 0; i < m->n_images; i++) {
        if (image_digest_parse(m->images[i]->digest, hex, NULL) < 0) continue;
        sift_names(m->images[i]);
        m->images[n++] = m->images[i];
    }
    m->n_images = n;
}

static int merge_images(struct arena *a, struct map *seen, ProtobufCMessage *into,
                        ProtobufCMessage *one, const char *node) {
    Orlop__ImageListAnswer *all = (void *) into, *m = (void *) one;
    int r = 0;
    all->images = longer(a, all->images, all->n_images, m->n_images);
    if (!all->images) return -ENOMEM;
    for (size_t i = 0; i < m->n_images && !r; i++) {
        Orlop__ImageInfo *x = map_get(seen, m->images[i]->digest);
        if (x && x->n_nodes && x->nodes[x->n_nodes - 1] == node) continue; /* said twice */
        if (x) r = same_image(a, x, m->images[i]);
        if (!x) r = map_set(seen, m->images[i]->digest, m->images[i]);
        if (!x) m->images[i]->n_nodes = 0; /* who has it is for us to say */
        if (!x) x = all->images[all->n_images++] = m->images[i];
        if (!r) r = add_text(a, &x->nodes, &x->n_nodes, (char *) (uintptr_t) node);
    }
    return r;
}

/* What any revision names may be wanted again: `app rollback`. */
static int keep_revisions(struct map *keep, const struct state *state) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&state->apps, &i, NULL, &value);)
        r = images_of_app(value, keep);
    return r < 0 ? r : images_of_snapshots(state, keep);
}

/* Nodes know of containers alone. What no prune removes is in use, too. */
static int mark_images(const struct sched *s, ProtobufCMessage *sum) {
    const Orlop__ImageListAnswer *m = (const void *) sum;
    struct map keep = {0};
    int r = keep_revisions(&keep, &s->state);
    for (size_t i = 0; i < m->n_images; i++)
        m->images[i]->in_use |= map_get(&keep, m->images[i]->digest) != NULL;
    map_fini(&keep);
    return r;
}

struct listed_image {
    Orlop__ImageInfo *image;
    size_t bytes;
};

/* Those without a name first, which tenants' are; of these the largest. */
static int by_cost(const void *left, const void *right) {
    const struct listed_image *a = left, *b = right;
    if (!a->image->n_names != !b->image->n_names) return a->image->n_names ? 1 : -1;
    return (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

/* What fits for each node need not for all: labels and layers go until the list is one message. */
static int finish_images(const struct sched *s, struct arena *a, ProtobufCMessage *sum) {
    enum { MOST_BYTES = BUS_FRAME_MAX - (64 << 10) };
    const Orlop__ImageListAnswer *m = (const void *) sum;
    int r = image_names_list(s, a, sum);
    size_t bytes = protobuf_c_message_get_packed_size(sum);
    if (r < 0 || bytes <= MOST_BYTES) return r;
    auto_free struct listed_image *v = mem_array(m->n_images + 1, sizeof *v);
    if (!v) return -ENOMEM;
    for (size_t i = 0; i < m->n_images; i++)
        v[i] =
            (struct listed_image){m->images[i], orlop__image_info__get_packed_size(m->images[i])};
    qsort(v, m->n_images, sizeof *v, by_cost);
    for (size_t i = 0; i < m->n_images && bytes > MOST_BYTES; i++) {
        v[i].image->n_labels = v[i].image->n_layers = 0;
        bytes -= v[i].bytes - orlop__image_info__get_packed_size(v[i].image);
    }
    return 0;
}

/* TEXT at the end of LIST, which has room, unless it is there. SEEN: text -> bits of lists. */
static int add_new(struct map *seen, uintptr_t bit, char **list, size_t *n, char *text) {
    uintptr_t in = (uintptr_t) map_get(seen, text);
    if (in & bit) return 0;
    list[(*n)++] = text;
    return map_set(seen, text, (void *) (in | bit));
}

static int merge_removed(struct arena *a, struct map *seen, ProtobufCMessage *into,
                         ProtobufCMessage *one, const char *node) {
    enum { UNTAGGED = 1, DELETED = 2 };
    Orlop__ImageRemoveAnswer *all = (void *) into, *m = (void *) one;
    int r = 0;
    (void) node;
    all->freed_bytes += m->freed_bytes;
    all->untagged = longer(a, all->untagged, all->n_untagged, m->n_untagged);
    all->deleted = longer(a, all->deleted, all->n_deleted, m->n_deleted);
    if (!all->untagged || !all->deleted) return -ENOMEM;
    for (size_t i = 0; i < m->n_untagged && !r; i++)
        r = add_new(seen, UNTAGGED, all->untagged, &all->n_untagged, m->untagged[i]);
    for (size_t i = 0; i < m->n_deleted && !r; i++)
        r = add_new(seen, DELETED, all->deleted, &all->n_deleted, m->deleted[i]);
    return r;
}

void api__image_import(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    image_names_import(s, stream, (const void *) req);
}

void api__image_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_list_answer__descriptor,
                                           .merge = merge_images,
                                           .sift = sift_images,
                                           .finish = finish_images,
                                           .mark = mark_images};
    fanout_all(s, stream, ORLOP__METHOD__IMAGE_LIST, req, &kind);
}

static void drop_manifest(const ProtobufCMessage *req, ProtobufCMessage *one) {
    (void) req;
    ((Orlop__ImageInfo *) (void *) one)->manifest.len = 0;
}

void api__image_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_info__descriptor,
                                           .first = true,
                                           .counts = image_names_inspection_counts,
                                           .narrow = drop_manifest};
    Orlop__ImageRef r = *(const Orlop__ImageRef *) (const void *) req;
    r.with_manifest = map_len(&s->state.nodes) > 1 && !r.without_values;
    image_names_request(s, stream, r.name, ORLOP__METHOD__IMAGE_INSPECT, &r.base, &kind);
}

void api__image_pull(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    image_names_pull(s, stream, (const void *) req);
}

void api__image_resolve(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__ImageRef r = *(const Orlop__ImageRef *) (const void *) req;
    const char *at = strchr(r.name, '@');
    /* What somebody's login has brought here is not everybody's: a tenant asks the registry itself, once. */
    r.imported = *r.tenant && !(at && image_access_has(s, r.tenant, at + 1));
    if (*r.tenant && r.ask != ORLOP__IMAGE_REF__ASK__NEVER) r.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    if (r.ask != ORLOP__IMAGE_REF__ASK__NEVER) {
        image_names_query_registry(s, stream, &r);
        return;
    }
    r.login = NULL; /* all nodes are asked, and no registry */
    image_names_resolve(s, stream, &r);
}

void api__image_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_remove_answer__descriptor,
                                           .merge = merge_removed,
                                           .done = image_names_removed};
    const Orlop__ImageRef *r = (const void *) req;
    image_names_request(s, stream, r->name, ORLOP__METHOD__IMAGE_REMOVE, req, &kind);
}

void api__image_tag(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_tag_answer__descriptor,
                                           .counts = image_names_tag_counts,
                                           .done = image_names_tagged};
    const Orlop__ImageTagRequest *r = (const void *) req;
    image_names_request(s, stream, r->name, ORLOP__METHOD__IMAGE_TAG, req, &kind);
}

void api__image_save(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.plain = image_save_checked};
    const Orlop__ImageSaveRequest *r = (const void *) req;
    image_names_request(s, stream, r->n_names ? r->names[0] : "", ORLOP__METHOD__IMAGE_SAVE, req,
                        &kind);
}

void api__image_push(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ImagePushRequest *r = (const void *) req;
    image_names_request(s, stream, r->name, ORLOP__METHOD__IMAGE_PUSH, req, NULL);
}

void api__registry_login(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    forward_to_node(s, stream, "", ORLOP__METHOD__REGISTRY_LOGIN, req);
}

static int merge_usage(struct arena *a, struct map *seen, ProtobufCMessage *into,
                       ProtobufCMessage *one, const char *node) {
    Orlop__ImageUsageAnswer *all = (void *) into, *m = (void *) one;
    (void) seen;
    all->images = longer(a, all->images, all->n_images, m->n_images);
    if (!all->images) return -ENOMEM;
    if (m->n_nodes) { /* a node reports only on itself */
        /* The list doubles, so its length is a power of two whenever it is full. */
        if (!(all->n_nodes & (all->n_nodes - 1)))
            all->nodes = longer(a, all->nodes, all->n_nodes, all->n_nodes);
        if (!all->nodes) return -ENOMEM;
        m->nodes[0]->node = (char *) (uintptr_t) node;
        all->nodes[all->n_nodes++] = m->nodes[0];
    }
    all->bytes += m->bytes;
    for (size_t i = 0; i < m->n_images; i++) {
        m->images[i]->node = (char *) (uintptr_t) node;
        all->images[all->n_images++] = m->images[i];
    }
    return 0;
}

/* As mark_images. */
static int mark_usage(const struct sched *s, ProtobufCMessage *sum) {
    const Orlop__ImageUsageAnswer *m = (const void *) sum;
    struct map keep = {0};
    int r = keep_revisions(&keep, &s->state);
    for (size_t i = 0; i < m->n_images; i++)
        m->images[i]->in_use |= map_get(&keep, m->images[i]->digest) != NULL;
    map_fini(&keep);
    return r;
}

void api__image_usage(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {
        .answer = &orlop__image_usage_answer__descriptor, .merge = merge_usage, .mark = mark_usage};
    fanout_all(s, stream, ORLOP__METHOD__IMAGE_USAGE, req, &kind);
}

/* Their names went with a machine, and may come back with it. */
static int keep_orphans(struct map *keep, const struct sched *s) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(&s->state, &i));)
        if (image_names_is_orphan(s, m)) r = map_set(keep, m->digest, m->digest);
    return r;
}

int api__images_to_keep(struct arena *a, const struct sched *s, Orlop__ImagePruneRequest *q) {
    struct map keep = {0};
    void *digest;
    int r = keep_revisions(&keep, &s->state);
    if (!r && !q->all) r = keep_orphans(&keep, s);
    if (!r) q->keep = longer(a, q->keep, q->n_keep, map_len(&keep));
    if (!q->keep) r = -ENOMEM;
    for (size_t i = 0; !r && map_next(&keep, &i, NULL, &digest);)
        if (*(char *) digest) q->keep[q->n_keep++] = digest;
    map_fini(&keep);
    return r;
}

void api__image_prune(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__image_remove_answer__descriptor,
                                           .merge = merge_removed,
                                           .done = image_names_removed};
    Orlop__ImagePruneRequest q = *(const Orlop__ImagePruneRequest *) (const void *) req;
    struct arena a;
    arena_init(&a, API_BUDGET_BYTES);
    if (api__images_to_keep(&a, s, &q) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        fanout_all(s, stream, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &kind);
    arena_fini(&a);
}

/* --- what containers take --------------------------------------------------------------------- */

static int merge_usage_of_tasks(struct arena *a, struct map *seen, ProtobufCMessage *into,
                                ProtobufCMessage *one, const char *node) {
    Orlop__TaskUsageAnswer *all = (void *) into, *m = (void *) one;
    (void) seen;
    (void) node;
    all->tasks = longer(a, all->tasks, all->n_tasks, m->n_tasks);
    if (!all->tasks) return -ENOMEM;
    for (size_t i = 0; i < m->n_tasks; i++) all->tasks[all->n_tasks++] = m->tasks[i];
    return 0;
}

static void sift_usage(const struct sched *s, const ProtobufCMessage *req, ProtobufCMessage *one,
                       const char *node) {
    const Orlop__TaskUsageRequest *r = (const void *) req;
    Orlop__TaskUsageAnswer *m = (void *) one;
    struct map asked = {0};
    for (size_t i = 0; i < r->n_tasks; i++)
        (void) !map_set(&asked, r->tasks[i], m); /* without memory its row is missing */
    size_t n = 0;
    for (size_t i = 0; i < m->n_tasks; i++) {
        const struct task *t = state_task(&s->state, m->tasks[i]->task);
        if (t && t->node && str_eq(t->node->name, node) && (!r->n_tasks || map_get(&asked, t->id)))
            m->tasks[n++] = m->tasks[i];
    }
    map_fini(&asked);
    m->n_tasks = n;
}

/* Those of the tenant: who names others' is told the same as of ones that are not there. */
static bool are_own(const struct state *s, const Orlop__TaskUsageRequest *r) {
    char own[TENANT_FULL_MAX];
    tenant_full(r->tenant, "", own);
    for (size_t i = 0; i < r->n_tasks; i++) {
        const struct task *t = state_task(s, r->tasks[i]);
        if (!t || !tenant_same(own, t->service->app->name)) return false;
    }
    return r->n_tasks > 0; /* none: all there are */
}

void api__task_usage(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__task_usage_answer__descriptor,
                                           .merge = merge_usage_of_tasks,
                                           .sift = sift_usage};
    const Orlop__TaskUsageRequest *r = (const void *) req;
    if (*r->tenant && !are_own(&s->state, r)) {
        bus_fail(stream, -ENOENT, "one of the requested containers does not exist");
        return;
    }
    fanout_all(s, stream, ORLOP__METHOD__TASK_USAGE, req, &kind);
}

/* --- volumes --------------------------------------------------------------------------------- */

/* Who uses it goes there. Should this be lost, its first container says the same. */
static void note_home(struct sched *s, const char *volume, const char *node) {
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    e.volume = (char *) (uintptr_t) volume;
    e.node = (char *) (uintptr_t) node;
    (void) !sched_propose_one(s, ORLOP__ENTRY__WHAT_VOLUME, &e, NULL, NULL);
}

/* One word and no option, also without its tenant. */
static bool is_volume_name(const char *name) {
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-@";
    const char *bare = tenant_bare(name);
    return !name[strspn(name, allowed)] && *name != '-' && *bare && *bare != '-';
}

static void sift_volumes(const struct sched *s, const ProtobufCMessage *req, ProtobufCMessage *one,
                         const char *node) {
    Orlop__VolumeListAnswer *m = (void *) one;
    size_t n = 0;
    (void) s, (void) req, (void) node;
    for (size_t i = 0; i < m->n_volumes; i++)
        if (is_volume_name(m->volumes[i]->name)) m->volumes[n++] = m->volumes[i];
    m->n_volumes = n;
}

static int merge_volumes(struct arena *a, struct map *seen, ProtobufCMessage *into,
                         ProtobufCMessage *one, const char *node) {
    Orlop__VolumeListAnswer *all = (void *) into, *m = (void *) one;
    (void) seen;
    all->volumes = longer(a, all->volumes, all->n_volumes, m->n_volumes);
    if (!all->volumes) return -ENOMEM;
    for (size_t i = 0; i < m->n_volumes; i++) {
        m->volumes[i]->node = (char *) (uintptr_t) node;
        all->volumes[all->n_volumes++] = m->volumes[i];
    }
    return 0;
}

static void tell_volume(struct sched *s, const char *kind, const char *name) {
    events_emit(s->events, kind, sched_now_ms(s), name, tenant_bare(name), "");
    sched__soon(s);
}

static void created(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                    const char *node) {
    (void) one;
    const char *name = ((const Orlop__VolumeCreateRequest *) (const void *) req)->name;
    if (!locality_node(&s->state, name)) tell_volume(s, "volume.created", name);
    note_home(s, name, node);
}

void api__volume_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {
        .answer = &orlop__volume_info__descriptor, .first = true, .done = created};
    const Orlop__VolumeCreateRequest *r = (const void *) req;
    const char *home = locality_node(&s->state, r->name);
    struct err why = {0};
    if (locality_check_volume(&s->state, r->name, &why) <
        0) /* Docker's Compose makes what it misses */
        bus_fail(stream, why.code, "%s", why.text);
    else
        fanout_one(s, stream, *r->node || !home ? r->node : home, ORLOP__METHOD__VOLUME_CREATE, req,
                   &kind);
}

static void keep_volumes_of(const char *app, Orlop__VolumeListAnswer *m) {
    size_t n = 0;
    for (size_t i = 0; i < m->n_volumes; i++)
        if (str_eq(m->volumes[i]->app, app)) m->volumes[n++] = m->volumes[i];
    m->n_volumes = n;
}

/* Those of the tenant, by the names that it knows; and what who asks may see of them. */
static void narrow_volumes(const ProtobufCMessage *req, ProtobufCMessage *one) {
    const Orlop__VolumeListRequest *r = (const void *) req;
    Orlop__VolumeListAnswer *m = (void *) one;
    for (size_t i = 0; r->without_values && i < m->n_volumes; i++)
        redact_options(m->volumes[i]->options, m->volumes[i]->n_options);
    if (*r->of_app) keep_volumes_of(r->of_app, m);
    if (!*r->tenant) return;
    char own[TENANT_FULL_MAX];
    size_t n = 0;
    tenant_full(r->tenant, "", own);
    for (size_t i = 0; i < m->n_volumes; i++) {
        Orlop__VolumeInfo *v = m->volumes[i];
        const char *name = tenant_len(v->name) ? v->name : v->app; /* unnamed: as its app */
        if (!tenant_same(own, name)) continue;
        v->name = (char *) (uintptr_t) tenant_bare(v->name);
        v->app = (char *) (uintptr_t) tenant_bare(v->app);
        v->path = (char *) (uintptr_t) ""; /* of the node */
        m->volumes[n++] = v;
    }
    m->n_volumes = n;
}

void api__volume_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops all = {.answer = &orlop__volume_list_answer__descriptor,
                                          .merge = merge_volumes,
                                          .sift = sift_volumes},
                                   some = {.answer = &orlop__volume_list_answer__descriptor,
                                           .merge = merge_volumes,
                                           .sift = sift_volumes,
                                           .narrow = narrow_volumes};
    const Orlop__VolumeListRequest *r = (const void *) req;
    bool narrow = *r->tenant || r->without_values || *r->of_app;
    fanout_all(s, stream, ORLOP__METHOD__VOLUME_LIST, req, narrow ? &some : &all);
}

static bool names_lost(const struct state *s, const Orlop__VolumeRef *r) {
    return locality_is_lost(s, r->name) &&
           (!*r->node || str_eq(r->node, locality_node(s, r->name)));
}

struct giving_up {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: closed */
    bool proposed;
    char volume[];
};

static void on_giver_gone(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct giving_up *g = ctx;
    (void) stream;
    (void) err;
    g->stream = NULL;
    if (!g->proposed) mem_free(g);
}

static void on_given_up(void *ctx, int status, uint64_t idx) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct giving_up *g = ctx;
    (void) idx;
    g->proposed = false;
    if (status == 0) tell_volume(g->sched, "volume.removed", g->volume);
    if (!g->stream)
        mem_free(g);
    else if (status < 0)
        bus_fail(g->stream, -EAGAIN, WRITE_OUTCOME_TEXT);
    else
        bus_respond_pb(g->stream, &empty.base);
}

/* Of a volume that is lost, the log has all that is left. */
static bool give_up(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req,
                    const struct err *why) {
    static const struct bus_stream_ops ops = {.closed = on_giver_gone};
    const Orlop__VolumeRef *r = (const void *) req;
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    if (why->code != -ENOENT || !names_lost(&s->state, r)) return false;
    struct giving_up *g = mem_alloc(sizeof *g + strlen(r->name) + 1);
    e.volume = r->name;
    if (!g || sched_propose_one(s, ORLOP__ENTRY__WHAT_VOLUME, &e, on_given_up, g) < 0) {
        mem_free(g);
        bus_fail(stream, -EAGAIN, "the scheduler cannot accept changes now; nothing was changed");
        return true;
    }
    *g = (struct giving_up){.sched = s, .stream = stream, .proposed = true};
    memcpy(g->volume, r->name, strlen(r->name) + 1);
    bus_stream_accept(stream, &ops, g);
    return true;
}

static void removed(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                    const char *node) {
    (void) one;
    const Orlop__VolumeRef *r = (const void *) req;
    const char *home = locality_node(&s->state, r->name);
    char copy[LOCALITY_COPY_MAX];
    tell_volume(s, "volume.removed", r->name);
    if (home && (str_eq(home, node) || names_lost(&s->state, r))) note_home(s, r->name, "");
    if (locality_node(&s->state, locality_copy_key(r->name, node, copy))) note_home(s, copy, "");
}

/* The log has a volume on a node as soon as a task is placed, and that may be stopped before it has made any. Else the
 * volume would count for its tenant for ever. */
static bool was_never_made(const struct sched *s, const ProtobufCMessage *req, const char *node) {
    const char *name = ((const Orlop__VolumeRef *) (const void *) req)->name;
    const char *home = locality_node(&s->state, name);
    char copy[LOCALITY_COPY_MAX];
    if (locality_is_lost(&s->state, name) || volname_user(&s->state, name, NULL)) return false;
    return (home && str_eq(home, node)) ||
           locality_node(&s->state, locality_copy_key(name, node, copy));
}

/* Each node decides about its own: the others would have removed theirs when this one refuses. NULL: there is none. */
static const struct node *node_using(const struct state *s, const char *volume) {
    void *value;
    for (size_t i = 0; map_len(&s->nodes) > 1 && map_next(&s->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (t->node && t->holds && !rule_final(t) && volname_of_task(t, volume)) return t->node;
    }
    return NULL;
}

/* The node that has the volume, if it is down. The others would report that there is no such volume. */
static const struct node *unreachable_home(const struct state *s, const Orlop__VolumeRef *r) {
    const char *home = *r->node || locality_is_lost(s, r->name) ? NULL : locality_node(s, r->name);
    const struct node *n = home ? state_node(s, home) : NULL;
    return n && !n->up ? n : NULL;
}

void api__volume_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__empty__descriptor,
                                           .done = removed,
                                           .lacks = was_never_made,
                                           .nobody = give_up};
    Orlop__VolumeRef r = *(const Orlop__VolumeRef *) (const void *) req;
    char full[TENANT_FULL_MAX];
    if (*r.tenant) r.name = (char *) (uintptr_t) tenant_full(r.tenant, r.name, full);
    const struct app *user = r.unless_named ? volname_user(&s->state, r.name, NULL) : NULL;
    const struct node *busy = user || *r.node ? NULL : node_using(&s->state, r.name);
    const struct node *down = unreachable_home(&s->state, &r);
    struct err why;
    if (swaps_check_volume(&s->state, r.name, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else if (user)
        bus_fail(stream, -EBUSY, "cannot remove volume %s: app %s uses it", tenant_bare(r.name),
                 tenant_bare(user->name));
    else if (down)
        bus_fail(stream, -EHOSTDOWN,
                 "volume %s is on node %s, which is down: start that node, or give up all its data "
                 "with `orlop node rm --force %s`",
                 tenant_bare(r.name), down->name, down->name);
    else if (busy)
        bus_fail(stream, -EBUSY,
                 "volume %s is in use by a container on node %s; use --node to remove it from "
                 "another node",
                 tenant_bare(r.name), busy->name);
    else if (*r.node)
        fanout_one(s, stream, r.node, ORLOP__METHOD__VOLUME_REMOVE, &r.base, &kind);
    else
        fanout_all(s, stream, ORLOP__METHOD__VOLUME_REMOVE, &r.base, &kind);
}
