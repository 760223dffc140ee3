// SPDX-License-Identifier: Apache-2.0
/* Opens and closes the store, and polls C-Raft once per loop iteration. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "conf.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "store_internal.h"

void store__fail(const char *why) {
    log_error("log.write", "error=\"%s\" next=\"exit, and reload the log at the next start\"", why);
    _exit(EXIT_FAILURE);
}

/* Behind the first entries written here, when the log has its room. */
static void reserve(struct store *s) {
    s->reserved = true;
    datadir_reserve(s->dirfd);
}

static int append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry *entries,
                  unsigned n, raft_io_append_cb cb) {
    struct store *s = container_of(io, struct store, io);
    if (conf_record_entries(&s->confs, s->disk.next, entries, n) < 0)
        store__fail("cannot record the Raft configuration");
    store__record_removal(s, s->disk.next, entries, n);
    return raftio_append(&s->disk, req, entries, n, cb);
}

static int put_snapshot(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb) {
    struct store *s = container_of(io, struct store, io);
    if (trailing == 0 && conf_reset_from_snapshot(&s->confs, snapshot) < 0)
        store__fail("cannot record the Raft configuration");
    conf_forget_before(&s->confs, snapshot->index);
    struct raft_snapshot right = *snapshot;
    ensure(s->confs.n);
    right.configuration = s->confs.v[0].conf;
    right.configuration_index = s->confs.v[0].index;
    return raftio_put(&s->disk, trailing, req, &right, cb);
}

static unsigned snapshot_entries(void) {
    const char *test = getenv("ORLOP_TEST_SNAPSHOT_ENTRIES"); /* tests kill us while we take one */
    uint32_t n;
    return test && str_to_u32(test, STORE_SNAPSHOT_ENTRIES, &n) == 0 && n ? n
                                                                          : STORE_SNAPSHOT_ENTRIES;
}

/* A start reads and applies the whole log, and a tenant's small entry can take long. */
static bool must_hurry(const struct store *s) {
    return s->snapshot_requested || s->disk.is_long ||
           s->replay_ns >= (int64_t) STORE_REPLAY_MS * 1000000;
}

static void pace_snapshots(struct store *s) {
    s->hurry = must_hurry(s);
    raft_set_snapshot_threshold(&s->raft, s->hurry ? 1 : snapshot_entries());
}

void store_request_snapshot(struct store *s) {
    s->snapshot_requested = true;
    pace_snapshots(s);
}

static void on_watch(uv_check_t *h) {
    struct store *s = container_of(h, struct store, watch);
    if (!s->closing) libraft_run_completions(&s->raft);
    if (s->closing) return;
    if (raft_state(&s->raft) == RAFT_UNAVAILABLE) store__fail(raft_errmsg(&s->raft));
    store__record_log_not_empty(s);
    if (s->hurry != must_hurry(s)) pace_snapshots(s);
    store__run_deferred_work(s);
    if (!s->reserved && raft_last_applied(&s->raft) > s->start_idx) reserve(s);
    store__next_batch(s);
    bool leading = store__may_lead(s);
    if (leading == s->leading) return;
    s->leading = leading;
    if (!leading) {
        store__abort_proposals(s, &s->flight);
        store__abort_proposals(s, &s->queue);
        store__on_leadership_lost(s);
    }
    s->ops->leading(s->ctx, leading, s->raft.current_term);
}

static int raft_err(struct store *s, int r, const char *dir, const char *what, struct err *err) {
    int code = r == RAFT_CORRUPT ? -EBADMSG : r == RAFT_NOMEM ? -ENOMEM : -EIO;
    const char *detail = raft_errmsg(&s->raft);
    return err_say(err, code, "the log in %s: %s: %s%s%s", dir, what, raft_strerror(r),
                   detail && *detail ? ": " : "", detail ? detail : "");
}

static int start(struct store *s, const char *dir, struct err *err) {
    store__set_raft_timeouts(s);
    raft_set_pre_vote(&s->raft, true);
    pace_snapshots(s);
    /* Not 0: so a snapshot says that the log behind it is void. */
    raft_set_snapshot_trailing(&s->raft, snapshot_entries() / 8 + 1);
    int r = raft_start(&s->raft);
    return r != 0 ? raft_err(s, r, dir, "start", err) : 0;
}

static void on_handle_closed(uv_handle_t *h) {
    struct store *s = h->data;
    if (--s->open_handles > 0) return;
    conf_history_fini(&s->confs);
    term_close(&s->term);
    fd_close(&s->dirfd);
    void (*done)(void *) = s->done;
    void *ctx = s->done_ctx;
    mem_free(s);
    if (done) done(ctx);
}

static void close_handles(struct store *s) {
    s->open_handles = 2;
    s->pump.data = s->watch.data = s;
    timer_stop(&s->tick);
    uv_close((uv_handle_t *) &s->pump, on_handle_closed);
    uv_close((uv_handle_t *) &s->watch, on_handle_closed);
}

static void on_raft_closed(struct raft *raft) {
    struct store *s = raft->data;
    store__abort_proposals(s, &s->flight);
    close_handles(s);
}

static void on_disk_closed(void *ctx) {
    struct store *s = ctx;
    s->on_io_closed(&s->io);
}

static void on_last_turn(uv_idle_t *h) {
    struct store *s = container_of(h, struct store, pump);
    uv_idle_stop(h);
    raftio_close(&s->disk, on_disk_closed, s);
}

/* A turn later: C-Raft may have called who closes it, and goes on behind that. */
static void close_io(struct raft_io *io, raft_io_close_cb cb) {
    struct store *s = container_of(io, struct store, io);
    s->on_io_closed = cb;
    store__close_members(s); /* what it sends refers to its log */
    uv_idle_stop(&s->pump);
    uv_idle_start(&s->pump, on_last_turn);
}

void store_close(struct store *s, void (*done)(void *ctx), void *ctx) {
    ensure(!s->closing);
    s->closing = true;
    s->done = done;
    s->done_ctx = ctx;
    store__abort_proposals(s, &s->queue);
    raft_close(&s->raft, on_raft_closed);
}

static int init_io(struct raft_io *io, raft_id id, const char *address) {
    (void) io;
    (void) id;
    (void) address;
    return 0;
}

/* The only voter leads again in the term that it finds. Learners may have entries of that term which its own disk
 * never got, and would take the ones that it writes in their place for the same. */
static bool leads_learners(const struct store *s) {
    const struct conf_change *last = conf_at(&s->confs, UINT64_MAX);
    for (unsigned i = 0; last && i < last->conf.n; i++)
        if ((last->conf.servers[i].role == RAFT_VOTER) != (last->conf.servers[i].id == s->id))
            return false;
    return last && last->conf.n > 1;
}

static int load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                raft_index *start, struct raft_entry **entries, size_t *n) {
    struct store *s = container_of(io, struct store, io);
    int r = raftio_load(&s->disk, snapshot, start, entries, n);
    if (r != 0) return r;
    size_t old = *snapshot ? (size_t) ((*snapshot)->index + 1 - *start) : 0;
    r = *snapshot ? conf_reset_from_snapshot(&s->confs, *snapshot) : 0;
    if (r == 0 && *n > old)
        r = conf_record_entries(&s->confs, *start + old, *entries + old, *n - old);
    if (r < 0) store__fail("cannot record the Raft configuration");
    if (*n > old) store__record_removal(s, *start + old, *entries + old, *n - old);
    if (leads_learners(s)) (void) store__set_term(io, s->term.now.term + 1);
    *term = s->term.now.term;
    *vote = s->term.now.vote;
    return 0;
}

static raft_time now(struct raft_io *io) {
    return uv_now(container_of(io, struct store, io)->loop);
}

static void init_raft_io(struct store *s) {
    s->io = (struct raft_io){.version = 1,
                             .impl = &s->disk,
                             .init = init_io,
                             .close = close_io,
                             .load = load,
                             .set_term = store__set_term,
                             .set_vote = store__set_vote,
                             .append = append,
                             .truncate = raftio_truncate,
                             .snapshot_put = put_snapshot,
                             .snapshot_get = raftio_get_snapshot,
                             .time = now};
    store__init_proposals(s);
    store__init_members(s);
}

static void init_handles(struct store *s) {
    uv_idle_init(s->loop, &s->pump);
    uv_check_init(s->loop, &s->watch);
    uv_check_start(&s->watch, on_watch);
    uv_unref((uv_handle_t *) &s->watch);
}

int store_open(uv_loop_t *loop, const char *dir, const struct store_ops *ops, void *ctx,
               struct store **ret, struct err *err) {
    bool fresh;
    auto_fd int dirfd = datadir_open(dir, &fresh, err);
    if (dirfd < 0) return dirfd;
    if (datadir_is_full(dirfd, STORE_RESERVE_BYTES)) datadir_release(dirfd);
    struct datadir_member member;
    int r = datadir_member(dirfd, &member, err);
    if (r < 0) return r;
    struct store *s = mem_zalloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "cannot open the Raft log");
    *s = (struct store){.loop = loop,
                        .ops = ops,
                        .ctx = ctx,
                        .dirfd = dirfd,
                        .id = member.id,
                        .no_entry = member.no_entry,
                        .fresh = fresh && member.no_entry,
                        .term = TERM_CLOSED};
    init_raft_io(s);
    r = store__open_files(s, dir, fresh, err);
    if (r == 0 && (r = raft_init(&s->raft, &s->io, &s->fsm, s->id, conf_address(s->id).text)) != 0)
        r = raft_err(s, r, dir, "init", err);
    if (r < 0) {
        term_close(&s->term);
        raftio_close_now(&s->disk);
        mem_free(s);
        return r;
    }
    (void) steal_fd(&dirfd);
    libraft_configure(&s->raft);
    s->raft.data = s;
    init_handles(s);
    r = start(s, dir, err);
    if (r < 0) {
        store_close(s, NULL, NULL); /* the caller runs its loop to the end, or exits */
        return r;
    }
    s->start_idx = raft_last_index(&s->raft);
    s->start_applied_idx = raft_last_applied(&s->raft);
    store__wake(s); /* who is alone leads already, and has no other event to say so */
    *ret = s;
    return 0;
}

bool store_is_leader(const struct store *s) {
    return s->leading;
}

uint64_t store_last_applied(const struct store *s) {
    return raft_last_applied((struct raft *) (uintptr_t) &s->raft);
}
