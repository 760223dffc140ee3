// SPDX-License-Identifier: Apache-2.0
/* The agent's persistent store in STATE/agent: store ID, boot counter, incarnation, assigned tasks and their final
 * statuses. Changes are staged, synced to a log as one batch, and only then applied to the in-memory tables. Attempt
 * numbers need only survive a process crash, so their file is not synced.
 * Event loop only, except astore_write_run; one write at a time. The store owns all messages. A TaskSpec is
 * immutable and valid until its task is deleted.
 * A batch holds at most ASTORE_BYTES_MAX. The log is compacted once it reaches both 1 MiB and four times its last
 * compacted size. */
#ifndef ORLOP_AGENT_STORE_STORE_H
#define ORLOP_AGENT_STORE_STORE_H

#include "agent/store/entries.h"
#include "agent/store/task_journal.h"
#include "proto/base/err.h"
#include "proto/base/map.h"
#include "proto/base/str.h"
#include "store.pb-c.h"

enum { ASTORE_BYTES_MAX = 64 << 20 };

struct astore;

/* Opens or creates DIR for NODE. A new BOOT_ID increments the boot number, which is synced before this returns.
 * Blocks. -EBADMSG: the log is corrupt. */
must_use int astore_open(const char *dir, const char *boot_id, const char *node,
                         struct astore **ret, struct err *err);
/* From now on, keep blocks allocated past the end of the log, so that a full disk still records stops. */
void astore_preallocate(struct astore *s);
void astore_free(struct astore *s);

const struct astore_info *astore_info(const struct astore *s);
struct astore_task *astore_task(const struct astore *s, const char *id);
/* Tables: const char *key -> struct astore_task * or struct astore_object *, in order of arrival.
 */
const struct map *astore_tasks(const struct astore *s);
const struct task_journal *astore_task_journal(const struct astore *s);
const struct map *astore_networks(const struct astore *s);
const struct map *astore_services(const struct astore *s);
const struct map *astore_peers(const struct astore *s);                  /* key: the node's name */
const struct map *astore_facts(const struct astore *s);                  /* key "app/service" */
const struct map *astore_own_routes(const struct astore *s);             /* of ViewProxy, by host */
const Orlop__SyslogServer *astore_syslog_server(const struct astore *s); /* NULL: none */
const struct strv *astore_volumes_gone(const struct astore *s);          /* volumes to remove */

/* Returns the unapplied changes to the view (changes.h). The caller resets them. */
struct store_changes *astore_changes(struct astore *s);

/* Returns 0 if W can be applied; -ESTALE if it is old or for another store (ignore it); -EAGAIN if a delta was
 * missed (request a full set). */
must_use int astore_check_wanted(const struct astore *s, uint64_t inc, const Orlop__Wanted *w);

/* Stage changes for the next flush. Nothing changes in the tables. A set in parts (Wanted.more) is
 * staged whole, without a flush in between: the later parts as deltas. */
must_use int astore_stage_wanted(struct astore *s, const Orlop__Wanted *w, struct err *err);
must_use int astore_stage_inc(struct astore *s, uint64_t inc, struct err *err);
must_use int astore_stage_end(struct astore *s, const Orlop__TaskStatus *end, struct err *err);
must_use int astore_stage_deleted(struct astore *s, const char *task, struct err *err);
must_use int astore_stage_volume_deleted(struct astore *s, const char *volume, struct err *err);
bool astore_has_staged(const struct astore *s);

/* One write: begin takes the staged changes, and run writes them. done applies them to the tables if STATUS is 0, or
 * restages them ahead of later ones. done fails only with -ENOMEM, after which the process must exit. */
struct astore_write {
    struct astore *store;
    int status;
    struct err err;
};
void astore_write_begin(struct astore *s, struct astore_write *w);
void astore_write_run(struct astore_write *w); /* [pool] */
must_use int astore_write_done(struct astore_write *w, struct err *err);

must_use int astore_flush(struct astore *s, struct err *err); /* the three in one; blocks */

/* Records an attempt, before START and on health changes. Updates the table immediately, without fsync. */
must_use int astore_note_attempt(struct astore *s, const char *task, const struct astore_attempt *a,
                                 struct err *err);

#endif
