// SPDX-License-Identifier: Apache-2.0
#include "resume.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/model/limits.h"
#include "proto/platform/sys.h"
#include "renew.h"
#include "root.h"
#include "runtime/net/attach.h"

struct addresses {
    const Orlop__SandboxSpec *spec;
    uint32_t old[LIMIT_NETWORKS]; /* of each of its links; host byte order */
};

union address {
    struct sockaddr any;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

static int read_old_interface_addresses(struct addresses *a, struct err *err) {
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (a->spec->n_links > LIMIT_NETWORKS)
        return err_say(err, -E2BIG, "the micro-VM has too many networks");
    for (size_t i = 0; i < a->spec->n_links; i++) {
        struct ifreq r = {.ifr_name = ""};
        struct sockaddr_in in;
        snprintf(r.ifr_name, sizeof r.ifr_name, "%s", a->spec->links[i]->name);
        if (ioctl(fd, SIOCGIFADDR, &r) < 0) return err_set(err, -errno, "link %s", r.ifr_name);
        memcpy(&in, &r.ifr_addr, sizeof in);
        a->old[i] = ntohl(in.sin_addr.s_addr);
    }
    return 0;
}

/* --- sockets --- */

/* Returns 0 if the socket has no IPv4 address. */
static uint32_t socket_local_ipv4(int fd) {
    union address a = {.in6 = {0}};
    socklen_t len = sizeof a;
    if (getsockname(fd, &a.any, &len) < 0) return 0;
    if (a.any.sa_family == AF_INET) return ntohl(a.in.sin_addr.s_addr);
    bool mapped = a.any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a.in6.sin6_addr);
    return mapped ? ntohl(a.in6.sin6_addr.s6_addr32[3]) : 0;
}

static int get_socket_option(int fd, int name) {
    int value = 0;
    return getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value}) < 0 ? 0 : value;
}

/* Resets TCP connections, and reconnects datagram sockets from the new address. */
static int reset_or_reconnect_socket(const struct addresses *a, int fd, struct err *err) {
    static const struct sockaddr disconnect = {.sa_family = AF_UNSPEC};
    union address peer;
    socklen_t len = sizeof peer;
    uint32_t own = socket_local_ipv4(fd);
    size_t i = 0;
    while (i < a->spec->n_links && a->old[i] != own) i++;
    if (i == a->spec->n_links) return 0;
    bool stream = get_socket_option(fd, SO_TYPE) == SOCK_STREAM;
    if (stream && !get_socket_option(fd, SO_ACCEPTCONN))
        return connect(fd, &disconnect, sizeof disconnect) < 0
                   ? err_set(err, -errno, "cannot reset a connection")
                   : 0;
    if (a->spec->links[i]->address == own) return 0;
    if (!stream && getpeername(fd, &peer.any, &len) == 0 &&
        connect(fd, &disconnect, sizeof disconnect) == 0 && connect(fd, &peer.any, len) == 0 &&
        socket_local_ipv4(fd) != own)
        return 0;
    return err_say(err, -EADDRNOTAVAIL, "the workload listens on its previous address, %s",
                   inet_ntoa((struct in_addr){htonl(own)}));
}

static int reset_process_sockets(const struct addresses *a, pid_t pid, struct err *err) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/fd", pid);
    auto_fd int pidfd = sys_pidfd_open(pid, 0);
    auto_dir DIR *d = pidfd < 0 ? NULL : opendir(path); /* NULL if the process has exited */
    int r = 0;
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d));) {
        char kind[sizeof "socket:" - 1];
        if (readlinkat(dirfd(d), e->d_name, kind, sizeof kind) != sizeof kind ||
            memcmp(kind, "socket:", sizeof kind) != 0)
            continue;
        auto_fd int fd = sys_pidfd_getfd(pidfd, (int) strtol(e->d_name, NULL, 10));
        if (fd >= 0) r = reset_or_reconnect_socket(a, fd, err);
    }
    return r;
}

static int reset_sockets_of_all_processes(const struct addresses *a, struct err *err) {
    auto_dir DIR *d = opendir("/proc");
    int r = d ? 0 : err_set(err, -errno, "/proc");
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d));) {
        pid_t pid = (pid_t) strtol(e->d_name, NULL, 10);
        if (pid > 1) r = reset_process_sockets(a, pid, err);
    }
    return r;
}

/* --- resuming --- */

/* This process stays in the workload's namespaces, since it does not need its own. */
int resume_workload(const Orlop__GuestStart *s, int pidfd, struct err *err) {
    const Orlop__SandboxSpec *spec = s->spec;
    struct addresses a = {.spec = spec};
    int r = s->renew ? renew_clock_and_entropy(s->renew, err) : 0;
    for (size_t i = 0; r == 0 && i < s->n_files; i++) r = root_rewrite_file(s->files[i], i, err);
    if (r < 0) return r;
    if (setns(pidfd, CLONE_NEWNET | CLONE_NEWUTS) < 0 ||
        sethostname(spec->hostname, strlen(spec->hostname)) < 0)
        return err_set(err, -errno, "cannot set the host name");
    r = read_old_interface_addresses(&a, err);
    if (r == 0) r = attach_readdress(spec->links, spec->n_links, err);
    return r < 0 ? r : reset_sockets_of_all_processes(&a, err);
}
