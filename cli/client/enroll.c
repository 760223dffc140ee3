// SPDX-License-Identifier: Apache-2.0
#include "enroll.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/core/duration.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/identity.h"
#include "proto/identity/token.h"
#include "proto/model/defaults.h"
#include "proto/model/upgrade.h"

enum {
    CONNECT_TIMEOUT_MS =
        4000, /* the kernel repeats a lost SYN or ARP request only after a second */
    RESPONSE_TIMEOUT_MS = 10000,
    KEY_MAX = 4096,
};
static const char key_file[] = "join.key";

/* --- addresses ------------------------------------------------------------------------------- */

/* Removes surrounding whitespace, a URL scheme and a URL's trailing slash. */
static void strip_url(const char *typed, char ret[static HOST_MAX + 8]) {
    static const char blanks[] = " \t\r\n";
    const char *scheme = strstr(typed, "://");
    typed = scheme ? scheme + 3 : typed + strspn(typed, blanks);
    size_t n = strlen(typed);
    while (n && strchr(blanks, typed[n - 1])) n--;
    if (scheme && n && typed[n - 1] == '/') n--;
    snprintf(ret, HOST_MAX + 8, "%.*s", (int) n, typed);
}

/* The last label of a host name is never numeric, so this indicates a mistyped IP address. */
static bool ends_with_number(const char *host) {
    const char *dot = strrchr(host, '.'), *last = dot ? dot + 1 : host;
    return *last && !last[strspn(last, "0123456789")];
}

const char *address_with_port(const char *typed, char ret[static ADDRESS_MAX]) {
    char host[HOST_MAX], address[HOST_MAX + 8]; /* larger, to detect overlong input */
    strip_url(typed, address);
    const char *port;
    uint32_t number = DEFAULT_PORT;
    struct host_ip ip;
    *ret = 0;
    if (strlen(address) >= sizeof host || strpbrk(address, "/ \t\n@")) return ret;
    if (host_to_ip(address, &ip) && host_is_v6(&ip)) {
        snprintf(ret, ADDRESS_MAX, "[%.64s]:%u", address, number);
        return ret;
    }
    host_of(address, host, &port);
    bool v6 = *address == '[';
    bool closed = !v6 || address[strlen(host) + 1] == ']';
    if (!*host || !closed || (v6 && !(host_to_ip(host, &ip) && host_is_v6(&ip)))) return ret;
    if (!v6 && ends_with_number(host) && !host_to_ip(host, &ip)) return ret;
    if (*port && (*port != ':' || str_to_u32(port + 1, 65535, &number) < 0 || number == 0))
        return ret;
    snprintf(ret, ADDRESS_MAX, v6 ? "[%s]:%u" : "%s:%u", host, number & 0xffff);
    return ret;
}

const char *address_without_default_port(const char *address, char ret[static ADDRESS_MAX]) {
    char host[HOST_MAX], usual[8];
    const char *port;
    snprintf(usual, sizeof usual, ":%d", DEFAULT_PORT);
    host_of(address, host, &port);
    snprintf(ret, ADDRESS_MAX, "%s", str_eq(port, usual) ? host : address);
    return ret;
}

/* --- the key --------------------------------------------------------------------------------- */

static int make_key(int dir, char **ret, struct err *err) {
    int r = cert_new_key(ret, err);
    if (r < 0) return r;
    r = fd_replace_file(dir, key_file, *ret, strlen(*ret), 0600);
    return r < 0 ? err_set(err, r, "cannot write %s", key_file) : 0;
}

/* Reuses the key of an interrupted attempt, or creates one. */
static int load_or_create_join_key(const char *path, char **ret, struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    char *request = NULL;
    r = fd_read_file(dir, key_file, KEY_MAX, ret, NULL);
    if (r == 0 && cert_create_csr(*ret, &request, NULL) < 0) { /* truncated file */
        cert_wipe_and_free_key(*ret);
        *ret = NULL;
        r = -ENOENT;
    }
    mem_free(request);
    return r < 0 ? make_key(dir, ret, err) : 0;
}

/* --- the join request ------------------------------------------------------------------------- */

static int probe_tcp_connect(const struct addrinfo *a, int timeout_ms) {
    auto_fd int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct pollfd p = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t len = sizeof error;
    if (fd < 0) return -errno;
    if (connect(fd, a->ai_addr, a->ai_addrlen) == 0) return 0;
    if (errno != EINPROGRESS) return -errno;
    if (poll(&p, 1, timeout_ms) == 0) return -ETIMEDOUT;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0 ? -errno : -error;
}

static const struct addrinfo *first_of_family(const struct addrinfo *a, int family) {
    while (a && a->ai_family != family) a = a->ai_next;
    return a;
}

/* Tries IPv4 and then IPv6, like the bus. If IPv6 works, its literal replaces ADDRESS, so that the caller derives this
 * machine's address from the right family. */
static int probe_ipv4_then_ipv6(const struct addrinfo *all, char address[static ADDRESS_MAX]) {
    char ip[HOST_IP_MAX], port[sizeof "65535"];
    const struct addrinfo *v4 = first_of_family(all, AF_INET), *v6 = first_of_family(all, AF_INET6);
    int r4 = v4 ? probe_tcp_connect(v4, CONNECT_TIMEOUT_MS) : -EAFNOSUPPORT;
    if (r4 == 0 || !v6) return r4;
    int r6 = probe_tcp_connect(v6, CONNECT_TIMEOUT_MS);
    if (r6 < 0) return v4 ? r4 : r6;
    if (getnameinfo(v6->ai_addr, v6->ai_addrlen, ip, sizeof ip, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) == 0)
        snprintf(address, ADDRESS_MAX, "[%s]:%s", ip, port);
    return 0;
}

/* A plain TCP connect detects a wrong address quickly: even a busy scheduler's kernel accepts at
 * once, while its response needs a long timeout. */
static int check_reachable(char address[static ADDRESS_MAX], struct err *err) {
    char host[HOST_MAX];
    const char *port;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    host_of(address, host, &port);
    int r = getaddrinfo(host, port + 1, &hints, &found);
    if (r) return err_say(err, -ENOENT, "no such host (%s)", gai_strerror(r));
    r = probe_ipv4_then_ipv6(found, address);
    freeaddrinfo(found);
    return r < 0 ? err_set(err, r, "cannot connect") : 0;
}

static int report_connect_error(const char *address, const struct err *err) {
    const char *why = err->text;
    switch (-err->code) {
    case ECONNREFUSED:
        why = "connection refused; was 'orlop init' run on that node?";
        break;
    case ETIMEDOUT:
    case EHOSTUNREACH:
    case ENETUNREACH:
    case ECONNRESET: /* nng reports an unreachable host as a reset */
        why = "no response; check the address, and that no firewall blocks the port";
        break;
    case EACCES:
        if (strstr(err->text, "another cluster"))
            why = "the token is for another cluster, or predates an 'orlop ca rotate'";
        break;
    default:
        break;
    }
    return cli_fail(EXIT_FAILED, "%s: %s", address, why);
}

/* A clock that is far off makes certificates appear expired or not yet valid. */
static int check_clock(int64_t theirs_ms) {
    char text[DURATION_TEXT_MAX];
    int64_t ahead = clock_unix_ms() - theirs_ms;
    int64_t day = (int64_t) CERT_EARLY_S * 1000;
    if (ahead > -day && ahead < day) return 0;
    return cli_fail(
        EXIT_FAILED, "this machine's clock is %s %s the scheduler's: set it, then run this again",
        duration_text(ahead < 0 ? -ahead : ahead, text), ahead < 0 ? "behind" : "ahead of");
}

static int request_join(struct client *c, const struct token *t, const char *name,
                        struct admission *a) {
    Orlop__JoinRequest q = ORLOP__JOIN_REQUEST__INIT;
    struct err err = {0};
    char *request = NULL;
    Orlop__JoinAnswer *answer;
    int r = cert_create_csr(a->key, &request, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    q.secret = (ProtobufCBinaryData){sizeof t->secret, (uint8_t *) (uintptr_t) t->secret};
    q.request = request;
    q.keeps_key = true;
    q.state_version = STATE_VERSION_NEWEST;
    q.name = name;
    r = client_try(c, ORLOP__METHOD__JOIN, &q, &a->arena, &answer, &err);
    mem_free(request);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    a->answer = answer;
    a->own_address = bus_conn_local_ip(client_conn(c));
    return check_clock(a->answer->time_unix_ms);
}

int enroll_request(const char *dir, const char *address, const char *token, const char *name,
                   struct admission *ret) {
    char full[ADDRESS_MAX], url[ADDRESS_MAX + 8];
    struct token t;
    struct identity *pinned = NULL;
    auto_client struct client *c = NULL;
    struct err err = {0};
    *ret = (struct admission){0};
    arena_init(&ret->arena, CLIENT_ARENA_MAX);
    if (!*address_with_port(address, full))
        return cli_fail(EXIT_USAGE, "invalid address '%s': use HOST or HOST:PORT", address);
    if (token_parse(token, &t, &err) < 0) return cli_fail(EXIT_USAGE, "%s", err.text);
    int r = load_or_create_join_key(dir, &ret->key, &err);
    if (!r) r = identity_new_pinned(t.pin, &pinned, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    r = check_reachable(full, &err);
    snprintf(url, sizeof url, "tls://%s", full);
    if (!r) r = client_dial(url, pinned, RESPONSE_TIMEOUT_MS, &c, &err);
    identity_free(pinned);
    r = r < 0 ? report_connect_error(full, &err) : request_join(c, &t, name, ret);
    char host[HOST_MAX];
    struct host_ip stable; /* the connection may use a temporary IPv6 address */
    if (!r && host_is_v6(&ret->own_address) &&
        host_source_ip_toward(host_of(full, host, NULL), &stable))
        ret->own_address = stable;
    return r;
}

void enroll_delete_pending_key(const char *dir) {
    char path[PATHS_FULL_MAX + 256];
    snprintf(path, sizeof path, "%s/%s", dir, key_file);
    (void) unlink(path); /* may not exist */
}

int enroll_save(const char *dir, const struct admission *a) {
    struct err err = {0};
    if (identity_save(dir, a->answer->cas, a->answer->cert, a->key, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    enroll_delete_pending_key(dir);
    return 0;
}

void enroll_fini(struct admission *a) {
    cert_wipe_and_free_key(a->key);
    arena_fini(&a->arena);
}
