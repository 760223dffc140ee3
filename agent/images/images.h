// SPDX-License-Identifier: Apache-2.0
/* agent/images/images.h - the IMAGE_* requests of the bus on this node's image store.
 *
 * Role     list, inspect, remove, resolve run in libuv's pool; an import has a thread of its own,
 *          because it waits for its sender as long as that takes, and so has what asks a registry.
 * Thread   [loop] for everything here; IN_USE is called on the loop, before the work begins.
 * Limits   AGENT_IMAGES_IMPORTS_MAX imports at a time, fetched ones too, but for tenants', which are shared out as their
 *          pulls are; AGENT_IMAGES_SENDINGS_MAX
 *          that others fetch, and as many first ones of who has none;
 *          AGENT_IMAGES_PULLS_MAX that ask registries, and as many for tenants, of which one has
 *          AGENT_IMAGES_TENANT_PULLS_MAX, and the first of them whatever others do: AGENT_IMAGES_TENANTS_MAX tenants,
 *          then who has pulled for AGENT_IMAGES_TURN_MS gives way; bytes under way to an import: a socket's buffer and
 *          the stream's window (credit is given as the import takes them).
 * See      runtime/image/image.h, proto/api.proto, tests/unit/image/test_agent_images.c
 */
#ifndef ORLOP_AGENT_IMAGES_IMAGES_H
#define ORLOP_AGENT_IMAGES_IMAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "agent.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/bus/bus.h"
#include "runtime/base/list.h"
#include "runtime/base/paths.h"
#include "runtime/base/str.h"
#include "runtime/image/image.h"

enum {
    AGENT_IMAGES_IMPORTS_MAX = 4,
    AGENT_IMAGES_SENDINGS_MAX = 4,
    AGENT_IMAGES_PULLS_MAX = 4,
    AGENT_IMAGES_TENANT_PULLS_MAX = 2,
    AGENT_IMAGES_TENANTS_MAX = 16,
    AGENT_IMAGES_TURN_MS = 600000,
};

struct agent_images;

/* Adds the manifest digests of tasks that run, stop, wait or are prepared. WHOSE is NULL: of all; "<tenant>@"; or
 * AGENT_IMAGES_STARTED: of all but those that are yet to be let in by a tenant's share (image_share_take). */
typedef void agent_images_in_use(void *ctx, const char *whose, struct strv *ret);
#define AGENT_IMAGES_STARTED "(started)"

/* STORE is borrowed. Images of started tasks are never removed. */
must_use int agent_images_new(uv_loop_t *loop, struct image_store *store,
                              agent_images_in_use *in_use, void *ctx, struct agent_images **ret);

/* Usage and garbage collection then cover the rest of the state directory. P is borrowed. */
void agent_images_set_paths(struct agent_images *a, const struct paths *p);

/* There are other machines: images come from them and go to them directly. All is borrowed. */
struct agent_images_self {
    struct bus *bus;               /* it has our certificate */
    const char *node;              /* our name */
    const struct host_ip *address; /* by which others reach us; it may change */
    uint16_t port;                 /* on which we listen, once somebody is to come; 0: any */
};
void agent_images_meet(struct agent_images *a, const struct agent_images_self *self);

struct bus *agent_images_bus(const struct agent_images *a); /* NULL: there are no other machines */

/* A node that the scheduler has announced for our port, for an image or for something else. */
enum { AGENT_IMAGES_TICKET_LEN = 16 };
struct agent_images_guest {
    struct list link;
    char node[CERT_NAME_MAX + 1];
    uint8_t ticket[AGENT_IMAGES_TICKET_LEN];
    /* It has come with its ticket. Accept S, or fail it. */
    void (*takes)(struct agent_images_guest *g, struct bus_stream *s, uint64_t from);
};
/* G has its `takes`, and a link that is in no list. -EOPNOTSUPP: we have no port. */
must_use int agent_images_expect(struct agent_images *a, struct agent_images_guest *g,
                                 const char *node, const ProtobufCBinaryData *ticket,
                                 uint32_t *ret_port, struct err *err);
void agent_images_expect_no_more(struct agent_images_guest *g); /* also if it never was */

/* A stream that was just opened. false: METHOD is none of these, nothing was done. */
bool agent_images_request(struct agent_images *a, struct bus_stream *s, uint32_t method,
                          const uint8_t *body, size_t len);

struct agent_images_wanted {
    const char *digest;
    const char *app;  /* whose task it is: "<tenant>@<app>" */
    const char *name; /* as the app writes it: where its registry is */
    Orlop__RegistryLogin *const *logins;
    size_t n_logins;
    uint64_t image_bytes; /* TaskSpec's */
    bool machines;        /* there are others, which are asked first */
};

/* A task wants an image that is not here: have it brought from another machine, over C (NULL: no scheduler is
 * there), or from its registry. True: it may come, ask again; false: it cannot be had. WHY is a sentence in any
 * case. */
bool agent_images_want(struct agent_images *a, struct bus_conn *c,
                       const struct agent_images_wanted *w, struct err *why);

/* A task of APP was refused for a quota: what its tenant no longer uses makes room, soon. IMAGE_BYTES is TaskSpec's. */
void agent_images_make_room(struct agent_images *a, const char *app, uint64_t image_bytes);

/* What tenants' images take here, as last measured: good until the loop goes on. NULL: nothing is known yet. Asking has
 * it measured anew where the store has changed; *RET_SERIAL, from 1, rises with each result. */
Orlop__ImageUse *agent_images_use(struct agent_images *a, uint64_t *ret_serial);

/* No more requests. Those under way end by themselves and keep the loop alive until then (an import
 * when its stream is closed): free the store only after the loop has run out. NULL allowed. */
void agent_images_free(struct agent_images *a);

#endif
