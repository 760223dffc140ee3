// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/members.h - a real scheduler that others can join, in a network of its own, and those who do.
 *
 * For tests that hold one thing against another from the outside: each function ends the test when it fails, but
 * members_ask.
 */
#ifndef ORLOP_TEST_MEMBERS_H
#define ORLOP_TEST_MEMBERS_H

#include <sys/types.h>

#include "cli/client/client.h"
#include "proto/base/buf.h"
#include "proto/identity/identity.h"
#include "proto/identity/token.h"
#include "raft.pb-c.h"

enum { MEMBERS_PATIENCE_MS = 60000 };

struct members {
    char dir[64], run[96], state[96];
    pid_t pid;
    struct cli cli;
    struct client *root; /* by api.sock */
    struct arena arena;  /* all answers */
    const Orlop__Cluster *cluster;
    bool keeps_key; /* who joins says so; else it is as of an older release */
};

/* Somebody with a certificate. */
struct who {
    const char *name;
    char *cert, *cas, *key;
};

extern const char members_url[]; /* of the scheduler, for those who have joined */

int members_setup(void **state); /* skips without root */
int members_teardown(void **state);
void members_run(struct members *w);      /* its scheduler, again */
void members_kill(struct members *w);     /* SIGKILL */
void members_add_address(const char *ip); /* IPv4, of the loopback: who dials it comes from there */

/* RET: where the answer's address goes. */
int members_ask(struct members *w, struct client *c, uint32_t method, const ProtobufCMessage *q,
                const ProtobufCMessageDescriptor *d, void *ret, struct err *err);
void members_must(struct members *w, uint32_t method, const ProtobufCMessage *q,
                  const ProtobufCMessageDescriptor *d, void *ret);
/* ROLE: as `token create` has it; "tenant", "tenant-viewer": of tenant acme, once. */
struct who members_join(struct members *w, const char *role, const char *name);
/* Its two steps. The CA that is pinned is the newest, whatever T says. */
struct token members_token(struct members *w, const char *role);
int members_try_join(struct members *w, struct token *t, const char *key, const char *name,
                     const Orlop__JoinAnswer **ret, struct err *err);
struct identity *members_identity(const struct who *p);
struct client *members_dial(const struct who *p);
void members_forget(struct who *p, bool forged);
void members_backup(struct members *w, struct buf *ret);
/* What a scheduler that was taken over has: the whole state, and the CA's key in it. */
const Orlop__Snapshot *members_look_inside(struct members *w);

#endif
