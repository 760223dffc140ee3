// SPDX-License-Identifier: Apache-2.0
/* What a request does besides its purpose. The scheduler lists that (scheduler/state/consequences), and refuses a
 * harmful consequence unless the request's Consent allows it. Clients only show the list. Pure. */
#ifndef ORLOP_PROTO_MODEL_CONSEQUENCE_H
#define ORLOP_PROTO_MODEL_CONSEQUENCE_H

#include "api.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

enum consequence_kind {
    CONSEQUENCE_DATA_LOSS,      /* data is deleted, or left behind */
    CONSEQUENCE_SECOND_WRITER,  /* that the Compose file does not declare */
    CONSEQUENCE_OLD_CREDENTIAL, /* a value that was replaced returns */
    CONSEQUENCE_WIDER_ACCESS,
    CONSEQUENCE_OLD_SOFTWARE,   /* on data that a newer version has written */
    CONSEQUENCE_OTHER_PROJECT,  /* an unrelated app of the same name is replaced */
    CONSEQUENCE_STARTS_STOPPED, /* a service that a user has stopped */
    CONSEQUENCE_DOWNTIME,       /* this and the next are only reported */
    CONSEQUENCE_NOTICE,
};

constexpr enum consequence_kind CONSEQUENCE_HARMFUL_KINDS = CONSEQUENCE_DOWNTIME;

enum {
    CONSEQUENCES_MAX = 500, /* then each further kind gets one item that says so */
    CONSEQUENCES_BUDGET_BYTES = 16 << 20,
};

extern const char *const consequence_kind_names[];

/* Allocation failures set `exhausted` in the arena, which the caller must check. */
struct consequences {
    struct arena *arena;
    Orlop__Consequence **v;
    size_t n;
    const char *plan; /* NULL: the request concerns no app */
};

/* Copies the texts. REMEDY may be NULL. An item that the list already has is not added again. */
void consequence_add(struct consequences *list, enum consequence_kind kind, const char *object,
                     const char *remedy, const char *fmt, ...) printf_like(5, 6);

/* Clears `refused` of the items that ALLOW, an entry of Consent.allow, accepts. */
void consequences_allow(struct consequences *list, const char *allow);
void consequences_allow_all(struct consequences *list);
/* The first item that is refused, or NULL. */
const Orlop__Consequence *consequences_find_refused(Orlop__Consequence *const *v, size_t n);

/* -EINVAL unless ALLOW is a harmful KIND or KIND:OBJECT. */
must_use int consent_check_allow(const char *allow, struct err *why);
/* Allows every harmful kind, for the interfaces that keep Docker's behaviour. */
Orlop__Consent *consent_to_everything(void);
/* The address of REQUEST's field `consent`; NULL: such a request has no consequences. */
Orlop__Consent **consent_field(const ProtobufCMessage *request);

#endif
