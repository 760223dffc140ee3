// SPDX-License-Identifier: Apache-2.0
#include "image_copies.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "state/images.h"
#include "state/local_images.h"

enum {
    CHECKS_AT_ONCE = 32,
    CHECK_TIMEOUT_MS = 30000,
    CHECK_RESPONSE_BYTES = 16 << 20, /* includes the image config */
    SEARCH_MS_PER_NODE = 10000, /* a lost image costs one request in this time, in any cluster */
    RUNNING_NODES_MAX = 8,      /* further nodes that run an image are not tracked */
};

static struct tracked_image *next_image(const struct image_copies *c, size_t *pos) {
    void *value;
    return map_next(&c->images, pos, NULL, &value) ? value : NULL;
}

static void set_copy_state(struct tracked_image *image, const char *node, enum copy_state state) {
    const int64_t search_ms =
        (int64_t) map_len(&image->owner->sched->state.nodes) * SEARCH_MS_PER_NODE;
    struct image_location *l = image_locations_add(&image->locations, node, state);
    if (!l) return;
    l->state = state;
    l->check_ms = clock_mono_ms() + (state == COPY_PRESENT ? IMAGE_COPIES_VERIFY_MS : search_ms);
}

const char *image_copies_label(const char *image, const char *digest,
                               char ret[static IMAGE_LABEL_MAX]) {
    enum { NAME_BYTES = IMAGE_LABEL_MAX - sizeof "@sha256:0123456789ab" };
    const size_t len = strcspn(image, "@");
    snprintf(ret, IMAGE_LABEL_MAX, "%.*s@%.19s", len < NAME_BYTES ? (int) len : NAME_BYTES, image,
             digest);
    return ret;
}

/* --- requests to nodes --- */

static void start_due_request(struct tracked_image *image);

static void end_request(const struct tracked_image *image) {
    struct image_copies *c = image->owner;
    if (!image->is_copying) c->checking--;
    for (unsigned i = 0; i < c->copying; i++)
        if (c->running[i] == image) c->running[i] = c->running[--c->copying];
}

static void on_image_inspected(void *ctx, struct node_call *, const void *message) {
    struct tracked_image *image = ctx;
    const Orlop__ImageInfo *info = message;
    if (info) image->size_bytes = info->size_bytes;
}

static void on_check_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct tracked_image *image = ctx;
    end_request(image);

    /* Another error says nothing about the image, and start_check() has scheduled the retry. */
    if (call->responses)
        set_copy_state(image, call->node, COPY_PRESENT);
    else if (err->code == -ENOENT)
        set_copy_state(image, call->node, COPY_ABSENT);
    else
        return;
    start_due_request(image);
}

static void start_check(struct tracked_image *image, struct image_location *l) {
    static const struct node_call_ops ops = {.type = &orlop__image_info__descriptor,
                                             .decode_bytes = CHECK_RESPONSE_BYTES,
                                             .response = on_image_inspected,
                                             .done = on_check_done};
    struct image_copies *c = image->owner;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = image->digest;
    if (c->checking >= CHECKS_AT_ONCE ||
        node_call_start(c->sched, l->node, ORLOP__METHOD__IMAGE_INSPECT, &q.base, &ops, image,
                        &image->call) < 0)
        return;

    c->checking++;
    image->is_copying = false;
    image->deadline_ms = clock_mono_ms() + CHECK_TIMEOUT_MS;
    l->check_ms = image->deadline_ms + IMAGE_COPIES_RETRY_MS;
}

static void record_failed_copy(struct tracked_image *image, const char *node,
                               const struct err *err) {
    log_warn("image.copy", "image=%s to=%s err=\"%s\"", image->digest, node, err->text);
    image->failures++;
    image->retry_ms = clock_mono_ms() + IMAGE_COPIES_RETRY_MS;
    image->error = (struct err){0};
    err_say(&image->error, -EIO, "%s", err->text);
    str_make_printable(image->error.text, "");
}

static void on_copy_done(void *ctx, const struct node_call *call, const struct err *err) {
    struct tracked_image *image = ctx;
    end_request(image);

    if (call->responses) {
        log_info("image.copied", "image=%s to=%s", image->digest, call->node);
        set_copy_state(image, call->node, COPY_PRESENT);
        image->failures = 0;
        image->error = (struct err){0};
        start_due_request(image);
    } else if (err->code != -EBUSY &&
               err->code != -EAGAIN) { /* the next tick asks a busy node again */
        record_failed_copy(image, call->node, err);
    }
}

/* The node to which all running copies go; NULL: they go to several. */
static const char *only_target(const struct image_copies *c) {
    for (unsigned i = 1; i < c->copying; i++)
        if (!str_eq(c->running[i]->call->node, c->running[0]->call->node)) return NULL;
    return c->running[0]->call->node;
}

static void start_copy(struct tracked_image *image) {
    static const struct node_call_ops ops = {.done = on_copy_done};
    struct image_copies *c = image->owner;

    /* If one node occupies every slot, one extra request may go to another node, so that an unresponsive node cannot block
     * all copies. */
    const char *busy_node = c->copying == IMAGE_COPIES_AT_ONCE ? only_target(c) : NULL;
    if (c->copying >= IMAGE_COPIES_AT_ONCE && !busy_node) return;

    /* The choice looks at every node, so do not repeat it each second in vain. */
    const struct node *n = image_locations_choose_node(&image->locations, image->failures);
    if (!n) image->retry_ms = clock_mono_ms() + IMAGE_COPIES_SCAN_MS;
    if (!n || (busy_node && str_eq(busy_node, n->name))) return;

    /* The last scan has decided whose quota pays, and a tag may have moved since. */
    if (c->scanned_idx != c->sched->state.applied_idx) {
        c->copy_awaits_scan = true;
        return;
    }

    const Orlop__Tenant *tenant = state_tenant(&c->sched->state, image->tenant);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = image->digest;
    if (tenant) {
        q.tenant = tenant->name;
        q.image_bytes = tenant->disk_bytes ? tenant->disk_bytes : UINT64_MAX;
    }
    if (node_call_start(c->sched, n->name, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &q.base, &ops, image,
                        &image->call) < 0)
        return;

    bus_end(image->call->stream);
    c->running[c->copying++] = image;
    image->is_copying = true;
    image->deadline_ms = clock_mono_ms() + IMAGE_COPIES_TIMEOUT_MS;
}

/* Checks come first, because they may show that no copy is needed. */
static void start_due_request(struct tracked_image *image) {
    const int64_t now_ms = clock_mono_ms();
    if (image->call) return;

    struct image_location *due = image_locations_next_check(&image->locations, now_ms);
    const bool needs_copy = image_locations_count_lasting(&image->locations) < IMAGE_COPIES_WANTED;
    const bool has_source = image_locations_count(&image->locations, COPY_PRESENT) > 0;
    if (due)
        start_check(image, due);
    else if (needs_copy && has_source && now_ms >= image->retry_ms)
        start_copy(image);
}

bool image_copies_pending(const struct image_copies *c, const char *digest, const char *node) {
    const struct tracked_image *image = map_get(&c->images, digest);
    return image && image->call && image->is_copying && str_eq(image->call->node, node);
}

void image_copies_check_again(struct image_copies *c, const char *digest, const char *node) {
    struct tracked_image *image = map_get(&c->images, digest);
    struct image_location *l =
        image ? image_locations_add(&image->locations, node, COPY_EXPECTED) : NULL;
    if (!l) return;
    l->state = COPY_EXPECTED;
    l->check_ms = 0;
}

/* --- following the holders --- */

static struct tracked_image *track_image(struct image_copies *c, const char *digest) {
    struct tracked_image *image = map_get(&c->images, digest);
    if (image) return image;

    const size_t size = strlen(digest) + 1;
    image = mem_zalloc(sizeof *image + size);
    if (!image || map_set(&c->images, digest, image) < 0) {
        mem_free(image);
        return NULL;
    }
    memcpy(image->digest, digest, size);
    image->owner = c;
    image->locations = (struct image_locations){.sched = c->sched, .digest = image->digest};

    const Orlop__LocalImage *record = map_get(&c->sched->state.local_images, digest);
    for (size_t i = 0; record && i < record->n_nodes; i++)
        (void) image_locations_add(&image->locations, record->nodes[i], COPY_EXPECTED);
    return image;
}

static void untrack_image(struct tracked_image *image) {
    if (image->call) end_request(image);
    node_call_cancel(image->call);
    (void) map_del(&image->owner->images, image->digest);
    image_locations_fini(&image->locations);
    mem_free(image);
}

void image_copies_clear(struct image_copies *c) {
    struct tracked_image *image;
    for (size_t i = 0; (image = next_image(c, &i));) untrack_image(image);
    map_fini(&c->images);
    *c = (struct image_copies){.sched = c->sched};
}

static void add_node_of_container(struct tracked_image *image, const struct task *t) {
    if (!t->node || t->status.state != ORLOP__TASK_STATE__RUNNING) return;
    const struct image_location *known = map_get(&image->locations.by_node, t->node->name);
    if (known ? known->state == COPY_ABSENT
              : map_len(&image->locations.by_node) < RUNNING_NODES_MAX)
        image_copies_check_again(image->owner, image->digest, t->node->name);
}

static int track_holder(void *ctx, const struct image_holder *h) {
    struct tracked_image *image = track_image(ctx, h->digest);
    if (!image) return -ENOMEM;

    if (!image->is_held) {
        image->is_held = true;
        image_copies_label(h->image, h->digest, image->label);
        snprintf(image->tenant, sizeof image->tenant, "%s", h->app->tenant);
    }
    if (!*h->app->tenant) *image->tenant = 0;
    if (h->task) add_node_of_container(image, h->task);
    return 0;
}

static void add_nodes_of_tags(struct image_copies *c) {
    const Orlop__ImageName *tag;
    for (size_t i = 0; (tag = images_next(&c->sched->state, &i));) {
        struct tracked_image *image = map_get(&c->images, tag->digest);
        if (!image) continue;
        (void) image_locations_add(&image->locations, tag->node, COPY_EXPECTED);
        /* Such an image is shared, or is charged on the node that has the tag. */
        if (tag->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE) *image->tenant = 0;
    }
}

static int track_held_images(struct image_copies *c) {
    const struct state *s = &c->sched->state;
    struct tracked_image *image;

    for (size_t i = 0; (image = next_image(c, &i));) image->is_held = false;
    const int r = local_images_visit(s, HOLDERS_ALL, track_holder, c);
    if (r < 0) return r;

    for (size_t i = 0; (image = next_image(c, &i));)
        if (!image->is_held) untrack_image(image);
    add_nodes_of_tags(c);
    c->scanned_idx = s->applied_idx;
    return 0;
}

int image_copies_scan(struct image_copies *c, int64_t max_age_ms) {
    const struct sched *s = c->sched;
    const int64_t now_ms = clock_mono_ms();
    struct tracked_image *image;
    if (!s->ready || s->closing || !s->cluster) { /* the simulator has no cluster, and no images */
        image_copies_clear(c);
        return 0;
    }
    if (now_ms - c->scanned_ms < max_age_ms) return 0;

    c->scanned_ms = now_ms;
    const int r = c->scanned_idx == s->state.applied_idx ? 0 : track_held_images(c);
    for (size_t i = 0; (image = next_image(c, &i));)
        image_locations_follow_nodes(&image->locations);
    return r;
}

/* --- the records in the state --- */

static void propose_record_if_changed(struct sched *s, struct tracked_image *image) {
    Orlop__LocalImage m = ORLOP__LOCAL_IMAGE__INIT;
    const char *nodes[LOCAL_IMAGE_NODES_MAX];
    const struct image_location *l;
    m.digest = image->digest;
    m.nodes = nodes;
    for (size_t i = 0;
         m.n_nodes < array_len(nodes) && (l = image_locations_next_copy(&image->locations, &i));)
        nodes[m.n_nodes++] = l->node;

    const Orlop__LocalImage *was = map_get(&s->state.local_images, image->digest);
    bool same = was && was->n_nodes == m.n_nodes;
    for (size_t i = 0; same && i < m.n_nodes; i++) same = str_eq(was->nodes[i], nodes[i]);
    if (!same) (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_LOCAL_IMAGE, &m, NULL, NULL);
}

/* The next call repeats a proposal that was lost. */
void image_copies_record_now(struct image_copies *c) {
    struct sched *s = c->sched;
    c->recorded_ms = clock_mono_ms();
    const bool has_scanned = image_copies_scan(c, 0) == 0 && c->scanned_idx;
    if (!has_scanned || s->restoring) return;

    struct tracked_image *image;
    for (size_t i = 0; (image = next_image(c, &i));) propose_record_if_changed(s, image);

    map_each (const Orlop__LocalImage, record, &s->state.local_images) {
        if (map_get(&c->images, record->digest)) continue;
        Orlop__LocalImage m = ORLOP__LOCAL_IMAGE__INIT;
        m.digest = record->digest;
        m.remove = true;
        (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_LOCAL_IMAGE, &m, NULL, NULL);
    }
}

void image_copies_tick(struct image_copies *c) {
    const int64_t now_ms = clock_mono_ms();
    struct tracked_image *image;
    if (!c->sched->ready) {
        image_copies_clear(c);
        return;
    }

    if (c->copy_awaits_scan || now_ms - c->recorded_ms >= IMAGE_COPIES_SCAN_MS)
        image_copies_record_now(c);
    c->copy_awaits_scan = false;
    for (size_t i = 0; (image = next_image(c, &i));)
        if (image->call && now_ms > image->deadline_ms)
            bus_fail(image->call->stream, -ETIMEDOUT, "the request to %s timed out",
                     image->call->node);
    for (size_t i = 0; (image = next_image(c, &i));) start_due_request(image);
}
