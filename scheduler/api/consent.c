// SPDX-License-Identifier: Apache-2.0
#include "consent.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/consequences/consequences.h"
#include "scheduler/state/policy.h"

static void set_list(ProtobufCMessage *m, const char *name, const void *items, size_t n) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
    if (!f || !items) return;
    *(const void **) (void *) ((char *) m + f->offset) = items;
    *(size_t *) (void *) ((char *) m + f->quantifier_offset) = n;
}

void consent_fill_response(ProtobufCMessage *m, const struct consequences *list) {
    const char **texts = arena_alloc(list->arena, (list->n + 1) * sizeof *texts);
    for (size_t i = 0; texts && i < list->n; i++) texts[i] = list->v[i]->text;
    set_list(m, "consequences", list->v, list->n);
    set_list(m, "warnings", texts, list->n);

    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, "plan");
    if (f && list->plan) *(const char **) (void *) ((char *) m + f->offset) = list->plan;
}

static int send_list(struct bus_stream *stream, const struct consequences *list,
                     const ProtobufCMessageDescriptor *desc, struct err *why) {
    ProtobufCMessage *m = pb_new_untyped(list->arena, desc);
    if (m) consent_fill_response(m, list);

    size_t len;
    auto_free uint8_t *encoded = list->arena->exhausted ? NULL : pb_pack(m, &len);
    const int r = encoded ? bus_send(stream, encoded, len) : -ENOMEM;
    return r < 0 ? err_set(why, r, "cannot send the response") : 0;
}

int consent_send(struct bus_stream *stream, const struct consequences *list,
                 const ProtobufCMessageDescriptor *desc, struct err *why) {
    return list->n || list->arena->exhausted ? send_list(stream, list, desc, why) : 0;
}

/* The error that follows is what matters, so a failure to send the details is ignored. */
static void send_before_error(struct bus_stream *stream, const struct consequences *list) {
    (void) !consent_send(stream, list, &orlop__consequences__descriptor, NULL);
}

/* The error alone is complete for a client that shows nothing else. */
static int refuse(struct bus_stream *stream, const struct consequences *list, struct err *why) {
    const Orlop__Consequence *first = consequences_find_refused(list->v, list->n);
    send_before_error(stream, list);
    return err_say(why, -EBUSY, "refused unless %s:%.64s is allowed: %s", first->kind,
                   first->object, first->text);
}

/* A write that is still in flight may change the app too, so apply checks the plan again. */
static void require_planned_revision(const struct state *s, Orlop__AppApplyRequest *r) {
    char key[TENANT_FULL_MAX];
    const struct app *a = state_app(s, state_app_key(s, r->app, key));
    if (!r->consent || !*r->consent->plan || (a && a->removing)) return;
    r->has_revision = true;
    r->revision = a ? state_revision(a) : 0;
}

int consent_admit(const struct state *s, struct bus_stream *stream, Orlop__Entry *e, bool dry_run,
                  struct err *why) {
    const ProtobufCMessage *request = &e->app_apply->base; /* any member of the union */
    const bool deploys = e->what_case == ORLOP__ENTRY__WHAT_APP_APPLY;
    SCOPED_ARENA(arena, CONSEQUENCES_BUDGET_BYTES);
    struct consequences list = {.arena = &arena};

    int r = apply_admits(s, e->what_case, request, why);
    if (r == -ENOENT && deploys && e->app_apply->app) {
        consequences_list_missing(s, e->app_apply->app, &list);
        send_before_error(stream, &list);
    }
    if (!r) r = consequences_of_write(s, e->what_case, request, &list, why);
    if (r) return r;

    if (dry_run) return send_list(stream, &list, &orlop__dry_run_answer__descriptor, why);
    if (consequences_find_refused(list.v, list.n)) return refuse(stream, &list, why);
    if (deploys) require_planned_revision(s, e->app_apply);
    return consent_send(
        stream, &list,
        deploys ? &orlop__app_apply_answer__descriptor : &orlop__consequences__descriptor, why);
}

void consent_send_denial(const struct state *s, struct bus_stream *stream,
                         const Orlop__AppApplyRequest *r, struct consequences *denied) {
    /* Only a source can be approved. Another deployer must not learn what exists outside its app. */
    if (r && r->commit && check_app(r->app, NULL) == 0) {
        (void) !consequences_of_write(s, ORLOP__ENTRY__WHAT_APP_APPLY, r, denied, NULL);
        consequences_list_missing(s, r->app, denied);
    }
    denied->plan = NULL;
    send_before_error(stream, denied);
}
