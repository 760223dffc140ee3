// SPDX-License-Identifier: Apache-2.0
/* Renewals, a second scheduler, and requests by way of it. */
#ifndef TEST_LOCKOUT_RIG_H
#define TEST_LOCKOUT_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "members.h"
#include "proto/identity/seal.h"

/* What each role may but strangers may not: an administrator the tokens, the others the nodes. */
int use(struct members *w, const struct who *p, uint32_t method);
/* P asks for its next certificate, or, with NAME, for somebody else's. */
int renew(struct members *w, const struct who *p, const char *name, struct who *ret);
bool keeps_key(struct members *w, const char *name);
void read_key(const struct members *w, uint8_t ret[static SEAL_KEY_LEN]);
void first_answer(void *ctx, struct bus_stream *stream, const struct err *err);
/* What the scheduler at URL says to P: asked once. */
int ask_once(const char *url, const struct who *p, uint32_t method, const ProtobufCMessage *q,
             struct err *ret);
/* What `orlop join` leaves on the machine of P, a scheduler at ADDRESS that has heard of nobody yet. */
void install(const struct members *w, const struct who *p, char *at, const char *state);
/* Asked once, by C. */
void begin_asking(struct client *c, uint32_t method, const ProtobufCMessage *q, struct err *ret);
int end_asking(struct client *c, const struct err *answer);
struct client *dial_at(const char *url, const struct who *p);
void run_second(struct members *w, const struct who *s, struct members *second);

#define TEST(f) cmocka_unit_test_setup_teardown(f, members_setup, members_teardown)

#endif
