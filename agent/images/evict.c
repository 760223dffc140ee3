// SPDX-License-Identifier: Apache-2.0
/* Image eviction: a tenant releases images beyond its quota, and other owners' images that it no longer uses. Those
 * no longer charged to any tenant are removed.
 * Measuring is slow, so use is checked again on the loop before removal. Each tenant has one eviction running and
 * one queued, so that continuous pulls cannot postpone removal. */
#include "agent/images/internal.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

struct eviction {
    struct list link; /* in agent_images.sheds */
    bool again;
    uint64_t again_bytes;
    struct workq_job job;
    struct agent_images *owner;
    struct images_share share;
    uint64_t takes; /* image_takes() when use was checked again */
    struct strv started, excess;
    struct image_removed removed;
    struct err err;
};

void agent_images__quota_init(struct images_share *s, const struct agent_images *a, const char *app,
                              uint64_t bytes) {
    *s = (struct images_share){.of = {.bytes = bytes, .in_use = &s->in_use}};
    if (!*tenant_beside(app, "", s->tenant)) return;
    s->of.tenant = s->tenant;
    if (a->in_use) a->in_use(a->ctx, s->tenant, &s->in_use);
}

static void finish_eviction(void *ctx) {
    struct eviction *h = ctx;
    if (h->err.code) log_warn("image.shed", "tenant=%s err=\"%s\"", h->share.tenant, h->err.text);
    for (size_t i = 0; i < h->removed.deleted.n; i++)
        log_info("image.shed", "tenant=%s image=%s", h->share.tenant, h->removed.deleted.v[i]);
    list_del(&h->link);
    h->share.of.bytes = h->again_bytes;
    if (h->again) agent_images__evict_over_quota(h->owner, &h->share.of);
    image_removed_fini(&h->removed);
    strv_fini(&h->excess);
    strv_fini(&h->started);
    strv_fini(&h->share.in_use);
    agent_images__unref(h->owner);
    mem_free(h);
}

static void remove_images_over_quota(void *ctx) {
    struct eviction *h = ctx;
    struct image_store *s = h->owner->store;
    struct strv left = {0};
    const struct image_prune p = {.in_use = &h->started, .takes = h->takes, .only = &left};
    int r = image_quota_release(s, &h->share.of, h->takes, &h->excess, &h->started, &left);
    if (r < 0) (void) err_set(&h->err, r, "cannot release the tenant's images");
    if (r == 0 && left.n) (void) image_prune(s, &p, &h->removed, &h->err);
    strv_fini(&left);
}

static void on_measured(void *ctx) {
    struct eviction *h = ctx;
    struct agent_images *a = h->owner;
    if (!a->in_use) { /* the agent is shutting down, and use is unknown */
        finish_eviction(h);
        return;
    }
    strv_fini(&h->share.in_use);
    a->in_use(a->ctx, h->share.tenant, &h->share.in_use);
    a->in_use(a->ctx, AGENT_IMAGES_STARTED, &h->started);
    h->takes = image_takes(a->store);
    workq_queue(&a->threads, &h->job, h->share.tenant, remove_images_over_quota, finish_eviction,
                ctx);
}

static void find_images_over_quota(void *ctx) {
    struct eviction *h = ctx;
    int r = image_quota_list_over_quota(h->owner->store, &h->share.of, &h->excess);
    if (r < 0) (void) err_set(&h->err, r, "cannot measure the tenant's images");
}

void agent_images__evict_over_quota(struct agent_images *a, const struct image_quota *share) {
    if (!share->tenant) return;
    list_each_entry (struct eviction, before, &a->sheds, link) {
        if (!str_eq(before->share.tenant, share->tenant)) continue;
        before->again = true;
        before->again_bytes = share->bytes;
        return;
    }
    struct eviction *h = mem_zalloc(sizeof *h);
    if (!h) return; /* retried after the tenant's next image */
    list_add_tail(&a->sheds, &h->link);
    h->owner = a;
    a->refs++;
    agent_images__quota_init(&h->share, a, share->tenant, share->bytes);
    workq_queue(&a->threads, &h->job, h->share.tenant, find_images_over_quota, on_measured, h);
}

void agent_images_enforce_quota(struct agent_images *a, const char *app, uint64_t image_bytes) {
    char tenant[TENANT_FULL_MAX];
    if (!a || !image_bytes || !*tenant_beside(app, "", tenant)) return;
    agent_images__evict_over_quota(a,
                                   &(struct image_quota){.tenant = tenant, .bytes = image_bytes});
}
