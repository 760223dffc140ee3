// SPDX-License-Identifier: Apache-2.0
/* The columns of methods.def. None has a default: 0 is invalid. */
#ifndef ORLOP_PROTO_MODEL_METHOD_H
#define ORLOP_PROTO_MODEL_METHOD_H

#include "api.pb-c.h"
#include "backup.pb-c.h"
#include "build.pb-c.h"
#include "bus.pb-c.h"
#include "data.pb-c.h"
#include "flow.h"
#include "history.pb-c.h"
#include "http.pb-c.h"
#include "images.pb-c.h"
#include "metrics.pb-c.h"
#include "preview.pb-c.h"
#include "problems.pb-c.h"
#include "programs.pb-c.h"
#include "rpc.pb-c.h"
#include "sandbox.pb-c.h"
#include "snapshot_api.pb-c.h"
#include "snapshot_pack.pb-c.h"
#include "source.pb-c.h"
#include "sso.pb-c.h"
#include "syslog.pb-c.h"
#include "team.pb-c.h"
#include "traffic.pb-c.h"
#include "usage.pb-c.h"
#include "variables.pb-c.h"

/* Permissions. Root and the scheduler's own user, on api.sock, have all but NEED_PEER. */
enum roles_need {
    NEED_NOTHING = 1, /* the request authenticates itself: a token or an old certificate */
    NEED_NODE,        /* agent requests */
    NEED_READ,
    NEED_WRITE,  /* includes reading secrets */
    NEED_TENANT, /* the same, within one tenant */
    NEED_PEER,   /* requests between schedulers */
};

enum method_effect {
    /* A linearizable read of the state: the leader first confirms its leadership with a quorum. Data that the client
     * sends after the request is not buffered meanwhile. */
    METHOD_READS = 1,
    /* A read without that confirmation, of node data or this scheduler's local data. */
    METHOD_READS_LOCAL,
    /* May change the state or a node. Counts as several requests in a tenant's rate limit (request_limit.h). */
    METHOD_WRITES,
};

enum method_tenants {
    TENANTS_NEVER = 1, /* cluster-wide */
    TENANTS_MAY,       /* the tenant's users, and administrators acting for it */
    TENANTS_BY_ADMIN,  /* only administrators acting for a tenant */
    TENANTS_IGNORED,   /* concerns the caller, regardless of tenant */
};

enum method_by {
    BY_THIS = 1,       /* the receiving scheduler */
    BY_LEADER,         /* followers forward it */
    BY_LEADER_OR_THIS, /* the same, but served from local state without a quorum */
    BY_NODE,           /* the leader forwards it to one node or all (fanout.h) */
    BY_TRUSTED_NODE, /* affects others or carries credentials: the client's node or a scheduler node */
};

/* Timeout class of the request to a node. */
enum method_node {
    NODE_NONE = 1, /* no node is involved */
    NODE_QUICK,    /* a cheap lookup; an unresponsive node is skipped */
    NODE_SLOW,     /* it may take minutes */
    NODE_ONCE,     /* slow, and its input may be a pipe, so the client must not retry */
};

#endif
