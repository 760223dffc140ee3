// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/egress_option.h"
#include "cli/core/quantity.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "tenant_support.h"

static const struct usage create_usage = {
    .line = "tenant create [OPTIONS] NAME",
    .summary =
        "Create a tenant. Its apps, networks, volumes and secrets are isolated, and it has no\n"
        "privileges on the nodes. Use --untrusted if it may run malicious code.\n"
        "Quotas cover all of its apps combined; 0 means unlimited. Add users with\n"
        "'orlop token create --tenant NAME'. See 'orlop help tenants'.",
    .examples = "orlop tenant create acme --cpus 4 --memory 8g --tasks 20\n"
                "orlop tenant create sandbox --untrusted --egress pypi.org:443",
    .min = 1,
    .max = 1};
static const struct usage update_usage = {
    .line = "tenant update [OPTIONS] NAME",
    .summary = "Change a tenant's quotas. Running containers are kept; later changes must fit.\n"
               "A new egress policy applies immediately, also to established connections.",
    .min = 1,
    .max = 1};
static const struct usage ls_usage = {.line = "tenant ls [OPTIONS]",
                                      .summary = "List tenants with their usage and quotas."};
static const struct usage inspect_usage = {.line = "tenant inspect [OPTIONS] NAME...",
                                           .summary =
                                               "Show tenants with their apps and users, as JSON.",
                                           .min = 1,
                                           .max = -1};
static const struct usage lock_usage = {
    .line = "tenant lock NAME...",
    .summary =
        "Reject all requests of the tenants' users, and end their open sessions. Their apps\n"
        "keep running, and administrators can still act with --tenant.",
    .min = 1,
    .max = -1};
static const struct usage unlock_usage = {.line = "tenant unlock NAME...",
                                          .summary =
                                              "Give the users of locked tenants access again.",
                                          .min = 1,
                                          .max = -1};
static const struct usage rm_usage = {
    .line = "tenant rm [OPTIONS] NAME...",
    .may_harm = true,
    .summary = "Remove tenants and revoke their users' certificates. A tenant must have no apps,\n"
               "networks or secrets.",
    .min = 1,
    .max = -1};

/* --- create, update -------------------------------------------------------------------------- */

/* Disables a limit that has a default. On the wire, 0 selects the default. */
constexpr uint32_t WITHOUT_LIMIT = UINT32_MAX;

struct tenant_options {
    const char *isolation, *cpus, *memory, *disk, *tasks, *volumes, *ports, *requests, *connections,
        *bandwidth, *disk_rate, *cpuset, *app, *userns, *default_cpus, *sandboxes,
        *sandbox_templates, *keep_sandboxes, *paused_ttl, *default_memory; /* NULL: unchanged */
    struct strv hosts;
    struct egress_option egress;
    bool untrusted;
};

/* Omits the request and connection limits, which have a default for every tenant. */
static void set_untrusted_defaults(Orlop__Tenant *t) {
    t->untrusted = true;
    t->isolation = "microvm";
    t->egress = "public";
    t->cpu_millis = 2000;
    t->memory_bytes = UINT64_C(2) << 30;
    t->disk_bytes = UINT64_C(20) << 30;
    t->default_cpu_millis = 500;
    t->default_memory_bytes = 512 << 20;
    t->tasks = t->volumes = t->ports = 10;
    t->link_bytes = 10 << 20;
    t->device_bytes = 50 << 20;
}

/* An amount that rounds to 0 would mean no limit. */
static int parse_cpu_limit(const char *text, uint64_t *ret_millis) {
    int r = quantity_cpus(text, ret_millis);
    return r == 0 && !*ret_millis && strtod(text, NULL) > 0 ? -ERANGE : r;
}

static int apply_quantities(const struct usage *u, const struct tenant_options *w,
                            Orlop__Tenant *t) {
    const struct {
        const char *option, *text;
        int (*parse)(const char *text, uint64_t *ret);
        uint64_t *to;
        const char *examples;
    } all[] = {
        {"cpus", w->cpus, parse_cpu_limit, &t->cpu_millis, "2, 0.5"},
        {"default-cpus", w->default_cpus, parse_cpu_limit, &t->default_cpu_millis, "2, 0.5"},
        {"memory", w->memory, quantity_bytes, &t->memory_bytes, "512m, 4g"},
        {"default-memory", w->default_memory, quantity_bytes, &t->default_memory_bytes, "512m, 4g"},
        {"disk", w->disk, quantity_bytes, &t->disk_bytes, "500m, 20g"},
        {"bandwidth", w->bandwidth, quantity_bytes, &t->link_bytes, "10m, 1g"},
        {"disk-rate", w->disk_rate, quantity_bytes, &t->device_bytes, "50m, 1g"}};
    for (size_t i = 0; i < array_len(all); i++)
        if (all[i].text && all[i].parse(all[i].text, all[i].to) < 0)
            return args_error(u, "--%s: invalid %s '%s' (examples: %s)", all[i].option,
                              all[i].parse == parse_cpu_limit ? "number" : "size", all[i].text,
                              all[i].examples);
    return 0;
}

static bool has_sandbox_options(const struct tenant_options *w) {
    return w->sandboxes || w->sandbox_templates || w->keep_sandboxes || w->paused_ttl;
}

static int apply_sandbox_options(const struct usage *u, const struct tenant_options *w,
                                 Orlop__Tenant *t) {
    uint32_t seconds = 0;
    if (w->sandboxes && !t->sandboxes) t->sandboxes = WITHOUT_LIMIT;
    if (w->sandbox_templates && !t->sandbox_templates) t->sandbox_templates = WITHOUT_LIMIT;
    if (w->keep_sandboxes) t->keep_sandboxes = str_eq(w->keep_sandboxes, "yes");
    if (w->keep_sandboxes && !t->keep_sandboxes && !str_eq(w->keep_sandboxes, "no"))
        return args_error(u, "--keep-sandboxes must be yes or no");
    if (!w->paused_ttl) return 0;

    /* It deletes files, so a forgotten unit must not mean seconds. */
    const bool has_unit = w->paused_ttl[strspn(w->paused_ttl, "0123456789.")];
    if (!str_eq(w->paused_ttl, "never") &&
        (!has_unit || duration_parse_seconds(w->paused_ttl, INT32_MAX, &seconds) < 0))
        return args_error(u, "--paused-ttl: '%s' is not a time such as 30d, or never",
                          w->paused_ttl);
    t->paused_ttl_ms = (uint64_t) seconds * 1000;
    return 0;
}

static int apply_options(const struct usage *u, const struct tenant_options *w, Orlop__Tenant *t) {
    const struct {
        const char *option, *text;
        uint32_t *to;
    } counts[] = {{"tasks", w->tasks, &t->tasks},
                  {"volumes", w->volumes, &t->volumes},
                  {"ports", w->ports, &t->ports},
                  {"sandboxes", w->sandboxes, &t->sandboxes},
                  {"sandbox-templates", w->sandbox_templates, &t->sandbox_templates},
                  {"requests", w->requests, &t->requests},
                  {"connections", w->connections, &t->connections}};
    if (w->untrusted) set_untrusted_defaults(t);
    if (w->egress.rules.n) t->egress = w->egress.policy;
    if (w->isolation) t->isolation = (str_eq(w->isolation, "any") ? "" : w->isolation);
    if (w->userns && !*w->userns) return args_error(u, "--userns must be auto or host");
    if (w->userns) t->userns = w->userns;
    if (w->app && !*w->app) return args_error(u, "--app needs a name or '*'");
    if (w->app) t->app = (str_eq(w->app, "*") ? "" : w->app);
    if (w->cpuset && !*w->cpuset) return args_error(u, "--cpuset needs a list (0-2,5) or 'all'");
    if (w->cpuset) t->cpuset = (str_eq(w->cpuset, "all") ? "" : w->cpuset);
    if (w->hosts.n) {
        t->hosts = w->hosts.v;
        t->n_hosts = w->hosts.n == 1 && str_eq(w->hosts.v[0], "none") ? 0 : w->hosts.n;
    }
    int r = apply_quantities(u, w, t);
    if (r) return r;
    for (size_t i = 0; i < array_len(counts); i++)
        if (counts[i].text && str_to_u32(counts[i].text, UINT32_MAX, counts[i].to) < 0)
            return args_error(u, "--%s: '%s' is not a number", counts[i].option, counts[i].text);
    if (w->requests && !t->requests) t->requests = WITHOUT_LIMIT;
    if (w->connections && !t->connections) t->connections = WITHOUT_LIMIT;
    return apply_sandbox_options(u, w, t);
}

static int find_tenant(struct client *c, const char *name, struct arena *a,
                       Orlop__TenantInfo **ret) {
    Orlop__TenantListRequest q = ORLOP__TENANT_LIST_REQUEST__INIT;
    const Orlop__TenantListAnswer *m;
    /* An empty name would list all tenants. */
    if (!*name) return cli_fail(EXIT_USAGE, "a name must not be empty");
    q.name = name;
    int r = client_call(c, ORLOP__METHOD__TENANT_LIST, &q, a, &m);
    if (!r && !m->n_tenants) r = cli_fail(EXIT_NOT_FOUND, "no such tenant %s", name);
    if (!r) *ret = m->tenants[0];
    return r;
}

/* Queried after the update, so that no concurrently deployed app is missed. */
static int warn_shared_kernel(struct client *c, const char *name, struct arena *a) {
    Orlop__TenantInfo *m = NULL;
    int r = find_tenant(c, name, a, &m);
    for (size_t i = 0; m && i < m->n_apps_on_shared_kernel; i++)
        fprintf(stderr,
                "orlop: containers of app %s keep sharing their node's kernel, even after a "
                "restart, until the app's next `orlop up`\n",
                m->apps_on_shared_kernel[i]);
    return r;
}

static int print_update_warnings(struct client *c, const struct tenant_options *w,
                                 const Orlop__Tenant *t, const struct tenant_support *offers,
                                 struct arena *a) {
    tenant_support_warn_disk_cpuset(offers, t);
    if (w->userns) fputs("orlop: --userns applies to each app at its next `orlop up`\n", stderr);
    return w->isolation ? warn_shared_kernel(c, t->name, a) : 0;
}

static int create_or_update_tenant(struct cli *cli, const struct usage *u,
                                   const struct tenant_options *w, const char *name, bool create) {
    Orlop__Tenant fresh = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__TenantInfo *old = NULL;
    auto_client struct client *c = NULL;
    struct tenant_support offers = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    fresh.name = name;
    q.wanted = &fresh;
    q.create = create;
    int r = create ? apply_options(u, w, &fresh) : 0; /* report usage errors before connecting */
    if (!r) r = client_open(cli, &c);
    if (!r && !create) r = find_tenant(c, name, &a, &old);
    if (old) q.wanted = old->wanted;
    if (!r && !create) r = apply_options(u, w, q.wanted);
    if (!r && (create || w->disk || w->cpuset)) tenant_support_query_nodes(c, q.wanted, &offers);
    if (create && !w->isolation && offers.microvms) fresh.isolation = "microvm";
    if (!r) r = client_write(c, ORLOP__METHOD__TENANT_SET, &q);
    if (!r) puts(name);
    if (!r && create) tenant_support_print_isolation(&offers, &fresh, w->isolation != NULL);
    if (!r && !create) r = print_update_warnings(c, w, q.wanted, &offers, &a);
    return r;
}

static bool no_options_given(const struct tenant_options *w) {
    return !w->isolation && !w->cpus && !w->memory && !w->disk && !w->tasks && !w->volumes &&
           !w->ports && !w->requests && !w->connections && !w->bandwidth && !w->disk_rate &&
           !w->cpuset && !w->app && !w->hosts.n && !w->egress.rules.n && !w->userns &&
           !w->default_cpus && !w->default_memory && !has_sandbox_options(w);
}

static int run_create_or_update(struct cli *cli, const struct usage *u, bool create, int argc,
                                char **argv) {
    struct tenant_options w = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "untrusted", NULL, OPT_FLAG, &w.untrusted,
         "require KVM micro-VMs; set public egress and all quotas"},
        {0, "egress", "RULE", OPT_LIST, &w.egress.rules, EGRESS_OPTION_HELP},
        {0, "isolation", "CLASS", OPT_TEXT, &w.isolation,
         "microvm (default if nodes support it), container or any"},
        {0, "userns", "MODE", OPT_TEXT, &w.userns,
         "auto: containers get user namespaces (default if all nodes support it); or host"},
        {0, "app", "NAME", OPT_TEXT, &w.app, "the only app that it can deploy, or '*' for any"},
        {0, "cpus", "N", OPT_TEXT, &w.cpus, "total of container CPU limits"},
        {0, "cpuset", "LIST", OPT_TEXT, &w.cpuset,
         "CPUs that new containers can use on each node: 0-2,5, or all"},
        {0, "memory", "SIZE", OPT_TEXT, &w.memory, "total of container memory limits: 512m, 4g"},
        {0, "default-cpus", "N", OPT_TEXT, &w.default_cpus,
         "CPU limit of a service that sets none"},
        {0, "default-memory", "SIZE", OPT_TEXT, &w.default_memory,
         "memory limit of a service that sets none"},
        {0, "disk", "SIZE", OPT_TEXT, &w.disk,
         "total of disk size limits; each root and volume defaults to 1g"},
        {0, "tasks", "N", OPT_TEXT, &w.tasks, "maximum number of containers"},
        {0, "volumes", "N", OPT_TEXT, &w.volumes, "maximum number of named and anonymous volumes"},
        {0, "ports", "N", OPT_TEXT, &w.ports, "maximum number of published ports"},
        {0, "sandboxes", "N", OPT_TEXT, &w.sandboxes,
         "maximum number of sandboxes, with paused ones (default 4096)"},
        {0, "sandbox-templates", "N", OPT_TEXT, &w.sandbox_templates,
         "maximum number of their templates and snapshots (default 256)"},
        {0, "keep-sandboxes", "yes|no", OPT_TEXT, &w.keep_sandboxes,
         "give paused sandboxes a second copy (default no)"},
        {0, "paused-ttl", "TIME", OPT_TEXT, &w.paused_ttl,
         "delete sandboxes that are paused this long, also existing ones; or never"},
        {0, "requests", "N", OPT_TEXT, &w.requests,
         "scheduler requests per second (default 100); a write counts as 10"},
        {0, "connections", "N", OPT_TEXT, &w.connections,
         "open container connections per node (default 8192)"},
        {0, "bandwidth", "SIZE", OPT_TEXT, &w.bandwidth,
         "network bytes per second for each new container, each way: 10m"},
        {0, "disk-rate", "SIZE", OPT_TEXT, &w.disk_rate,
         "disk bytes per second for each new container, read and write"},
        {0, "host", "NAME", OPT_LIST, &w.hosts,
         "host allowed in routes (repeatable): shop.example.org, '*.example.org', or 'none'"},
        {0}};
    /* Only `create` has the first option. */
    int r = args_parse(cli, u, create ? opts : opts + 1, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!create && no_options_given(&w))
        r = args_error(u, "nothing to update: specify at least one option, such as --cpus");
    else
        r = egress_option_join(u, &w.egress);
    if (!r) r = create_or_update_tenant(cli, u, &w, args.operands[0], create);
    strv_fini(&w.egress.rules);
    strv_fini(&w.hosts);
    return r;
}

static int tenant_create(struct cli *cli, int argc, char **argv) {
    return run_create_or_update(cli, &create_usage, true, argc, argv);
}

static int tenant_update(struct cli *cli, int argc, char **argv) {
    return run_create_or_update(cli, &update_usage, false, argc, argv);
}

/* --- lock, unlock ---------------------------------------------------------------------------- */

static int lock_or_unlock_tenant(void *ctx, struct client *c, const char *name, struct arena *a) {
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__TenantInfo *old = NULL;
    int r = find_tenant(c, name, a, &old);
    if (r) return r;
    q.wanted = old->wanted;
    q.access = *(const Orlop__TenantSetRequest__Access *) ctx;
    r = client_write(c, ORLOP__METHOD__TENANT_SET, &q);
    if (!r) puts(name);
    return r;
}

static int tenant_lock(struct cli *cli, int argc, char **argv) {
    Orlop__TenantSetRequest__Access access = ORLOP__TENANT_SET_REQUEST__ACCESS__LOCK;
    return each_run(cli, &lock_usage, NULL, lock_or_unlock_tenant, &access, argc, argv);
}

static int tenant_unlock(struct cli *cli, int argc, char **argv) {
    Orlop__TenantSetRequest__Access access = ORLOP__TENANT_SET_REQUEST__ACCESS__UNLOCK;
    return each_run(cli, &unlock_usage, NULL, lock_or_unlock_tenant, &access, argc, argv);
}

/* --- ls, inspect, rm ------------------------------------------------------------------------- */

typedef const char *(*number_text)(json_int_t n, char buf[static RENDER_BYTES_MAX]);

/* Formats usage and limit as "2/8", or only the usage if there is no limit. */
static json_t *format_usage(json_t *used, json_int_t limit, number_text text) {
    char a[RENDER_BYTES_MAX], b[RENDER_BYTES_MAX];
    text(json_integer_value(used), a);
    return need(limit ? json_sprintf("%s/%s", a, text(limit, b)) : json_string(a));
}

static json_t *format_quota(json_t *used, const struct field_of *of, number_text text) {
    const char *key = strchr(of->field->key, '.') + 1;
    json_t *limit = json_object_get(json_object_get(of->row, "wanted"), key);
    return format_usage(used, json_integer_value(limit), text);
}

static const char *count_text(json_int_t n, char buf[static RENDER_BYTES_MAX]) {
    snprintf(buf, RENDER_BYTES_MAX, "%lld", (long long) n);
    return buf;
}

static const char *cpu_text(json_int_t millis, char buf[static RENDER_BYTES_MAX]) {
    snprintf(buf, RENDER_BYTES_MAX, "%g", (double) millis / 1000);
    return buf;
}

static const char *bytes_text(json_int_t n, char buf[static RENDER_BYTES_MAX]) {
    return render_bytes((uint64_t) n, buf);
}

static json_t *counts(json_t *used, const struct field_of *of) {
    return format_quota(used, of, count_text);
}

static json_t *cpus(json_t *used, const struct field_of *of) {
    return format_quota(used, of, cpu_text);
}

static json_t *disk(json_t *used, const struct field_of *of) {
    json_t *limit = json_object_get(json_object_get(of->row, "wanted"), "disk_bytes");
    return json_integer_value(limit) ? format_quota(used, of, bytes_text)
                                     : need(json_string("no limit"));
}

/* Images have a separate allowance on each node, equal to the disk quota. */
static json_t *images(json_t *used, const struct field_of *of) {
    json_t *limit = json_object_get(json_object_get(of->row, "wanted"), "disk_bytes");
    return format_usage(used, json_integer_value(limit), bytes_text);
}

static json_t *memory(json_t *used, const struct field_of *of) {
    return format_quota(used, of, bytes_text);
}

static json_t *requests(json_t *used, const struct field_of *of) {
    json_t *limit = json_object_get(json_object_get(of->row, "wanted"), "requests");
    json_int_t n = json_integer_value(limit);
    return n && n < WITHOUT_LIMIT ? format_quota(used, of, count_text)
                                  : need(json_string("no limit"));
}

static json_t *text_or_any(json_t *value, const struct field_of *) {
    return need(json_string(json_string_length(value) ? json_string_value(value) : "any"));
}

static json_t *access_text(json_t *locked, const struct field_of *) {
    return need(json_string(json_is_true(locked) ? "locked" : "open"));
}

static json_t *apps(json_t *value, const struct field_of *) {
    return need(json_integer((json_int_t) json_array_size(value)));
}

static const struct field fields[] = {{"Name", "wanted.name", NULL, COLUMN, NULL},
                                      {"Isolation", "wanted.isolation", text_or_any, COLUMN, NULL},
                                      {"Apps", "apps", apps, COLUMN, NULL},
                                      {"Tasks", "used.tasks", counts, COLUMN, NULL},
                                      {"CPUs", "used.cpu_millis", cpus, COLUMN, "CPUS"},
                                      {"Memory", "used.memory_bytes", memory, COLUMN, NULL},
                                      {"Disk", "used.disk_bytes", disk, COLUMN, NULL},
                                      {"Volumes", "used.volumes", counts, COLUMN, NULL},
                                      {"Ports", "used.ports", counts, COLUMN, NULL},
                                      {"Requests", "used.requests", requests, COLUMN, "REQUESTS/S"},
                                      {"Images", "image_bytes", images, COLUMN, NULL},
                                      {"Egress", "wanted.egress", text_or_any, COLUMN, NULL},
                                      {"Access", "wanted.locked", access_text, COLUMN, NULL},
                                      {0}};

static int tenant_ls(struct cli *cli, int argc, char **argv) {
    Orlop__TenantListRequest q = ORLOP__TENANT_LIST_REQUEST__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__TENANT_LIST,
        .request = &q.base,
        .fields = fields,
    };
    return list_run(cli, &verb, argc, argv);
}

static int inspect_one(void *format, struct client *c, const char *name, struct arena *a) {
    Orlop__TenantInfo *m;
    int r = find_tenant(c, name, a, &m);
    return r ? r
             : inspect_print(&inspect_usage, *(const char **) format, render_json_of(&m->base),
                             need(json_pack("{s:s}", "Name", m->wanted->name)));
}

static int tenant_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

static int remove_tenant(void *, struct client *c, const char *name, struct arena *a) {
    Orlop__TenantRemoveRequest q = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    Orlop__WriteAnswer *response;
    q.name = name;
    client_request_id(c, q.request = &id);
    int r = client_try(c, ORLOP__METHOD__TENANT_REMOVE, &q, a, &response, &err);
    if (r >= 0) {
        puts(name);
        return 0;
    }
    const int code = cli_fail(cli_exit_of(r), "%s", err.text);
    if (r == -EBUSY && strstr(err.text, "--tenant")) tenant_print_leftovers(c, name);
    return code;
}

static int tenant_rm(struct cli *cli, int argc, char **argv) {
    return each_run(cli, &rm_usage, NULL, remove_tenant, NULL, argc, argv);
}

static const struct cli_command verbs[] = {
    {"create", "create a tenant", tenant_create},
    {"ls", "list tenants and their usage", tenant_ls},
    {"inspect", "show tenant details", tenant_inspect},
    {"usage", "show daily totals for billing", cmd_tenant_usage},
    {"update", "change a tenant's quotas", tenant_update},
    {"lock", "block a tenant's users", tenant_lock},
    {"unlock", "admit them again", tenant_unlock},
    {"rm", "remove tenants", tenant_rm},
    {0}};

int cmd_tenant(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
