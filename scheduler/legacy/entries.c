// SPDX-License-Identifier: Apache-2.0
/* What older state versions did with the entries and fields of later ones. A log can have both: a leader passed on the unknown
 * fields of a newer client, and a restore could lower the version after an entry was proposed. */
#include <errno.h>

#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/state.h"

static uint32_t first_version_of(const Orlop__Entry *e) {
    switch ((int) e->what_case) {
    case ORLOP__ENTRY__WHAT_NODE_PLACEMENT:
    case ORLOP__ENTRY__WHAT_ROUTE_SET:
    case ORLOP__ENTRY__WHAT_TASK_CLAIM:
    case ORLOP__ENTRY__WHAT_WEBHOOK_ADD:
        return 7;
    case ORLOP__ENTRY__WHAT_APP_LIFE:
        return e->app_life->verb == ORLOP__LIFE_VERB__LIFE_RENAME ? 7 : 0;
    case ORLOP__ENTRY__WHAT_BACKUP:
    case ORLOP__ENTRY__WHAT_CLOCK_SET:
        return 8;
    case ORLOP__ENTRY__WHAT_BLOCKED_LINKS:
    case ORLOP__ENTRY__WHAT_DATA_REMOVE:
    case ORLOP__ENTRY__WHAT_SANDBOX:
    case ORLOP__ENTRY__WHAT_SILENCE_ADD:
    case ORLOP__ENTRY__WHAT_USAGE:
    case ORLOP__ENTRY__WHAT_USER_REVOKE:
        return 9;
    case ORLOP__ENTRY__WHAT_SOURCE_ADD:
        return e->source_add->settings && *e->source_add->settings->sops_values ? 10 : 9;
    case ORLOP__ENTRY__WHAT_PREVIEW_CONFIGURE:
    case ORLOP__ENTRY__WHAT_PREVIEW_OPEN:
    case ORLOP__ENTRY__WHAT_SOURCE_KEY_CHANGE:
    case ORLOP__ENTRY__WHAT_SOURCE_PROMOTE:
    case ORLOP__ENTRY__WHAT_SSO_CHANGE:
    case ORLOP__ENTRY__WHAT_SYSLOG_SET:
    case ORLOP__ENTRY__WHAT_VARIABLE_CHANGE:
        return 10;
    default:
        return 0;
    }
}

static void convert_deployment(uint32_t version, Orlop__AppApplyRequest *r) {
    if (version < 7) r->in_place = r->has_revision = false;
    r->checkout = "";
}

static void convert_token(uint32_t version, Orlop__TokenCreateRequest *r) {
    const enum role role = role_of_name(r->role);
    if (version < 7) r->kind = ORLOP__TOKEN_KIND__TOKEN_JOIN;
    if (version < 9) r->user = r->creator = r->deploy_app = r->credential = "";
    if (role == ROLE_DEVELOPER || role == ROLE_SANDBOXES || (role == ROLE_DEPLOYER && version < 9))
        r->role = "";

    r->build = NULL;
    r->n_apps = 0;
    r->sign_in_until_unix_ms = 0;
}

static void convert_tenant(uint32_t version, Orlop__TenantSetRequest *r) {
    Orlop__Tenant *t = r->wanted;
    if (!t) return;
    if (version < 8) t->userns = "";
    if (version < 9) {
        r->access = 0;
        t->default_cpu_millis = t->default_memory_bytes = 0;
    }

    t->sandboxes = t->sandbox_templates = 0;
    t->keep_sandboxes = false;
    t->paused_ttl_ms = 0;
}

int compat_convert_entry(const struct state *s, const Orlop__Entry *e, struct err *why) {
    if (s->rules >= 10) return 0;
    if (s->rules < first_version_of(e))
        return err_say(why, -ENOTSUP, "the cluster's state version did not support this request");

    if (e->what_case == ORLOP__ENTRY__WHAT_APP_APPLY) convert_deployment(s->rules, e->app_apply);
    if (e->what_case == ORLOP__ENTRY__WHAT_TOKEN_CREATE) convert_token(s->rules, e->token_create);
    if (e->what_case == ORLOP__ENTRY__WHAT_TENANT_SET) convert_tenant(s->rules, e->tenant_set);
    if (e->what_case == ORLOP__ENTRY__WHAT_VOLUME) e->volume->report = 0;
    if (e->what_case == ORLOP__ENTRY__WHAT_PRINCIPAL && e->principal->principal && s->rules < 7)
        e->principal->principal->only_key.len = 0;
    return 0;
}
