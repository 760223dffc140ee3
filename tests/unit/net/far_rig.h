// SPDX-License-Identifier: Apache-2.0
/* tests/unit/net/far_rig.h - three machines on one bridge, and somebody outside: namespaces, each
 * machine with a struct net of its own.
 *
 * Thread   one: world.h.
 */
#ifndef ORLOP_TESTS_NET_FAR_RIG_H
#define ORLOP_TESTS_NET_FAR_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/net/net.h"
#include "view.h"
#include "world.h"

#define NET_A 0x4f520001u
#define NET_B 0x4f520002u /* its subnet is the user's choice */
#define NET_I 0x4f520003u /* internal */
#define MACHINE(n) IP(10, 99, 0, (n) + 1)
#define OUTSIDE IP(10, 99, 0, 100)
#define VIP_WEB IP(10, 96, 0, 1)  /* A: web1 web2 web3, one on each machine; port 8080 */
#define VIP_DB IP(10, 96, 0, 2)   /* B: db3; port 8083 */
#define VIP_HIDE IP(10, 96, 0, 3) /* I: hide2 */

enum { MACHINES = 3 };
/* A task's number on its machine is in its address. BOTH is on A and on B, with two links. */
enum { WEB1, WEB2, WEB3, ASK1, DB3, HIDE1, HIDE2, BOTH_A, BOTH_B, TASKS };
struct far_task {
    const char *name;
    int machine;
    uint32_t network, address;
};
extern const struct far_task far_tasks[TASKS];

extern struct far {
    int original, bridge, outside, outside_tcp;
    int machine[MACHINES];
    int task[TASKS], tcp[TASKS], udp[TASKS];
    struct net *net[MACHINES];
    struct view *view[MACHINES];
    uint32_t own_port[MACHINES]; /* a program of the machine has it, as the agent finds out */
    char said[ERR_TEXT_MAX];
    bool sealed;  /* one and two have WireGuard, three has not */
    unsigned six; /* these machines (bits) are reached by IPv6, in the next views */
    uint8_t address6[MACHINES][16];
    char key_path[MACHINES][64];
    uint8_t key[MACHINES][NET_KEY_BYTES];
} f;

int far_setup(void **state);
int far_teardown(void **state);
#define FAR(t) cmocka_unit_test_setup_teardown(t, far_setup, far_teardown)
int far_run(const struct CMUnitTest *tests, size_t n);

/* What the scheduler tells MACHINE when those of the bits DOWN are down. */
struct view *far_view(int machine, unsigned down);
void far_apply(int machine);
void far_open(int machine);
void far_dispatch(int machine, bool (*done)(void)); /* ... until DONE, asked in its namespace */

/* Nothing that the ordinary way would forward gets through MACHINE any more. */
void far_shut(int machine);

void far_relink(int task); /* its link is deleted and made again */

/* Who gets what FROM (a namespace) sends, TIMES times. */
struct far_seen {
    int count[TASKS];
    int failures, last_error;
    uint32_t from; /* as the last task saw it */
};
struct far_seen far_ask(int from, int type, uint32_t address, uint16_t port, int times);
int far_who_got(int type, uint32_t *ret_from, int *ret_fd);

/* SENDER's namespace sends machine two a frame in plain text that claims to be of machine FROM, with a
 * datagram of SOURCE for web2. */
bool far_frame_arrives(int sender, uint8_t from, uint32_t source);
/* The same for another port of web2, and nobody waits for it. */
void far_send_datagram(int sender, uint8_t from, uint32_t source, uint16_t port);
/* The same, but it asks web2 for a connection, and nobody waits for it. */
void far_send_syn(int sender, uint8_t from, uint32_t source, uint16_t port);
/* The same, to end one. */
void far_send_reset(int sender, uint8_t from, uint32_t source, uint16_t port);

#endif
