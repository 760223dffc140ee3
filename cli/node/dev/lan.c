// SPDX-License-Identifier: Apache-2.0
#include "lan.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "cli/node/linux/ip_batch.h"
#include "dev_daemon.h"
#include "ports.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { POLL_MS = 100 };

struct lan {
    const struct paths *paths;
    struct machine machines[MACHINES_MAX];
    struct ports ports;
    uv_loop_t loop;
    struct timer timer;
};

/* Keeps RUN/api.sock pointing at a scheduler that is powered on, and changes it only if needed. */
static void update_api_symlink(const struct lan *l) {
    char link[PATHS_FULL_MAX], fresh[PATHS_FULL_MAX], now[PATHS_FULL_MAX] = "", to[64] = "";
    paths_run(l->paths, "api.sock", link);
    if (readlink(link, now, sizeof now - 1) < 0) *now = 0;
    for (unsigned i = 0; i < MACHINES_SCHEDULERS; i++) {
        char target[64];
        if (machine_get_init_pid(&l->machines[i]) <= 0) continue;
        snprintf(target, sizeof target, "nodes/%s/api.sock", l->machines[i].name);
        if (str_eq(target, now)) return;
        if (!*to) memcpy(to, target, sizeof to);
    }
    if (!*to) return;
    paths_run(l->paths, "api.sock.new", fresh);
    (void) unlink(fresh);
    if (symlink(to, fresh) < 0 || rename(fresh, link) < 0)
        log_warn("api.lead", "to=%s err=\"%s\"", to, err_text(errno));
}

static void on_timer(void *ctx) {
    struct lan *l = ctx;
    update_api_symlink(l);
    ports_sync_host_listeners(&l->ports);
}

static int open_netns(int *ret) {
    *ret = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    return *ret < 0 ? -errno : 0;
}

static int create_netns_with_bridge(int *ret_host, int *ret_here) {
    char text[256];
    int r = open_netns(ret_host);
    if (r == 0 && unshare(CLONE_NEWNET) < 0) r = -errno;
    if (r == 0) r = open_netns(ret_here);
    if (r == 0 && dup3(*ret_here, LAN_NETNS_FD, O_CLOEXEC) < 0) r = -errno;
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot create a network namespace: %s", err_text(r));
    snprintf(text, sizeof text,
             "link set lo up\n"
             "link add name " LAN_BRIDGE " type bridge\n"
             "address add " LAN_ADDRESS "/%d dev " LAN_BRIDGE "\n"
             "link set " LAN_BRIDGE " up\n",
             LAN_SELF, LAN_PREFIX);
    return ip_batch(0, text);
}

int lan_main(const struct paths *p) {
    static struct lan l;
    int host = -1, here = -1;
    l.paths = p;
    log_init("lan");
    int r = dev_daemon_fork_and_exit_parent();
    for (unsigned i = 0; i < MACHINES_MAX && !r; i++)
        r = machine_describe_by_number(p, i + 1, &l.machines[i]);
    if (!r) r = create_netns_with_bridge(&host, &here);
    if (!r && uv_loop_init(&l.loop) < 0) r = cli_fail(EXIT_FAILED, "cannot create an event loop");
    if (!r) r = dev_daemon_lock_and_notify_ready(p, "lan");
    if (r) return r;
    ports_init(&l.ports, &l.loop, host, here, l.machines, MACHINES_MAX);
    timer_repeat(&l.timer, &l.loop, 0, POLL_MS, on_timer, &l);
    (void) uv_run(&l.loop, UV_RUN_DEFAULT); /* runs until the process is killed */
    return EXIT_FAILED;
}
