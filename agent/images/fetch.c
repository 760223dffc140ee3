// SPDX-License-Identifier: Apache-2.0
/* Fetches a missing image once for all tasks that need it: from another node if possible, otherwise from its
 * registry. A failure is reported once, and the next request retries. */
#include <errno.h>
#include <stdio.h>

#include "agent/images/pull.h"
#include "bus.pb-c.h"
#include "proto/base/image_name.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"

enum { PROGRESS_STEP = 10 }; /* percent; coarse, because each change is sent to the scheduler */

struct fetch {
    struct agent_images *owner;
    char *key;
    char digest[IMAGE_DIGEST_MAX];
    bool from_registry;
    struct pull *pull; /* NULL if fetching from a node, or finished */
    bool over;         /* failed; the next request gets the error */
    int64_t over_ms;
    int result;
    struct err err;
};

static void fetch_free(struct fetch *f) {
    if (f) mem_free(f->key);
    mem_free(f);
}

static void remove_fetch(struct fetch *f) {
    (void) map_del(&f->owner->fetches, f->key);
    fetch_free(f);
}

static void on_fetch_done(void *ctx, int result, const struct err *err) {
    struct fetch *f = ctx;
    if (result >= 0) {
        log_info("image.fetched", "image=%s", f->digest);
        remove_fetch(f);
        return;
    }
    log_warn("image.fetch", "image=%s err=\"%s\"", f->digest, err->text);
    f->over = true;
    f->over_ms = (int64_t) uv_now(f->owner->loop);
    f->result = result;
    f->err = *err;
}

static void on_pulled(void *ctx, int result, const struct err *err, const struct image_info *,
                      bool) {
    struct fetch *f = ctx;
    f->pull = NULL;
    on_fetch_done(f, result, err);
}

static const Orlop__RegistryLogin *find_registry_login(const struct agent_images_wanted *w) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(w->name, &full, hex, NULL) < 0) return NULL;
    for (size_t i = 0; i < w->n_logins; i++) {
        const char *registry = w->logins[i]->registry;
        if (str_starts(full, registry) && full[strlen(registry)] == '/') return w->logins[i];
    }
    return NULL;
}

/* The key includes the tenant, registry and user, because one requester's registry errors or stalls
 * must not affect another. Returns NULL if out of memory. */
static char *fetch_dedup_key(const struct agent_images_wanted *w) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    const Orlop__RegistryLogin *l = find_registry_login(w);
    const char *app = w->app ? w->app : "";
    int registry = image_name_parse(w->name, &full, hex, NULL) < 0 ? 0 : (int) strcspn(full, "/");
    return mem_printf("%s %.*s %s %s", tenant_of(app).name, registry, full ? full : "",
                      l ? l->user : "", w->digest);
}

static int begin_pull(struct fetch *f, const struct agent_images_wanted *w, struct err *err) {
    static const struct pull_ops ops = {.over = on_pulled};
    const struct pull_order o = {.name = w->name,
                                 .digest = w->digest,
                                 .login = find_registry_login(w),
                                 .owner = w->app,
                                 .image_bytes = w->image_bytes};
    f->from_registry = true;
    f->over = false;
    return pull_start(f->owner, &o, &ops, f, &f->pull, err);
}

static int start_fetch(struct agent_images *a, struct bus_conn *c,
                       const struct agent_images_wanted *w, const char *key, struct err *err) {
    struct fetch *f = mem_zalloc(sizeof *f);
    if (f) f->key = mem_strdup(key);
    if (!f || !f->key || map_set(&a->fetches, key, f) < 0) {
        fetch_free(f);
        return err_set(err, -ENOMEM, "cannot fetch image %s", w->digest);
    }
    f->owner = a;
    snprintf(f->digest, sizeof f->digest, "%s", w->digest);
    int r = w->machines ? agent_images__fetch(a, c, f->digest, w, on_fetch_done, f, err)
                        : begin_pull(f, w, err);
    if (r < 0) remove_fetch(f);
    return r;
}

static void explain_forbidden_pull(struct err *why) {
    err_say(why, -ENODATA, "no available node has it, and its `pull_policy` is `never`");
}

static void describe_progress(const struct fetch *f, struct err *why) {
    uint64_t bytes = 0, total = 0, percent = 0;
    if (f->pull) pull_progress(f->pull, &bytes, &total);
    if (total >= 100) percent = bytes / (total / 100) / PROGRESS_STEP * PROGRESS_STEP;
    if (!f->from_registry)
        err_say(why, -EAGAIN, "fetching the image from another node");
    else if (f->pull && pull_is_waiting(f->pull))
        err_say(why, -EAGAIN, PULL_WAITING_TEXT);
    else if (total < 100)
        err_say(why, -EAGAIN, "looking up the image in its registry");
    else
        err_say(why, -EAGAIN, "pulling the image: %llu%% of %llu MB", (unsigned long long) percent,
                (unsigned long long) total / 1000000 + 1);
}

/* Returns true if a retry or another source may still provide the image. */
static bool fall_back_or_report_failure(struct fetch *f, const struct agent_images_wanted *w,
                                        struct err *why) {
    const bool no_node_has_it = !f->from_registry && f->result == -ENOENT;
    if (no_node_has_it && w->never_pull) {
        explain_forbidden_pull(why);
        remove_fetch(f);
        return false;
    }
    if (no_node_has_it) {
        if (begin_pull(f, w, why) == 0)
            describe_progress(f, why);
        else
            remove_fetch(f); /* the next request starts over */
        return true;
    }
    /* A pull has done its own retries, so it is repeated only if it was preempted.
     * ENODATA: no node has the image, and it belongs to no registry. */
    bool retry =
        f->from_registry ? f->result == -EAGAIN : f->result != -EDQUOT && f->result != -ENODATA;
    *why = f->err;
    remove_fetch(f);
    return retry;
}

/* A waiting task polls, so an old failure that was never collected belongs to a removed task. */
static void forget_old_failures(struct agent_images *a) {
    map_each (struct fetch, f, &a->fetches)
        if (f->over && (int64_t) uv_now(a->loop) - f->over_ms >= a->failure_ms) remove_fetch(f);
}

bool agent_images_start_or_poll_fetch(struct agent_images *a, struct bus_conn *c,
                                      const struct agent_images_wanted *w, struct err *why) {
    auto_free char *key = fetch_dedup_key(w);
    if (!key) {
        err_set(why, -ENOMEM, "cannot fetch image %s", w->digest);
        return true;
    }
    forget_old_failures(a);
    struct fetch *f = map_get(&a->fetches, key);
    if (f && f->over) return fall_back_or_report_failure(f, w, why);
    if (!f && !w->machines && w->never_pull) {
        explain_forbidden_pull(why);
        return false;
    }
    if (!f && w->machines && !c) {
        err_say(why, -EAGAIN, "waiting for a scheduler to locate the image on another node");
        return true;
    }
    if (!f && start_fetch(a, c, w, key, why) < 0) return true; /* the next request retries */
    describe_progress(map_get(&a->fetches, key), why);
    return true;
}

void agent_images__stop_fetches(struct agent_images *a) {
    void *f;
    for (size_t i = 0; map_next(&a->fetches, &i, NULL, &f);)
        if (((struct fetch *) f)->pull) pull_stop(((struct fetch *) f)->pull);
}

void agent_images__free_fetches(struct agent_images *a) {
    void *f;
    for (size_t i = 0; map_next(&a->fetches, &i, NULL, &f);) fetch_free(f);
    map_fini(&a->fetches);
}
