// SPDX-License-Identifier: Apache-2.0
#include "ssh_transport.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "ssh.h"

enum { PARENT_MAX = 64, COMMAND_NOT_FOUND = 127 };

struct ssh_transport {
    struct strv urls;
    size_t attempts;
    char *dir, *url;
    struct sockaddr_un address;
    int listener;
    struct ssh ssh;
};

struct ssh_transport *ssh_transport_new(const struct strv *urls) {
    struct ssh_transport *t = need(mem_zalloc(sizeof *t));
    const char *parent = getenv("TMPDIR");
    unsigned long long id;
    if (!parent || *parent != '/' || strlen(parent) > PARENT_MAX) parent = "/tmp";
    for (size_t i = 0; i < urls->n; i++) ensure(strv_add(&t->urls, urls->v[i]) == 0);
    ensure(os_random(&id, sizeof id) == 0);
    t->listener = -1;
    t->dir = need(mem_printf("%s/orlop-ssh-%u", parent, (unsigned) geteuid()));
    t->address.sun_family = AF_UNIX;
    snprintf(t->address.sun_path, sizeof t->address.sun_path, "%s/%016llx", t->dir, id);
    t->url = need(mem_printf("ipc://%s", t->address.sun_path));
    return t;
}

static void stop_listening(struct ssh_transport *t) {
    if (t->listener >= 0) (void) unlink(t->address.sun_path);
    fd_close(&t->listener);
}

void ssh_transport_free(struct ssh_transport *t) {
    if (!t) return;
    stop_listening(t);
    ssh_kill(&t->ssh);
    strv_fini(&t->urls);
    mem_free(t->dir);
    mem_free(t->url);
    mem_free(t);
}

void ssh_transport_disconnect(struct ssh_transport *t) {
    ssh_kill(&t->ssh);
}

const char *ssh_transport_host(const struct ssh_transport *t) {
    return t->urls.v[(t->attempts - 1) % t->urls.n];
}

size_t ssh_transport_host_count(const struct ssh_transport *t) {
    return t->urls.n;
}

/* The directory is never removed: the bus redials by itself, and must never reach another user's socket. */
int ssh_transport_listen(struct ssh_transport *t, const char **ret_url, struct err *err) {
    struct stat st;
    stop_listening(t);
    ssh_kill(&t->ssh);
    if (mkdir(t->dir, 0700) < 0 && errno != EEXIST)
        return err_set(err, -errno, "cannot create %s", t->dir);
    if (lstat(t->dir, &st) < 0 || !S_ISDIR(st.st_mode) || st.st_uid != geteuid() ||
        (st.st_mode & 077))
        return err_say(err, -EPERM, "%s is not your private directory; remove it, or set TMPDIR",
                       t->dir);
    t->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (t->listener < 0 ||
        bind(t->listener, (const struct sockaddr *) &t->address, sizeof t->address) < 0 ||
        listen(t->listener, 1) < 0)
        return err_set(err, -errno, "cannot listen on %s", t->address.sun_path);
    *ret_url = t->url;
    return 0;
}

static int explain_exit(int code, struct err *err) {
    if (code == COMMAND_NOT_FOUND)
        return err_say(err, -ENOENT, "Orlop is not installed there; 'orlop node add' installs it");
    if (code == EXIT_USAGE) return err_say(err, -ENOSYS, "its Orlop is too old for SSH contexts");
    if (code == EXIT_NOT_RUNNING) return err_say(err, -ECONNREFUSED, "Orlop is not running there");
    return err_say(err, -EACCES,
                   "the user must be root, be in the group orlop, or have sudo without a password");
}

int ssh_transport_connect_next_host(struct ssh_transport *t, struct err *err) {
    const char *url = t->urls.v[t->attempts++ % t->urls.n];
    bool dialed = poll(&(struct pollfd){.fd = t->listener, .events = POLLIN}, 1, 0) > 0;
    auto_fd int fd = dialed ? accept4(t->listener, NULL, NULL, SOCK_CLOEXEC) : -1;
    stop_listening(t);
    if (fd < 0) return err_say(err, -EIO, "cannot connect to a socket in %s", t->dir);
    int r = ssh_start(&t->ssh, url, "orlop system dial-stdio --api", fd, fd, err);
    if (r < 0 || ssh_relay_stderr_until(&t->ssh, SSH_TRANSPORT_READY)) return r;
    (void) shutdown(fd, SHUT_RDWR); /* a ControlPersist process may still hold it */
    r = ssh_wait(&t->ssh, err);
    return err_wrap(err, r < 0 ? r : explain_exit(r, err), "%s", url);
}
