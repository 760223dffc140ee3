// SPDX-License-Identifier: Apache-2.0
/* Serves the IMAGE_* requests from this node's image store (runtime/image/image.h).
 * Call on the event loop. Short operations run in the pool; each import and registry request has its own thread.
 * Imports are flow-controlled. Concurrency limits (AGENT_IMAGES_...):
 * - IMPORTS_MAX imports and fetches from nodes; tenants' fetches are limited like their pulls.
 * - SENDINGS_MAX transfers to nodes, plus as many for nodes that have none in progress.
 * - PULLS_MAX registry requests each for tenants and non-tenants, TENANT_PULLS_MAX per tenant. Up to TENANTS_MAX
 * tenants are guaranteed one; beyond that, a pull older than TURN_MS is preempted.
 * Non-tenants' imports and registry requests wait for their turn, up to WAITING_MAX of each. Lookups and logins are short,
 * so LOOKUPS_MAX more of them may run. */
#ifndef ORLOP_AGENT_IMAGES_IMAGES_H
#define ORLOP_AGENT_IMAGES_IMAGES_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "agent.pb-c.h"
#include "images.pb-c.h"
#include "manifest.pb-c.h"
#include "proto/base/list.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/bus/bus.h"
#include "runtime/image/image.h"

enum {
    AGENT_IMAGES_IMPORTS_MAX = 4,
    AGENT_IMAGES_SENDINGS_MAX = 4,
    AGENT_IMAGES_PULLS_MAX = 4,
    AGENT_IMAGES_LOOKUPS_MAX = 4,
    AGENT_IMAGES_WAITING_MAX = 128,
    AGENT_IMAGES_TENANT_PULLS_MAX = 2,
    AGENT_IMAGES_TENANTS_MAX = 16,
    AGENT_IMAGES_TURN_MS = 600000,
};

struct agent_images;

/* Adds the manifest digests that tasks use to RET. WHOSE selects the tasks: NULL for all, "<tenant>@", or
 * AGENT_IMAGES_STARTED for all except those awaiting the quota check (image_quota_charge). If WHOSE is a digest, all
 * tasks count, but RET may omit other digests. */
typedef void agent_images_in_use(void *ctx, const char *whose, struct strv *ret);
#define AGENT_IMAGES_STARTED "(started)"

/* STORE is borrowed. Images of started tasks are never removed. */
must_use int agent_images_new(uv_loop_t *loop, struct image_store *store,
                              agent_images_in_use *in_use, void *ctx, struct agent_images **ret);

/* Usage and garbage collection then cover the rest of the state directory. P is borrowed. */
void agent_images_set_paths(struct agent_images *a, const struct paths *p);

/* Enables direct image transfers between nodes. All fields are borrowed. */
struct agent_images_self {
    struct bus *bus;               /* holds this node's certificate */
    const char *node;              /* our name */
    const struct host_ip *address; /* advertised address; may change */
    uint16_t port;                 /* opened on the first offer; 0: any */
};
void agent_images_enable_peers(struct agent_images *a, const struct agent_images_self *self);

struct bus *agent_images_bus(const struct agent_images *a); /* NULL on a standalone node */

/* A peer that the scheduler has authorized to connect, for an image or snapshot transfer. */
enum { AGENT_IMAGES_TICKET_LEN = 16 };
struct agent_images_peer {
    struct list link;
    char node[CERT_NAME_MAX + 1];
    uint8_t ticket[AGENT_IMAGES_TICKET_LEN];
    /* Called when the peer presents its ticket. Must accept or fail S. */
    void (*takes)(struct agent_images_peer *g, struct bus_stream *s, const Orlop__ImageTake *m);
    void (*lists_blobs)(struct agent_images_peer *g,
                        struct bus_stream *s); /* the same; may be NULL */
};
/* G must have `takes` set and be unlinked. -EOPNOTSUPP: this node cannot listen. */
must_use int agent_images_authorize_peer(struct agent_images *a, struct agent_images_peer *g,
                                         const char *node, const ProtobufCBinaryData *ticket,
                                         uint32_t *ret_port, struct err *err);
void agent_images_revoke_peer(struct agent_images_peer *g); /* safe if G was never registered */

/* Serves a new stream. Returns false if METHOD is not an image method. */
bool agent_images_request(struct agent_images *a, struct bus_stream *s, uint32_t method,
                          const uint8_t *body, size_t len);

struct agent_images_wanted {
    const char *digest;
    const char *app;  /* "<tenant>@<app>" */
    const char *name; /* image reference, which names the registry */
    Orlop__RegistryLogin *const *logins;
    size_t n_logins;
    uint64_t image_bytes; /* the tenant's image quota; 0: unlimited */
    bool machines;        /* try other nodes first */
    bool never_pull;      /* do not try the registry */
};

/* Starts or polls the fetch of a missing image, from a node (through scheduler connection C, which may be NULL) or
 * its registry. Returns true to retry later, false on failure. Always sets WHY. */
bool agent_images_start_or_poll_fetch(struct agent_images *a, struct bus_conn *c,
                                      const struct agent_images_wanted *w, struct err *why);

/* Schedules eviction of the tenant's unused images after a task of APP hit its quota, IMAGE_BYTES. */
void agent_images_enforce_quota(struct agent_images *a, const char *app, uint64_t image_bytes);

/* Returns the cached per-tenant image usage, or NULL; valid until control returns to the loop. Starts a refresh if
 * the store changed. *RET_SERIAL counts results from 1. */
Orlop__ImageUse *agent_images_tenant_usage(struct agent_images *a, uint64_t *ret_serial);

/* Whether the leader should start a garbage collection (collection.h). */
bool agent_images_wants_collection(const struct agent_images *a);

/* Requests in progress keep the loop alive (an import until its stream closes), so free the store only after the
 * loop exits. A may be NULL. */
void agent_images_free(struct agent_images *a);

#endif
