// SPDX-License-Identifier: Apache-2.0
/* The role "deployer" of deploy tokens and Git sources: it can deploy and operate one app, and nothing else. See
 * deploy/manual/team.md. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_DEPLOYER_H
#define ORLOP_SCHEDULER_API_DEPLOYER_H

#include "proto/model/consequence.h"
#include "scope.h"

/* The worker of a source has no credential. The scheduler vouches for its connection with a peer that `bears`, has the app
 * as its `issuer`, and has these bits as its `id`. */
enum {
    DEPLOYER_SOURCE = 1 << 0,
    DEPLOYER_BUILDS_AS_ROOT = 1 << 1,
    DEPLOYER_APPROVED = 1 << 2, /* an administrator has approved the commit */
    DEPLOYER_PLANS = 1 << 3,    /* the dry run of a promotion, whose images are not stored yet */
    DEPLOYER_PROMOTES = 1 << 4, /* the first deployment of a promotion, whose user it acts for */
};

/* Followed by the app, this is the user of a source's requests. No real user's name has a space. */
#define DEPLOYER_SOURCE_USER "source "

static inline unsigned deployer_source_rights(const struct bus_peer *p) {
    return p->bears && p->role == ROLE_DEPLOYER ? (unsigned) p->id : 0;
}

/* -EPERM unless a deployer or developer, as ROLE says, may call METHOD for its app. */
must_use int deployer_check_method(enum role role, uint32_t method, struct err *why);
/* Restricts REQ to Q's app, with memory from A. After -EPERM, DENIED has all the access that REQ lacks. */
must_use int deployer_restrict_request(const struct state *s, const struct scope *q,
                                       ProtobufCMessage *req, struct arena *a,
                                       struct consequences *denied, struct err *why);

#endif
