// SPDX-License-Identifier: Apache-2.0
/* /proc/net/{tcp,udp}{,6} maps a port to a socket inode, and /proc/PID/fd maps that to a process. Best effort: the
 * result may be stale. */
#include "agent/network/port_owner.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "manifest.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "runtime/linux/dns_port.h"

enum { SOCKETS_MAX = 1 << 16, LINE_BYTES = 512 };
enum { TCP_LISTENING = 0x0a, UDP_UNCONNECTED = 0x07, COMM_MAX = 32 };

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

static bool is_every(const char *at) {
    return !at[strspn(at, "0")];
}

/* WANT is of its own family alone, as the proxy binds it. A program's "::" may be of IPv4, too. */
static bool conflicts(const char *have, const char *want) {
    static const char mapped[] = "0000000000000000FFFF0000";
    if (!*have || !*want) return true;
    if (str_starts(have, mapped)) have += sizeof mapped - 1;
    if (is_every(have)) return strlen(have) >= strlen(want);
    return strlen(have) == strlen(want) && (is_every(want) || str_eq(have, want));
}

bool port_owner_conflicts(const char *at, const char *host_ip) {
    char address[PORTS_AT_MAX];
    address_text(host_ip, address);
    return conflicts(at, address);
}

/* Anybody makes as many connections as he likes. They come behind the listeners, and are not read. */
bool port_owner__read(struct port_owner_table *t, const char *file, unsigned state) {
    char line[LINE_BYTES];
    bool whole = true;
    FILE *f = fopen(file, "re");
    if (!f) return errno == ENOENT; /* without IPv6 it has no table */
    while (whole && fgets(line, sizeof line, f)) {
        struct port_owner_socket s = {0};
        unsigned st, uid;
        int n = sscanf(line, " %*u: %32[0-9A-F]:%x %*[0-9A-F]:%*x %x %*s %*s %*s %u %*u %" SCNu64,
                       s.at, &s.port, &st, &uid, &s.inode);
        if (n != 5) continue;
        if (st != state && state == TCP_LISTENING) break;
        if (s.port == DNS_PORT_NUMBER && uid == DNS_PORT_OWNER) continue;
        if (st == state && s.inode) whole = t->n < SOCKETS_MAX && vec_push(t, s) == 0;
    }
    whole = whole && !ferror(f);
    (void) fclose(f);
    return whole;
}

static struct port_owner_table *table_of(struct port_owners *all, bool tcp) {
    struct port_owner_table *t = tcp ? &all->tcp : &all->udp;
    unsigned state = tcp ? TCP_LISTENING : UDP_UNCONNECTED;
    if (!t->read)
        t->whole = port_owner__read(t, tcp ? "/proc/net/tcp" : "/proc/net/udp", state) &&
                   port_owner__read(t, tcp ? "/proc/net/tcp6" : "/proc/net/udp6", state);
    t->read = true;
    return t;
}

/* Those of containers are passed over: they may have millions of descriptors. Each namespace has its own files in
 * net/, and these do not wait for the process as ns/net does (core/process.h). */
static bool is_in_network(const char *pid, const struct stat *ours) {
    char path[64];
    struct stat its;
    snprintf(path, sizeof path, "/proc/%.20s/net/dev", pid);
    return stat(path, &its) == 0 && its.st_ino == ours->st_ino;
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
    struct stat ours;
    DIR *d = stat("/proc/self/net/dev", &ours) == 0 ? opendir("/proc") : NULL;
    if (!d) return;
    struct dirent *e;
    while ((e = readdir(d)) != NULL) {
        if (!isdigit((unsigned char) *e->d_name) || !is_in_network(e->d_name, &ours) ||
            !has_socket(e->d_name, want))
            continue;
        describe(e->d_name, ret);
        break;
    }
    closedir(d);
}

bool port_owner_find(struct port_owners *all, uint32_t protocol, const char *host_ip, uint32_t port,
                     char ret[static PORTS_HOLDER_MAX], char at[static PORTS_AT_MAX]) {
    char address[PORTS_AT_MAX];
    struct port_owner_table *t = table_of(all, protocol == IPPROTO_TCP);
    address_text(host_ip, address);
    *ret = *at = 0;
    for (size_t i = 0; i < t->n; i++) {
        struct port_owner_socket *s = &t->v[i];
        if (s->port != port || !conflicts(s->at, address)) continue;
        if (!s->searched) find_process(s->inode, s->holder);
        s->searched = true;
        memcpy(ret, s->holder, sizeof s->holder);
        memcpy(at, s->at, sizeof s->at);
        return true;
    }
    return !t->whole;
}

void port_owners_read(struct port_owners *all) {
    (void) table_of(all, true);
    (void) table_of(all, false);
}

void port_owners_drop(struct port_owners *all, uint32_t protocol, const char *host_ip,
                      uint32_t port) {
    char address[PORTS_AT_MAX];
    struct port_owner_table *t = protocol == IPPROTO_TCP ? &all->tcp : &all->udp;
    address_text(host_ip, address);
    for (size_t i = t->n; i-- > 0;)
        if (t->v[i].port == port && conflicts(t->v[i].at, address)) t->v[i] = t->v[--t->n];
}

void port_owners_fini(struct port_owners *all) {
    mem_free(all->tcp.v);
    mem_free(all->udp.v);
    *all = (struct port_owners){0};
}
