// SPDX-License-Identifier: Apache-2.0
/* agent/store/store.h - what the agent knows that must survive its death and a power loss.
 *
 * Role     store id, boot counter, incarnation, the wanted set with its version, ends of tasks; in
 *          memory as tables, on disk as storelog records. One change = one fsynced batch: stage
 *          what belongs together, flush, and only then is it in the tables. Attempt numbers are in
 *          a second file that is not fsynced: they need to survive processes only.
 * Thread   [loop] but astore_write_run, which blocks in fsync [pool]. One write at a time.
 * Owns     STATE/agent (log, attempts), the tables and every message in them. A TaskSpec never
 *          changes once it is here; its pointer is valid until the task is deleted.
 * Limits   ASTORE_BYTES_MAX staged in one batch; the log is rewritten when it is 1 MiB and four
 *          times what a rewrite left.
 * See      tests/unit/agent/test_store.c
 */
#ifndef ORLOP_AGENT_STORE_STORE_H
#define ORLOP_AGENT_STORE_STORE_H

#include "agent/store/entries.h"
#include "runtime/base/err.h"
#include "runtime/base/map.h"
#include "runtime/base/str.h"
#include "store.pb-c.h"

enum { ASTORE_BYTES_MAX = 64 << 20 };

struct astore;

/* Open DIR (made if missing) in the boot BOOT_ID, under the name NODE; the raised boot number is on
 * disk before this returns. -EBADMSG: damaged, see log.h. Blocks. */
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
const struct map *astore_networks(const struct astore *s);
const struct map *astore_services(const struct astore *s);
const struct map *astore_peers(const struct astore *s); /* key: the node's name */
const struct map *astore_facts(const struct astore *s); /* key "app/service" */
const struct strv *astore_volumes_gone(const struct astore *s);

/* What of the view changed since it was applied: changes.h. The view's owner empties it. */
struct store_changes *astore_changes(struct astore *s);

/* Is W acceptable now? 0; -ESTALE: not for this store, or older than what is stored (ignore it);
 * -EAGAIN: a delta that does not start here (ask for a full set). */
must_use int astore_check_wanted(const struct astore *s, uint64_t inc, const Orlop__Wanted *w);

/* Stage changes for the next flush. Nothing changes in the tables. A set in parts (Wanted.more) is
 * staged whole, without a flush in between: the later parts as deltas. */
must_use int astore_stage_wanted(struct astore *s, const Orlop__Wanted *w, struct err *err);
must_use int astore_stage_inc(struct astore *s, uint64_t inc, struct err *err);
must_use int astore_stage_end(struct astore *s, const Orlop__TaskStatus *end, struct err *err);
must_use int astore_stage_deleted(struct astore *s, const char *task, struct err *err);
must_use int astore_stage_volume_deleted(struct astore *s, const char *volume, struct err *err);
bool astore_has_staged(const struct astore *s);

/* One write: begin takes what is staged (later stages go to the next), run writes, done puts it
 * into the tables when STATUS is 0, else stages it again before what came later. done fails only
 * with -ENOMEM: then memory is behind the disk and the process must end. */
struct astore_write {
    struct astore *store;
    int status;
    struct err err;
};
void astore_write_begin(struct astore *s, struct astore_write *w);
void astore_write_run(struct astore_write *w); /* [pool] */
must_use int astore_write_done(struct astore_write *w, struct err *err);

must_use int astore_flush(struct astore *s, struct err *err); /* the three in one; blocks */

/* Note an attempt (before START, and when its health changes). Not fsynced, at once in the table.
 */
must_use int astore_note_attempt(struct astore *s, const char *task, const struct astore_attempt *a,
                                 struct err *err);

#endif
