// SPDX-License-Identifier: Apache-2.0
/* /proc/net/{tcp,udp}{,6} tells the inode of the socket that is bound to a port, /proc/PID/fd tells
 * whose it is. Best effort, for a sentence: the answer may be outdated when it is read. */
#include "agent/network/portholder.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "manifest.pb-c.h"
#include "runtime/base/fd.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"

enum { TABLE_MAX = 8 << 20, TCP_LISTENING = 0x0a, UDP_UNCONNECTED = 0x07, COMM_MAX = 32 };

/* HOST_IP as the tables have addresses. "", and all zeros: every address. */
static void address_text(const char *host_ip, char ret[static PORTS_AT_MAX]) {
    uint32_t words[4];
    int n = inet_pton(AF_INET, host_ip, words) == 1    ? 1
            : inet_pton(AF_INET6, host_ip, words) == 1 ? 4
                                                       : 0;
    *ret = 0;
    for (int i = 0; i < n; i++)
        snprintf(ret + 8 * i, PORTS_AT_MAX - 8 * (size_t) i, "%08X", words[i]);
}

/* IPv4 addresses have a prefix in the tables of IPv6. */
static bool conflicts(const char *have, const char *want) {
    return strspn(want, "0") == strlen(want) || strspn(have, "0") == strlen(have) ||
           str_ends(have, want);
}

#define SOMEBODY UINT64_MAX

bool portholder_meets(const char *at, const char *host_ip) {
    char address[PORTS_AT_MAX];
    address_text(host_ip, address);
    return conflicts(at, address);
}

/* Inode of a listening socket on PORT in TABLE, and AT which address; 0 = none; SOMEBODY: there are too many
 * sockets to look at. */
static uint64_t find_inode(const char *table, unsigned state, const char *address, uint32_t port,
                           char at[static PORTS_AT_MAX]) {
    auto_free char *text = NULL;
    int r = fd_read_file(AT_FDCWD, table, TABLE_MAX, &text, NULL);
    *at = 0;
    if (r < 0) return r == -ENOENT ? 0 : SOMEBODY; /* without IPv6 it has no table */
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
        unsigned local_port, st;
        uint64_t inode;
        int n = sscanf(line, " %*u: %32[0-9A-F]:%x %*[0-9A-F]:%*x %x %*s %*s %*s %*u %*u %" SCNu64,
                       at, &local_port, &st, &inode);
        if (n == 4 && local_port == port && st == state && inode && conflicts(at, address))
            return inode;
    }
    *at = 0;
    return 0;
}

static bool has_socket(const char *pid, const char *want) {
    char path[64], link[64];
    snprintf(path, sizeof path, "/proc/%.20s/fd", pid);
    DIR *d = opendir(path);
    if (!d) return false;
    bool found = false;
    struct dirent *e;
    while (!found && (e = readdir(d)) != NULL) {
        ssize_t n = readlinkat(dirfd(d), e->d_name, link, sizeof link - 1);
        if (n <= 0) continue;
        link[n] = 0;
        found = str_eq(link, want);
    }
    closedir(d);
    return found;
}

static void describe(const char *pid, char ret[static PORTS_HOLDER_MAX]) {
    char path[64];
    auto_free char *comm = NULL;
    snprintf(path, sizeof path, "/proc/%.20s/comm", pid);
    if (fd_read_file(AT_FDCWD, path, COMM_MAX, &comm, NULL) < 0) comm = NULL;
    for (char *p = comm; p && *p; p++)
        if (!isprint((unsigned char) *p)) *p = 0;
    snprintf(ret, PORTS_HOLDER_MAX, "%.32s (pid %.20s)", comm ? comm : "?", pid);
}

static void find_process(uint64_t inode, char ret[static PORTS_HOLDER_MAX]) {
    char want[64];
    snprintf(want, sizeof want, "socket:[%" PRIu64 "]", inode);
    DIR *d = opendir("/proc");
    if (!d) return;
    struct dirent *e;
    while ((e = readdir(d)) != NULL) {
        if (!isdigit((unsigned char) *e->d_name) || !has_socket(e->d_name, want)) continue;
        describe(e->d_name, ret);
        break;
    }
    closedir(d);
}

bool portholder_find(uint32_t protocol, const char *host_ip, uint32_t port,
                     char ret[static PORTS_HOLDER_MAX], char at[static PORTS_AT_MAX]) {
    char address[PORTS_AT_MAX];
    address_text(host_ip, address);
    bool tcp = protocol == IPPROTO_TCP;
    unsigned state = tcp ? TCP_LISTENING : UDP_UNCONNECTED;
    *ret = 0;
    uint64_t inode = find_inode(tcp ? "/proc/net/tcp" : "/proc/net/udp", state, address, port, at);
    if (!inode)
        inode = find_inode(tcp ? "/proc/net/tcp6" : "/proc/net/udp6", state, address, port, at);
    if (inode && inode != SOMEBODY) find_process(inode, ret);
    return inode != 0;
}
