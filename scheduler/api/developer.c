// SPDX-License-Identifier: Apache-2.0
#include "developer.h"

#include <errno.h>

#include "deployer.h"
#include "handlers.h"
#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "scheduler/state/identity/users.h"
#include "scheduler/state/previews.h"

/* --- the app of a request -------------------------------------------------------------------- */

static const char *string_field(const ProtobufCMessage *m, const char *name) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    if (!f || f->type != PROTOBUF_C_TYPE_STRING || f->label == PROTOBUF_C_LABEL_REPEATED) return "";
    return *(char *const *) (const void *) ((const char *) m + f->offset);
}

/* The part of REQ that names its app, or NULL. */
static const ProtobufCMessage *part_with_app(const ProtobufCMessage *req) {
    if (req->descriptor == &orlop__source_add_request__descriptor)
        return (const void *) ((const Orlop__SourceAddRequest *) (const void *) req)->settings;
    if (req->descriptor == &orlop__app_run_request__descriptor)
        return (const void *) ((const Orlop__AppRunRequest *) (const void *) req)->app;
    if (req->descriptor == &orlop__app_apply_request__descriptor)
        return (const void *) ((const Orlop__AppApplyRequest *) (const void *) req)->app;
    if (req->descriptor != &orlop__dry_run_request__descriptor) return req;

    const Orlop__DryRunRequest *dry = (const void *) req;
    const void *const parts[] = {dry->apply, dry->scale, dry->life, dry->rollback, dry->remove};
    for (size_t i = 0; i < array_len(parts); i++)
        if (parts[i]) return part_with_app(parts[i]);
    return NULL;
}

/* A container's name is enough to find it, whichever app the request names. */
static const char *app_of_container(const struct state *s, const ProtobufCMessage *req) {
    const char *app = string_field(req, "app"), *name = string_field(req, "task");
    if (!*name) name = string_field(req, "service");
    const struct task *t =
        *name && !state_service(s, app, name) ? api__find_container_task(s, app, name) : NULL;
    return t ? t->service->app->name : app;
}

static const char *app_of_request(const struct state *s, const ProtobufCMessage *req) {
    const ProtobufCMessage *part = part_with_app(req);
    if (!part) return "";
    if (part->descriptor == &orlop__app__descriptor) return string_field(part, "name");
    const char *named = string_field(part, "deployer_of");
    return *named ? named : app_of_container(s, part);
}

/* --- rights ---------------------------------------------------------------------------------- */

static bool belongs_to(const struct state *s, const char *app, const char *original) {
    const Orlop__Preview *p = state_preview(s, app);
    return str_eq(p ? p->original : app, original);
}

static bool operates(const struct state *s, const struct user_grant *g, const char *app) {
    for (size_t i = 0; i < g->n_apps; i++) {
        const bool names_its_previews =
            str_starts(app, g->apps[i]) && str_eq(app + strlen(g->apps[i]), PREVIEW_ALL_SUFFIX);
        if (names_its_previews || belongs_to(s, app, g->apps[i])) return true;
    }
    return false;
}

static bool concerns_no_app(uint32_t method) {
    return method == ORLOP__METHOD__TOKEN_CREATE || method == ORLOP__METHOD__HTTP_OPEN ||
           method == ORLOP__METHOD__REGISTRY_LOGIN;
}

int developer_check_method(const struct method *m, const struct scope *q, struct err *why) {
    if (m->need == NEED_READ || m->need == NEED_NOTHING) return 0;
    if (*q->tenant) return err_say(why, -EPERM, "a developer can only view tenants");
    return concerns_no_app(m->number) ? 0 : deployer_check_method(ROLE_DEVELOPER, m->number, why);
}

bool developer_may_delegate(const struct state *s, const struct bus_peer *peer, uint32_t method) {
    if (method != ORLOP__METHOD__TOKEN_CREATE || peer->role != ROLE_VIEWER || !peer->bears)
        return false;
    const Orlop__StoredToken *t = identities_find_bearer_token(s, peer->key, 0);
    return t && t->sign_in_until_unix_ms;
}

/* `orlop dashboard` asks for the role admin by default, so the role is replaced instead of checked. */
static int restrict_token_request(const struct scope *q, const struct user_grant *g,
                                  Orlop__TokenCreateRequest *r, struct err *why) {
    const enum role asked = role_of_name(r->role);
    const bool is_for_other = *r->user && !str_eq(r->user, q->user);
    const bool is_default_link = r->kind == ORLOP__TOKEN_KIND__TOKEN_LINK && asked == ROLE_ADMIN;
    if (is_for_other || *r->deploy_app ||
        (asked != q->role && asked != ROLE_VIEWER && !is_default_link))
        return err_say(why, -EPERM, "a %s can only create tokens for itself, with its own role",
                       role_name(q->role));
    for (size_t i = 0; i < r->n_apps; i++)
        if (!strv_has(&(struct strv){.v = g->apps, .n = g->n_apps}, r->apps[i]))
            return err_say(why, -EPERM, "%s does not operate app %.64s", q->user, r->apps[i]);

    r->user = q->user;
    r->build = asked == ROLE_VIEWER ? NULL : g->build;
    if (asked == ROLE_VIEWER) return 0;
    r->role = role_name(q->role);
    if (!r->n_apps) r->apps = g->apps, r->n_apps = g->n_apps;
    return 0;
}

static int choose_app_of_developer(const struct state *s, const struct method *m, struct scope *q,
                                   const char *app, struct err *why) {
    static const Orlop__BuildPermission without_base_images = ORLOP__BUILD_PERMISSION__INIT;
    const struct user_grant g = users_grant_of(s, q->credential);
    const bool reads = m->need == NEED_READ;
    const bool is_known_to_deployers = deployer_check_method(ROLE_DEVELOPER, m->number, NULL) == 0;
    if (!*q->tenant && is_known_to_deployers && strlen(app) < sizeof q->deploy_app &&
        operates(s, &g, app)) {
        memcpy(q->deploy_app, app, strlen(app) + 1);
        q->build = g.build ? g.build : &without_base_images;
        q->looks = false;
        return 0;
    }
    if (reads || concerns_no_app(m->number)) return 0;

    char apps[ERR_TEXT_MAX / 2];
    str_join(g.apps, g.n_apps, apps, sizeof apps);
    if (!*app)
        return err_say(why, -EPERM, "a developer can do this only for an app; %s operates %s",
                       q->user, apps);
    return err_say(why, -EPERM, "%s cannot operate app %.64s, only %s", q->user, app, apps);
}

int developer_choose_app(const struct state *s, const struct method *m, struct scope *q,
                         ProtobufCMessage *req, struct err *why) {
    const bool has_deploy_token = q->role == ROLE_DEPLOYER && !q->source_rights;
    const bool delegates = m->number == ORLOP__METHOD__TOKEN_CREATE &&
                           (q->role == ROLE_DEVELOPER || q->role == ROLE_VIEWER);
    if (delegates) {
        const struct user_grant g = users_grant_of(s, q->credential);
        return restrict_token_request(q, &g, (void *) req, why);
    }
    if (q->role != ROLE_DEVELOPER && !has_deploy_token) return 0;

    const char *app = app_of_request(s, req);
    if (!has_deploy_token) return choose_app_of_developer(s, m, q, app, why);
    if (belongs_to(s, app, q->deploy_app)) snprintf(q->deploy_app, sizeof q->deploy_app, "%s", app);
    return 0;
}
