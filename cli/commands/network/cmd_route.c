// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/node_programs.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/base/timestamp.h"
#include "proto/ipc/acme.h"
#include "proto/validate/route_options.h"
#include "route_acme.h"
#include "route_traffic.h"

#define LETS_ENCRYPT "https://acme-v02.api.letsencrypt.org/directory"

static const struct usage route_ls_usage = {
    .line = "route ls [OPTIONS]",
    .summary = "List the routes of all apps, with their certificates and any errors."};
static const struct usage route_set_usage = {
    .line = "route set [OPTIONS]",
    .summary = "Set the proxy nodes and the ACME server. Omitted settings are unchanged; with no\n"
               "options, show the current settings. Setting an ACME server accepts its terms of\n"
               "service. See 'orlop help routes'.",
    .examples =
        "orlop route set --node web1 --node web2 --acme letsencrypt --email me@example.org"};
static const struct usage route_retry_usage = {
    .line = "route retry",
    .summary = "Retry failed ACME orders now, and ask the server which certificates to renew."};

/* --- ls -------------------------------------------------------------------------------------- */

static json_t *show_expires(json_t *value, const struct field_of *) {
    const int64_t t = json_integer_value(value);
    char day[TIMESTAMP_MAX];
    return need(json_string(t ? timestamp_utc(t, TIMESTAMP_DATE, day) : ""));
}

static json_t *show_route_state(json_t *value, const struct field_of *) {
    return json_string_length(value) ? json_incref(value) : need(json_string("served"));
}

static const struct field route_fields[] = {
    {"URL", "url", NULL, COLUMN, "URL"},
    {"App", "app", NULL, COLUMN, NULL},
    {"Service", "service", NULL, COLUMN, NULL},
    {"Port", "route.port", NULL, COLUMN, NULL},
    {"Serving", "serving", NULL, COLUMN, NULL},
    {"Certificate", "certificate", NULL, COLUMN, NULL},
    {"Expires", "expires_unix_s", show_expires, COLUMN, NULL},
    {"State", "trouble", show_route_state, COLUMN, NULL},
    {0}};

static void print_proxy_states(FILE *out, const Orlop__RouteListAnswer *m, bool all) {
    for (size_t i = 0; i < m->n_proxies; i++) {
        const Orlop__ProxyInfo *p = m->proxies[i];
        render_printable(p->node);
        render_printable(p->trouble);
        if (all || *p->trouble)
            fprintf(out, "the proxy on node %s: %s\n", p->node,
                    *p->trouble ? p->trouble : "serving");
    }
}

static void print_failing_proxies(const void *answer) {
    fflush(stdout);
    print_proxy_states(stderr, answer, false);
}

static int route_ls(struct cli *cli, int argc, char **argv) {
    Orlop__RouteListRequest q = ORLOP__ROUTE_LIST_REQUEST__INIT;
    const struct list_command verb = {.usage = &route_ls_usage,
                                      .method = ORLOP__METHOD__ROUTE_LIST,
                                      .of_tenants = true,
                                      .request = &q.base,
                                      .app = &q.app,
                                      .fields = route_fields,
                                      .key = "URL",
                                      .after = print_failing_proxies};
    return list_run(cli, &verb, argc, argv);
}

/* --- set, retry ------------------------------------------------------------------------------ */

struct routing_wish {
    struct route_acme_options acme;
    struct strv nodes, trusted_proxies, proxy_protocol;
    const char *server, *root, *email, *http, *https;     /* NULL: unchanged */
    const char *api_host, *webhook_host, *sandbox_domain; /* the same */
};

static char *copy_or_empty_if_none(struct arena *a, const char *text) {
    return need(arena_strdup(a, str_eq(text, "none") ? "" : text));
}

static int read_acme_root_ca(const char *file, struct arena *a, Orlop__Routing *to) {
    auto_free char *text = NULL;
    struct err err = {0};
    int r = str_eq(file, "none") ? 0 : text_read(file, ACME_ROOT_MAX - 1, TEXT_STRICT, &text, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot read %s: %s", file, err.text);
    if (text && !*text) return cli_fail(EXIT_FAILED, "%s is not a PEM file", file);
    to->acme_root = need(arena_strdup(a, text ? text : ""));
    return 0;
}

static int parse_port_option(const char *option, const char *text, uint32_t *to) {
    if (!text || (str_to_u32(text, UINT16_MAX, to) == 0 && *to)) return 0;
    return args_error(&route_set_usage, "--%s: invalid port '%s'", option, text);
}

static size_t length_unless_none(const struct strv *list) {
    return list->n == 1 && str_eq(list->v[0], "none") ? 0 : list->n;
}

static void replace_list_if_given(const struct strv *list, const char ***to, size_t *n) {
    if (!list->n) return;
    *to = list->v;
    *n = length_unless_none(list);
}

static int check_ranges(const char *option, const struct strv *list) {
    struct err err;
    if (route_check_ip_ranges(list->v, length_unless_none(list), &err) == 0) return 0;
    return args_error(&route_set_usage, "--%s: %s", option, err.text);
}

static char *hosts_below(struct arena *a, const char *domain) {
    auto_free char *hosts = need(mem_printf("%s%s", str_starts(domain, "*.") ? "" : "*.", domain));
    return need(arena_strdup(a, str_eq(domain, "none") || !*domain ? "" : hosts));
}

static int apply_routing_options(const struct routing_wish *w, struct arena *a,
                                 Orlop__Routing *to) {
    replace_list_if_given(&w->nodes, &to->nodes, &to->n_nodes);
    replace_list_if_given(&w->trusted_proxies, &to->trusted_proxies, &to->n_trusted_proxies);
    replace_list_if_given(&w->proxy_protocol, &to->proxy_protocol, &to->n_proxy_protocol);
    if (w->server) {
        char *server =
            copy_or_empty_if_none(a, str_eq(w->server, "letsencrypt") ? LETS_ENCRYPT : w->server);
        if (!str_eq(server, to->acme_server))
            to->acme_root =
                copy_or_empty_if_none(a, ""); /* the CA belonged to the previous server */
        to->acme_server = server;
    }
    if (w->email) to->acme_email = copy_or_empty_if_none(a, w->email);
    if (w->api_host) to->api_host = copy_or_empty_if_none(a, w->api_host);
    if (w->webhook_host) to->webhook_host = copy_or_empty_if_none(a, w->webhook_host);
    if (w->sandbox_domain) to->sandbox_hosts = hosts_below(a, w->sandbox_domain);
    int r = parse_port_option("http-port", w->http, &to->http_port);
    if (!r) r = parse_port_option("https-port", w->https, &to->https_port);
    return !r && w->root ? read_acme_root_ca(w->root, a, to) : r;
}

static void print_ranges(const char *label, const char **ranges, size_t n) {
    for (size_t i = 0; i < n; i++) {
        str_make_printable(str_writable(ranges[i]), "");
        printf("%s %s%s", i ? "" : label, ranges[i], i + 1 < n ? "" : "\n");
    }
}

static void print_routing_settings(const Orlop__RouteListAnswer *m) {
    Orlop__Routing *r = m->routing;
    render_printable(r->acme_server);
    render_printable(r->acme_email);
    if (!r->n_nodes) puts("no node serves routes");
    print_proxy_states(stdout, m, true);
    printf("ports: %u for HTTP, %u for HTTPS\n", r->http_port, r->https_port);
    printf("ACME server: %s%s%s%s\n", *r->acme_server ? r->acme_server : "none",
           *r->acme_root ? ", with a custom CA" : "", *r->acme_email ? "; e-mail: " : "",
           r->acme_email);
    route_acme_print(r);
    if (*r->api_host) printf("API host: %s\n", render_printable(r->api_host));
    if (*r->webhook_host) printf("webhook host: %s\n", render_printable(r->webhook_host));
    if (*r->sandbox_hosts) printf("sandbox hosts: %s\n", render_printable(r->sandbox_hosts));
    print_ranges("trusted proxies:", r->trusted_proxies, r->n_trusted_proxies);
    print_ranges("PROXY protocol from:", r->proxy_protocol, r->n_proxy_protocol);
}

/* Reports the proxy nodes and the ACME CA that a change has removed implicitly. */
static void warn_of_dropped_settings(const struct routing_wish *w, const Orlop__Routing *was,
                                     const Orlop__Routing *is) {
    for (size_t i = 0; is->n_nodes && i < was->n_nodes; i++) {
        bool stays = false;
        for (size_t k = 0; k < is->n_nodes; k++) stays |= str_eq(is->nodes[k], was->nodes[i]);
        if (stays) continue;
        render_printable(was->nodes[i]);
        fprintf(stderr, "orlop: %s no longer serves routes: --node replaces the list\n",
                was->nodes[i]);
    }
    if (*was->acme_root && !*is->acme_root && !w->root && *is->acme_server)
        fputs("orlop: cleared the previous ACME server's CA; set one with --acme-root\n", stderr);
}

/* If W is NULL, only prints the current settings. */
static int show_or_update_routing(struct client *c, const struct routing_wish *w, struct arena *a) {
    Orlop__RouteListRequest list = ORLOP__ROUTE_LIST_REQUEST__INIT;
    Orlop__RouteSetRequest q = ORLOP__ROUTE_SET_REQUEST__INIT;
    const Orlop__RouteListAnswer *now;
    int r = client_call(c, ORLOP__METHOD__ROUTE_LIST, &list, a, &now);
    if (r) return r;
    if (!now->routing)
        return cli_fail(EXIT_FAILED, "tenants cannot access the cluster's route settings");
    if (!w) print_routing_settings(now);
    const Orlop__Routing was = *now->routing;
    if (!w || (r = apply_routing_options(w, a, now->routing))) return r;
    q.wanted = now->routing;
    if ((r = route_acme_apply(&w->acme, &was, a, &q))) return r;
    r = client_write(c, ORLOP__METHOD__ROUTE_SET, &q);
    if (!r) warn_of_dropped_settings(w, &was, q.wanted);
    if (!r) node_programs_warn_routes(c, q.wanted);
    if (!r && w->sandbox_domain && !str_eq(w->sandbox_domain, "none"))
        render_message("Anyone who knows a sandbox's ID can reach its ports, unless it was created "
                       "with allowPublicTraffic: false.");
    return r;
}

static int connect_and_update_routing(struct cli *cli, const struct routing_wish *w) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    if (!r) r = show_or_update_routing(c, w, &a);
    return r;
}

static int route_set(struct cli *cli, int argc, char **argv) {
    struct routing_wish w = {0};
    struct args args;
    uint32_t port;
    const struct opt opts[] = {
        {0, "node", "NAME", OPT_LIST, &w.nodes, "node that runs a proxy (repeatable), or 'none'"},
        {0, "acme", "URL", OPT_TEXT, &w.server, "ACME directory URL, 'letsencrypt' or 'none'"},
        {0, "acme-root", "FILE", OPT_TEXT, &w.root,
         "CA certificate for verifying the ACME server, or 'none'"},
        {0, "email", "ADDRESS", OPT_TEXT, &w.email,
         "contact address for the ACME account, or 'none'"},
        ROUTE_ACME_OPTS(w.acme),
        {0, "http-port", "PORT", OPT_TEXT, &w.http, "HTTP port of the proxies (default 80)"},
        {0, "https-port", "PORT", OPT_TEXT, &w.https, "HTTPS port of the proxies (default 443)"},
        {0, "api-host", "HOST", OPT_TEXT, &w.api_host,
         "publish the API, the dashboard and webhooks there, or 'none'"},
        {0, "webhook-host", "HOST", OPT_TEXT, &w.webhook_host,
         "publish only the webhooks of Git sources there, or 'none'"},
        {0, "sandbox-domain", "DOMAIN", OPT_TEXT, &w.sandbox_domain,
         "publish only the ports of sandboxes below it, or 'none'"},
        {0, "trusted-proxy", "CIDR", OPT_LIST, &w.trusted_proxies,
         "accept X-Forwarded-For and -Proto from it (repeatable), or 'none'"},
        {0, "proxy-protocol", "CIDR", OPT_LIST, &w.proxy_protocol,
         "require the PROXY protocol from it (repeatable), or 'none'"},
        {0}};
    int r = args_parse(cli, &route_set_usage, opts, false, argc, argv, &args);
    if (!r) mem_free(args.operands);
    if (!r) r = parse_port_option("http-port", w.http, &port); /* wrong usage needs no connection */
    if (!r) r = parse_port_option("https-port", w.https, &port);
    if (!r) r = check_ranges("trusted-proxy", &w.trusted_proxies);
    if (!r) r = check_ranges("proxy-protocol", &w.proxy_protocol);
    bool any = w.trusted_proxies.n || w.proxy_protocol.n || route_acme_has_options(&w.acme) ||
               w.nodes.n || w.server || w.root || w.email || w.http || w.https || w.api_host ||
               w.webhook_host || w.sandbox_domain;
    if (!r) r = connect_and_update_routing(cli, any ? &w : NULL);
    strv_fini(&w.nodes);
    strv_fini(&w.trusted_proxies);
    strv_fini(&w.proxy_protocol);
    strv_fini(&w.acme.domains);
    return args_exit(r);
}

/* Rewrites the unchanged settings, because any write ends the backoff of failed ACME orders. */
static int route_retry(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r =
        args_parse(cli, &route_retry_usage, (const struct opt[]){{0}}, false, argc, argv, &args);
    if (r) return args_exit(r);
    return connect_and_update_routing(cli, &(struct routing_wish){0});
}

static const struct cli_command route_verbs[] = {
    {"ls", "list routes and their certificates", route_ls},
    {"logs", "show the request log of an app", cmd_route_logs},
    {"stats", "show requests, errors and latency by revision", cmd_route_stats},
    {"set", "set the proxy nodes and the ACME server", route_set},
    {"retry", "retry failed certificate requests", route_retry},
    {0}};

int cmd_route(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, route_verbs);
}
