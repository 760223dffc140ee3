// SPDX-License-Identifier: Apache-2.0
#include "dashboard.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "context.h"
#include "http.pb-c.h"
#include "open.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "ssh.h"

/* The URL through the proxies, or "". An SSH context keeps its tunnel, which also works while they are down. */
static const char *published_url(struct client *c, bool for_webhooks,
                                 const Orlop__HttpOpenAnswer *m) {
    if (for_webhooks) return m->webhook_url;
    return client_ssh_url(c) && m->port ? "" : m->api_url;
}

/* Uses HTTPS if a TLS host name is configured, the client is remote without SSH, or plain HTTP is off. */
static int choose_url(struct client *c, bool remote, bool for_others,
                      const Orlop__HttpOpenAnswer *m, struct dashboard *ret) {
    const struct host_ip peer_ip = bus_conn_peer_ip(client_conn(c));
    char address[HOST_IP_MAX] = "127.0.0.1";
    const char *published = published_url(c, for_others, m);
    if (!m->port && !m->tls_port && !*published)
        return cli_fail(EXIT_FAILED, "the scheduler has no port for HTTP: %s",
                        *m->trouble ? m->trouble : "ORLOP_HTTP is off, and ORLOP_HTTPS is not set");
    if (*m->trouble) fprintf(stderr, "orlop: warning: %s\n", m->trouble);
    if (*published) {
        str_make_printable(str_writable(published), "");
        snprintf(ret->url, sizeof ret->url, "%s", published);
        ret->published = true;
        return 0;
    }
    const char *ssh_url = client_ssh_url(c);
    if (!m->tls_port || (m->port && (!remote || ssh_url) && !*m->tls_name && !for_others)) {
        snprintf(ret->ssh_url, sizeof ret->ssh_url, "%s", ssh_url ? ssh_url : "");
        ret->port = m->port;
        snprintf(ret->url, sizeof ret->url, "http://127.0.0.1:%u", m->port);
        ret->elsewhere = remote;
        return 0;
    }
    if (remote) (void) host_from_ip(&peer_ip, address);
    const char *host = *m->tls_name ? m->tls_name : address;
    if (str_starts(host, "*."))
        snprintf(ret->url, sizeof ret->url, "https://api%s:%u", host + 1, m->tls_port);
    else
        snprintf(ret->url, sizeof ret->url, strchr(host, ':') ? "https://[%s]:%u" : "https://%s:%u",
                 host, m->tls_port);
    return 0;
}

int dashboard_find_url(struct cli *cli, struct client *c, bool for_others, struct dashboard *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    char context[CONTEXT_NAME_MAX];
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__HttpOpenAnswer *answer;
    *ret = (struct dashboard){0};
    const int r = client_call(c, ORLOP__METHOD__HTTP_OPEN, &q, &a, &answer);
    return r ? r : choose_url(c, context_current(cli, context), for_others, answer, ret);
}

int dashboard_get_url_and_token(struct cli *cli, const struct token_options *wish,
                                struct dashboard *ret) {
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    if (!r) r = dashboard_find_url(cli, c, false, ret);
    return r ? r : client_create_token(c, NULL, wish, ret->token);
}

/* If another program takes the port before ssh does, ssh fails and no link is printed. */
static int find_free_port(void) {
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    auto_fd int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *) &a, sizeof a) < 0 ||
        getsockname(fd, (struct sockaddr *) &a, &(socklen_t){sizeof a}) < 0)
        return -errno;
    return ntohs(a.sin_port);
}

/* The remote command reads a pipe from this process, so the tunnel ends even if this process is killed. */
int dashboard_run_tunnel(const struct dashboard *d) {
    char forward[64];
    struct err err = {0};
    struct ssh ssh;
    int ends[2];
    const int port = find_free_port();
    if (port < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return cli_fail(EXIT_FAILED, "cannot open a tunnel: %s",
                        err_text(port < 0 ? port : -errno));
    auto_fd int reader = ends[0], writer = ends[1];
    snprintf(forward, sizeof forward, "127.0.0.1:%d:127.0.0.1:%u", port, d->port);
    if (ssh_start_forwarding(&ssh, d->ssh_url, forward, "sh -c 'echo orlop-tunnel >&2; exec cat'",
                             reader, STDERR_FILENO, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    if (ssh_relay_stderr_until(&ssh, "orlop-tunnel")) {
        printf("http://127.0.0.1:%d/#login=%s\n", port, d->token);
        fflush(stdout);
        fprintf(stderr, "The tunnel to %s stays open until Ctrl-C.\n", d->ssh_url);
        (void) ssh_relay_stderr_until(&ssh, NULL);
    }
    const int r = ssh_wait(&ssh, &err);
    return cli_fail(EXIT_NOT_RUNNING, "the tunnel has closed%s%s", r < 0 ? ": " : "", err.text);
}

void dashboard_print_link(struct cli *cli) {
    const struct token_options wish = {
        .role = "admin", .ttl_ms = DASHBOARD_LINK_MS, .kind = ORLOP__TOKEN_KIND__TOKEN_LINK};
    const char *wanted = getenv("ORLOP_HTTP");
    char context[CONTEXT_NAME_MAX];
    struct dashboard d;
    if (!isatty(STDOUT_FILENO) || (wanted && str_eq(wanted, "off")) ||
        context_current(cli, context))
        return;
    if (dashboard_get_url_and_token(cli, &wish, &d) == 0)
        printf("dashboard: %s/#login=%s\n", d.url, d.token);
    fflush(stdout);
}
