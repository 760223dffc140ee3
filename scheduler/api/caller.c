// SPDX-License-Identifier: Apache-2.0
#include "caller.h"

#include <errno.h>

#include "build.pb-c.h"
#include "bus.pb-c.h"
#include "deployer.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "scheduler/core/group.h"
#include "scheduler/core/roles.h"
#include "scheduler/state/apps/checkout.h"
#include "scheduler/state/identity/users.h"

static int wrap_in_for_member_request(struct arena *a, Orlop__ForMember *m, struct scope *q) {
    m->method = q->method;
    m->body = (ProtobufCBinaryData){q->len, (uint8_t *) (uintptr_t) q->body};
    uint8_t *body = arena_alloc(a, protobuf_c_message_get_packed_size(&m->base));
    if (!body) return -ENOMEM;
    q->len = protobuf_c_message_pack(&m->base, body);
    q->body = body;
    q->method = ORLOP__METHOD__FOR_MEMBER;
    return 0;
}

int caller_wrap_with_identity(struct arena *a, const struct bus_peer *peer, struct scope *q) {
    Orlop__ForMember m = ORLOP__FOR_MEMBER__INIT;
    m.name = peer->name;
    m.role = role_name(peer->role);
    m.id = peer->id;
    m.key = (ProtobufCBinaryData){sizeof peer->key, (uint8_t *) (uintptr_t) peer->key};
    return wrap_in_for_member_request(a, &m, q);
}

int caller_wrap_with_local_user(struct arena *a, struct scope *q) {
    Orlop__ForMember m = ORLOP__FOR_MEMBER__INIT;
    int r = scope_wrap_for_tenant(a, q);
    m.local_user = q->local_user;
    return r < 0 || !*m.local_user ? r : wrap_in_for_member_request(a, &m, q);
}

static void set_scope_user_from_peer(const struct state *s, const struct bus_peer *peer,
                                     struct scope *q) {
    const Orlop__StoredToken *t =
        peer->bears ? identities_find_bearer_token(s, peer->key, 0) : NULL;
    const Orlop__StoredPrincipal *p = peer->bears ? NULL : identities_find(s, peer->name);
    q->source_rights = deployer_source_rights(peer);
    if (q->source_rights) {
        const Orlop__StoredSource *source = map_get(&s->sources, peer->issuer);
        const Orlop__Promotion *promotion =
            source && q->source_rights & DEPLOYER_PROMOTES ? source->promotion : NULL;
        if (promotion && *promotion->user)
            snprintf(q->user, sizeof q->user, "%s", promotion->user);
        else
            snprintf(q->user, sizeof q->user, DEPLOYER_SOURCE_USER "%s", peer->issuer);
        snprintf(q->deploy_app, sizeof q->deploy_app, "%s", peer->issuer);
        q->build = source ? source->settings->build : NULL;
    } else if (t || (p && *users_of_principal(p))) {
        snprintf(q->user, sizeof q->user, "%s", t ? users_of_token(t) : users_of_principal(p));
        snprintf(q->credential, sizeof q->credential, "%s%s", t ? "" : USERS_CERTIFICATE,
                 peer->name);
        snprintf(q->deploy_app, sizeof q->deploy_app, "%s", t ? t->deploy_app : p->deploy_app);
        q->build = t ? NULL : p->build;
    }
}

static void sanitize_commit_info(Orlop__Commit *m) {
    enum { TEXT_MAX = 200 };
    const char *const texts[] = {m->id, m->author, m->subject, m->ref};
    pb_forget_unknown(&m->base);
    for (size_t i = 0; i < array_len(texts); i++) {
        if (strlen(texts[i]) > TEXT_MAX) str_writable(texts[i])[TEXT_MAX] = '\0';
        if (*texts[i]) str_make_printable(str_writable(texts[i]), "");
    }
}

/* Clients send no version. Those before 0.6 deploy Compose files without naming their checkout, and would leave out the
 * app's stored variables. */
int caller_check_release(const struct scope *q, const ProtobufCMessage *req, struct err *why) {
    if (q->has_token || req->descriptor != &orlop__app_apply_request__descriptor) return 0;
    const Orlop__AppApplyRequest *r = (const void *) req;
    if (*r->files != '/' || *r->checkout) return 0;
    return err_say(why, -ENOTSUP,
                   "this client is older than Orlop " RELEASE_PREVIOUS
                   ", and too old for this cluster; upgrade it");
}

void caller_set_request_fields(const struct state *s, const struct scope *q,
                               ProtobufCMessage *req) {
    /* What a container or a token without an owner creates has no owner either. */
    const char *user = *q->user ? q->user : q->local_user;
    if (req->descriptor == &orlop__token_create_request__descriptor) {
        Orlop__TokenCreateRequest *r = (void *) req;
        r->creator = user;
        r->credential = q->credential;
        r->sign_in_until_unix_ms = users_grant_of(s, q->credential).sign_in_until_ms;
    } else if (req->descriptor == &orlop__dry_run_request__descriptor) {
        Orlop__AppApplyRequest *r = ((Orlop__DryRunRequest *) (void *) req)->apply;
        if (r) caller_set_request_fields(s, q, &r->base);
    } else if (req->descriptor == &orlop__app_apply_request__descriptor) {
        Orlop__AppApplyRequest *r = (void *) req;
        r->restricted = false;
        r->rollback_to = 0;
        r->skip_migrations = false;
        if (!q->source_rights) r->commit = NULL;
        if (r->commit) sanitize_commit_info(r->commit);
        checkout_admit(s, r);
    } else if (req->descriptor == &orlop__variable_change_request__descriptor) {
        const Orlop__VariableChangeRequest *r = (void *) req;
        for (size_t i = 0; i < r->n_set; i++)
            r->set[i]->restricted = q->role == ROLE_DEVELOPER && upgrade_is_complete(s->rules);
    } else if (req->descriptor == &orlop__build_node_request__descriptor) {
        ((Orlop__BuildNodeRequest *) (void *) req)->unprivileged = false;
    } else if (req->descriptor == &orlop__build_node__descriptor) {
        ((Orlop__BuildNode *) (void *) req)->unprivileged = NULL;
    } else if (req->descriptor == &orlop__source_add_request__descriptor) {
        ((Orlop__SourceAddRequest *) (void *) req)->user = user;
    } else if (req->descriptor == &orlop__source_promote_request__descriptor) {
        ((Orlop__SourcePromoteRequest *) (void *) req)->user = user;
    } else if (req->descriptor == &orlop__silence_add_request__descriptor) {
        Orlop__Silence *m = ((Orlop__SilenceAddRequest *) (void *) req)->silence;
        if (m) m->user = user;
    }
}

void caller_identify(const struct state *s, const struct bus_peer *peer, const struct method *m,
                     struct scope *q) {
    memcpy(q->caller, peer->name, sizeof q->caller);
    if (!*q->task) set_scope_user_from_peer(s, peer, q);
    q->role = peer->role;
    q->has_token = peer->bears;
    bool is_local = peer->uid != (uid_t) -1 && peer->role == ROLE_NONE && !peer->bears;
    if (is_local && !*q->task && m && m->effect == METHOD_WRITES && m->flow != FLOW_INTERNAL)
        group_get_caller_user_name(peer->uid, peer->pid, q->local_user, sizeof q->local_user);
}

int caller_unwrap_forwarded(const struct sched *s, struct arena *a, struct bus_peer *peer,
                            struct scope *q, struct err *why) {
    int r = roles_check(s, peer, NEED_PEER, why);
    if (r < 0) return r;
    const Orlop__ForMember *m = arena_unpack(a, &orlop__for_member__descriptor, q->body, q->len);
    if (!m || strlen(m->name) >= sizeof peer->name ||
        strlen(m->local_user) >= sizeof q->local_user ||
        (!*m->local_user && m->key.len != sizeof peer->key))
        return err_say(why, -EBADMSG, "malformed request");
    q->method = m->method;
    q->body = m->body.data;
    q->len = m->body.len;
    memcpy(q->local_user, m->local_user, strlen(m->local_user) + 1);
    if (*m->local_user) return 0; /* a local user has the scheduler's own rights */
    *peer = (struct bus_peer){.uid = (uid_t) -1, .role = role_of_name(m->role), .id = m->id};
    memcpy(peer->name, m->name, strlen(m->name));
    memcpy(peer->key, m->key.data, sizeof peer->key);
    return 0;
}
