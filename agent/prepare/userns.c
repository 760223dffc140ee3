// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/userns.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/model/userns_mode.h"
#include "runtime/linux/userns.h"
#include "runtime/mount/namespaces.h"

bool userns_is_supported(const struct paths *p) {
    struct err err = {0};
    if (namespaces_check_idmap_support(p->state, &err) == 0) return true;
    log_info("userns.unsupported", "why=\"%s\"", err.text);
    return false;
}

/* A container needs the same user namespace to use its capabilities in a shared namespace. -ENODATA: the other
 * container has none of the range FIRST. */
static int open_joined_container_userns(const struct prepare_input *in, uint32_t first) {
    if (!in->joined_pid) return -ENODATA;
    char path[32];
    uint32_t its_first = 0;
    snprintf(path, sizeof path, "/proc/%d", (int) in->joined_pid);
    auto_fd int proc = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (proc < 0) return errno == ENOENT ? -ESRCH : -errno;
    auto_fd int user = userns_open_outermost(proc, &its_first);
    /* The comparison also makes a reused PID harmless. */
    return user < 0 || its_first == first ? steal_fd(&user) : -ENODATA;
}

static int32_t add_fd(struct prepared *out, int fd) {
    out->fds[out->n_fds] = fd;
    return (int32_t) out->n_fds++;
}

int userns_create_with_helper(const struct prepare_input *in, struct helper *h,
                              struct prepared *out, struct err *err) {
    if (!userns_wanted(in->task->spec)) return 0;
    if (in->task->id_range >= USERNS_RANGES - 1)
        return err_say(err, -ERANGE, "the tenant's range of user IDs is invalid");
    uint32_t first = USERNS_BASE + (in->owner.set ? 1 + in->task->id_range : 0) * USERNS_IDS;
    auto_fd int shared = open_joined_container_userns(in, first);
    if (shared == -ESRCH)
        return err_say(err, -EAGAIN, "the container that owns the shared namespace has exited");
    if (shared < 0 && shared != -ENODATA)
        return err_set(err, shared, "cannot open another container's user namespace");
    Orlop__SandboxNamespaces *ns = arena_alloc(&out->arena, sizeof *ns);
    if (!ns) return err_set(err, -ENOMEM, "cannot create a user namespace");
    int user = namespaces_create_userns(h, first, shared, err);
    if (user < 0) return user;
    orlop__sandbox_namespaces__init(ns);
    ns->fd_user = add_fd(out, user);
    out->spec.namespaces = ns;
    out->spec.user_namespace = true;
    out->spec.id_map_first = first;
    return 0;
}

int userns_collect_namespace_fds(const struct helper *h, struct prepared *out, struct err *err) {
    Orlop__SandboxNamespaces *ns = out->spec.namespaces;
    int fds[NAMESPACES];
    if (!ns) return 0;
    int r = namespaces_receive_net_ipc_uts(h, fds, err);
    if (r < 0) return r;
    ns->fd_network = add_fd(out, fds[NAMESPACE_NETWORK]);
    ns->fd_ipc = add_fd(out, fds[NAMESPACE_IPC]);
    ns->fd_uts = add_fd(out, fds[NAMESPACE_UTS]);
    return 0;
}

int userns_mount_layers(const struct prepared *out, struct prepare_layers how, bool *ret_file,
                        struct err *err) {
    if (out->spec.user_namespace) {
        how.first_id = (uint32_t) out->spec.id_map_first;
        how.userns = out->fds[out->spec.namespaces->fd_user];
    }
    return prepare_layers(&how, ret_file, err);
}
