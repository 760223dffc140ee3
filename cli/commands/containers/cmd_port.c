// SPDX-License-Identifier: Apache-2.0
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/containers.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "port [OPTIONS] SERVICE|CONTAINER [PORT]",
    .summary = "Show the host address and port for one or all of a container's published ports.",
    .min = 1,
    .max = 2,
};

struct port {
    struct rows rows;
    uint32_t index, target; /* TARGET 0: all */
    const char *protocol;
};

static bool port_matches(const struct port *q, const Orlop__TaskInfo *t, const Orlop__Port *p) {
    bool udp = p->protocol == ORLOP__PORT__PROTOCOL__UDP;
    bool asked = !q->target || (p->target == q->target && udp == str_eq(q->protocol, "udp"));
    return asked && p->published && (!p->slot || p->slot == t->slot);
}

static const Orlop__TaskInfo *select_running_container(const struct port *q,
                                                       const Orlop__TaskListAnswer *a) {
    for (size_t i = 0; i < a->n_tasks; i++) {
        const Orlop__TaskInfo *t = a->tasks[i];
        bool runs = t->status && t->status->state == ORLOP__TASK_STATE__RUNNING;
        if (runs && (!q->index || t->slot == q->index)) return t;
    }
    return NULL;
}

static json_t *address(json_t *value, const struct field_of *of) {
    const char *ip = json_string_value(json_object_get(of->row, "URL"));
    return need(
        json_sprintf(strchr(ip, ':') ? "[%s]:%d" : "%s:%d", ip, (int) json_integer_value(value)));
}

/* As `docker compose ps --format json` has them in "Publishers". */
static const struct field fields[] = {{"Address", "PublishedPort", address, COLUMN_NONE, NULL},
                                      {"URL", NULL, NULL, COLUMN, NULL},
                                      {"TargetPort", NULL, NULL, COLUMN, NULL},
                                      {"PublishedPort", NULL, NULL, COLUMN, NULL},
                                      {"Protocol", NULL, NULL, COLUMN, NULL},
                                      {0}};

static json_t *row(const Orlop__Port *p) {
    return need(json_pack("{s:s, s:i, s:i, s:s}", "URL",
                          str_empty(p->host_ip) ? "0.0.0.0" : p->host_ip, "TargetPort",
                          (int) p->target, "PublishedPort", (int) p->published, "Protocol",
                          p->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp"));
}

static int print_published_ports(const struct port *q, const char *name,
                                 const Orlop__TaskListAnswer *a) {
    const Orlop__TaskInfo *t = select_running_container(q, a);
    if (!t && q->index)
        return cli_fail(EXIT_NOT_FOUND, "service %s has no running container %u", name, q->index);
    if (!t) return cli_fail(EXIT_NOT_FOUND, "%s is not running", name);
    json_t *list = need(json_array());
    for (size_t i = 0; i < t->n_ports; i++)
        if (port_matches(q, t, t->ports[i]) && (!q->target || !json_array_size(list)))
            ensure(json_array_append_new(list, row(t->ports[i])) == 0);
    if (json_array_size(list) || !q->target) return rows_print(&q->rows, list);
    json_decref(list);
    struct buf ports;
    buf_init(&ports, 64 << 10);
    render_ports(t, &ports);
    const char *has = buf_str(&ports);
    int r = cli_fail(EXIT_NOT_FOUND, "%s does not publish port %u/%s; it has %s", t->name,
                     q->target, q->protocol, *has ? has : "no ports");
    buf_fini(&ports);
    return r;
}

static int list_ports(struct cli *cli, const struct port *q, const char *name) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const struct args names = {.operands = &name, .n = 1};
    struct containers_query m = {.names = &names};
    Orlop__TaskListAnswer *list;
    auto_free char *app = NULL;
    int r = project_app(cli, true, &app);
    m.app = app;
    if (!r) r = client_open(cli, &c);
    if (!r) r = containers_list(c, &m, &a, &list);
    if (!r) r = print_published_ports(q, name, list);
    return r;
}

int cmd_port(struct cli *cli, int argc, char **argv) {
    struct port q = {.rows = {.usage = &usage, .fields = fields}, .protocol = "tcp"};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "index", "N", OPT_NUMBER, &q.index, "replica number (default: the first running)"},
        {0, "protocol", "tcp|udp", OPT_TEXT, &q.protocol, "protocol (default tcp)"},
        ROWS_FORMAT(&q.rows.format),
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (!str_eq(q.protocol, "tcp") && !str_eq(q.protocol, "udp"))
        r = args_error(&usage, "--protocol: '%s' is neither tcp nor udp", q.protocol);
    else if (args.n > 1 && (str_to_u32(args.operands[1], UINT16_MAX, &q.target) < 0 || !q.target))
        r = args_error(&usage, "invalid port '%s'", args.operands[1]);
    else
        r = rows_check_format(&usage, q.rows.format);
    if (!q.rows.format)
        q.rows.format = q.target ? "{{.Address}}" : "{{.TargetPort}}/{{.Protocol}} -> {{.Address}}";
    if (!r) r = list_ports(cli, &q, args.operands[0]);
    return r;
}
