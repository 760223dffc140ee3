// SPDX-License-Identifier: Apache-2.0
/* agent/images/internal.h - shared by the files of this folder. [loop] */
#ifndef ORLOP_AGENT_IMAGES_INTERNAL_H
#define ORLOP_AGENT_IMAGES_INTERNAL_H

#include <stdatomic.h>

#include "agent/core/threads.h"
#include "agent/images/images.h"
#include "api.pb-c.h"
#include "images.pb-c.h"
#include "proto/arena.h"
#include "proto/tenant.h"
#include "runtime/base/list.h"
#include "runtime/base/map.h"

enum { AGENT_IMAGES_ANSWER_MAX = BUS_FRAME_MAX, AGENT_IMAGES_REQUEST_MAX = 64 << 10 };
enum { AGENT_IMAGES_FAILURE_MS = 5 * 60 * 1000 }; /* a failed fetch is kept for who wanted it */

struct agent_images {
    uv_loop_t *loop;
    struct threads threads; /* of the pool */
    /* The same, for what viewers and tenants ask as often as they like. */
    struct threads looks, walks;
    struct image_store *store;
    const struct paths *paths; /* NULL: the store is in no state directory */
    agent_images_in_use *in_use;
    void *ctx;
    unsigned refs;          /* the user's, and one for every request under way */
    struct list imports;    /* import.c: struct share */
    struct list sendings;   /* send.c */
    struct list pulls;      /* pull.c; the oldest is first */
    int64_t turn_ms;        /* AGENT_IMAGES_TURN_MS, but for tests */
    int64_t failure_ms;     /* AGENT_IMAGES_FAILURE_MS, but for tests */
    int64_t collected_ms;   /* 0: never */
    struct map fetches;     /* struct fetch: fetch.c says by what */
    struct list sheds;      /* shed.c */
    struct list arrivals;   /* struct arrival */
    struct images_use *use; /* use.c; NULL: nobody has asked yet */

    /* From node to node. */
    struct agent_images_self self; /* without a bus there are no others */
    struct bus_listener *listener; /* NULL: nobody was to come yet */
    struct list offers;            /* offer.c */
    unsigned guests;               /* connections that other nodes have made */
    struct map guests_of;          /* node -> how many of them */
};

void agent_images__unref(struct agent_images *a);

/* shed.c: for whom an image comes, with all that this refers to. It is not moved; IN_USE is its owner's to free. */
struct images_share {
    struct image_share of;
    char tenant[TENANT_NAME_MAX + 1];
    struct strv in_use;
};
/* APP: a full name (proto/tenant.h), or "". */
void agent_images__share_init(struct images_share *s, const struct agent_images *a, const char *app,
                              uint64_t bytes);
/* An image has come for SHARE, or waits for room: what is beyond it goes, soon. */
void agent_images__shed(struct agent_images *a, const struct image_share *share);

void agent_images__forget_use(struct agent_images *a);

/* call.c: one request in the pool; the first member of what is known of it. */
struct images_call;
struct images_call_ops {
    int (*run)(struct images_call *c);     /* [pool] */
    void (*answer)(struct images_call *c); /* what RUN has found; a failure is answered already */
    void (*free)(struct images_call *c);
};
struct images_call {
    uv_work_t work;
    struct threads_job job;
    const struct images_call_ops *ops;
    struct agent_images *owner;
    struct bus_stream *stream; /* NULL: closed */
    bool working;
    atomic_bool needless; /* it only reads, and its asker has gone */
    struct strv in_use;
    uint64_t takes; /* of the same moment */
    int result;
    struct err err;
};
/* Sets IN_USE and TAKES, once. Tenants make that list long: so only a removal has it while it waits. Who tells of it does
 * this when it answers, which few do in one turn of the loop. */
void agent_images__note_use(struct images_call *c, const struct agent_images *a);
/* For who asks IN_USE about many images: it is sorted first. */
bool agent_images__is_among(const struct strv *sorted, const char *digest);
/* TAKES C. */
void agent_images__call(struct images_call *c, const struct images_call_ops *ops,
                        struct agent_images *a, struct bus_stream *s);
/* The same for one that only reads: on T, as OF (threads_queue). It is not begun once its asker has gone. */
void agent_images__look(struct images_call *c, const struct images_call_ops *ops,
                        struct agent_images *a, struct bus_stream *s, struct threads *t,
                        const char *of);
/* The result is known. Who sets WORKING in `answer` calls it once more. */
void agent_images__called(struct images_call *c);
/* For a stream whose request is all that its sender has to say. */
void agent_images__no_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len);
void agent_images__answer_removed(struct bus_stream *s, const struct image_removed *removed);

/* Answer S with INFO, or with the failure R and its sentence. S is NULL when its sender is gone. */
void agent_images__answer_info(struct bus_stream *s, int r, const struct err *err,
                               const struct image_info *info, const struct strv *in_use);

void agent_images__fill_info(Orlop__ImageInfo *m, const struct image_info *i, bool in_use);

/* registry.c */
void agent_images__pull(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePullRequest *m);
void agent_images__ask(struct agent_images *a, struct bus_stream *s, const Orlop__ImageRef *m);

/* keep.c: IMAGE_KEEP. */
void agent_images__keep(struct agent_images *a, struct bus_stream *s, const Orlop__ImageRef *m);

/* offer.c: IMAGE_OFFER. */
void agent_images__offer(struct agent_images *a, struct bus_stream *s, const Orlop__ImageOffer *m);

/* Is there a place for one more sending to the node TO? */
bool agent_images__may_send(const struct agent_images *a, const char *to);
/* All of DIGEST but its first FROM bytes. TO: who takes it, a node or AGENT_IMAGES_BY_SCHEDULER. */
#define AGENT_IMAGES_BY_SCHEDULER "(scheduler)"
void agent_images__send(struct agent_images *a, struct bus_stream *s, const char *to,
                        const char *digest, uint64_t from);
void agent_images__save(struct agent_images *a, struct bus_stream *s, char *const *names, size_t n);

void agent_images__push(struct agent_images *a, struct bus_stream *s,
                        const Orlop__ImagePushRequest *m);
void agent_images__try_login(struct agent_images *a, struct bus_stream *s,
                             const Orlop__RegistryLogin *m);

/* An image comes, by C: what nobody needs any more goes, now and then. */
void agent_images__collect(struct agent_images *a, struct bus_conn *c);

/* IMAGE_TAG, _PRUNE, _USAGE, _SAVE. False: METHOD is none of these. */
bool agent_images__care(struct agent_images *a, struct bus_stream *s, uint32_t method,
                        const uint8_t *body, size_t len);

/* Ask C for DIGEST, and import it. OVER comes once, later, unless this fails. Of W only app and image_bytes count. */
typedef void (*agent_images_over)(void *ctx, int result, const struct err *err);
must_use int agent_images__fetch(struct agent_images *a, struct bus_conn *c, const char *digest,
                                 const struct agent_images_wanted *w, agent_images_over over,
                                 void *ctx, struct err *err);
void agent_images__stop_fetches(struct agent_images *a);   /* soon */
void agent_images__forget_fetches(struct agent_images *a); /* none is under way */

/* False and a failed stream when there is no memory. */
void agent_images__import(struct agent_images *a, struct bus_stream *s, const char *name);

#endif
