// SPDX-License-Identifier: Apache-2.0
#include "data_snapshots.h"

#include "proto/base/str.h"

/* In ascending order of certainty. `original_id` reaches back only one repair, so tags are the last resort. */
enum snapshot_match { MATCH_NONE, MATCH_TAGS, MATCH_ORIGINAL_ID, MATCH_ID };

/* restic 0.14 has reported only the first eight digits of a new snapshot's ID. */
static enum snapshot_match match_upload(const Orlop__BackupDataSnapshot *m,
                                        const Orlop__BackupApp *app, const Orlop__BackupUpload *u) {
    if (m->backup != backup_number_of_upload(app, u) || !str_eq(m->app, app->status->app))
        return MATCH_NONE;
    if (str_starts(m->restic_id, u->restic_id)) return MATCH_ID;
    if (str_starts(m->original_id, u->restic_id)) return MATCH_ORIGINAL_ID;
    return str_eq(m->node, u->node) ? MATCH_TAGS : MATCH_NONE;
}

/* Of two equally good matches, the later one is the attempt that has succeeded, unless it is a rewritten form of the
 * earlier one, which may lack files. */
static bool supersedes(const Orlop__BackupDataSnapshot *later,
                       const Orlop__BackupDataSnapshot *earlier) {
    return !later->rewritten || !str_eq(later->time, earlier->time);
}

const char *data_snapshots_find(const Orlop__BackupDataSnapshots *listed,
                                const Orlop__BackupApp *app, const Orlop__BackupUpload *u) {
    const Orlop__BackupDataSnapshot *best = NULL;
    enum snapshot_match best_match = MATCH_NONE;
    if (!listed) return u->restic_id;
    for (size_t i = 0; i < listed->n_snapshots; i++) {
        const Orlop__BackupDataSnapshot *m = listed->snapshots[i];
        const enum snapshot_match match = match_upload(m, app, u);
        if (match > best_match || (best && match == best_match && supersedes(m, best))) {
            best = m;
            best_match = match;
        }
    }
    return best ? best->restic_id : NULL;
}
