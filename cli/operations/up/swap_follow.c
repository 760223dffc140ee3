// SPDX-License-Identifier: Apache-2.0
#include "swap_follow.h"

#include <errno.h>
#include <stdio.h>

#include "app_changes.h"
#include "cli/core/duration.h"
#include "cli/output/render.h"
#include "deploy.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

enum { SWAP_ASK_FIRST_MS = 20, SWAP_ASK_MS = 250, SWAP_QUIET_MS = 2000 };

struct swap_watch {
    struct client *client;
    const char *app;
    struct wait wait;
    int64_t since_ms;
    uint64_t id;
    Orlop__Swap__Phase phase;
    char waiting[ERR_TEXT_MAX]; /* the reason that was printed last */
};

static void print_swap_message(const struct swap_watch *w, const char *text) {
    render_message("%s: %s", w->app, text);
}

static void print_swap_progress(struct swap_watch *w, const Orlop__SwapStatusAnswer *now) {
    static char phases[][40] = {[ORLOP__SWAP__PHASE__STAGING] = "preparing the files",
                                [ORLOP__SWAP__PHASE__STOPPING] = "stopping",
                                [ORLOP__SWAP__PHASE__SWAPPING] = "swapping the files"};
    const Orlop__Swap *m = now->swap;
    for (size_t i = 0; !w->id && i < m->n_notes; i++) print_swap_message(w, m->notes[i]);
    w->id = m->id;
    if (m->phase != w->phase) {
        if ((size_t) m->phase < array_len(phases)) print_swap_message(w, phases[m->phase]);
        w->phase = m->phase;
        w->since_ms = clock_mono_ms();
    }
    if (!*now->waiting || clock_mono_ms() < w->since_ms + SWAP_QUIET_MS ||
        str_eq(w->waiting, now->waiting))
        return;
    snprintf(w->waiting, sizeof w->waiting, "%s", now->waiting);
    print_swap_message(w, now->waiting);
}

/* *RET is allocated in A. */
static int wait_for_data_replacement(struct swap_watch *w, struct arena *a,
                                     const Orlop__Swap **ret) {
    Orlop__SwapStatusRequest q = ORLOP__SWAP_STATUS_REQUEST__INIT;
    struct err err = {0};
    const Orlop__SwapStatusAnswer *now;
    int r = 0;
    q.app = w->app;
    for (unsigned ms = SWAP_ASK_FIRST_MS; r == 0;
         ms += ms < SWAP_ASK_MS ? SWAP_ASK_FIRST_MS / 2 : 0) {
        arena_fini(a);
        arena_init(a, CLIENT_ARENA_MAX);
        r = client_try(w->client, ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, &q, a, &now, &err);
        if (r < 0) break;
        if (!now->swap || (w->id && now->swap->id != w->id))
            return cli_fail(EXIT_DEPLOYMENT, "another operation on app %s has replaced this one",
                            w->app);
        print_swap_progress(w, now);
        *ret = now->swap;
        if (now->swap->phase >= ORLOP__SWAP__PHASE__STARTING) return 0;
        bool blocked = !str_empty(now->blocker);
        if (wait_check(&w->wait, blocked, clock_mono_ms()) != WAIT_CONTINUE) {
            if (blocked) render_message("orlop: app %s is blocked: %s", w->app, now->blocker);
            return cli_fail(EXIT_DEPLOYMENT,
                            "no longer waiting; the operation continues: see 'orlop why %s'",
                            w->app);
        }
        r = client_wait(w->client, ms);
    }
    return r == -EINTR ? cli_fail(EXIT_INTERRUPTED, "no longer waiting; the operation continues")
                       : cli_fail(cli_exit_of(r), "%s", err.text);
}

/* 0: no limit. */
static uint32_t seconds_left(const struct swap_watch *w) {
    if (!w->wait.timeout_at_ms) return 0;
    int64_t left_ms = w->wait.timeout_at_ms - clock_mono_ms();
    return left_ms > 0 ? (uint32_t) (left_ms / 1000) + 1 : 1;
}

static int await_services(const struct swap_watch *w, const Orlop__Swap *m) {
    bool is_move = m->kind == ORLOP__SWAP__KIND__MOVE, of_all = !m->n_only;
    int r = deploy_follow(
        w->client,
        &(struct deploy){.app = w->app,
                         .only = is_move  ? m->only
                                 : of_all ? NULL
                                          : m->services,
                         .n_only = is_move  ? m->n_only
                                   : of_all ? 0
                                            : m->n_services,
                         .timeout_s = seconds_left(w),
                         .starts = true,
                         .may_stay_stopped = {.v = m->left_stopped, .n = m->n_left_stopped}});
    if (r == EXIT_DEPLOYMENT && !m->back && !m->failover && m->kind != ORLOP__SWAP__KIND__CLONE)
        fprintf(stderr,
                "%s: its previous files are kept until it runs; 'orlop restore %s --undo' "
                "brings them back and discards all writes since\n",
                w->app, w->app);
    return r;
}

/* The swap does not stop the services that only share a restored secret or config. They get a rolling update. */
static int await_affected_services(const struct swap_watch *w, const Orlop__Swap *m,
                                   const Orlop__App *before, struct arena *a) {
    const struct strv restored = {.v = m->services, .n = m->n_services};
    auto_strv struct strv affected = {0};
    const Orlop__App *after;
    int r = app_changes_fetch_revision(w->client, w->app, 0, a, &after);
    app_changes_list_affected_services(before, after, &restored, &affected);
    if (!r && m->n_only)
        r = app_changes_list_pending_services(w->client, w->app, &restored, &affected);
    if (r || !affected.n) return r;
    print_swap_message(w,
                       "the data is restored; updating the services that share a secret or config");
    return deploy_follow(w->client, &(struct deploy){.app = w->app,
                                                     .only = affected.v,
                                                     .n_only = affected.n,
                                                     .timeout_s = seconds_left(w),
                                                     .updates = true});
}

static void report_memory_resume(const struct swap_watch *w, struct arena *a) {
    Orlop__SwapStatusRequest q = ORLOP__SWAP_STATUS_REQUEST__INIT;
    struct err err = {0};
    const Orlop__SwapStatusAnswer *now;
    q.app = w->app;
    if (client_try(w->client, ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, &q, a, &now, &err) < 0) {
        render_message("%s: cannot tell whether containers resumed from saved memory: %s", w->app,
                       err.text);
        return;
    }
    for (size_t i = 0; now->swap && now->swap->id == w->id && i < now->n_memories; i++)
        print_swap_message(w, now->memories[i]);
}

static void report_failover(const char *app, const Orlop__Swap *m) {
    const Orlop__Failover *f = m->failover;
    char from[DURATION_STAMP_MAX], to[DURATION_STAMP_MAX];
    duration_stamp(f->copy_unix_ms * 1000000, from);
    duration_stamp((f->copy_unix_ms + (int64_t) f->loss_ms + 999) * 1000000, to);
    auto_free char *loss =
        need(m->kind == ORLOP__SWAP__KIND__MOVE ? mem_strdup("no writes were lost")
             : f->loss_known ? mem_printf("writes from %.19sZ to %.19sZ may be lost", from, to)
                             : mem_printf("writes since %.19sZ may be lost", from));
    render_message("%s: failover of %s from %s to %s: %s", app, f->service,
                   *f->from ? f->from : "a lost disk", f->to, loss);
}

int swap_fetch_latest(struct client *c, const char *app, struct arena *a, const Orlop__Swap **ret) {
    Orlop__SwapStatusRequest q = ORLOP__SWAP_STATUS_REQUEST__INIT;
    Orlop__SwapStatusAnswer *response;
    q.app = app;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SWAP_STATUS, &q, a, &response);
    if (!r) *ret = response->swap;
    return r;
}

int swap_follow(struct client *c, const char *app, uint32_t timeout_s) {
    return swap_follow_restore(c, app, NULL, false, timeout_s);
}

int swap_follow_restore(struct client *c, const char *app, const Orlop__App *before, bool undoes,
                        uint32_t timeout_s) {
    struct swap_watch w = {.client = c, .app = app, .wait = wait_start(timeout_s, clock_mono_ms())};
    const Orlop__Swap *m = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    client_catch_interrupt(c);
    int r = wait_for_data_replacement(&w, &a, &m);
    bool failed = !r && (m->back || m->phase == ORLOP__SWAP__PHASE__FAILED);
    if (failed) render_printable(m->text);
    if (failed && !undoes)
        r = cli_fail(EXIT_FAILED, "app %s %s: %s%s", app,
                     m->failover                           ? "did not fail over"
                     : m->kind == ORLOP__SWAP__KIND__CLONE ? "was not created"
                     : m->kind == ORLOP__SWAP__KIND__MOVE  ? "was not moved"
                                                           : "keeps its previous files",
                     m->text,
                     m->failover && m->kind == ORLOP__SWAP__KIND__MOVE
                         ? "; `orlop failover --force` can use the standby copy instead"
                         : "");
    if (failed && undoes) fprintf(stderr, "%s: undone; its previous files are restored\n", app);
    if (!r && !failed && m->failover) report_failover(app, m);
    if (!r && m->phase == ORLOP__SWAP__PHASE__STARTING && m->n_services) r = await_services(&w, m);
    if (!r && before) r = await_affected_services(&w, m, before, &a);
    if (m && m->kind == ORLOP__SWAP__KIND__ROLLBACK && !failed && (!r || r == EXIT_DEPLOYMENT))
        report_memory_resume(&w, &a);
    return r;
}
