// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/two_nodes.h - the scheduler of members.h with its own node, and a plain one that was taken over. Both
 * only pretend. */
#ifndef ORLOP_TEST_TWO_NODES_H
#define ORLOP_TEST_TWO_NODES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fake_node.h"
#include "images.pb-c.h"
#include "members.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, members_setup, members_teardown)
#define TWO(f) cmocka_unit_test_setup_teardown(f, two_setup, two_teardown)

extern struct two_nodes {
    struct who who; /* the plain one */
    struct fake_node own, taken;
} two;
extern char evil[], good[], image[], secret[]; /* two digests, a name, a password */

int two_setup(void **state);
int two_teardown(void **state);
void wait_until_synced(struct members *w, struct fake_node *n);

/* For fake_node.says. */
bool says_pulled(struct bus_stream *s, uint32_t method);
bool says_nothing(struct bus_stream *s, uint32_t method);
bool says_nothing_is_there(struct bus_stream *s, uint32_t method);

/* What ADA's `up` is told that the image means; NULL: nobody has it. */
const char *resolve(struct members *w, struct client *ada, Orlop__ImageRef__Ask how);
/* The tenant at C pulls by NODE and asks for the image by its digest. Is its app with that image taken then? */
int pull_and_run(struct members *w, struct client *c, const char *node);
/* The tasks of SERVICE, once N of them are on nodes. NODE NULL: any. */
const Orlop__TaskListAnswer *run_as(struct members *w, struct client *c, const char *name,
                                    const char *node, Orlop__Service service, size_t n);
const char *run_on(struct members *w, const char *name, const char *node,
                   Orlop__Service service); /* its task */

/* Of a stream whose context is an int: 1 for data, then its end's code. */
void on_followed(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len);
void on_followed_closed(void *ctx, struct bus_stream *s, const struct err *err);
/* Many at once. */
extern struct flood {
    size_t open;
    struct err refused;
} flood;
void on_flood_closed(void *ctx, struct bus_stream *s, const struct err *err);

#endif
