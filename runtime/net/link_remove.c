// SPDX-License-Identifier: Apache-2.0
#include "link_remove.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { POLL_INTERVAL_MS = 1 };

int link_delete(struct netlink *rt, uint32_t index) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_DELLINK, 0, sizeof *ifi, &ifi);
    ifi->ifi_index = (int) index;
    return netlink_talk(rt, h);
}

struct removal {
    struct netlink rt; /* opened in the caller's namespace */
    uint32_t index;
    int answer;
};

static void removal_free(struct removal *r) {
    netlink_close(&r->rt);
    fd_close(&r->answer);
    mem_free(r);
}

static void *removal_thread(void *arg) {
    struct removal *r = arg;
    int32_t status = link_delete(&r->rt, r->index);
    /* The caller may have returned. */
    (void) !send(r->answer, &status, sizeof status, MSG_NOSIGNAL);
    removal_free(r);
    return NULL;
}

/* The new thread blocks all signals. */
static int start_thread(struct removal *r) {
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int status = -pthread_create(&thread, NULL, removal_thread, r);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (status == 0) (void) pthread_detach(thread);
    return status;
}

/* Waits for the thread's result, or until the link disappears. */
static int wait_until_removed(int answer, uint32_t index) {
    struct pollfd p = {.fd = answer, .events = POLLIN};
    char name[IF_NAMESIZE];
    int32_t status;
    while (poll(&p, 1, POLL_INTERVAL_MS) <= 0)
        if (!if_indextoname(index, name)) return 0;
    if (recv(answer, &status, sizeof status, 0) != sizeof status) return -EIO;
    return status == -ENODEV ? 0 : status;
}

int link_remove(uint32_t index) {
    int pair[2] = {-1, -1};
    struct removal *r = mem_zalloc(sizeof *r);
    if (!r) return -ENOMEM;
    r->index = index;
    r->answer = -1;
    int status = netlink_open(&r->rt, NETLINK_ROUTE, NULL);
    if (status == 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        status = -errno;
    if (status < 0) {
        removal_free(r);
        return status;
    }
    r->answer = pair[1];
    auto_fd int answer = pair[0];
    status = start_thread(r);
    if (status == 0) return wait_until_removed(answer, index);
    removal_free(r);
    return status;
}

/* The kernel holds the RTNL lock until the link is unregistered, so a second request waits just that long. */
int link_remove_and_await_cleanup(uint32_t index) {
    struct netlink rt = {0};
    int r = netlink_open(&rt, NETLINK_ROUTE, NULL);
    if (r == 0) r = link_remove(index);
    if (r == 0) r = link_delete(&rt, index);
    netlink_close(&rt);
    return r == -ENODEV ? 0 : r;
}
