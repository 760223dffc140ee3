// SPDX-License-Identifier: Apache-2.0
/* The steps that move an app's trees between the snapshot store and the repository. */
#include <errno.h>
#include <limits.h>

#include "agent/backup/step.h"
#include "agent/backup/tags.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/dirs.h"
#include "proto/base/mem.h"
#include "runtime/backup/import.h"
#include "runtime/snapshot/listing.h"

/* NULL: see `err`. */
static struct tree_view_part *parse_parts(struct backup_step *s) {
    const Orlop__BackupUpload *u = s->request->upload;
    bool ok = u && u->n_names == u->n_parts && volumes_name_ok(s->request->app);
    struct tree_view_part *parts =
        ok ? arena_alloc(&s->arena, (u->n_parts + 1) * sizeof *parts) : NULL;
    for (size_t i = 0; parts && i < u->n_parts; i++) {
        parts[i].name = u->names[i];
        if (!listing_is_name(u->names[i]) ||
            snapstore_id_parse(u->parts[i]->tree, &parts[i].tree) < 0)
            parts = NULL;
    }
    if (!parts) err_say(&s->err, -EINVAL, "invalid list of backup parts");
    return parts;
}

static int upload_view(struct backup_step *s, struct tree_view *view) {
    const Orlop__NodeBackupRequest *q = s->request;
    struct view_mount mount;
    auto_free char *tags = backup_tags_format(q->info, q->app);
    if (!tags) return err_set(&s->err, -ENOMEM, "cannot start restic");
    const struct restic_command command = {.args = RESTIC_ARGS("backup", "--quiet", "--json",
                                                               "--host", q->upload->node, "--tag",
                                                               tags, "--", q->app),
                                           .mount = &mount};
    int r = view_mount_init(&mount, view, &s->err);
    if (r == 0) r = backup_restic_save(s, command);
    view_mount_fini(&mount);
    return r;
}

int backup_step_upload(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    char path[SNAPDIR_PATH_MAX];
    struct tree_view *view = NULL;
    const struct tree_view_part *parts = parse_parts(s);
    if (!parts) return s->err.code;
    const struct snapstore store = snapdir_store(s->paths, q->app, s->restic.cancel, path);
    int r = tree_view_new(&store, q->app, parts, q->upload->n_parts, &view, &s->err);
    if (r == 0) r = upload_view(s, view);
    tree_view_free(view);
    return r;
}

/* Downloads even the trees that the store has, so that a test restore tests the repository. */
int backup_step_download(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    char path[SNAPDIR_PATH_MAX], name[PATH_MAX];
    const struct tree_view_part *parts = parse_parts(s);
    if (!parts) return s->err.code;
    const struct snapstore store = snapdir_store(s->paths, q->app, s->restic.cancel, path);
    uint64_t bytes = 0;
    for (size_t i = 0; i < q->upload->n_parts; i++) bytes += q->upload->parts[i]->bytes;
    int r = backup_check_space(s, 2 * bytes); /* as files, and in the store */
    if (r == 0)
        r = backup_restic(s, RESTIC_ARGS("restore", "--quiet", "--no-lock", "--no-cache",
                                         "--target", s->path, "--", q->upload->restic_id));
    for (size_t i = 0; r == 0 && i < q->upload->n_parts; i++) {
        snprintf(name, sizeof name, "%s/%s", q->app, parts[i].name);
        r = backup_import_tree(&store, s->dir, name, &parts[i].tree, &s->err);
    }
    return r;
}
