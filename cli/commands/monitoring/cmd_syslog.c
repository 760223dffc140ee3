// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <string.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"

enum { PEM_FILE_MAX = 1 << 20 }; /* the scheduler has a lower limit, and explains it */

static const struct usage set_usage = {
    .line = "syslog set [OPTIONS] HOST[:PORT]",
    .summary = "Forward the logs of all containers to a syslog server over TLS, from now on.\n"
               "The default port is 6514. This replaces the whole previous setting.",
    .examples = "orlop syslog set logs.example.org --ca ca.pem",
    .min = 1,
    .max = 1};
static const struct usage status_usage = {
    .line = "syslog status [OPTIONS]",
    .summary = "Show whether each node can send, and how many lines it has sent and dropped\n"
               "since its agent started. A + means that more were dropped than counted."};
static const struct usage disable_usage = {
    .line = "syslog disable",
    .summary = "Stop forwarding logs. Lines that are still queued are not sent."};

/* Does nothing if PATH is NULL. */
static int read_pem(const char *path, char **ret) {
    struct err err = {0};
    if (!path) return 0;
    if (text_read(path, PEM_FILE_MAX, TEXT_STRICT, ret, &err) < 0)
        return cli_fail(EXIT_USAGE, "cannot read %s: %s", path, err.text);
    /* An empty text would mean that the option was not given. */
    if (!strstr(*ret, "-----BEGIN ")) return cli_fail(EXIT_USAGE, "%s is not in PEM format", path);
    return 0;
}

static int write_setting(struct cli *cli, Orlop__SyslogServer *server) {
    Orlop__SyslogSetRequest q = ORLOP__SYSLOG_SET_REQUEST__INIT;
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    q.server = server;
    return r ? r : client_write(c, ORLOP__SYSLOG_METHOD__SYSLOG_SET, &q);
}

static int syslog_set(struct cli *cli, int argc, char **argv) {
    const char *ca_file = NULL, *cert_file = NULL, *key_file = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "ca", "FILE", OPT_TEXT, &ca_file,
         "verify the server with this CA (default: each node's system CAs)"},
        {0, "cert", "FILE", OPT_TEXT, &cert_file, "client certificate, in PEM"},
        {0, "key", "FILE", OPT_TEXT, &key_file, "its private key, in PEM and unencrypted"},
        {0}};
    int r = args_parse(cli, &set_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!cert_file != !key_file)
        return args_error(&set_usage, "--cert and --key must be used together");

    auto_free char *ca = NULL, *certificate = NULL, *key = NULL;
    r = read_pem(ca_file, &ca);
    if (!r) r = read_pem(cert_file, &certificate);
    if (!r) r = read_pem(key_file, &key);

    Orlop__SyslogServer server = ORLOP__SYSLOG_SERVER__INIT;
    server.address = args.operands[0];
    if (ca) server.ca = ca;
    if (certificate) server.certificate = certificate;
    if (key) server.key = key;
    if (!r) r = write_setting(cli, &server);
    if (key) explicit_bzero(key, strlen(key));
    if (!r)
        printf("Syslog server set to %s. Check the nodes with `orlop syslog status`.\n",
               server.address);
    return r;
}

static int syslog_disable(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &disable_usage, (const struct opt[]){{0}}, false, argc, argv, &args);
    return r ? args_exit(r) : write_setting(cli, NULL);
}

static json_t *show_dropped(json_t *value, const struct field_of *of) {
    if (!value) return need(json_string(""));
    const bool more = json_is_true(json_object_get(of->row, "dropped_more"));
    return need(json_sprintf("%lld%s", (long long) json_integer_value(value), more ? "+" : ""));
}

static const struct field fields[] = {{"Node", "node", NULL, COLUMN, NULL},
                                      {"Server", "server", NULL, COLUMN, NULL},
                                      {"State", "state", NULL, COLUMN, NULL},
                                      {"Sent", "sent_lines", NULL, COLUMN, NULL},
                                      {"Dropped", "dropped_lines", show_dropped, COLUMN, NULL},
                                      {"Error", "error", NULL, COLUMN, NULL},
                                      {0}};

/* A node without a report has no counters, rather than zeros. */
static json_t *node_row(const char *server, const Orlop__SyslogNodeStatus *n) {
    const Orlop__SyslogReport *m = n->report;
    if (!m)
        return need(json_pack("{ss ss ss}", "node", n->node, "server", server, "state", n->state));
    return need(json_pack("{ss ss ss sI sI sb ss}", "node", n->node, "server", server, "state",
                          n->state, "sent_lines", (json_int_t) m->sent_lines, "dropped_lines",
                          (json_int_t) m->dropped_lines, "dropped_more", m->dropped_more, "error",
                          m->error));
}

static int print_status(const Orlop__SyslogStatus *status, const char *format) {
    if (!*status->address && !format) {
        puts("Logs are not forwarded. Set a server with `orlop syslog set HOST`.");
        return 0;
    }
    json_t *list = need(json_array());
    for (size_t i = 0; i < status->n_nodes; i++)
        ensure(json_array_append_new(list, node_row(status->address, status->nodes[i])) == 0);
    const struct rows rows = {.usage = &status_usage, .fields = fields, .format = format};
    return rows_print(&rows, rows_sort(list, "node"));
}

static int syslog_status(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {ROWS_FORMAT(&format), {0}};
    int r = args_parse(cli, &status_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);

    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__SyslogStatus *status;
    auto_client struct client *c = NULL;
    struct arena a;
    arena_init(&a, CLIENT_ARENA_MAX);
    r = rows_check_format(&status_usage, format);
    if (!r) r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__SYSLOG_METHOD__SYSLOG_STATUS, &q, &a, &status);
    if (!r) r = print_status(status, format);
    arena_fini(&a);
    return r;
}

static const struct cli_command verbs[] = {
    {"set", "forward all logs to a server, over TLS", syslog_set},
    {"status", "show sent and dropped lines for each node", syslog_status},
    {"disable", "stop forwarding", syslog_disable},
    {0}};

int cmd_syslog(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
