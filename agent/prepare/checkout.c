// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/checkout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent/prepare/dirs.h"
#include "agent/prepare/volume_lock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/checkout_mount.h"
#include "proto/platform/sys.h"
#include "runtime/fs/commit_files.h"
#include "runtime/linux/user.h"

enum { DISPLACED_TEXT_MAX = 1024 };

static char *displaced_path(const struct paths *p, const char *task) {
    char dir[PREPARE_PATH_MAX];
    return mem_printf("%s/displaced", prepare_task_dir(p, task, dir));
}

char *checkout_read_displaced_files(const struct paths *p, const char *task) {
    auto_free char *path = displaced_path(p, task);
    char *text = NULL;
    return path && fd_read_file(AT_FDCWD, path, DISPLACED_TEXT_MAX, &text, NULL) == 0 ? text : NULL;
}

static void report_displaced_files(const struct mounts *m, const char *dir,
                                   const struct commit_files_displaced *d) {
    char text[DISPLACED_TEXT_MAX], more[48] = "";
    if (d->n > 1) snprintf(more, sizeof more, " and %zu more", d->n - 1);
    snprintf(text, sizeof text, "%s/_data/%s%s", dir, d->first, more);
    str_make_printable(text, "");
    log_warn("checkout.displaced", "task=%s files=\"%s\" next=\"they stay in the volume\"",
             m->in->task->task, text);

    auto_free char *path = displaced_path(m->in->paths, m->in->task->task);
    if (path)
        (void) fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600); /* the log has it too */
}

/* *RET is NULL if the commit has no files for MOUNT. */
static int find_commit_files(const struct mounts *m, const Orlop__Mount *mount, char **ret,
                             struct err *err) {
    const Orlop__Service *s = m->in->task->spec;
    size_t image = 0;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *files = s->mounts[i];
        if (files->kind != ORLOP__MOUNT__KIND__IMAGE) continue;
        image++;
        if (!checkout_mount_has_files_for(files, mount)) continue;

        auto_strv struct strv layers = {0};
        const int r = image_layers(m->in->images, m->out->images.v[image], &layers, err);
        if (r < 0) return r;
        if (layers.n != 1) return err_say(err, -EINVAL, "the commit's files must be one layer");
        *ret = mem_printf("%s/" CHECKOUT_MOUNT_IMAGE_PATH, layers.v[0]);
        return *ret ? 0 : err_say(err, -ENOMEM, "out of memory");
    }
    return 0;
}

static int update_alone(const struct commit_files *how, const char *dir,
                        struct commit_files_displaced *ret, struct err *err) {
    struct volume_lock lock;
    int r = volume_lock(&lock, dir, err);
    if (r < 0) return r;
    sys_obey_quotas(true);
    r = commit_files_update(how, ret, err);
    sys_obey_quotas(false);
    volume_unlock(&lock);
    return r;
}

int checkout_update_volume(const struct mounts *m, const Orlop__Mount *mount, const char *dir,
                           struct err *err) {
    if (m->in->owner.set)
        return err_say(err, -EPERM, "a tenant cannot have the mounts of a Git source");

    auto_free char *source = NULL, *data = mem_printf("%s/_data", dir);
    struct user_identity user = {0};
    int r = find_commit_files(m, mount, &source, err);
    if (r == 0 && !mount->read_only && !str_empty(m->out->merged.user))
        r = user_lookup_outside(m->out->fds[m->out->spec.fd_root], m->out->merged.user, &user, err);
    if (r < 0) return err_wrap(err, r, "mount %s", mount->target);
    auto_fd int volume = data ? open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (volume < 0)
        return err_set(err, data ? -errno : -ENOMEM, "cannot open the volume at %s", mount->target);

    const struct commit_files how = {.volume = volume,
                                     .subpath = mount->subpath,
                                     .source = source,
                                     .uid = user.uid,
                                     .gid = user.gid,
                                     .writable = !mount->read_only};
    struct commit_files_displaced displaced = {0};
    r = update_alone(&how, dir, &displaced, err);
    if (displaced.n) report_displaced_files(m, dir, &displaced);
    return r < 0 ? err_wrap(err, r, "mount %s", mount->target) : 0;
}
