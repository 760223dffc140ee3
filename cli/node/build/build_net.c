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
#include "cli/node/linux/ip_batch.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

enum { ROUTES_MAX = 256 << 20, BATCH_BYTES = 60000, SLIRP_NET = 0x0a000200, SLIRP_LEN = 24 };
enum { NO_USER = 65535 }; /* -1 in 16 bits, so never a real account */

/* 169.254.0.0/16, where cloud metadata services expose credentials. Blocked as for containers. */
constexpr uint32_t METADATA_NET = 0xa9fe0000;
constexpr uint32_t METADATA_LEN = 16;
#define OVERLAY "olx0"

/* The sandbox's and the gateway namespace's addresses in slirp4netns' network. */
#define SANDBOX_IP "10.0.2.101"
#define GATEWAY_IP "10.0.2.102"
#define MTU "65520"

/* --- blocked networks ------------------------------------------------------------------------- */

static bool is_subnet_within(uint32_t net, uint32_t len, uint32_t outer, uint32_t outer_len) {
    return len >= outer_len && (uint64_t) (net ^ outer) >> (32 - outer_len) == 0;
}

static void block_subnet(uint32_t net, uint32_t len, struct buf *to) {
    char cidr[POOLS_CIDR_MAX];
    if (!is_subnet_within(net, len, SLIRP_NET, SLIRP_LEN)) /* internal to slirp4netns */
        buf_printf(to, "route replace prohibit %s\n", pools_format_cidr(net, len, cidr));
}

void build_net_format_block_routes(char *routes, const struct pools *pools, struct buf *ret) {
    block_subnet(METADATA_NET, METADATA_LEN, ret);
    if (pools) block_subnet(pools->networks, pools->networks_len, ret);
    if (pools) block_subnet(pools->vips, pools->vips_len, ret);
    /* Custom subnets are outside the address pools, so block the targets of Orlop's routes too: a local container, or a
     * range on another node. */
    for (const char *line; (line = strsep(&routes, "\n")) != NULL;) {
        unsigned to, mask;
        if (sscanf(line, "ol%*s %x %*x %*x %*d %*d %*d %x", &to, &mask) != 2) continue;
        uint32_t len = (uint32_t) __builtin_popcount(mask);
        if ((len == 32 || str_starts(line, OVERLAY "\t")) &&
            !(pools && is_subnet_within(ntohl(to), len, pools->networks, pools->networks_len)))
            block_subnet(ntohl(to), len, ret);
    }
}

int build_net_save_block_routes(const struct paths *p, const char *dir, struct err *err) {
    auto_free char *routes = NULL;
    struct pools pools;
    struct buf text;
    int r = fd_read_file(AT_FDCWD, "/proc/self/net/route", ROUTES_MAX, &routes, NULL);
    if (r < 0) return err_set(err, r, "cannot read the IP routes");
    buf_init(&text, ROUTES_MAX);
    build_net_format_block_routes(routes, pools_read_saved(p, &pools) ? &pools : NULL, &text);
    r = files_write_in_dir(dir, buf_str(&text), text.len, err, "closed");
    buf_fini(&text);
    return r;
}

/* --- outbound access -------------------------------------------------------------------------- */

/* The firewall lets root send overlay packets to any container, so slirp4netns runs as another
 * user. It keeps the capabilities to create a TAP device in the gateway namespace. */
static int drop_root(void) {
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

/* Drops root in a short-lived child. Returns 0 or an exit code. */
static int spawn_without_root(const char *path, const char **argv, const struct program_fd *fds,
                              size_t n) {
    pid_t pid = fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (pid) return program_wait(pid) == 0 ? 0 : EXIT_FAILED;
    int r = drop_root();
    if (r == 0) r = program_spawn(path, argv, fds, n, false, &pid);
    _exit(r < 0 ? cli_fail(EXIT_FAILED, "start %s: %s", path, err_text(r)) : 0);
}

/* slirp4netns runs in the sandbox's PID namespace, so it is killed with the sandbox. */
static int start_slirp(const char *path, int gate) {
    char byte;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return cli_fail(EXIT_FAILED, "pipe: %s", err_text(errno));
    auto_fd int from = ends[0], to = ends[1];
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    const char *argv[] = {(char[]){"slirp4netns"},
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

static int block_recorded_subnets(const char *dir) {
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

/* Runs in the gateway namespace, which proxies ARP for the sandbox's address without delay. */
static int connect_sandbox(const char *dir, pid_t room) {
    auto_free char *text = need(mem_printf(
        "link add room mtu " MTU " type veth peer name eth0 mtu " MTU " netns /proc/%d/ns/net\n"
        "address add " GATEWAY_IP " peer " SANDBOX_IP " dev room\n"
        "link set room up\n",
        (int) room));
    int r = block_recorded_subnets(dir);
    if (!r) r = ip_batch(0, text);
    if (!r) r = set_sysctl("ip_forward", "1");
    if (!r) r = set_sysctl("conf/tap0/proxy_arp", "1");
    if (!r) r = set_sysctl("neigh/tap0/proxy_delay", "0");
    return r ? r
             : ip_batch(room, "link set lo up\n"
                              "address add " SANDBOX_IP "/32 dev eth0\n"
                              "link set eth0 up\n"
                              "route add default via " GATEWAY_IP " dev eth0 onlink\n");
}

static int open_own_netns(void) {
    return open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
}

int build_net_connect_sandbox(const char *dir, pid_t room) {
    char path[PROGRAM_PATH_MAX];
    if (program_in_path("slirp4netns", path) < 0) {
        fputs("orlop: the steps of the build have no network: install the package slirp4netns\n",
              stderr);
        return ip_batch(room, "link set lo up\n");
    }
    auto_fd int host = open_own_netns();
    auto_fd int gate = host < 0 || unshare(CLONE_NEWNET) < 0 ? -1 : open_own_netns();
    if (gate < 0 || setns(host, CLONE_NEWNET) < 0)
        return cli_fail(EXIT_FAILED, "cannot create a network namespace: %s", err_text(errno));
    int r = start_slirp(path, gate);
    if (!r && setns(gate, CLONE_NEWNET) < 0)
        r = cli_fail(EXIT_FAILED, "cannot enter a network namespace: %s", err_text(errno));
    return r ? r : connect_sandbox(dir, room);
}
