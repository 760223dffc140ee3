// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/vm_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>

#include "agent/prepare/dirs.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/keeper/outq.h"
#include "runtime/vm/vm.h"

int vm_socket_open_path_in_jail(const struct task *t, const char *path, struct err *err) {
    char jail[32];
    snprintf(jail, sizeof jail, "/proc/%d/root", t->run.pid);
    auto_fd int root = open(jail, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0) return err_say(err, -EBUSY, "the micro-VM has just exited: try again");
    int fd = sys_openat2(root, path, O_PATH | O_CLOEXEC, 0, RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS);
    return fd < 0 ? err_set(err, fd, "cannot connect to the micro-VM") : fd;
}

/* Verifies the peer by the VM's unique UID, because its PID may have been reused. */
int vm_socket_connect(const struct paths *p, const struct task *t, const char *path,
                      struct err *err) {
    char link[32], sandbox[TASK_SANDBOX_MAX], dir[PREPARE_PATH_MAX];
    struct ucred peer;
    uint32_t user;
    auto_fd int name = vm_socket_open_path_in_jail(t, path, err);
    if (name < 0) return name;
    snprintf(link, sizeof link, "/proc/self/fd/%d", name);
    auto_fd int fd = packet_connect(link);
    if (fd < 0) return err_set(err, fd, "cannot connect to the micro-VM");
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    if (microvm_jail_uid(prepare_private_dir(p, sandbox, dir), &user) < 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) < 0 ||
        peer.uid != user)
        return err_say(err, -EBUSY, "the micro-VM has just exited: try again");
    return steal_fd(&fd);
}

/* Returns a memfd. */
static int write_port_request(uint16_t port) {
    Orlop__KeeperExec request = ORLOP__KEEPER_EXEC__INIT;
    size_t len;
    request.port = port;
    auto_free uint8_t *bytes = pb_pack(&request.base, &len);
    auto_fd int fd = bytes ? sys_memfd_create("port", 0) : -ENOMEM;
    int r = fd < 0 ? fd : fd_write_all(fd, bytes, len);
    return r < 0 ? r : steal_fd(&fd);
}

int vm_socket_connect_guest_port(const struct paths *p, const struct task *t, uint16_t port,
                                 int *ret_exec, int *ret_data, struct err *err) {
    static const struct exec_packet first = {.kind = EXEC_UNSET};
    int pair[2];
    auto_fd int exec = vm_socket_connect(p, t, EXECS_SOCKET, err);
    if (exec < 0) return exec;
    auto_fd int request = write_port_request(port);
    if (request < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, request < 0 ? request : -errno, "cannot connect to the micro-VM");
    auto_fd int own = pair[0], other = pair[1];
    const int fds[] = {request, other, other, other};
    int r = packet_send(exec, &first, sizeof first, fds, array_len(fds));
    if (r < 0) return err_set(err, r, "cannot connect to the micro-VM");
    *ret_exec = steal_fd(&exec);
    *ret_data = steal_fd(&own);
    return 0;
}
