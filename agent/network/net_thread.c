// SPDX-License-Identifier: Apache-2.0
#include "agent/network/net_thread.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "runtime/linux/work_thread.h"

struct net_thread {
    struct core *core;
    struct net *net;
    struct work_thread *thread;
    struct list waiting;
    struct net_thread_job *running; /* while set, the thread owns it and the next three fields */
    struct net_thread_news news;
    int wait_ms; /* the network library's next timeout; -1: none */
    struct net_thread_job dispatch;
    bool dispatching, closing;
    net_thread_news_cb *heard;
    void *ctx;
    struct timer step;
    uv_poll_t polls[NET_FDS_MAX];
    int n_polls, open_handles;
};

static void run_current_job(void *ctx) {
    struct net_thread *k = ctx;
    k->running->run(k->running, k->net);
    k->wait_ms = net_timeout_ms(k->net, clock_mono_ms());
}

static void start_next_job(struct net_thread *k) {
    if (k->running || list_empty(&k->waiting)) return;
    k->running = list_entry(k->waiting.next, struct net_thread_job, node);
    list_del(&k->running->node);
    work_thread_run(k->thread);
}

/* ---- the network library's own events ---- */

static void dispatch(struct net_thread_job *, struct net *n) {
    net_dispatch(n);
}

static void queue_event_dispatch(struct net_thread *k) {
    if (k->dispatching || k->closing) return;
    k->dispatching = true;
    for (int i = 0; i < k->n_polls; i++)
        uv_poll_stop(&k->polls[i]); /* they stay readable until the dispatch has run */
    net_thread_queue(k, &k->dispatch);
}

static void on_readable(uv_poll_t *h, int, int) {
    queue_event_dispatch(h->data);
}

static void resume_polling(struct net_thread *k) {
    for (int i = 0; i < k->n_polls; i++) uv_poll_start(&k->polls[i], UV_READABLE, on_readable);
}

static void on_dispatch_done(struct net_thread_job *j) {
    struct net_thread *k = container_of(j, struct net_thread, dispatch);
    k->dispatching = false;
    if (!k->closing) resume_polling(k);
}

static void on_dispatch_timer(void *ctx) {
    queue_event_dispatch(ctx);
}

static void arm_dispatch_timer(struct net_thread *k) {
    if (k->wait_ms < 0)
        timer_stop(&k->step);
    else
        timer_start(&k->step, k->core->loop, k->wait_ms, on_dispatch_timer, k);
}

/* ---- jobs ---- */

static void on_job_finished(void *ctx) {
    struct net_thread *k = ctx;
    struct net_thread_job *j = k->running;
    const struct net_thread_news news = k->news;
    k->running = NULL;
    k->news.events = 0;
    k->core->jobs--;
    if (!k->closing) arm_dispatch_timer(k);
    start_next_job(k);
    j->after(j);
    if (news.events && k->heard) k->heard(k->ctx, &news);
}

void net_thread_queue(struct net_thread *k, struct net_thread_job *j) {
    k->core->jobs++;
    list_add_tail(&k->waiting, &j->node);
    start_next_job(k);
}

void net_thread_add_pending_event(struct net_thread *k, enum net_thread_event what) {
    k->news.events |= what;
}

/* A job dispatches at most once. */
void net_thread_report_lost_links(struct net_thread *k, const struct net_lost_links *lost) {
    k->news.events |= NET_THREAD_LINKS;
    k->news.lost = *lost;
}

int net_thread_new(struct core *core, struct net *net, net_thread_news_cb *heard, void *ctx,
                   struct net_thread **ret) {
    struct net_thread *k = mem_zalloc(sizeof *k);
    if (!k) return -ENOMEM;
    *k = (struct net_thread){.core = core,
                             .net = net,
                             .wait_ms = -1,
                             .dispatch = {.run = dispatch, .after = on_dispatch_done},
                             .heard = heard,
                             .ctx = ctx};
    list_init(&k->waiting);
    int r = work_thread_new(core->loop, run_current_job, on_job_finished, k, &k->thread);
    if (r < 0) {
        mem_free(k);
        return r;
    }
    int fds[NET_FDS_MAX], n = net_fds(net, fds);
    for (int i = 0; i < n; i++) {
        r = uv_poll_init(core->loop, &k->polls[i], fds[i]);
        if (r < 0) return r; /* fatal, so nothing is cleaned up */
        k->polls[i].data = k;
        k->n_polls++;
    }
    resume_polling(k);
    *ret = k;
    return 0;
}

static void on_closed(uv_handle_t *h) {
    struct net_thread *k = h->data;
    if (--k->open_handles == 0) mem_free(k);
}

void net_thread_close(struct net_thread *k) {
    if (!k || k->closing) return;
    ensure(!k->running);
    k->closing = true;
    work_thread_close(k->thread);
    k->open_handles = k->n_polls;
    for (int i = 0; i < k->n_polls; i++) uv_close((uv_handle_t *) &k->polls[i], on_closed);
    timer_stop(&k->step);
    if (!k->n_polls) mem_free(k);
}
