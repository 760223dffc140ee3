// SPDX-License-Identifier: Apache-2.0
/* The steps that concern the repository as a whole: locks, listing, ownership, checks and retention. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "agent/backup/step.h"
#include "agent/backup/tags.h"
#include "agent/snapshot/dirs.h"
#include "proto/base/disk.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"

enum { FORGET_IDS_PER_COMMAND = 1000 };

int backup_run_restic(struct backup_step *s, const char *const *args) {
    const struct restic_command command = {.args = args, .output = &s->output};
    return restic_run(&s->restic, &command, &s->err);
}

int backup_restic_dump(struct backup_step *s, const char *id, const char *file) {
    return backup_run_restic(
        s, RESTIC_ARGS("dump", "--quiet", "--no-lock", "--no-cache", "--", id, file));
}

int backup_copy_json_string(struct backup_step *s, const json_t *object, const char *key,
                            const char **ret) {
    const char *text = json_string_value(json_object_get(object, key));
    if (str_empty(text)) return err_say(&s->err, -EBADMSG, "restic's output has no \"%s\"", key);
    *ret = arena_strdup(&s->arena, text);
    return *ret ? 0 : err_set(&s->err, -ENOMEM, "cannot read restic's output");
}

int backup_create_restic_snapshot(struct backup_step *s, struct restic_command command) {
    command.output = &s->output;
    int r = restic_run(&s->restic, &command, &s->err);
    if (r < 0) return r;
    const char *line = strstr(buf_str(&s->output), "{\"message_type\":\"summary\"");
    json_auto_t *summary = line ? json_loads(line, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    s->response.bytes = (uint64_t) json_integer_value(json_object_get(summary, "data_added"));
    return backup_copy_json_string(s, summary, "snapshot_id", &s->response.restic_id);
}

int backup_check_space(struct backup_step *s, uint64_t bytes) {
    struct statvfs fs;
    if (fstatvfs(s->dir, &fs) < 0) return err_set(&s->err, -errno, "cannot examine %s", s->path);
    uint64_t available = (uint64_t) fs.f_bavail * fs.f_frsize;
    bytes += DISK_RESERVE_BYTES;
    if (available >= bytes) return 0;
    return err_say(&s->err, -ENOSPC,
                   "the disk of %s is too full: %" PRIu64 " MiB are needed, and %" PRIu64
                   " MiB are free",
                   s->paths->state, bytes >> 20, available >> 20);
}

/* restic removes the locks of this host's dead processes, and those not refreshed for 30 minutes. */
int backup_step_check_and_unlock(struct backup_step *s) {
    struct view_mount mount;
    int r = view_mount_init(&mount, NULL, &s->err);
    view_mount_fini(&mount);
    return r < 0 ? r : backup_run_restic(s, RESTIC_ARGS("unlock"));
}

/* Uses the passphrase and no cache, as a restore onto a new machine does. An exclusive lock would fail
 * because of the lock of a node that is down. */
int backup_step_verify(struct backup_step *s) {
    char share[32];
    snprintf(share, sizeof share, "%" PRIu64 "/%d",
             s->request->checks_passed % BACKUP_VERIFY_SHARES + 1, BACKUP_VERIFY_SHARES);
    backup_use_password(s, s->request->repository->passphrase);
    s->restic.cache_dir = s->path;
    int r = backup_run_restic(
        s, RESTIC_ARGS("check", "--quiet", "--no-lock", "--read-data-subset", share));
    if (r != -EKEYREJECTED) return r;
    return err_say(
        &s->err, r,
        "the passphrase no longer opens the repository; set it with 'orlop backup passphrase'");
}

/* ---- listing and ownership ---- */

int backup_step_list(struct backup_step *s) {
    const struct backup_index *index = &s->index;
    Orlop__NodeBackupResponse *m = &s->response;
    const struct restic_command list = {
        .args = RESTIC_ARGS("snapshots", "--no-lock", "--json", "--tag", BACKUP_TAG),
        .output = &s->output,
        .skipped_snapshot = &s->index_is_partial,
        /* The data of a catalog that restic has skipped would seem unused. */
        .strict = s->request->step == ORLOP__NODE_BACKUP_REQUEST__STEP__EXPIRE};
    int r = restic_run(&s->restic, &list, &s->err);
    if (r == 0) r = backup_index_parse(&s->arena, buf_str(&s->output), &s->index, &s->err);
    if (r < 0) return r;
    m->backups = index->catalogs;
    m->n_backups = index->n_catalogs;
    m->newest = backup_index_newest_number(index);
    if (index->n_claims) m->owner = index->claims[index->n_claims - 1].owner;
    m->foreign_backups = 0;
    for (size_t i = 0; i < m->n_backups; i++)
        m->foreign_backups += !str_eq(m->backups[i]->owner, s->request->cluster_id);
    return 0;
}

int backup_require_owner(struct backup_step *s, uint64_t newest) {
    int r = backup_step_list(s);
    return r < 0 ? r : backup_check_owner(&s->index, s->request, newest, &s->err);
}

/* Lists again afterwards, because a simultaneous claim may have won. */
static int write_ownership_claim(struct backup_step *s) {
    struct backup_claim claim;
    if (!backup_is_cluster_id(s->request->cluster_id))
        return err_say(&s->err, -EINVAL, "invalid cluster ID");
    if (!backup_next_ownership_claim(&s->index, s->request, &claim)) return 0;
    auto_free char *tags = backup_format_claim_tags(&claim);
    if (!tags) return err_set(&s->err, -ENOMEM, "cannot start restic");
    const struct restic_command command = {
        .args = RESTIC_ARGS("backup", "--quiet", "--json", "--host", "cluster", "--tag", tags,
                            "--stdin", "--stdin-filename", "owner"),
        .input = claim.owner};
    int r = backup_create_restic_snapshot(s, command);
    return r < 0 ? r : backup_require_owner(s, UINT64_MAX);
}

int backup_step_claim_ownership(struct backup_step *s) {
    int r = backup_step_list(s);
    return r < 0 ? r : write_ownership_claim(s);
}

static int add_parents_to_response(struct backup_step *s) {
    Orlop__BackupDataSnapshots *m = s->response.data = arena_alloc(&s->arena, sizeof *m);
    if (m && backup_index_newest_data(&s->arena, &s->index, m) == 0) return 0;
    s->response.data = NULL;
    return err_set(&s->err, -ENOMEM, "cannot list the repository");
}

int backup_step_open_as_owner(struct backup_step *s) {
    int r = backup_require_owner(s, s->request->info->number - 1);
    if (r == 0) r = write_ownership_claim(s);
    return r < 0 ? r : add_parents_to_response(s);
}

/* ---- retention ---- */

static int forget_snapshots(struct backup_step *s, const struct strv *ids) {
    int r = 0;
    for (size_t done = 0; r == 0 && done < ids->n;) {
        const char *args[FORGET_IDS_PER_COMMAND + 4] = {"forget", "--quiet", "--"};
        size_t n = 3;
        while (done < ids->n && n < FORGET_IDS_PER_COMMAND + 3) args[n++] = ids->v[done++];
        r = backup_run_restic(s, args);
    }
    return r;
}

/* Catalogs go first, so that an interruption leaves no backup without its data. `prune` is a separate
 * command, because `forget` continues after it has failed to delete a snapshot. */
static int delete_snapshots(struct backup_step *s, const struct strv *catalogs,
                            const struct strv *data) {
    if (catalogs->n + data->n == 0) return 0;
    int r = forget_snapshots(s, catalogs);
    if (r == 0) r = forget_snapshots(s, data);
    return r < 0 ? r : backup_run_restic(s, RESTIC_ARGS("prune", "--quiet"));
}

static int list_and_delete_expired(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    const struct backup_index *index = &s->index;
    auto_strv struct strv catalogs = {0}, data = {0};
    if (!q->retention) return err_say(&s->err, -EINVAL, "no retention policy");
    int r = backup_require_owner(s, q->info->number);
    if (r < 0 || !index->n_catalogs) return r;
    if (!str_eq(index->catalogs[index->n_catalogs - 1]->owner, q->cluster_id))
        return err_say(&s->err, -ESTALE,
                       "the newest backup is another cluster's; run 'orlop backup run' first");
    r = backup_index_expired(index, q->retention, backup_index_newest_number(index), &catalogs,
                             &data, &s->err);
    return r < 0 ? r : delete_snapshots(s, &catalogs, &data);
}

int backup_step_expire(struct backup_step *s) {
    const Orlop__BackupExpiry *known = s->request->expiry;
    if (!known) return list_and_delete_expired(s);
    return delete_snapshots(s, &(struct strv){.v = known->catalogs, .n = known->n_catalogs},
                            &(struct strv){.v = known->data, .n = known->n_data});
}
