// SPDX-License-Identifier: Apache-2.0
#include "agent/images/pull.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "agent/core/job_thread.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/model/fair_share.h"
#include "runtime/image/limits.h"

struct layer {
    char id[13];
    enum image_layer_state state;
    uint64_t bytes, total;
    bool fresh; /* not sent yet */
};

struct pull {
    struct agent_images *owner;
    struct fair_share place; /* in agent_images.pulls, or in waiting_pulls */
    bool is_waiting;
    struct timer timer; /* defers a callback while it has no thread */
    const struct pull_ops *ops;
    void *ctx;
    struct job_thread *thread;
    int64_t began_ms;
    struct space_waiter space; /* after its first attempt has found the disk full */
    bool has_awaited_space;
    bool preempted; /* in favour of another tenant */
    atomic_bool stopped;

    /* Owned by the thread: */
    struct arena arena; /* for the fields below */
    struct image_pull_request request;
    struct images_share share;
    const Orlop__ImageRef *ask;
    bool push, try_login;
    int result;
    struct err err;
    struct image_info info;
    bool remote;
    uint64_t needed_bytes; /* of free space, if it has failed for that; 0: unknown */
    bool name_moved;       /* the name was new here, or referred to another image */

    uv_mutex_t mutex; /* guards the rest */
    struct layer layers[IMAGE_LAYERS_MAX];
    size_t n;
    bool downloaded; /* a layer was downloaded, even if LAYERS was full */
    char digest[IMAGE_DIGEST_MAX], waiting[ERR_TEXT_MAX];
    bool digest_fresh, waiting_fresh;
};

/* --- the thread ------------------------------------------------------------------------------ */

static struct layer *find_or_add_layer(struct pull *p, const char *id) {
    for (size_t i = 0; i < p->n; i++)
        if (str_eq(p->layers[i].id, id)) return &p->layers[i];
    if (p->n == IMAGE_LAYERS_MAX) return NULL;
    struct layer *l = &p->layers[p->n++];
    memcpy(l->id, id, sizeof l->id);
    return l;
}

static void on_pull_event(void *ctx, const struct image_pull_event *n) {
    struct pull *p = ctx;
    uv_mutex_lock(&p->mutex);
    struct layer *l = *n->layer.id ? find_or_add_layer(p, n->layer.id) : NULL;
    p->downloaded |= *n->layer.id && n->layer.state == IMAGE_LAYER_DONE;
    if (l) {
        l->state = n->layer.state;
        l->bytes = n->layer.bytes;
        l->total = n->layer.total;
        l->fresh = true;
    }
    if (*n->digest) memcpy(p->digest, n->digest, sizeof p->digest);
    if (*n->waiting) memcpy(p->waiting, n->waiting, sizeof p->waiting);
    p->digest_fresh |= *n->digest != 0;
    p->waiting_fresh |= *n->waiting != 0;
    uv_mutex_unlock(&p->mutex);
    job_thread_notify(p->thread);
}

static bool is_pull_cancelled(void *ctx) {
    return atomic_load(&((struct pull *) ctx)->stopped);
}

/* If HERE, the name resolves locally to DIGEST. Tenants always query the registry, because the
 * local copy may have been pulled with another user's credentials. */
static bool can_use_local(struct pull *p, bool here, const char *digest) {
    if (!here || p->request.share.tenant) return false;
    if (strchr(p->request.name, '@') || p->ask->ask == ORLOP__IMAGE_REF__ASK__MISSING) return true;
    int64_t age_ms = image_age_ms(p->owner->store, digest);
    return p->ask->ask == ORLOP__IMAGE_REF__ASK__STALE && age_ms >= 0 &&
           (uint64_t) age_ms <= p->ask->stale_ms;
}

/* For an image that is only in its registry, just the digest and name are known. */
static int describe_image(struct pull *p, const char *digest) {
    int r = image_inspect(p->owner->store, digest, &p->info, &p->err);
    if (r != -ENOENT) return r;
    p->remote = true;
    p->err = (struct err){0};
    (void) snprintf(p->info.digest, sizeof p->info.digest, "%s", digest);
    return strv_add(&p->info.names, p->request.name);
}

static int ask(struct pull *p) {
    char digest[IMAGE_DIGEST_MAX] = "";
    int r = image_resolve(p->owner->store, p->request.name, digest, &p->err);
    if (r < 0 && r != -ENOENT) return r;
    if (!can_use_local(p, r == 0, digest)) {
        p->err = (struct err){0};
        r = image_resolve_remote(p->owner->store, &p->request, digest, &p->err);
    }
    return r < 0 ? r : describe_image(p, digest);
}

/* A tenant must not learn the names that others gave the image. */
static int keep_only_requested_name(struct pull *p) {
    strv_fini(&p->info.names);
    return strv_add(&p->info.names, p->request.name);
}

/* A tenant's pull sets no local name, and must not reveal those of others. */
static int pull_image(struct pull *p) {
    char before[IMAGE_DIGEST_MAX];
    if (!p->request.name ||
        image_resolve(p->owner->store, p->request.name, before, &(struct err){0}) < 0)
        *before = '\0';
    p->needed_bytes = 0;
    p->request.ret_needed_bytes = &p->needed_bytes;
    int r = image_pull(p->owner->store, &p->request, &p->info, &p->err);
    p->name_moved = r >= 0 && !p->request.unnamed && !str_eq(before, p->info.digest);
    return r;
}

static void run_pull_thread(void *ctx) {
    struct pull *p = ctx;
    struct image_store *s = p->owner->store;
    p->result = p->try_login ? image_try_login(&p->request, &p->err)
                : p->push    ? image_push(s, &p->request, &p->info, &p->err)
                : p->ask     ? ask(p)
                             : pull_image(p);
    if (p->request.share.tenant && !p->try_login && p->result >= 0)
        p->result = keep_only_requested_name(p);
}

/* --- the loop -------------------------------------------------------------------------------- */

/* Keeps credentials out of freed memory. */
static void wipe_string(const char *s) {
    if (s) explicit_bzero(str_writable(s), strlen(s));
}

static void pull_free(struct pull *p) {
    wipe_string(p->request.password);
    wipe_string(p->request.identity_token);
    arena_fini(&p->arena);
    image_info_fini(&p->info);
    strv_fini(&p->share.in_use);
    uv_mutex_destroy(&p->mutex);
    timer_stop(&p->timer);
    fair_share_release(&p->place);
    agent_images__unref(p->owner);
    mem_free(p);
}

static void on_progress(void *ctx) {
    struct pull *p = ctx;
    if (p->ops->news) p->ops->news(p->ctx, p);
}

static void start_waiting_pulls(struct agent_images *a);

static void retry_with_space(void *ctx);

static void set_waiting_text(struct pull *p, const char *text) {
    snprintf(p->waiting, sizeof p->waiting, "%s", text);
    p->waiting_fresh = true;
    timer_start(&p->timer, p->owner->loop, 0, on_progress, p);
}

/* Returns true if P keeps its turn, and is repeated once the node has freed disk space. */
static bool await_space(struct pull *p) {
    if (p->result != -ENOSPC || p->place.owner.set || p->has_awaited_space) return false;
    if (atomic_load(&p->stopped)) return false;

    p->has_awaited_space = true;
    set_waiting_text(p, "freeing disk space");
    collection_await_space(p->owner, &p->space, retry_with_space, p);
    return true;
}

static void on_done(void *ctx) {
    struct pull *p = ctx;
    if (!p->ask && !p->push && !p->try_login) {
        collection_record_arrival(p->owner, p->result, p->needed_bytes, p->place.owner.set);
        if (await_space(p)) return;
    }

    fair_share_release(&p->place);
    start_waiting_pulls(p->owner);
    if (p->preempted && p->result == -ECANCELED)
        p->result = err_say(
            &p->err, -EAGAIN,
            "the pull took too long while other tenants were waiting; pull again to resume it");
    if ((p->result >= 0 || p->result == -EAGAIN) && !p->ask && !p->try_login)
        agent_images__evict_over_quota(p->owner, &p->share.of);
    p->ops->over(p->ctx, p->result, &p->err, &p->info, p->remote);
    pull_free(p);
}

static const struct job_thread_ops thread_ops = {
    .run = run_pull_thread, .progress = on_progress, .done = on_done};

static void retry_with_space(void *ctx) {
    struct pull *p = ctx;
    const struct err no_space = p->err;
    p->err = (struct err){0};
    set_waiting_text(p, " ");
    if (!atomic_load(&p->stopped) &&
        job_thread_start(p->owner->loop, &thread_ops, p, &p->thread) == 0)
        return;

    p->err = no_space;
    on_done(p);
}

/* Copies O's strings into P's arena. Returns false if out of memory. */
static bool copy_request(struct pull *p, const struct pull_order *o) {
    struct image_pull_request *q = &p->request;
    const char *const from[] = {o->name,
                                o->digest,
                                o->platform,
                                o->login ? o->login->user : NULL,
                                o->login ? o->login->password : NULL,
                                o->login ? o->login->identity_token : NULL};
    const char **to[] = {&q->name, &q->digest,   &q->platform,
                         &q->user, &q->password, &q->identity_token};
    for (size_t i = 0; i < array_len(to); i++)
        if (from[i] && !(*to[i] = arena_strdup(&p->arena, from[i]))) return false;
    if (!o->ask) return true;
    Orlop__ImageRef bare = *o->ask;
    bare.login = NULL; /* copied above */
    p->request.keep_name = bare.keep_name;
    p->ask = arena_copy(&p->arena, &bare.base);
    return p->ask != NULL;
}

/* Stops the oldest tenant pull if its time slice has expired. Its downloaded data is kept, so it
 * can resume. */
static void preempt_oldest_pull(const struct agent_images *a) {
    list_each (it, &a->pulls) {
        struct pull *p = container_of(list_entry(it, struct fair_share, node), struct pull, place);
        if (!p->place.owner.set) continue;
        p->preempted |= clock_mono_ms() - p->began_ms >= a->turn_ms;
        if (p->preempted) pull_stop(p);
        return;
    }
}

/* A registry can stall indefinitely, so the limits keep one tenant's pulls from blocking others. */
static int check_tenant_limits(const struct agent_images *a, const char *owner, struct err *err) {
    const struct share_count n = fair_share_count(&a->pulls, owner);
    const struct tenant_id tenant = tenant_of(owner);
    if (!n.tenant && n.group < AGENT_IMAGES_TENANTS_MAX) return 0;
    if (!n.tenant) preempt_oldest_pull(a);
    if (n.tenant >= AGENT_IMAGES_TENANT_PULLS_MAX)
        return err_say(err, -EBUSY, "this node is already pulling %zu images for tenant %s",
                       n.tenant, tenant.name);
    if (n.group >= AGENT_IMAGES_PULLS_MAX)
        return err_say(err, -EBUSY, "this node is already pulling %zu images", n.group);
    return 0;
}

/* --- the queue of non-tenants ----------------------------------------------------------------- */

static int check_queue_limit(const struct agent_images *a, struct err *err) {
    if (fair_share_count(&a->waiting_pulls, "").group < AGENT_IMAGES_WAITING_MAX) return 0;
    return err_say(err, -EBUSY, "%d pulls are already waiting on this node: try again later",
                   AGENT_IMAGES_WAITING_MAX);
}

static bool has_free_slot(const struct pull *p) {
    const bool is_lookup = p->ask || p->try_login;
    const size_t slots = AGENT_IMAGES_PULLS_MAX + (is_lookup ? AGENT_IMAGES_LOOKUPS_MAX : 0);
    return fair_share_count(&p->owner->pulls, "").group < slots;
}

static void set_waiting(struct pull *p, bool is_waiting) {
    p->is_waiting = is_waiting;
    set_waiting_text(p, is_waiting ? PULL_WAITING_TEXT : " ");
}

static void end_without_thread(struct pull *p, int code) {
    fair_share_release(&p->place);
    p->is_waiting = false;
    p->result = err_set(&p->err, code, "cannot pull an image");
    timer_start(&p->timer, p->owner->loop, 0, on_done, p);
}

static int start_thread(struct pull *p, const char *owner) {
    fair_share_take(&p->owner->pulls, &p->place, owner);
    p->began_ms = clock_mono_ms();
    return job_thread_start(p->owner->loop, &thread_ops, p, &p->thread);
}

static void start_waiting_pulls(struct agent_images *a) {
    list_each_safe (it, &a->waiting_pulls) {
        struct pull *p = list_entry(it, struct pull, place.node);
        if (!has_free_slot(p)) continue;

        fair_share_release(&p->place);
        set_waiting(p, false);
        const int r = start_thread(p, "");
        if (r < 0) end_without_thread(p, r);
    }
}

static int start_or_queue(struct pull *p, const char *owner) {
    if (tenant_of(owner).set || has_free_slot(p)) return start_thread(p, owner);

    fair_share_take(&p->owner->waiting_pulls, &p->place, owner);
    set_waiting(p, true);
    return 0;
}

bool pull_is_waiting(const struct pull *p) {
    return p->is_waiting;
}

/* --- start and stop --------------------------------------------------------------------------- */

int pull_start(struct agent_images *a, const struct pull_order *o, const struct pull_ops *ops,
               void *ctx, struct pull **ret, struct err *err) {
    const char *owner = o->owner ? o->owner : "";
    int r = tenant_of(owner).set ? check_tenant_limits(a, owner, err) : check_queue_limit(a, err);
    if (r < 0) return r;
    struct pull *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(err, -ENOMEM, "cannot pull an image");
    p->owner = a;
    p->request.unnamed = tenant_of(owner).set; /* local image names are shared by all users */
    agent_images__quota_init(&p->share, a, owner, o->image_bytes);
    p->request.share = p->share.of;
    p->ops = ops;
    p->ctx = ctx;
    p->push = o->push;
    p->try_login = o->try_login;
    p->request.all_platforms = o->all_platforms;
    p->request.say = on_pull_event;
    p->request.stopped = is_pull_cancelled;
    p->request.ctx = p;
    arena_init(&p->arena, AGENT_IMAGES_REQUEST_MAX * 2);
    uv_mutex_init(&p->mutex); /* cannot fail with default attributes */
    a->refs++;
    r = copy_request(p, o) ? start_or_queue(p, owner) : -ENOMEM;
    if (r < 0) {
        pull_free(p);
        return err_set(err, r, "cannot pull an image");
    }
    *ret = p;
    return 0;
}

void pull_stop(struct pull *p) {
    atomic_store(&p->stopped, true);
    collection_stop_waiting(p->owner, &p->space);
    if (p->is_waiting) end_without_thread(p, -ECANCELED);
}

/* --- progress --------------------------------------------------------------------------------- */

static void encode_layer_progress(const struct layer *l, struct pull_text *buf,
                                  Orlop__ImagePullAnswer *m) {
    static const Orlop__ImagePullLayer__State states[] = {
        [IMAGE_LAYER_WAITING] = ORLOP__IMAGE_PULL_LAYER__STATE__WAITING,
        [IMAGE_LAYER_LOADING] = ORLOP__IMAGE_PULL_LAYER__STATE__LOADING,
        [IMAGE_LAYER_LOADED] = ORLOP__IMAGE_PULL_LAYER__STATE__LOADED,
        [IMAGE_LAYER_UNPACKING] = ORLOP__IMAGE_PULL_LAYER__STATE__UNPACKING,
        [IMAGE_LAYER_DONE] = ORLOP__IMAGE_PULL_LAYER__STATE__DONE,
        [IMAGE_LAYER_WAS_HERE] = ORLOP__IMAGE_PULL_LAYER__STATE__WAS_HERE,
    };
    memcpy(buf->text, l->id, sizeof l->id);
    orlop__image_pull_layer__init(&buf->layer);
    buf->layer.id = buf->text;
    buf->layer.state = states[l->state];
    buf->layer.bytes = l->bytes;
    buf->layer.total = l->total;
    m->what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_LAYER;
    m->layer = &buf->layer;
}

static bool encode_digest_or_wait_message(struct pull *p, struct pull_text *buf,
                                          Orlop__ImagePullAnswer *m) {
    bool digest = p->digest_fresh;
    if (!digest && !p->waiting_fresh) return false;
    (void) snprintf(buf->text, sizeof buf->text, "%s", digest ? p->digest : p->waiting);
    if (digest) {
        m->what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_DIGEST;
        m->digest = buf->text;
        p->digest_fresh = false;
    } else {
        if (str_eq(buf->text, " ")) *buf->text = 0;
        m->what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_WAITING;
        m->waiting = buf->text;
        p->waiting_fresh = false;
    }
    return true;
}

bool pull_next_progress_message(struct pull *p, Orlop__ImagePullAnswer *m, struct pull_text *buf) {
    orlop__image_pull_answer__init(m);
    uv_mutex_lock(&p->mutex);
    bool found = encode_digest_or_wait_message(p, buf, m);
    for (size_t i = 0; !found && i < p->n; i++) {
        if (!p->layers[i].fresh) continue;
        p->layers[i].fresh = false;
        encode_layer_progress(&p->layers[i], buf, m);
        found = true;
    }
    uv_mutex_unlock(&p->mutex);
    return found;
}

void pull_requeue_progress_message(struct pull *p, const Orlop__ImagePullAnswer *m) {
    uv_mutex_lock(&p->mutex);
    p->digest_fresh |= m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_DIGEST;
    p->waiting_fresh |= m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_WAITING;
    struct layer *l = m->what_case == ORLOP__IMAGE_PULL_ANSWER__WHAT_LAYER
                          ? find_or_add_layer(p, m->layer->id)
                          : NULL;
    if (l) l->fresh = true;
    uv_mutex_unlock(&p->mutex);
}

bool pull_was_up_to_date(struct pull *p) {
    uv_mutex_lock(&p->mutex);
    bool here = !p->downloaded && !p->name_moved;
    uv_mutex_unlock(&p->mutex);
    return here;
}

void pull_progress(struct pull *p, uint64_t *ret_bytes, uint64_t *ret_total) {
    *ret_bytes = *ret_total = 0;
    uv_mutex_lock(&p->mutex);
    for (size_t i = 0; i < p->n; i++) {
        const struct layer *l = &p->layers[i];
        *ret_bytes += l->state == IMAGE_LAYER_WAS_HERE ? l->total : l->bytes;
        *ret_total += l->total;
    }
    uv_mutex_unlock(&p->mutex);
}
