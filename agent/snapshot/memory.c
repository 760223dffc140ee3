// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#include "agent/prepare/cgroup_name.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "runtime/container/cgroup.h"

const struct memory_ops *memory_ops_of(const struct task *t) {
    return microvm_wanted(t->st->spec->spec) ? &memory_of_vms : &memory_of_containers;
}

/* The dump needs twice its size: it is in a temporary directory and in the store at once. */
static int check_disk_space_for_dump(const struct paths *p, const struct task *t, uint64_t *bytes,
                                     struct err *err) {
    char cgroup[CGROUP_NAME_MAX];
    struct cgroup_usage usage;
    struct statvfs disk;
    cgroup_name_of_task(p, t, cgroup);
    int r = cgroup_read_usage(p->cgroup, cgroup, &usage);
    if (r < 0) return err_set(err, r, "cannot read the container's memory usage");
    if (statvfs(p->state, &disk) < 0) return err_set(err, -errno, "cannot stat %s", p->state);
    *bytes += usage.memory_bytes;
    uint64_t has = (uint64_t) disk.f_bavail * disk.f_frsize,
             needs = 2 * *bytes + DISK_RESERVE_BYTES;
    if (needs <= has) return 0;
    return err_say(err, -ENOSPC,
                   "saving memory needs %llu MiB of the node's disk, but only %llu MiB are free",
                   (unsigned long long) (needs >> 20), (unsigned long long) (has >> 20));
}

int memory_check_can_dump(struct asnapshots *p, const struct task *t,
                          const Orlop__CaptureRequest *q, uint64_t *bytes, struct err *err) {
    char name[SPEC_NAME_MAX];
    int r =
        t->run.freezing
            ? err_say(err, -EBUSY, "cannot save the memory of a paused container; unpause it first")
            : memory_ops_of(t)->check(p, t, q, err);
    if (r == 0) r = check_disk_space_for_dump(&p->core->paths, t, bytes, err);
    return r < 0 ? err_wrap(err, r, "%s", spec_task_name(t->st->spec, name)) : 0;
}

/* --- temporary directories -------------------------------------------------------------------- */

int memory_make_dump_dir(const struct paths *p, char ret[static SNAPDIR_PATH_MAX],
                         struct err *err) {
    int n = snprintf(ret, SNAPDIR_PATH_MAX, "%s/" SNAPDIR_MEMORY, p->state);
    int r = fd_mkdirs(AT_FDCWD, ret, 0700);
    snprintf(ret + n, SNAPDIR_PATH_MAX - (size_t) n, "/XXXXXX");
    if (r == 0 && (!mkdtemp(ret) || (r = open(ret, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0))
        r = -errno;
    return r < 0 ? err_set(err, r, "cannot create a directory in %s/" SNAPDIR_MEMORY, p->state) : r;
}

static void remove_dump_dir(void *ctx) {
    const char *path = ctx;
    int r = fd_remove_tree(AT_FDCWD, path);
    if (r < 0) log_warn("snapshot.memory", "path=%s err=\"%s\"", path, err_text(r));
}

void memory_queue_dump_dir_removal(struct core *c, const char *app, const char *path) {
    core_queue_job(c, CORE_SNAPSHOTS, app, remove_dump_dir, mem_free,
                   core_require_alloc(mem_strdup(path)));
}

void memory_remove_all_dump_dirs(const struct paths *p) {
    char path[SNAPDIR_PATH_MAX];
    snprintf(path, sizeof path, "%s/" SNAPDIR_MEMORY, p->state);
    remove_dump_dir(path);
}
