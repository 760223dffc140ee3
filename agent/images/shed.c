// SPDX-License-Identifier: Apache-2.0
/* An image has come for a tenant: those of its images go that are beyond its share.
 *
 *   pool: which ones, by measuring them --> loop: what is in use by now --> pool: they are removed
 *
 * Measuring takes long enough for a task to come that uses one of them: hence the second look. A tenant has one
 * at a time, and another behind it if images came meanwhile: else its pulls would put off the removal as long as it likes. */
#include "agent/images/internal.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"

struct shed {
    struct list link; /* in its owner's sheds */
    bool again;
    uint64_t again_bytes;
    uv_work_t work;
    struct threads_job job;
    struct agent_images *owner;
    struct images_share share;
    uint64_t takes; /* at the second look */
    struct strv excess;
    struct image_removed removed;
    struct err err;
};

void agent_images__share_init(struct images_share *s, const struct agent_images *a, const char *app,
                              uint64_t bytes) {
    *s = (struct images_share){.of = {.bytes = bytes, .in_use = &s->in_use}};
    if (!tenant_len(app)) return;
    (void) snprintf(s->tenant, sizeof s->tenant, "%.*s", (int) tenant_len(app), app);
    s->of.tenant = s->tenant;
    if (a->in_use) a->in_use(a->ctx, &s->in_use);
}

static void on_over(uv_work_t *w, int status) {
    struct shed *h = container_of(w, struct shed, work);
    (void) status;
    if (h->err.code) log_warn("image.shed", "tenant=%s err=\"%s\"", h->share.tenant, h->err.text);
    for (size_t i = 0; i < h->removed.deleted.n; i++)
        log_info("image.shed", "tenant=%s image=%s", h->share.tenant, h->removed.deleted.v[i]);
    list_del(&h->link);
    h->share.of.bytes = h->again_bytes;
    if (h->again) agent_images__shed(h->owner, &h->share.of);
    image_removed_fini(&h->removed);
    strv_fini(&h->excess);
    strv_fini(&h->share.in_use);
    agent_images__unref(h->owner);
    mem_free(h);
}

static void remove_excess(uv_work_t *w) {
    struct shed *h = container_of(w, struct shed, work);
    const struct image_prune p = {
        .in_use = &h->share.in_use, .takes = h->takes, .only = &h->excess};
    (void) !image_prune(h->owner->store, &p, &h->removed, &h->err);
}

static void on_measured(uv_work_t *w, int status) {
    struct shed *h = container_of(w, struct shed, work);
    struct agent_images *a = h->owner;
    if (!h->excess.n || !a->in_use) { /* the agent ends: nobody knows what is in use */
        on_over(w, status);
        return;
    }
    strv_fini(&h->share.in_use);
    a->in_use(a->ctx, &h->share.in_use);
    h->takes = image_takes(a->store);
    threads_queue(&a->threads, &h->job, h->share.tenant, w, remove_excess, on_over);
}

static void measure(uv_work_t *w) {
    struct shed *h = container_of(w, struct shed, work);
    int r = image_share_excess(h->owner->store, &h->share.of, &h->excess);
    if (r < 0) (void) err_set(&h->err, r, "measure the tenant's images");
}

void agent_images__shed(struct agent_images *a, const struct image_share *share) {
    if (!share->tenant) return;
    list_each (it, &a->sheds) {
        struct shed *before = list_entry(it, struct shed, link);
        if (!str_eq(before->share.tenant, share->tenant)) continue;
        before->again = true;
        before->again_bytes = share->bytes;
        return;
    }
    struct shed *h = mem_zalloc(sizeof *h);
    if (!h) return; /* without memory: with the tenant's next image */
    list_add_tail(&a->sheds, &h->link);
    h->owner = a;
    a->refs++;
    agent_images__share_init(&h->share, a, share->tenant, share->bytes);
    threads_queue(&a->threads, &h->job, h->share.tenant, &h->work, measure, on_measured);
}
