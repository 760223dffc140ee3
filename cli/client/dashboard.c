// SPDX-License-Identifier: Apache-2.0
#include "dashboard.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "context.h"
#include "http.pb-c.h"
#include "open.h"
#include "proto/base/str.h"

/* Uses HTTPS if it has a configured name, the client is remote, or plain HTTP is off. */
static int choose_url(struct client *c, bool remote, const Orlop__HttpOpenAnswer *m,
                      struct dashboard *ret) {
    const struct host_ip peer_ip = bus_conn_peer_ip(client_conn(c));
    char address[HOST_IP_MAX] = "127.0.0.1";
    if (!m->port && !m->tls_port)
        return cli_fail(EXIT_FAILED, "the scheduler has no port for HTTP: %s",
                        *m->trouble ? m->trouble : "ORLOP_HTTP is off, and ORLOP_HTTPS is not set");
    if (*m->trouble) fprintf(stderr, "orlop: warning: %s\n", m->trouble);
    if (!m->tls_port || (m->port && !remote && !*m->tls_name)) {
        snprintf(ret->url, sizeof ret->url, "http://127.0.0.1:%u", m->port);
        ret->elsewhere = remote;
        return 0;
    }
    if (remote) (void) host_from_ip(&peer_ip, address);
    const char *host = *m->tls_name ? m->tls_name : address;
    snprintf(ret->url, sizeof ret->url, strchr(host, ':') ? "https://[%s]:%u" : "https://%s:%u",
             host, m->tls_port);
    return 0;
}

int dashboard_open(struct cli *cli, const struct token_options *wish, struct dashboard *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    auto_client struct client *c = NULL;
    char context[CONTEXT_NAME_MAX];
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *answer;
    *ret = (struct dashboard){0};
    int r = client_open(cli, &c);
    if (!r)
        r = client_call(c, ORLOP__METHOD__HTTP_OPEN, &q.base, &orlop__http_open_answer__descriptor,
                        &a, &answer);
    if (!r) r = choose_url(c, context_current(cli, context), answer, ret);
    if (!r) r = client_create_token(c, NULL, wish, ret->token);
    return r;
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
    if (dashboard_open(cli, &wish, &d) == 0) printf("dashboard: %s/#login=%s\n", d.url, d.token);
    fflush(stdout);
}
