// SPDX-License-Identifier: Apache-2.0
/* The file contains no user input: routes and servers are added by runtime commands (diff.h). */
#include "agent/ingress/config.h"

#include <stdio.h>

#include "agent/ingress/diff.h"
#include "agent/ingress/health.h"
#include "agent/traffic/request_line.h"
#include "proto/base/mem.h"

#define HEAD "# orlop routes %d: "

const char config_script[] = {
#embed "options.lua" suffix(, 0)
};
const char config_regex_script[] = {
#embed "regex.lua" suffix(, 0)
};

/* The buffer holds 48 KiB of headers, for single sign-on cookies. The HTTP/2 window limits an upload to its size per
 * round trip. A connection that fails is retried on another server after a second. A request that was sent is not:
 * keeping a copy would cost a tenth more CPU. Streams and long polls may be silent for an hour. */
static const char common[] = "  stats socket unix@" CONFIG_SOCKET " mode 600 level admin\n"
                             "  chroot root\n"
                             "  uid 65534\n"
                             "  gid 65534\n"
                             "  quiet\n"
                             "  hard-stop-after 30s\n"
                             "  ssl-default-bind-options ssl-min-ver TLSv1.2\n"
                             "  ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20\n"
                             "  tune.bufsize 65536\n"
                             "  tune.maxrewrite 16384\n"
                             "  tune.h2.initial-window-size 2097152\n"
                             "  lua-load " CONFIG_SCRIPT "\n"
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
                             "  option abortonclose\n"
                             "  option redispatch 1\n"
                             "  retries 5\n";

/* The client is the last address in X-Forwarded-For that is not a trusted proxy: the client can forge earlier ones. */
#define TRUSTED "{ src,map_ip(trusted_proxies) -m found }"
#define HOP(n) "req.hdr_ip(x-forwarded-for,-" #n ")"
static const char find_client[] =
    "  acl upstream var(txn.upstream) -m found\n"
    "  acl secure var(txn.scheme) -m str https\n"
    "  acl hop1 " HOP(1) " -m found\n"
                         "  acl hop2 " HOP(
                             2) " -m found\n"
                                "  http-request set-var(txn.upstream) src,map_ip(trusted_proxies)\n"
                                "  http-request set-src " HOP(
                                    1) " if upstream\n"
                                       "  http-request set-src " HOP(
                                           2) " if upstream hop1 " TRUSTED "\n"
                                              "  http-request set-src " HOP(
                                                  3) " if upstream hop1 hop2 " TRUSTED "\n"
                                                     "  http-request set-var(txn.scheme) "
                                                     "req.hdr(x-forwarded-proto,1),lower "
                                                     "if upstream { req.hdr(x-forwarded-proto,1) "
                                                     "-i http https }\n";

/* The map has prefixes of "host/path/?", and the longest wins (diff.h). A "/" in the host, or ".." in the path, would
 * take a request outside the path of its route. An app may treat //admin and /%61dmin as /admin, so such a spelling
 * must not avoid the options of that route. */
#define BY_HOST(path) "var(txn.host),concat(," path ",/?),map_beg(routes)"
#define BY_WILDCARD(path) "var(txn.host),regsub(^[^.]+,*),concat(," path ",/?),map_beg(routes,none)"
static const char find_route[] =
    "  acl unusual_path var(txn.normal) -m found\n"
    "  acl valid_host req.fhdr(host) -m reg '^[-.0-9A-Za-z]+(:[0-9]*)?$'\n"
    "  acl health_path path " ROUTE_HEALTH_PATH "\n"
    "  http-request deny deny_status 400 if !valid_host !health_path\n"
    "  http-request set-var(txn.host) req.fhdr(host),field(1,:),lower\n"
    "  http-request set-var(txn.path) path\n"
    "  http-request set-var(txn.route) " BY_HOST(
        "txn.path") "\n"
                    "  http-request set-var(txn.route) " BY_WILDCARD(
                        "txn.path") " unless { var(txn.route) -m found }\n"
                                    "  http-request set-var(txn.normal) path if { path -m reg "
                                    "'[%;#\\\\]|/[./]' }\n"
                                    "  http-request deny deny_status 400 if unusual_path { path -m "
                                    "reg -i "
                                    "'(/|\\\\|%2f|%5c)(\\.|%2e){2}(/|\\\\|%2f|%5c|;|$)' }\n"
                                    "  http-request set-var(txn.normal) "
                                    "'path,regsub(\"%(?![2-7][0-9a-f])\",_,gi),url_dec,"
                                    "regsub(\";[^/]*|#.*\",,g),regsub(\"[/\\x5c](?:[.]?[/"
                                    "\\x5c])*+\",/,g)' if unusual_path\n"
                                    "  http-request set-var(txn.other) " BY_HOST(
                                        "txn.normal") " if unusual_path\n"
                                                      "  http-request "
                                                      "set-var(txn.other) " BY_WILDCARD(
                                                          "txn.normal") " if unusual_path !{ "
                                                                        "var(txn.other) -m found "
                                                                        "}\n"
                                                                        "  http-request deny "
                                                                        "deny_status 400 if "
                                                                        "unusual_path { "
                                                                        "var(txn.other) -m sub :@ "
                                                                        "} "
                                                                        "!{ "
                                                                        "var(txn.other),strcmp(txn."
                                                                        "route) eq 0 }\n";

/* A route that matches the path takes precedence. Load balancers may send no host, or an IPv6 address. */
static const char health_check[] =
    "  acl checks_health var(txn.health) -m found\n"
    "  http-request set-var(txn.health) str(state),map(health,starting) "
    "if health_path !valid_host || health_path !{ var(txn.route) -m sub : }\n"
    "  http-request set-log-level silent if checks_health\n"
    "  http-request set-var(txn.now) date if checks_health\n"
    "  http-request set-var(txn.health) str(stale) "
    "if { var(txn.health) -m beg ok: } { var(txn.health),field(2,:),sub(txn.now) lt 0 }\n"
    "  http-request return status 200 content-type text/plain string \"ok\\n\" "
    "hdr cache-control no-store if { var(txn.health) -m beg ok: }\n"
    "  http-request return status 503 content-type text/plain "
    "lf-string \"%[var(txn.health),field(1,:)]\\n\" hdr cache-control no-store if checks_health\n";

/* The response is the token and the account's thumbprint (RFC 8555, 8.3). Other tokens belong to an app's own ACME
 * client. */
static const char challenge[] =
    "  http-request return status 200 content-type text/plain lf-string "
    "'%[path,field(-1,/)].%[path,concat(/),map_beg(challenges)]' "
    "if { path_beg " TABLE_CHALLENGE_PATH " } { path -m reg '^" TABLE_CHALLENGE_PATH
    "[-_0-9A-Za-z]+$' } "
    "{ path,concat(/),map_beg(challenges) -m found }\n";

/* CGI, WSGI and PHP do not distinguish "_" from "-" in a header name. */
static const char forwarding_headers[] =
    "  http-request del-header forwarded\n"
    "  http-request del-header x-forwarded -m beg\n"
    "  http-request del-header x_forwarded -m beg\n"
    "  http-request del-header x_real_ip\n"
    "  http-request del-header x_real-ip\n"
    "  http-request del-header x-real_ip\n"
    "  http-request set-header x-real-ip %[src]\n"
    "  http-request add-header x-forwarded-for %[req.fhdr(x-real-ip)]\n"
    "  http-request add-header x-forwarded-host %[req.fhdr(host)]\n"
    "  http-request add-header x-forwarded-proto %[var(txn.scheme)]\n"
    "  http-request set-var(txn.port) str(443) if secure\n"
    "  http-request set-var(txn.port) req.fhdr(host),word(2,:) if { req.fhdr(host) -m reg :. }\n"
    "  http-request add-header x-forwarded-port %[var(txn.port,80)]\n";

/* Runs options.lua, but only for routes that have options. */
static const char apply_options[] =
    "  acl sticky var(txn.cookie) -m found\n"
    "  http-request allow unless { var(txn.route) -m sub :@ }\n"
    "  http-request set-var(txn.address) src,hex\n"
    "  http-request set-var(txn.options) var(txn.route),field(4,:),map(data)\n"
    "  http-request lua.route_request\n"
    "  http-request return status 499 if { var(txn.waiting) -m found }\n"
    "  http-request deny deny_status 503 unless { var(txn.admitted) -m found }\n"
    "  http-request set-var(txn.server) str(cookie:),concat(,txn.cookie),map(data) if sticky\n"
    "  http-response allow unless { var(txn.edits_response) -m found }\n"
    "  http-response set-var(txn.new_cookie) srv_name,map(data) if sticky\n"
    "  http-response lua.route_response\n"
    "  use_backend %[var(txn.route),field(1,:)]\n";

/* Until the routes are loaded, the response is 503 instead of 404. */
static const char no_route[] = "backend none\n"
                               "  http-request deny deny_status 404 if { str(" ROUTE_DIFF_READY
                               "),map_beg(routes) -m found }\n";

static void write_binds(struct buf *out, const int fds[static 2], const char *options) {
    for (size_t i = 0; i < 2; i++)
        if (fds[i] >= 0) buf_printf(out, "  bind fd@%d%s\n", fds[i], options);
}

/* One address must not take all connections. Addresses are only counted when three quarters are in use, because all
 * clients may be behind one NAT. */
static void write_connection_limit_rules(const struct config *c, const char *other_frontend,
                                         struct buf *out) {
    buf_printf(out,
               "  acl sends_header src,map_ip(proxy_protocol) -m found\n"
               "  tcp-request connection set-var(sess.other) fe_conn(%s)\n"
               "  tcp-request connection track-sc0 src,ipmask(32,56) table crowd "
               "if { fe_conn,add(sess.other) gt %u } !sends_header !" TRUSTED "\n"
               "  tcp-request connection reject if { sc0_conn_cur gt 32 }\n"
               "  tcp-request connection expect-proxy layer4 if sends_header\n",
               other_frontend, c->files / 2 / 4 * 3);
}

static void write_https_redirects(const struct config *c, struct buf *out) {
    static const struct {
        int status;
        const char *condition;
    } redirects[] = {{301, "{ var(txn.route) -m sub :moved: } { method GET }"},
                     {302, "{ var(txn.route) -m sub :found: } { method GET }"},
                     {307, "{ var(txn.route) -m sub :found: }"},
                     {308, ""}};
    char port[16] = "";
    if (c->https_port != ROUTE_HTTPS_PORT) snprintf(port, sizeof port, ":%u", c->https_port);
    buf_printf(out,
               "  http-request set-var-fmt(txn.location) https://%%[var(txn.host)]%s%%[pathq] "
               "if { var(txn.route),field(2,:) -m str tls found moved } !secure\n",
               port);
    for (size_t i = 0; i < array_len(redirects); i++)
        buf_printf(out,
                   "  http-request redirect code %d location %%[var(txn.location)] "
                   "if { var(txn.location) -m found } %s\n",
                   redirects[i].status, redirects[i].condition);
}

static void write_frontend(const struct config *c, bool tls, struct buf *out) {
    const char *scheme = tls ? "https" : "http";
    buf_printf(out, "frontend %s\n", scheme);
    write_binds(out, c->fds + (tls ? 2 : 0),
                tls ? " ssl crt-list certificates strict-sni alpn h2,http/1.1" : "");
    buf_printf(out, "  log fd@%d len %d format raw local0 info info\n", c->log_fd,
               REQUEST_LINE_MAX);
    buf_puts(out, "  log-format '%[var(txn.route),field(3,:)] " REQUEST_LINE_FORMAT(
                      "%[var(txn.host)]") "'\n");
    write_connection_limit_rules(c, tls ? "http" : "https", out);
    buf_printf(out, "  http-request set-var(txn.scheme) str(%s)\n", scheme);
    buf_puts(out, find_client);
    buf_puts(out, challenge);
    buf_puts(out, find_route);
    buf_puts(out, health_check);
    if (!tls) write_https_redirects(c, out);
    buf_puts(out, forwarding_headers);
    buf_puts(out, apply_options);
}

static void write_backend(uint32_t number, struct buf *out) {
    unsigned kind = route_diff_backend_kind(number);
    buf_printf(out, "backend b%u\n", number);
    buf_puts(out, "  use-server %[var(txn.server)] if { var(txn.server) -m found }\n");
    if (kind & TABLE_SUSPENDS) buf_puts(out, "  timeout connect 30s\n");
    /* leastconn ignores the weights of idle servers. */
    if (kind & TABLE_WEIGHTED) buf_puts(out, "  balance roundrobin\n");
}

void config_write(const struct config *c, struct buf *out) {
    buf_printf(out, HEAD "%u %u\n", CONFIG_VERSION, c->http_port, c->https_port);
    buf_printf(out, "global\n  fd-hard-limit %u\n", c->files);
    buf_puts(out, common);
    write_frontend(c, false, out);
    write_frontend(c, true, out);
    buf_puts(out, no_route);
    buf_puts(out, "backend crowd\n  stick-table type ipv6 size 32k expire 1m store conn_cur\n");
    for (uint32_t i = 0; i < c->n_backends; i++) write_backend(i, out);
}

uint32_t config_count_backends(const char *text) {
    static const char section[] = "\nbackend b";
    uint32_t n = 0;
    for (const char *at = text; n < ROUTE_DIFF_BACKENDS && (at = strstr(at, section)); at++) n++;
    return n;
}

void config_parse_ports(const char *text, uint32_t *ret_http, uint32_t *ret_https) {
    char head[32], line[32], *second = line;
    snprintf(head, sizeof head, HEAD, CONFIG_VERSION);
    if (!str_starts(text, head)) return;

    text += strlen(head);
    snprintf(line, sizeof line, "%.*s", (int) strcspn(text, "\n"), text);
    const char *first = strsep(&second, " ");
    if (second && str_to_u32(first, UINT16_MAX, ret_http) == 0)
        (void) str_to_u32(second, UINT16_MAX, ret_https);
}
