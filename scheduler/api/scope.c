// SPDX-License-Identifier: Apache-2.0
#include "scope.h"

#include <errno.h>
#include <string.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/limits.h"
#include "proto/model/value.h"
#include "scheduler/core/method.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/policy.h"

/* Looks up the tenant of the caller's certificate or token. *RET is "" if it has none. */
static int tenant_name_of(const struct sched *s, const struct bus_peer *peer, const char **ret,
                          struct err *why) {
    bool of_tenant = peer->role == ROLE_TENANT || peer->role == ROLE_TENANT_VIEWER;
    const Orlop__StoredPrincipal *row = identities_find_including_removed(&s->state, peer->name);
    const Orlop__StoredToken *token =
        peer->bears ? identities_find_bearer_token(&s->state, peer->key, 0) : NULL;
    *ret = token ? token->tenant : row && !peer->bears ? row->tenant : "";
    if (!of_tenant || **ret) return 0;
    return err_say(why, s->ready ? -EKEYREVOKED : -EAGAIN, "%s is not known to this scheduler",
                   peer->name);
}

static int unwrap_for_tenant(struct arena *a, struct scope *ret, struct err *why) {
    const Orlop__ForTenant *m =
        arena_unpack(a, &orlop__for_tenant__descriptor, ret->body, ret->len);
    if (!m || !*m->tenant || strlen(m->tenant) >= sizeof ret->tenant)
        return err_say(why, -EBADMSG, "malformed request");
    snprintf(ret->tenant, sizeof ret->tenant, "%s", m->tenant);
    ret->own = m->own;
    ret->method = m->method;
    ret->body = m->body.data;
    ret->len = m->body.len;
    return 0;
}

int scope_resolve_tenant(const struct sched *s, const struct bus_peer *peer, struct arena *a,
                         struct scope *ret, struct err *why) {
    const char *own;
    int r = tenant_name_of(s, peer, &own, why);
    if (!r && ret->method == ORLOP__METHOD__FOR_TENANT) r = unwrap_for_tenant(a, ret, why);
    if (r < 0) return r;
    /* `own` charges the request to the tenant's limits, so only schedulers and local callers may
     * set it. */
    if (peer->role != ROLE_SCHEDULER && peer->role != ROLE_NONE) ret->own = false;
    if (*own && *ret->tenant && !str_eq(own, ret->tenant))
        return err_say(why, -ESRCH, "no such tenant: %s", ret->tenant);
    if (*own) {
        snprintf(ret->tenant, sizeof ret->tenant, "%s", own);
        ret->own = true;
    }
    const struct method *m = method_lookup(ret->method);
    enum method_tenants may = m ? m->tenants : TENANTS_NEVER;
    if (may == TENANTS_IGNORED) *ret->tenant = 0;
    if (!*ret->tenant) return 0;
    if (s->ready && !state_tenant(&s->state, ret->tenant))
        return err_say(why, -ESRCH, "no such tenant: %s", ret->tenant);
    if (may == TENANTS_MAY || (!*own && may == TENANTS_BY_ADMIN)) return 0;
    return err_say(
        why, -EPERM,
        *own ? "this operation is for the cluster's administrators; you are a user of tenant %s"
             : "this operation applies to the whole cluster, not to tenant %s; omit --tenant and "
               "ORLOP_TENANT",
        ret->tenant);
}

/* --- the request ----------------------------------------------------------------------------- */

static char **string_field(ProtobufCMessage *m, const char *name) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    bool one = f && f->type == PROTOBUF_C_TYPE_STRING && f->label != PROTOBUF_C_LABEL_REPEATED;
    return one ? (char **) (void *) ((char *) m + f->offset) : NULL;
}

/* An empty request names no resource, so it needs no tenant scope. */
static bool is_empty_request(const ProtobufCMessage *m) {
    return m->descriptor == &orlop__empty__descriptor;
}

/* Bounds the input early, because some quadratic comparisons of services and mounts run before
 * check_app. */
static int check_service_and_mount_limits(const Orlop__App *app, struct err *why) {
    size_t all = 0, most = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        int r = value_service(app->services[i]->name, why);
        if (r < 0) return r;
        all += app->services[i]->n_mounts;
        if (app->services[i]->n_mounts > most) most = app->services[i]->n_mounts;
    }
    if (app->n_services <= CHECK_SERVICES_MAX && most <= LIMIT_SERVICE_MOUNTS &&
        all <= CHECK_TENANT_MENTIONS)
        return 0;
    return err_say(
        why, -EINVAL,
        "an app of tenant %s can have at most %d services, with %d mounts each and %d in total",
        app->tenant, CHECK_SERVICES_MAX, LIMIT_SERVICE_MOUNTS, CHECK_TENANT_MENTIONS);
}

static int set_manifest_tenant(const char *tenant, Orlop__App *app, struct arena *a,
                               struct err *why) {
    if (!app) return 0; /* reported by the handler */
    if (*app->tenant && !str_eq(app->tenant, tenant))
        return err_say(why, -EPERM,
                       "the app belongs to tenant %.64s, but the request is not for that tenant",
                       app->tenant);
    app->tenant = arena_strdup(a, tenant);
    if (!app->tenant) return -ENOMEM;
    return *tenant ? check_service_and_mount_limits(app, why) : 0;
}

static int set_run_request_tenant(const char *tenant, Orlop__AppRunRequest *r, struct arena *a,
                                  struct err *why) {
    char full[TENANT_FULL_MAX];
    r->service = arena_strdup(a, tenant_full(tenant, r->service, full));
    return r->service ? set_manifest_tenant(tenant, r->app, a, why) : -ENOMEM;
}

static int qualify_request_with_tenant(const char *tenant, ProtobufCMessage *req, struct arena *a,
                                       struct err *why) {
    char full[TENANT_FULL_MAX];
    if (req->descriptor == &orlop__app_run_request__descriptor)
        return set_run_request_tenant(tenant, (void *) req, a, why);
    char **whose = string_field(req, "tenant"), **app = string_field(req, "app");
    if (*tenant && !whose && !app && !is_empty_request(req)) /* cannot be scoped to a tenant */
        return err_say(why, -EPERM, "this operation applies to the whole cluster, not to tenant %s",
                       tenant);
    if (app && strlen(*app) >= TENANT_FULL_MAX) /* long polls store the name */
        return err_say(why, -ENOENT, "no such app: the name is too long");
    if (whose && !(*whose = arena_strdup(a, tenant))) return -ENOMEM;
    if (app && *tenant && !(*app = arena_strdup(a, tenant_full(tenant, *app, full))))
        return -ENOMEM;
    if (req->descriptor != &orlop__app_apply_request__descriptor) return 0;
    return set_manifest_tenant(tenant, ((Orlop__AppApplyRequest *) (void *) req)->app, a, why);
}

int scope_apply_tenant(const char *tenant, ProtobufCMessage *req, struct arena *a,
                       struct err *why) {
    if (req->descriptor != &orlop__dry_run_request__descriptor)
        return qualify_request_with_tenant(tenant, req, a, why);
    const Orlop__DryRunRequest *m = (void *) req; /* wraps another request */
    void *const parts[] = {m->apply, m->remove, m->scale, m->life, m->rollback};
    int r = 0;
    for (size_t i = 0; i < array_len(parts) && !r; i++)
        if (parts[i]) r = qualify_request_with_tenant(tenant, parts[i], a, why);
    return r;
}

int64_t scope_tenant_start_ms(const struct sched *s, const char *app) {
    const Orlop__Tenant *t = state_tenant(&s->state, tenant_of(sched_payer(s, app)).name);
    return t ? t->created_unix_ms + 1 : 0;
}

int scope_wrap_for_tenant(struct arena *a, struct scope *ret) {
    if (!*ret->tenant) return 0;
    Orlop__ForTenant m = ORLOP__FOR_TENANT__INIT;
    m.tenant = ret->tenant;
    m.method = ret->method;
    m.own = ret->own;
    m.body = (ProtobufCBinaryData){ret->len, (uint8_t *) (uintptr_t) ret->body};
    size_t len = protobuf_c_message_get_packed_size(&m.base);
    uint8_t *body = arena_alloc(a, len);
    if (!body) return -ENOMEM;
    protobuf_c_message_pack(&m.base, body);
    ret->method = ORLOP__METHOD__FOR_TENANT;
    ret->body = body;
    ret->len = len;
    return 0;
}

int scope_begin_cpu_budget(struct sched *s, const struct scope *q, struct cpu_budget_work *w,
                           struct err *why) {
    char of[TENANT_FULL_MAX];
    tenant_full(q->own ? q->tenant : "", "", of);
    int64_t wait_ms = cpu_budget_wait_ms(s, of, CPU_BUDGET_REQUESTS);
    if (wait_ms)
        return err_say(
            why, -EAGAIN,
            "requests of tenant %s exceeded their share of scheduler CPU time; retry in %ld s",
            q->tenant, (long) ((wait_ms + 999) / 1000));
    cpu_budget_begin(w, of);
    return 0;
}
