// SPDX-License-Identifier: Apache-2.0
/* Loads or creates the store's files: log, term, vote and member ID. */
#include <errno.h>
#include <string.h>

#include "conf.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "scheduler/raft/legacy/convert.h"
#include "store_internal.h"

static void release_reserve(struct store *s) {
    datadir_release(s->dirfd);
    s->reserved = false;
}

/* A member that cannot store its term or vote must stop, so on a full disk this uses the space
 * reserved for startup. */
static int save_term(struct store *s, const struct term *t) {
    struct err err = {0};
    int r = term_save(&s->term, t, &err);
    if (r == -ENOSPC) {
        release_reserve(s);
        r = term_save(&s->term, t, &err);
    }
    if (r < 0) store__fail(err.text);
    return 0;
}

/* A joining member's first write is the term that it receives. Its directory is marked as
 * initialized then. */
int store__set_term(struct raft_io *io, raft_term term) {
    struct store *s = container_of(io, struct store, io);
    struct err err = {0};
    int r = save_term(s, &(struct term){.term = term});
    if (r == 0 && s->fresh && datadir_ready(s->dirfd, &err) < 0) store__fail(err.text);
    s->fresh = false;
    return r;
}

int store__set_vote(struct raft_io *io, raft_id id) {
    struct store *s = container_of(io, struct store, io);
    return save_term(s, &(struct term){.term = s->term.now.term, .vote = id});
}

/* Records that the log has entries, so that a later start rejects an empty log. */
void store__record_log_not_empty(struct store *s) {
    if (!s->no_entry || !s->disk.written_term) return;
    struct err err = {0};
    if (datadir_set_member(s->dirfd, &(struct datadir_member){s->id, false}, &err) < 0)
        store__fail(err.text);
    s->no_entry = false;
}

/* --- opening the log ------------------------------------------------------------------------- */

/* Appends a configuration entry that makes this scheduler the only member. */
static int append_single_member_config(struct store *s, struct strv *said, struct err *err) {
    struct raftlog log;
    struct raftlog_found found;
    struct raft_configuration conf;
    struct raft_entry e = {.type = RAFT_CHANGE};
    /* Start a new term. A single member leads in the stored term without an election, and that term
     * may have had another leader. */
    int r = term_save(&s->term, &(struct term){.term = s->term.now.term + 1}, err);
    if (r == 0) r = raftlog_open(&log, s->dirfd, &found, said, err);
    if (r < 0) return r;
    e.term = s->term.now.term;
    raft_configuration_init(&conf);
    if (conf_add(&conf, s->id, RAFT_VOTER) != 0 || raft_configuration_encode(&conf, &e.buf) != 0)
        r = err_set(err, -ENOMEM,
                    "cannot recover the Raft log with this scheduler as the only member");
    if (r == 0) r = raftlog_add(&log, log.next, &e, 1, err);
    if (r == 0) r = raftlog_sync(&log, err);
    raft_configuration_close(&conf);
    raft_free(e.buf.base);
    raftlog_found_fini(&found);
    raftlog_close(&log);
    return r;
}

static int create_empty_log_and_term(int dirfd, struct err *err) {
    struct buf none;
    buf_init(&none, STORELOG_RECORD_MAX);
    int r = term_make(dirfd, &(struct term){0}, err);
    if (r == 0) r = raftlog_create_file(dirfd, &none, err);
    buf_fini(&none);
    return r;
}

/* Rejects a state in which this member could vote twice, or overwrite entries. */
static int check_loaded_log(const struct store *s, struct err *err) {
    uint64_t last = s->disk.written_term;
    if (!last && !s->no_entry)
        return err_say(err, -EBADMSG,
                       "it was in use but is empty now; restore the directory from a backup");
    if (last > s->term.now.term)
        return err_say(err, -EBADMSG,
                       "the Raft term files term-1 and term-2 belong to another log: they record "
                       "an older election term than this log's last entry");
    return 0;
}

static void on_failed(void *, const struct err *err) {
    store__fail(err->text);
}

int store__open_files(struct store *s, const char *dir, bool fresh, struct err *err) {
    struct strv said = {0}; /* damage and repairs to log */
    bool bootstraps = fresh && !s->no_entry;
    int r = 0;
    s->recovering = !fresh && datadir_is_recovering(s->dirfd);
    if (fresh)
        r = create_empty_log_and_term(s->dirfd, err);
    else if (!raftlog_exists(s->dirfd))
        r = convert_old_log(s->dirfd, s->no_entry, &said, err);
    if (r == 0) r = term_open(&s->term, s->dirfd, &said, err);
    if (r == 0 && (bootstraps || s->recovering)) r = append_single_member_config(s, &said, err);
    if (r == 0 && bootstraps) r = datadir_ready(s->dirfd, err);
    if (r == 0) r = raftio_open(&s->disk, s->loop, s->dirfd, &said, on_failed, s, err);
    if (r == 0) convert_clean(s->dirfd);
    for (size_t i = 0; i < said.n; i++)
        log_warn("log.damage", "dir=\"%s\" what=\"%s\"", dir, said.v[i]);
    strv_fini(&said);
    if (r == 0) r = check_loaded_log(s, err);
    return r < 0 ? err_wrap(err, r, "the log in %s", dir) : 0;
}

int store_request_quorum_recovery(struct store *s, struct err *err) {
    int r = datadir_set_recover(s->dirfd, true, err);
    if (r != -ENOSPC) return r;

    release_reserve(s);
    *err = (struct err){0};
    return datadir_set_recover(s->dirfd, true, err);
}

bool store_is_recovering(const struct store *s) {
    return s->recovering;
}

void store_finish_recovery(struct store *s) {
    struct err err = {0};
    s->recovering = false;
    if (datadir_set_recover(s->dirfd, false, &err) < 0) store__fail(err.text);
}

int store_init_joining_member(const char *dir, uint64_t id, struct err *err) {
    bool fresh;
    auto_fd int dirfd = datadir_open(dir, &fresh, err);
    if (dirfd < 0) return dirfd;
    if (!fresh) return err_say(err, -EEXIST, "%s already contains a Raft log", dir);
    return datadir_set_member(dirfd, &(struct datadir_member){id, true}, err);
}
