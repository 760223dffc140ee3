// SPDX-License-Identifier: Apache-2.0
#include "build_net.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/client/pools.h"
#include "cli/images/files.h"
#include "cli/linux/ip_batch.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

enum { ROUTES_MAX = 256 << 20, BATCH_BYTES = 60000, SLIRP_NET = 0x0a000200, SLIRP_LEN = 24 };
enum { NO_USER = 65535 }; /* -1 in 16 bits: no account has it */

/* 169.254.0.0/16, where a cloud tells a machine its keys. Containers do not get there either. */
#define METADATA_NET 0xa9fe0000U
#define METADATA_LEN 16
#define OVERLAY "olx0"

/* Both in slirp4netns' network. */
#define ROOM "10.0.2.101"
#define GATE "10.0.2.102"
#define MTU "65520"

/* ---- what is closed ---- */

static bool is_within(uint32_t net, uint32_t len, uint32_t outer, uint32_t outer_len) {
    return len >= outer_len && (uint64_t) (net ^ outer) >> (32 - outer_len) == 0;
}

static void close_net(uint32_t net, uint32_t len, struct buf *to) {
    char cidr[POOLS_CIDR_MAX];
    if (!is_within(net, len, SLIRP_NET, SLIRP_LEN)) /* nothing of that leaves slirp4netns */
        buf_printf(to, "route replace prohibit %s\n", pools_cidr(net, len, cidr));
}

void build_net_blocked(char *routes, const struct pools *pools, struct buf *ret) {
    close_net(METADATA_NET, METADATA_LEN, ret);
    if (pools) close_net(pools->networks, pools->networks_len, ret);
    if (pools) close_net(pools->vips, pools->vips_len, ret);
    /* A network may have a `subnet` of its own. A route leads to one container here, or to several on another node. */
    for (const char *line; (line = strsep(&routes, "\n")) != NULL;) {
        unsigned to, mask;
        if (sscanf(line, "ol%*s %x %*x %*x %*d %*d %*d %x", &to, &mask) != 2) continue;
        uint32_t len = (uint32_t) __builtin_popcount(mask);
        if ((len == 32 || str_starts(line, OVERLAY "\t")) &&
            !(pools && is_within(ntohl(to), len, pools->networks, pools->networks_len)))
            close_net(ntohl(to), len, ret);
    }
}

int build_net_save(const struct paths *p, const char *dir, struct err *err) {
    auto_free char *routes = NULL;
    struct pools pools;
    struct buf text;
    int r = fd_read_file(AT_FDCWD, "/proc/self/net/route", ROUTES_MAX, &routes, NULL);
    if (r < 0) return err_set(err, r, "cannot read the IP routes");
    buf_init(&text, ROUTES_MAX);
    build_net_blocked(routes, pools_read_saved(p, &pools) ? &pools : NULL, &text);
    r = files_put(dir, buf_str(&text), text.len, err, "closed");
    buf_fini(&text);
    return r;
}

/* ---- the way out ---- */

/* Root alone may send the frames of the overlay, to any container. So the sockets of slirp4netns are another's; it
 * keeps what it takes to make a tap in the gate. */
static int leave_root(void) {
    static const unsigned kept[] = {CAP_DAC_OVERRIDE, CAP_NET_ADMIN, CAP_SYS_ADMIN};
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {0};
    for (size_t i = 0; i < array_len(kept); i++) data[0].permitted |= 1U << kept[i];
    data[0].effective = data[0].inheritable = data[0].permitted;
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0 || setresuid(NO_USER, NO_USER, NO_USER) < 0 ||
        syscall(SYS_capset, &head, data) < 0)
        return -errno;
    for (size_t i = 0; i < array_len(kept); i++)
        if (prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, kept[i], 0, 0) < 0) return -errno;
    return 0;
}

/* By a child, which ends at once. 0 or an exit code. */
static int spawn_without_root(const char *path, char **argv, const struct program_fd *fds,
                              size_t n) {
    pid_t pid = fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (pid) return program_wait(pid) == 0 ? 0 : EXIT_FAILED;
    int r = leave_root();
    if (r == 0) r = program_spawn(path, argv, fds, n, false, &pid);
    _exit(r < 0 ? cli_fail(EXIT_FAILED, "start %s: %s", path, err_text(r)) : 0);
}

/* It ends with the room, in whose pid namespace it is. */
static int start_slirp(const char *path, int gate) {
    char byte;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    auto_fd int from = ends[0], to = ends[1];
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    char *argv[] = {(char[]){"slirp4netns"},
                    (char[]){"--configure"},
                    (char[]){"--mtu=" MTU},
                    (char[]){"--disable-host-loopback"},
                    (char[]){"--ready-fd=3"},
                    (char[]){"--netns-type=path"},
                    (char[]){"/proc/self/fd/4"},
                    (char[]){"tap0"},
                    NULL};
    const struct program_fd fds[] = {
        {null, STDIN_FILENO}, {null, STDOUT_FILENO}, {null, STDERR_FILENO}, {to, 3}, {gate, 4}};
    int r = spawn_without_root(path, argv, fds, array_len(fds));
    if (r) return r;
    fd_close(&to);
    return fd_read_full(from, &byte, 1) == 1
               ? 0
               : cli_fail(
                     EXIT_FAILED,
                     "slirp4netns cannot set up the build network: check that /dev/net/tun exists");
}

static int set_sysctl(const char *name, const char *value) {
    auto_free char *path = need(mem_printf("/proc/sys/net/ipv4/%s", name));
    int r = fd_write_file(AT_FDCWD, path, value);
    return r < 0 ? cli_fail(EXIT_FAILED, "write %s: %s", path, err_text(r)) : 0;
}

static int close_noted(const char *dir) {
    auto_free char *path = need(mem_printf("%s/closed", dir)), *text = NULL;
    int r = fd_read_file(AT_FDCWD, path, ROUTES_MAX, &text, NULL);
    if (r < 0) return cli_fail(EXIT_FAILED, "read %s: %s", path, err_text(r));
    for (const char *at = text; !r && *at;) {
        size_t n = strnlen(at, BATCH_BYTES);
        n += strcspn(at + n, "\n");
        auto_free char *lines = need(mem_strndup(at, n));
        r = ip_batch(0, lines);
        at += n;
    }
    return r;
}

/* In the gate. It answers for the room's address, and at once. */
static int route_room(const char *dir, pid_t room) {
    auto_free char *text = need(mem_printf(
        "link add room mtu " MTU " type veth peer name eth0 mtu " MTU " netns /proc/%d/ns/net\n"
        "address add " GATE " peer " ROOM " dev room\n"
        "link set room up\n",
        (int) room));
    int r = close_noted(dir);
    if (!r) r = ip_batch(0, text);
    if (!r) r = set_sysctl("ip_forward", "1");
    if (!r) r = set_sysctl("conf/tap0/proxy_arp", "1");
    if (!r) r = set_sysctl("neigh/tap0/proxy_delay", "0");
    return r ? r
             : ip_batch(room, "link set lo up\n"
                              "address add " ROOM "/32 dev eth0\n"
                              "link set eth0 up\n"
                              "route add default via " GATE " dev eth0 onlink\n");
}

static int open_net(void) {
    return open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
}

int build_net_open(const char *dir, pid_t room) {
    char path[PROGRAM_PATH_MAX];
    if (program_in_path("slirp4netns", path) < 0) {
        fputs("orlop: the steps of the build have no network: install the package slirp4netns\n",
              stderr);
        return ip_batch(room, "link set lo up\n");
    }
    auto_fd int host = open_net();
    auto_fd int gate = host < 0 || unshare(CLONE_NEWNET) < 0 ? -1 : open_net();
    if (gate < 0 || setns(host, CLONE_NEWNET) < 0)
        return cli_fail(EXIT_FAILED, "cannot create a network namespace: %s", err_text(errno));
    int r = start_slirp(path, gate);
    if (!r && setns(gate, CLONE_NEWNET) < 0)
        r = cli_fail(EXIT_FAILED, "cannot enter a network namespace: %s", err_text(errno));
    return r ? r : route_room(dir, room);
}
