// SPDX-License-Identifier: Apache-2.0
#include "manifest.h"

#include <errno.h>
#include <jansson.h>
#include <openssl/sha.h>

#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/policy.h"

enum { DEFAULT_CPU_MILLIS = 1000, DEFAULT_MEMORY_MIB = 512 };
#define INTERNET "public"
#define ALL_ADDRESSES "0.0.0.0/0"
#define EVERYTHING ALL_ADDRESSES ",[::/0]"

/* --- settings --- */

/* POLICY is cut off at its buffer's size, which makes it too long for egress_check. */
static void add_rule(char policy[static EGRESS_POLICY_MAX + 1], const char *sign,
                     const char *rule) {
    const size_t len = strlen(policy);
    snprintf(policy + len, EGRESS_POLICY_MAX + 1 - len, "%s%s%s", len ? "," : "", sign, rule);
}

static void add_allowed(char policy[static EGRESS_POLICY_MAX + 1], const Orlop__SandboxNetwork *n) {
    for (size_t i = 0; n && i < n->n_allow; i++)
        if (!str_eq(n->allow[i], ALL_ADDRESSES)) add_rule(policy, "", n->allow[i]);
}

static const char *tenant_egress_policy(const struct state *s, const char *tenant) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    return t ? t->egress : "";
}

/* As with E2B, what is allowed wins over what is denied, and "all addresses" does not include private networks. */
static void write_policy(const struct state *s, const char *tenant, const Orlop__SandboxNetwork *n,
                         bool with_denials, char ret[static EGRESS_POLICY_MAX + 1]) {
    const bool allows_all = n && pb_list_has(n->allow, n->n_allow, ALL_ADDRESSES);
    const bool is_open = !n || !n->deny_others || allows_all;
    const size_t n_denied = n && is_open && !allows_all && with_denials ? n->n_deny : 0;
    const bool follows_tenant = is_open && *tenant_egress_policy(s, tenant);
    *ret = '\0';
    if (follows_tenant && !n_denied) return;

    add_allowed(ret, n);
    for (size_t i = 0; i < n_denied; i++) add_rule(ret, "!", n->deny[i]);
    if (is_open) add_rule(ret, "", follows_tenant ? EVERYTHING : INTERNET);
    if (!*ret) add_rule(ret, "", EGRESS_NONE);
}

const char *manifest_egress(const struct state *s, const char *tenant,
                            const Orlop__SandboxNetwork *network,
                            char buf[static EGRESS_POLICY_MAX + 1]) {
    write_policy(s, tenant, network, true, buf);
    return strlen(buf) < EGRESS_POLICY_MAX ? buf : EGRESS_NONE;
}

static int check_denied(const Orlop__SandboxNetwork *n, struct err *why) {
    if (!n || !n->n_deny) return 0;
    if (n->n_allow + n->n_deny > EGRESS_RULES_MAX)
        return err_say(why, -EINVAL, "a sandbox can have at most %d network rules",
                       EGRESS_RULES_MAX);
    for (size_t i = 0; i < n->n_deny; i++) {
        const char *at = n->deny[i];
        struct egress_rule rule;
        if (egress_check(at, NULL) < 0 || strchr(at, ',') || !egress_next_rule(&at, &rule) ||
            rule.kind != EGRESS_CIDR)
            return err_say(why, -EINVAL,
                           "cannot deny '%.80s': only addresses and CIDRs can be denied",
                           n->deny[i]);
    }
    return 0;
}

int manifest_check_network(const struct state *s, const char *tenant,
                           const Orlop__SandboxNetwork *network, struct err *why) {
    char allowed[EGRESS_POLICY_MAX + 1] = "", whole[EGRESS_POLICY_MAX + 1];
    add_allowed(allowed, network);
    write_policy(s, tenant, network, true, whole);
    if (strlen(whole) == EGRESS_POLICY_MAX)
        return err_say(why, -EINVAL, "the network rules take more than %d characters",
                       EGRESS_POLICY_MAX - 1);

    write_policy(s, tenant, network, false, whole);
    int r = egress_check(allowed, why);
    if (!r) r = egress_check(whole, why);
    if (!r) r = check_denied(network, why);
    if (r < 0 || !*tenant_egress_policy(s, tenant)) return r;
    return egress_check_within_tenant_policy(tenant_egress_policy(s, tenant), allowed, why);
}

static int check_request_host(const char *host, struct err *why) {
    static const char valid[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_:[]${}";
    if (strlen(host) > SANDBOX_HOST_MAX || host[strspn(host, valid)])
        return err_say(why, -EINVAL, "'%.64s' is not a valid host for requests", host);
    return 0;
}

int manifest_check_settings(const struct state *s, const char *tenant,
                            const Orlop__SandboxSettings *settings, struct err *why) {
    if (protobuf_c_message_get_packed_size(&settings->base) > SANDBOX_SETTINGS_BYTES)
        return err_say(
            why, -E2BIG,
            "a sandbox's metadata, environment and network rules can take at most %d KiB",
            SANDBOX_SETTINGS_BYTES >> 10);
    for (size_t i = 0; i < settings->n_environment; i++) {
        const char *name = settings->environment[i]->key;
        if (!*name || strchr(name, '='))
            return err_say(why, -EINVAL, "'%.64s' is not a valid name for a variable", name);
    }
    for (size_t i = 0; i < settings->n_metadata; i++)
        if (str_starts(settings->metadata[i]->key, "orlop."))
            return err_say(why, -EINVAL, "metadata keys that begin with 'orlop.' are reserved");
    const int r = check_request_host(settings->request_host, why);
    return r < 0 ? r : manifest_check_network(s, tenant, settings->network, why);
}

/* --- apps --- */

Orlop__SandboxProgram *manifest_from_template_request(struct arena *a,
                                                      const Orlop__SandboxTemplateRequest *q) {
    static char name[] = SANDBOX_SERVICE, isolation[] = MICROVM_CLASS;
    Orlop__SandboxProgram *p = pb_new(a, sandbox_program);
    Orlop__App *app = pb_new(a, app);
    Orlop__Service *d = pb_new(a, service);
    Orlop__Resources *r = pb_new(a, resources);
    if (!p || !app || !d || !r) return NULL;
    r->cpu_limit_millis = q->cpu_millis ? q->cpu_millis : DEFAULT_CPU_MILLIS;
    r->memory_limit_bytes = q->memory_bytes ? q->memory_bytes : (uint64_t) DEFAULT_MEMORY_MIB << 20;
    r->root_bytes = q->disk_bytes ? q->disk_bytes : (uint64_t) SANDBOX_DEFAULT_DISK_MIB << 20;
    d->name = app->name = name;
    d->image = q->image;
    d->image_digest = q->image_digest;
    d->isolation = isolation;
    d->kernel = q->kernel;
    d->replicas = 1;
    d->resources = r;
    app->tenant = q->tenant;
    PB_LIST_ADD(a, app, services, d);
    p->app = app;
    p->user = q->user;
    p->start = q->start;
    p->share_memory = q->share_memory;
    return a->exhausted ? NULL : p;
}

/* Returns the text of SANDBOX_SETTINGS. */
static char *encode_guest_settings(struct arena *a, const Orlop__Sandbox *m) {
    json_t *env = json_pack("{s:s, s:s, s:s}", "E2B_SANDBOX", "true", "E2B_SANDBOX_ID", m->id,
                            "E2B_TEMPLATE_ID", m->template_);
    const Orlop__SandboxProgram *p = m->program;
    json_auto_t *all =
        json_pack("{s:s, s:s, s:s, s:I, s:o}", "user", p->user, "start", p->start, "ready",
                  p->ready, "ready_ms", (json_int_t) p->ready_timeout_ms, "env", env);
    for (size_t i = 0; all && i < m->settings->n_environment; i++) {
        const Orlop__KeyValue *v = m->settings->environment[i];
        if (json_object_set_new(env, v->key, json_string(v->value)) < 0) return NULL;
    }
    auto_free char *text = json_dumps(all, JSON_COMPACT);
    return text ? arena_strdup(a, text) : NULL;
}

static bool add_guest_settings(struct arena *a, const Orlop__Sandbox *m, Orlop__App *app) {
    static const char name[] = "settings", target[] = SANDBOX_SETTINGS;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char digest[sizeof "sha256:" + 2 * sizeof hash] = "sha256:";
    Orlop__Content *content = pb_new(a, content);
    Orlop__ContentUse *use = pb_new(a, content_use);
    char *text = encode_guest_settings(a, m);
    if (!content || !use || !text) return false;
    content->name = use->source = name;
    content->data = (ProtobufCBinaryData){strlen(text), (uint8_t *) text};
    SHA256(content->data.data, content->data.len, hash);
    hex_encode(hash, sizeof hash, digest + strlen(digest));
    content->digest = arena_strdup(a, digest);
    use->target = target;
    use->mode = 0400;
    PB_LIST_ADD(a, app, secrets, content);
    PB_LIST_ADD(a, app->services[0], secrets, use);
    return true;
}

static bool add_network(struct arena *a, Orlop__App *app) {
    static char name[] = SANDBOX_NETWORK;
    Orlop__Network *network = pb_new(a, network);
    Orlop__ServiceNetwork *use = pb_new(a, service_network);
    if (!network || !use) return false;
    network->key = network->name = use->network = name;
    network->external = use->no_service_name = app->services[0]->no_vip = true;
    PB_LIST_ADD(a, app, networks, network);
    PB_LIST_ADD(a, app->services[0], networks, use);
    return true;
}

/* The daemon runs as root in the guest. After a crash or a reboot of its node, it starts again on the same disk. */
static bool configure_guest_daemon(struct arena *a, Orlop__Service *d) {
    static char daemon[] = SANDBOX_DAEMON, root[] = "0:0", directory[] = "/", none[] = "none";
    d->restart = pb_new(a, restart_policy);
    d->healthcheck = pb_new(a, healthcheck);
    d->logging = pb_new(a, logging);
    d->snapshot = pb_new(a, snapshot_policy);
    if (!d->restart || !d->healthcheck || !d->logging || !d->snapshot) return false;
    PB_LIST_ADD(a, d, entrypoint, daemon);
    d->has_entrypoint = d->has_command = d->privileged = d->new_privileges = true;
    d->user = root;
    d->working_dir = directory;
    d->restart->condition = ORLOP__RESTART_POLICY__CONDITION__ALWAYS;
    d->healthcheck->disable = d->snapshot->no_backup = true;
    d->logging->driver = none;
    return true;
}

/* Memory is warmed for the node that needs it. */
static bool pin_warmer(struct arena *a, const struct state *s, const Orlop__Sandbox *m,
                       Orlop__Service *d) {
    const Orlop__SandboxTemplate *t = map_get(&s->sandbox_templates, m->id);
    if (m->helper != SANDBOX_WARMER || !t || !t->warming) return true;
    auto_free char *constraint = mem_printf("node.hostname == %s", t->warming->node);
    if (!constraint || !(d->placement = pb_new(a, placement))) return false;
    PB_LIST_ADD_WORD(a, d->placement, constraints, constraint);
    return true;
}

Orlop__App *manifest_for_sandbox_app(struct arena *a, const struct state *s,
                                     const Orlop__Sandbox *m) {
    char egress[EGRESS_POLICY_MAX + 1];
    Orlop__App *app = arena_copy(a, &m->program->app->base);
    if (!app) return NULL;
    Orlop__Service *d = app->services[0];
    app->name = m->app;
    d->sandbox = m->id;
    write_policy(s, m->tenant, m->settings->network, false, egress); /* see SandboxOrders */
    d->egress = arena_strdup(a, egress);
    microvm_set_page_table_reservations(app);
    return configure_guest_daemon(a, d) && add_network(a, app) && add_guest_settings(a, m, app) &&
                   pin_warmer(a, s, m, d) && !a->exhausted
               ? app
               : NULL;
}
