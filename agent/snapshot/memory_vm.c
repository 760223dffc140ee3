// SPDX-License-Identifier: Apache-2.0
/* The agent's end of VM_SAVE_SOCKET (runtime/vm/vm.h). The VM resumes when the socket closes for any reason. */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/prepare/vm_socket.h"
#include "agent/snapshot/memory.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/outq.h"
#include "runtime/vm/vm.h"

struct saving {
    int socket;
    bool stands;
    uv_poll_t poll;
    memory_done done;
    void *ctx;
};

static int check_vm_has_save_socket(struct asnapshots *, const struct task *t,
                                    const Orlop__CaptureRequest *, struct err *err) {
    auto_fd int fd = vm_socket_open_path_in_jail(t, VM_SAVE_SOCKET, err);
    if (fd != -ENOENT) return fd < 0 ? fd : 0;
    return err_say(
        err, -ENOTSUP,
        "it was started by an earlier release: run `orlop restart` before saving its memory");
}

/* Returns 1 on success, 0 if there is no response yet, or a negative errno. */
static int read_response(int socket, struct err *err) {
    struct vm_save_response a;
    ssize_t n = recv(socket, &a, sizeof a, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    if (n != sizeof a) return err_say(err, -EIO, "the micro-VM has exited");
    if (!a.failed) return 1;
    a.why[sizeof a.why - 1] = 0;
    str_make_printable(a.why, "");
    return err_say(err, -EIO, "%s", a.why);
}

static int pause_vm(struct asnapshots *p, struct task *t, void **saving, struct err *err) {
    struct saving *s = *saving;
    if (!s) {
        auto_fd int fd = vm_socket_connect(&p->core->paths, t, VM_SAVE_SOCKET, err);
        if (fd < 0) return fd;
        s = core_require_alloc(mem_zalloc(sizeof *s));
        int r = uv_poll_init(p->core->loop, &s->poll, fd);
        if (r < 0) {
            mem_free(s);
            return err_set(err, r, "cannot connect to the micro-VM");
        }
        s->socket = steal_fd(&fd);
        *saving = s->poll.data = s;
    }
    int r = s->stands ? 1 : read_response(s->socket, err);
    s->stands = r == 1;
    return r;
}

static void on_vm_response(uv_poll_t *h, int status, int) {
    struct saving *s = h->data;
    struct err err = {0};
    int r = read_response(s->socket, &err);
    if (r == 0 && status == 0) return;
    if (r == 0) err_set(&err, status, "cannot poll the micro-VM's socket");
    uv_poll_stop(h);
    s->done(s->ctx, &err);
}

static int start_vm_memory_save(struct asnapshots *, struct task *t, int folder, memory_done done,
                                void *ctx, void **saving, struct err *err) {
    static const char *const names[] = VM_SAVED_FILES;
    struct saving *s = *saving;
    int files[] = {-1, -1, -1}, r = 0;
    const Orlop__SandboxOrders *sandbox = t->st->spec->sandbox;
    const char mode = sandbox && sandbox->pausing ? VM_SAVE_HOLD : 0;
    for (size_t i = 0; r == 0 && i < VM_SAVED__COUNT; i++) {
        files[i] = openat(folder, names[i], O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (files[i] < 0) r = -errno;
    }
    if (r == 0) r = packet_send(s->socket, &mode, 1, files, VM_SAVED__COUNT);
    for (size_t i = 0; i < VM_SAVED__COUNT; i++) fd_close(&files[i]);
    s->done = done;
    s->ctx = ctx;
    if (r == 0) r = uv_poll_start(&s->poll, UV_READABLE, on_vm_response);
    return r < 0 ? err_set(err, r, "cannot pass the memory files to the micro-VM") : 0;
}

static void on_saving_closed(uv_handle_t *h) {
    mem_free(h->data);
}

/* close alone is not enough: a child between fork and exec may hold the socket. */
static void close_socket_and_resume_vm(void *saving) {
    struct saving *s = saving;
    uv_close((uv_handle_t *) &s->poll, on_saving_closed);
    (void) shutdown(s->socket, SHUT_RDWR);
    fd_close(&s->socket);
}

const struct memory_ops memory_of_vms = {.check = check_vm_has_save_socket,
                                         .stand = pause_vm,
                                         .save = start_vm_memory_save,
                                         .end = close_socket_and_resume_vm};
