// SPDX-License-Identifier: Apache-2.0
/* Adds what the keeper needs for a CRIU restore (runtime/container/resume.c). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/prepare/criu.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/memory.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static int make_bundle_dir(const struct prepare_input *in, char ret[static PREPARE_PATH_MAX],
                           struct err *err) {
    char sandbox[TASK_SANDBOX_MAX], root[PREPARE_PATH_MAX + sizeof "/rootfs"];
    task_sandbox_name(in->task->task, in->boot, in->attempt, sandbox);
    snprintf(root, sizeof root, "%s/rootfs", prepare_private_dir(in->paths, sandbox, ret));
    int r = fd_mkdirs(AT_FDCWD, root, 0700);
    return r < 0 ? err_set(err, r, "cannot create %s", root) : 0;
}

int memory_container_prepare_restore(const struct prepare_input *in, struct prepared *out,
                                     int folder, struct err *why) {
    struct criu_programs programs;
    char bundle_dir[PREPARE_PATH_MAX];
    int r = criu_check_task_supported(in->task, &programs, why);
    if (r == 0) r = criu_check_privileges_unchanged(in->task->spec, folder, why);
    if (r == 0) r = make_bundle_dir(in, bundle_dir, why);
    if (r < 0) return r;
    struct arena *a = &out->arena;
    const char *dirs = getenv("PATH");
    auto_free char *path = dirs ? mem_printf("PATH=%s", dirs) : NULL;
    Orlop__SandboxMemory *m = arena_alloc(a, sizeof *m);
    char *bundle = arena_strdup(a, bundle_dir);
    if (!m || !bundle) return err_set(why, -ENOMEM, "cannot prepare the memory restore");
    orlop__sandbox_memory__init(m);
    m->helper = arena_strdup(a, programs.helper);
    m->criu = arena_strdup(a, programs.criu);
    m->path = arena_strdup(a, path ? path : "");
    if (!m->helper || !m->criu || !m->path)
        return err_set(why, -ENOMEM, "cannot prepare the memory restore");
    int fd = fcntl(folder, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) return err_set(why, -errno, "cannot prepare the memory restore");
    m->fd_folder = (int32_t) out->n_fds;
    out->fds[out->n_fds++] = fd;
    out->spec.bundle = bundle;
    out->spec.memory = m;
    return 0;
}
