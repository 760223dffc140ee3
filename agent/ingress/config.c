// SPDX-License-Identifier: Apache-2.0
/* The file contains no user input: routes and servers are added by runtime commands (diff.h). */
#include "agent/ingress/config.h"

#include <stdio.h>

#include "agent/ingress/diff.h"

/* Another number here makes an upgrade replace the proxy that runs. */
#define HEAD "# orlop routes 2: "

/* A request that a dead machine does not take goes to another after a second. One that was sent is not repeated: the copy for
 * that would cost each request a tenth more. Streams and polls may be silent for an hour. */
static const char common[] = "  stats socket unix@" CONFIG_SOCKET " mode 600 level admin\n"
                             "  chroot root\n"
                             "  uid 65534\n"
                             "  gid 65534\n"
                             "  quiet\n"
                             "  hard-stop-after 30s\n"
                             "  ssl-default-bind-options ssl-min-ver TLSv1.2\n"
                             "  ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20\n"
                             "defaults\n"
                             "  mode http\n"
                             "  balance leastconn\n"
                             "  timeout http-request 30s\n"
                             "  timeout http-keep-alive 2m\n"
                             "  timeout connect 1s\n"
                             "  timeout client 1h\n"
                             "  timeout server 1h\n"
                             "  timeout tunnel 24h\n"
                             "  timeout client-fin 30s\n"
                             "  option redispatch 1\n"
                             "  retries 5\n";

/* The map has beginnings of "host/path/", and the longest counts. A "/" in the host, or ".." in the path, would take a
 * request to a container past the path of its route. */
static const char find_route[] =
    "  http-request deny deny_status 400 unless { req.fhdr(host) -m reg "
    "'^[-.0-9A-Za-z]+(:[0-9]*)?$' }\n"
    "  http-request deny deny_status 400 if { path -m reg -i "
    "'(/|\\\\|%2f|%5c)(\\.|%2e){2}(/|\\\\|%2f|%5c|;|$)' }\n"
    "  http-request set-var(txn.path) path\n"
    "  http-request set-var(txn.route) "
    "req.fhdr(host),field(1,:),lower,concat(,txn.path,/),map_beg(routes,none)\n";

/* The answer is the challenge and the account's thumbprint (RFC 8555, 8.3). */
static const char challenge[] =
    "  http-request return status 200 content-type text/plain lf-string "
    "'%[path,field(-1,/)].%[str(" ROUTE_DIFF_THUMBPRINT "),map_beg(routes)]' "
    "if { path -m reg '^/\\.well-known/acme-challenge/[-_0-9A-Za-z]+$' } "
    "{ str(" ROUTE_DIFF_THUMBPRINT "),map_beg(routes) -m found }\n";

/* To CGI, WSGI and PHP a "_" in the name of a header is a "-". */
static const char pass_on[] = "  http-request del-header forwarded\n"
                              "  http-request del-header x-forwarded -m beg\n"
                              "  http-request del-header x_forwarded -m beg\n"
                              "  http-request del-header x_real_ip\n"
                              "  http-request del-header x_real-ip\n"
                              "  http-request del-header x-real_ip\n"
                              "  http-request set-header x-real-ip %[src]\n"
                              "  option forwardfor\n"
                              "  use_backend %[var(txn.route),field(1,:)]\n";

/* Who comes before the first commands is not told that there is no such page. */
static const char no_route[] = "backend none\n"
                               "  http-request deny deny_status 404 if { str(" ROUTE_DIFF_READY
                               "),map_beg(routes) -m found }\n";

static void write_binds(struct buf *out, const int fds[static 2], const char *options) {
    for (size_t i = 0; i < 2; i++)
        if (fds[i] >= 0) buf_printf(out, "  bind fd@%d%s\n", fds[i], options);
}

/* Else one address could have all connections, and every route would wait. The last quarter is shared out; until then nothing
 * is counted, as all may come by one other proxy. OTHER: the other frontend. */
static void write_room(const struct config *c, const char *other, struct buf *out) {
    buf_printf(out,
               "  tcp-request connection set-var(sess.other) fe_conn(%s)\n"
               "  tcp-request connection track-sc0 src,ipmask(32,56) table crowd "
               "if { fe_conn,add(sess.other) gt %u }\n"
               "  tcp-request connection reject if { sc0_conn_cur gt 32 }\n",
               other, c->files / 2 / 4 * 3);
}

static void write_http(const struct config *c, struct buf *out) {
    char port[16] = "";
    if (c->https_port != ROUTE_HTTPS_PORT) snprintf(port, sizeof port, ":%u", c->https_port);
    buf_puts(out, "frontend http\n");
    write_binds(out, c->fds, "");
    write_room(c, "https", out);
    buf_puts(out, challenge);
    buf_puts(out, find_route);
    buf_printf(out,
               "  http-request redirect code 308 location "
               "https://%%[req.fhdr(host),field(1,:)]%s%%[pathq] "
               "if { var(txn.route) -m end :tls }\n",
               port);
    buf_puts(out, pass_on);
    buf_puts(out, "  http-request add-header x-forwarded-proto http\n");
}

static void write_https(const struct config *c, struct buf *out) {
    buf_puts(out, "frontend https\n");
    write_binds(out, c->fds + 2, " ssl crt-list certificates strict-sni alpn h2,http/1.1");
    write_room(c, "http", out);
    buf_puts(out, find_route);
    buf_puts(out, pass_on);
    buf_puts(out, "  http-request add-header x-forwarded-proto https\n");
}

void config_write(const struct config *c, struct buf *out) {
    buf_printf(out, HEAD "%u %u\n", c->http_port, c->https_port);
    buf_printf(out, "global\n  fd-hard-limit %u\n", c->files);
    buf_puts(out, common);
    write_http(c, out);
    write_https(c, out);
    buf_puts(out, no_route);
    buf_puts(out, "backend crowd\n  stick-table type ipv6 size 32k expire 1m store conn_cur\n");
    for (int i = 0; i < ROUTE_DIFF_BACKENDS; i++)
        buf_printf(out, "backend b%d\n%s", i,
                   i < ROUTE_DIFF_FIRST_SLOW ? "" : "  timeout connect 30s\n");
}

void config_ports(const char *text, uint32_t *ret_http, uint32_t *ret_https) {
    char line[32], *second = line;
    if (!str_starts(text, HEAD)) return;
    text += strlen(HEAD);
    snprintf(line, sizeof line, "%.*s", (int) strcspn(text, "\n"), text);
    const char *first = strsep(&second, " ");
    if (second && str_to_u32(first, UINT16_MAX, ret_http) == 0)
        (void) !str_to_u32(second, UINT16_MAX, ret_https);
}
