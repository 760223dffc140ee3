// SPDX-License-Identifier: Apache-2.0
/* Internal interfaces of the agent's image service. Event loop only. */
#ifndef ORLOP_AGENT_IMAGES_INTERNAL_H
#define ORLOP_AGENT_IMAGES_INTERNAL_H

#include <stdatomic.h>

#include "agent/core/work_queue.h"
#include "agent/images/collection.h"
#include "agent/images/images.h"
#include "api.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"
#include "proto/model/tenant.h"

enum {
    AGENT_IMAGES_ANSWER_MAX = BUS_FRAME_MAX,
    AGENT_IMAGES_REQUEST_MAX = 64 << 10,
    AGENT_IMAGES_DIGESTS_REQUEST_MAX = 16 << 20, /* fits the digests of all revisions */
};
enum { AGENT_IMAGES_FAILURE_MS = 5 * 60 * 1000 }; /* how long a failed fetch is remembered */

struct agent_images {
    uv_loop_t *loop;
    struct workq threads; /* queue for jobs that change or transfer images */
    /* Separate queues for read-only requests, which viewers and tenants can flood. */
    struct workq looks, walks;
    struct image_store *store;
    const struct paths *paths; /* NULL: the store is in no state directory */
    agent_images_in_use *in_use;
    void *ctx;
    unsigned refs;                              /* the owner's, plus one per request */
    struct list imports;                        /* import.c: struct fair_share */
    struct list sendings;                       /* outgoing transfers (send.c) */
    struct list pulls;                          /* pull.c; the oldest is first */
    struct list waiting_imports, waiting_pulls; /* struct fair_share; the oldest is first */
    int64_t turn_ms;                            /* AGENT_IMAGES_TURN_MS, except in tests */
    int64_t dial_ms;                            /* SOURCE_DIAL_MS, except in tests */
    int64_t failure_ms;                         /* AGENT_IMAGES_FAILURE_MS, except in tests */
    struct collection_schedule schedule;
    struct map fetches;     /* struct fetch */
    struct list sheds;      /* evictions (evict.c) */
    struct list arrivals;   /* images being received (struct arrival) */
    struct images_use *use; /* NULL until first requested */

    /* Transfers between nodes. */
    struct agent_images_self self; /* no bus: standalone node */
    struct bus_listener *listener; /* NULL until the first offer */
    struct list offers;            /* peers that are authorized to connect (offer.c) */
    unsigned guests;               /* connections that other nodes have made */
    struct map guests_of;          /* node -> how many of them */
};

void agent_images__unref(struct agent_images *a);

/* The quota of the tenant that receives an image. Self-referential, so do not move it. The owner frees IN_USE. */
struct images_share {
    struct image_quota of;
    char tenant[TENANT_FULL_MAX];
    struct strv in_use;
};
/* APP: a full name (proto/model/tenant.h), or "". */
void agent_images__quota_init(struct images_share *s, const struct agent_images *a, const char *app,
                              uint64_t bytes);
/* Schedules eviction of the images that exceed SHARE. */
void agent_images__evict_over_quota(struct agent_images *a, const struct image_quota *share);

void agent_images__free_tenant_usage(struct agent_images *a);

/* A unary request that runs in the pool. Embed it as the first member of the request's struct. */
struct images_call;
struct images_call_ops {
    int (*run)(struct images_call *c);     /* [pool] */
    void (*answer)(struct images_call *c); /* sends the response; called only on success */
    void (*free)(struct images_call *c);
};
struct images_call {
    struct workq_job job;
    const struct images_call_ops *ops;
    struct agent_images *owner;
    struct bus_stream *stream; /* NULL: closed */
    bool working;
    atomic_bool needless; /* read-only, and the client has disconnected */
    struct strv in_use;
    uint64_t takes; /* the store's use counter (image_takes) when IN_USE was built */
    int result;
    struct err err;
};
/* Sets IN_USE and TAKES, once. The list can be long, so only removals hold it while queued; other requests build it
 * when they respond. */
void agent_images__collect_in_use(struct images_call *c, const struct agent_images *a);
/* Looks up DIGEST in a sorted IN_USE list. */
bool agent_images__has_digest(const struct strv *sorted, const char *digest);
/* Takes ownership of C. */
void agent_images__start_call(struct images_call *c, const struct images_call_ops *ops,
                              struct agent_images *a, struct bus_stream *s);
/* The same for a read-only call, queued on T for OF (workq_queue). Skipped if the client has disconnected. */
void agent_images__start_call_on(struct images_call *c, const struct images_call_ops *ops,
                                 struct agent_images *a, struct bus_stream *s, struct workq *t,
                                 const char *of);
/* Completes C. An `answer` callback that sets WORKING must call this again later. */
void agent_images__finish_call(struct images_call *c);
/* Data callback that fails streams which accept no data. */
void agent_images__reject_stream_data(void *ctx, struct bus_stream *s, const uint8_t *body,
                                      size_t len);
/* RECLAIMED may be NULL. */
void agent_images__respond_removed(struct bus_stream *s, const struct image_removed *removed,
                                   Orlop__Reclaimed *reclaimed);

/* Responds with INFO, or with error R and ERR. S is NULL if the client has disconnected. */
void agent_images__answer_info(struct bus_stream *s, int r, const struct err *err,
                               const struct image_info *info, const struct strv *in_use);

void agent_images__fill_info(Orlop__ImageInfo *m, const struct image_info *i, bool in_use);

/* registry.c */
void agent_images__pull(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePullRequest *m);
void agent_images__resolve(struct agent_images *a, struct bus_stream *s, const Orlop__ImageRef *m);

/* replicate.c: IMAGE_KEEP. */
void agent_images__replicate(struct agent_images *a, struct bus_stream *s,
                             const Orlop__ImageRef *m);

/* prefetch.c: IMAGE_KEEP for a name that contains '@'. */
void agent_images__prefetch(struct agent_images *a, struct bus_stream *s, const Orlop__ImageRef *m);

/* offer.c: IMAGE_OFFER. */
void agent_images__offer_to_peer(struct agent_images *a, struct bus_stream *s,
                                 const Orlop__ImageOffer *m);

/* True if the limits allow another transfer to node TO. */
bool agent_images__has_send_slot(const struct agent_images *a, const char *to);
/* Sends DIGEST, or the part that TAKE selects unless it is NULL. TO is a node name or AGENT_IMAGES_BY_SCHEDULER. */
#define AGENT_IMAGES_BY_SCHEDULER "(scheduler)"
void agent_images__send(struct agent_images *a, struct bus_stream *s, const char *to,
                        const char *digest, const Orlop__ImageTake *take);
void agent_images__save(struct agent_images *a, struct bus_stream *s, const char *const *names,
                        size_t n);

void agent_images__push(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePushRequest *m);
void agent_images__test_registry_login(struct agent_images *a, struct bus_stream *s,
                                       const Orlop__RegistryLogin *m);

/* IMAGE_TAG, _PRUNE, _USAGE, _SAVE. False: METHOD is none of these. */
bool agent_images__handle_management(struct agent_images *a, struct bus_stream *s, uint32_t method,
                                     const uint8_t *body, size_t len);

/* Fetches DIGEST through scheduler connection C. If this returns 0, OVER is called once, asynchronously. Uses only
 * W's app and image_bytes. */
typedef void (*agent_images_over)(void *ctx, int result, const struct err *err);
must_use int agent_images__fetch(struct agent_images *a, struct bus_conn *c, const char *digest,
                                 const struct agent_images_wanted *w, agent_images_over over,
                                 void *ctx, struct err *err);
void agent_images__stop_fetches(struct agent_images *a); /* asynchronous */
void agent_images__free_fetches(struct agent_images *a); /* none may be in progress */

/* Fails S when out of memory. */
void agent_images__import(struct agent_images *a, struct bus_stream *s,
                          const Orlop__ImageImportRequest *q);

#endif
