// SPDX-License-Identifier: Apache-2.0
/* The only place that decides which tenant a request acts for: from the caller's certificate, or from FOR_TENANT
 * sent by an administrator or a forwarding scheduler. The request body is untrusted: its `tenant` and `app` fields
 * are rewritten here, so handlers find only that tenant's objects. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_SCOPE_H
#define ORLOP_SCHEDULER_API_SCOPE_H

#include "proto/codec/arena.h"
#include "proto/model/tenant.h"
#include "scheduler/core/cpu_budget.h"

/* The asker (bus.h) of a tenant's own streams is its name with this suffix, which no member's name has. */
#define SCOPE_TENANT_SUFFIX "/"

struct scope {
    char tenant[TENANT_NAME_MAX];   /* "": none */
    bool own;                       /* the caller is the tenant's user, not an administrator */
    bool has_token;                 /* the request came through the HTTP API, or from a source */
    bool looks;                     /* redact the response: redact.h */
    char task[STATE_TASK_ID_MAX];   /* the calling container (socket.h), or "" */
    char caller[CERT_NAME_MAX + 1]; /* the authenticated member or token, or "" */
    enum role role;                 /* the caller's */
    char local_user[33];            /* the Unix user of a scheduler's own socket, or "" */
    char user[CERT_NAME_MAX + 8];   /* the owner of the caller's credential, "source APP", or "" */
    char credential[CERT_NAME_MAX + 16]; /* as in AuditRecord, or "" */
    char deploy_app[CERT_NAME_MAX +
                    16]; /* the app that the request is confined to (deployer.h), or "" */
    unsigned source_rights;
    const Orlop__BuildPermission *build; /* borrowed from the state; NULL: none */
    uint32_t method;
    const uint8_t *body; /* borrowed from the request, or from the arena */
    size_t len;
};

/* RET holds the request on entry, and the unwrapped request on success. -EPERM, -ESRCH (no such tenant), -EAGAIN. */
must_use int scope_resolve_tenant(const struct sched *s, const struct bus_peer *peer,
                                  struct arena *a, struct scope *ret, struct err *why);
/* Scopes REQ to TENANT before its handler runs. -EPERM: it names another tenant; -EINVAL: its app's lists or names
 * are too long. */
must_use int scope_apply_tenant(const char *tenant, ProtobufCMessage *req, struct arena *a,
                                struct err *why);
/* History of APP before this time belongs to a removed tenant of the same name, and must be hidden. 0: no
 * restriction. */
int64_t scope_tenant_start_ms(const struct sched *s, const char *app);
/* Wraps the request for forwarding to the leader. */
must_use int scope_wrap_for_tenant(struct arena *a, struct scope *ret);
/* Call just before the handler, and cpu_budget_end after it. -EAGAIN: the tenant's CPU budget is used up. */
must_use int scope_begin_cpu_budget(struct sched *s, const struct scope *q,
                                    struct cpu_budget_work *w, struct err *why);

#endif
