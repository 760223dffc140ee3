// SPDX-License-Identifier: Apache-2.0
/* Two agents' images over a real connection, a played scheduler, and a registry. Callbacks record, test bodies assert. */
#ifndef TEST_IMAGES_RIG_H
#define TEST_IMAGES_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/internal.h"
#include "agent/images/redact.h"
#include "api.pb-c.h"
#include "archive.h"
#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "runtime/image/store.h"
#include "tests/lib/authority.h"
#include "tests/unit/fetch/server.h"

enum { DEADLINE_MS = 60000, CHUNK = 48 << 10, PART = 300000 };

struct call {
    struct bus_stream *s; /* NULL once closed */
    struct err err;
    bool closed;
    struct buf answer;
    const char *body; /* still to be sent */
    size_t len;
    bool keep_open; /* no END behind it */
};

struct rig {
    uv_loop_t loop;
    struct test_store store;
    struct agent_images *images;
    struct bus *server, *client;
    struct bus_listener *listener;
    struct bus_conn *dialed;
    bool up, late;
    unsigned closed_buses;
    char used[IMAGE_DIGEST_MAX]; /* what in_use says */
    const char *user; /* whose task that is, and it only waits; NULL: it runs, and is everybody's */
    unsigned use_asked;        /* how often */
    struct test_store lacking; /* another node's */
    struct agent_images *fetching;
    unsigned cuts; /* as many fetches break off */
    struct relay { /* the scheduler's part, when images go from node to node */
        struct bus_stream *asked, *offered;
        struct bus_listener *breaks; /* a node that is lost when it has sent PART bytes */
        bool stalls, sent_part;      /* that node keeps the stream open instead; it has sent them */
        bool omits_layer;     /* that node lists the blobs, and is lost just after the layer */
        uint32_t silent_port; /* if set, the port of the only source node */
        unsigned questions;
        char not_from[16]; /* of the last question */
        uint8_t ticket[16];
    } play;
    int deaf;             /* see want() */
    uint64_t share_bytes; /* of the tenant whose task wants an image; 0: it is of none */
};

/* A registry that has one image, for whoever logs in as "me". */
struct registry {
    struct archive_image image;
    struct server server;
    struct reply script[7];
    char name[64], digest[IMAGE_DIGEST_MAX], paths[4][128];
    char index[400]; /* of its tag "all", which leads to the image */
};

void in_use(void *ctx, const char *whose, struct strv *ret);
/* Run the loop until *FLAG, or fail. */
void until(struct rig *r, const bool *flag);
bool comes_true(struct rig *r, const bool *flag); /* the same for who holds a lock */
int setup(void **state);
int teardown(void **state);
struct rig *rig_of(void **state);
void call_start(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
                const struct buf *data);
/* A call to its end; the code. */
int call(struct rig *r, struct call *q, uint32_t method, const ProtobufCMessage *m,
         const struct buf *data);
int import(struct rig *r, struct call *q, const char *name, const struct buf *tar);
int ref_call(struct rig *r, struct call *q, uint32_t method, char *name, bool force);
void rootfs(struct buf *tar, size_t bytes);
/* Its registry is a socket of ours on which nobody listens. */
bool want(struct rig *r, struct bus_conn *c, const char *digest, struct err *why);
/* As a task that is prepared again and again; false: nobody has it. */
bool wait_for_image(struct rig *r, const char *digest, struct err *why);
size_t images_in(struct rig *r);
/* Its image is described. */
void registry_serve(struct registry *g);
void registry_start(struct registry *g);
void registry_end(struct registry *g);
extern const struct bus_conn_ops server_ops;
extern const struct bus_stream_ops call_ops;

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

#endif
