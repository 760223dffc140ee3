// SPDX-License-Identifier: Apache-2.0
/* Internals of the RPC transport (bus.h).
 * Inbound: wire -> conn__tick -> stream__frame -> user callbacks. Outbound: bus_send -> conn__put -> wire.
 * User callbacks run only from conn__tick. Other functions put the connection on the ready list and return.
 * A peer is identified by its certificate name, and may have several connections. */
#ifndef ORLOP_PROTO_BUS_INTERNAL_H
#define ORLOP_PROTO_BUS_INTERNAL_H

#include "bus.h"
#include "frame.h"
#include "mailbox.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "wire.h"

enum {
    QUEUE_SOFT = 1 << 20,           /* queued bytes above which DATA waits */
    QUEUE_HARD = 16 << 20,          /* queued bytes above which OPEN is refused */
    CONTROL_MAX = 1 << 20,          /* reading pauses while this many bytes of replies are queued */
    ANSWER_LARGE = 16 << 10,        /* responses above this size count as large */
    ANSWERS_LARGE_QUEUE = 10 << 20, /* queue limit for large responses */
    ANSWERS_QUEUE = 12 << 20,       /* queue limit for responses larger than an error */
    SHARED_BYTES = 3 * BUS_QUEUE_BYTES, /* all shared connections; large responses get half */
    FRAMES_PER_TURN = 64,               /* per connection and loop iteration */
    MESSAGES_PER_PING = 512,
    PINGS_AHEAD = 4,           /* unanswered PINGs before streams are limited to one message each */
    BEAT_MS = BUS_PING_MS / 2, /* keepalive interval */
    ACCEPTED_MAX = 16384,      /* connections per listener */
    STRANGERS_MAX = 256,       /* of those, unauthenticated */
    NAME_CONNS_MAX = 512,      /* connections per certificate name */
    NAME_QUEUE_MAX =
        4 << 20,    /* a peer that buffers more on its other connections is evicted first */
    NODE_CONNS = 2, /* unthrottled connections per node: the current and a stale one */
    TENANTS_CONNS_MAX = ACCEPTED_MAX / 2, /* all tenant users; the largest is evicted */
    RECEIVING_SMALL = 64 << 10,           /* receive buffers are accounted above this size */
    RECEIVING_ONE_MAX = 48 << 20,         /* per peer, except schedulers and administrators */
    RECEIVING_TENANTS_MAX = 256 << 20,    /* all tenant users; the largest is evicted */
    STREAMS_FEW = 64,    /* limit per unauthenticated connection; guaranteed per user */
    STREAMS_USER = 2048, /* per tenant user; others get BUS_STREAMS_MAX */
    STREAMS_TENANTS =
        BUS_STREAMS_MAX / 4 * 3, /* in total: a follower forwards them over one connection */
    ANON_BEATS = 15,             /* lifetime of an unauthenticated connection; enough to join */
    REDIAL_MIN_MS = 100,
    REDIAL_MAX_MS = 5000,
};

struct bus {
    uv_loop_t *loop;
    struct mailbox mailbox;
    uv_idle_t idle;    /* runs while `ready` is not empty */
    uv_timer_t beat;   /* keepalive, and retry of failed accepts */
    uv_timer_t redial; /* the earliest redial_at */
    int open_handles;
    bool closing, finishing;
    struct list conns, listeners, ready;
    size_t relay_bytes; /* of all relay queues */
    struct wire_pool pool;
    void (*done)(void *ctx);
    void *done_ctx;
};

/* Resource usage of one peer, or of all unauthenticated peers. */
struct bus_group {
    struct list conns; /* struct bus_conn.place, the oldest first */
    size_t n, max;
    size_t receiving; /* bytes */
    size_t streams;
    size_t held;    /* send buffer bytes, as last counted by queues.c */
    bool of_tenant; /* the peer is a tenant user */
};

struct bus_listener {
    struct list link;
    struct bus *bus;
    struct wire_listener *wire; /* NULL: it is closed, and freed once its connections are */
    const struct bus_conn_ops *ops;
    void *ctx;
    const struct bus_peer *vouched; /* identity override, or NULL */
    size_t conns;
    size_t tenants_conns, tenants_receiving, tenants_streams;
    struct bus_group strangers; /* unauthenticated connections */
    struct map members;         /* certificate name -> struct bus_group */
};

/*   DOWN -> DIALING -> UP -> BROKEN -> DOWN ...     dialed
 *                      UP -> BROKEN -> GONE         accepted; dialed ones from anywhere by close */
enum conn_state { CONN_DOWN, CONN_DIALING, CONN_UP, CONN_BROKEN, CONN_GONE };

/* Hash table of streams by ID. */
struct table {
    struct bus_stream **buckets;
    size_t cap, n;
    uint64_t salt;
};

struct bus_conn {
    struct list link, ready; /* bus->conns, bus->ready */
    struct bus *bus;
    const struct bus_conn_ops *ops;
    void *ctx;
    int state;      /* enum conn_state */
    bool closing;   /* bus_conn_close was called */
    bool announced; /* up() was called for this connection */
    struct wire *wire;
    struct wire_dialer *dialer;    /* NULL: accepted */
    struct bus_listener *listener; /* NULL: dialed */
    struct bus_peer peer;
    struct table streams;
    struct list over;          /* streams whose closed() is due */
    struct list blocked;       /* streams that wait for room in the queue */
    struct list ahead;         /* streams that wait for a PONG */
    uint64_t messages;         /* DATA messages sent */
    uint64_t pings, pongs;     /* sent, and answered */
    uint64_t next_id, peer_id; /* our next stream ID; the peer's last */
    size_t control;            /* upper bound of queued bytes that count against CONTROL_MAX */
    int64_t moved_at;          /* when the queue last shrank or became non-empty */
    size_t urgent;             /* number of streams marked by bus_stream_urgent */
    unsigned silent;           /* keepalive intervals since data last arrived */
    struct bus_group *group;   /* NULL: not accounted */
    struct list place;         /* in group->conns */
    size_t receiving;          /* bytes charged to the group */
    size_t counted_streams;    /* streams charged to the group */
    bool disowned;             /* its certificate was revoked (bus_conn_revoke) */
    unsigned age;              /* keepalive intervals spent unauthenticated */
    unsigned failures;         /* consecutive failed dials */
    int64_t redial_at;
    struct err why; /* the error for down() */
};

struct relay_queue {
    struct wire_bytes bytes; /* u32 length, message, ... */
    bool end;                /* send END after the last message */
    size_t early;            /* bytes of the messages of bus_relay_first */
};

struct bus_stream {
    struct list link;        /* conn->over, ->blocked or ->ahead, or none */
    struct bus_stream *next; /* in its bucket */
    struct bus_conn *conn;
    uint64_t id;
    const struct bus_stream_ops *ops;
    void *ctx;
    void (*freed)(void *ctx);
    void *freed_ctx;
    bool ours;                  /* we sent OPEN */
    bool local_end, remote_end; /* END sent, received */
    bool over;                  /* closed: moved from the table to conn->over */
    bool held;                  /* hold() was called in data() */
    bool urgent;                /* exempt from QUEUE_SOFT */
    int64_t credit;             /* DATA bytes that we may send */
    size_t outstanding;         /* DATA bytes received and not credited */
    size_t owed;                /* consumed part of `outstanding` */
    size_t want;                /* size of the message that got -EAGAIN; SIZE_MAX: none */
    uint64_t read_by;           /* the PONG that acknowledges its last message; 0: none sent */
    bool relayed;
    struct bus_stream *relay;      /* NULL while `relayed`: the other stream has closed */
    struct relay_queue queue;      /* came from relay, to be sent on this one */
    char asker[CERT_NAME_MAX + 1]; /* client charged for `queue`; "": the connection's peer */
    struct err err;
};

/* bus.c */
int64_t bus__now(const struct bus *b); /* loop time in ms */
void bus__schedule_redial(struct bus *b);
void bus__wake(struct bus *b); /* schedules processing of the ready list */

/* conn.c */
must_use int conn__new_accepted(struct bus_listener *l, struct wire *w); /* TAKES w */
void conn__dial(struct bus_conn *c);
void conn__beat(struct bus_conn *c);  /* keepalive: sends PING or times out */
void conn__tick(struct bus_conn *c);  /* handles received frames, runs callbacks, flushes */
void conn__ready(struct bus_conn *c); /* schedules conn__tick */
void conn__ping(struct bus_conn *c);
/* Disconnects C with an error and fails its streams. */
void conn__break(struct bus_conn *c, int code, const char *fmt, ...) printf_like(3, 4);
/* Queues a frame and returns F->len bytes for the caller to fill; F->body is ignored. NULL: out of memory, nothing
 * queued. CONTROL: see CONTROL_MAX. */
must_use uint8_t *conn__put(struct bus_conn *c, const struct frame *f, bool control);
void conn__put_control(struct bus_conn *c,
                       const struct frame *f); /* no body; closes C if out of memory */

/* queues.c. The first two return whether C can queue a response, or a request, of LEN bytes. */
bool queues__can_queue_response(const struct bus_conn *c, size_t len);
bool queues__can_queue_request(const struct bus_conn *c, size_t len);
void queues__close_slow_readers(struct bus *b); /* closes connections until the queues fit */

/* peer_limits.c */
bool peer__is_anonymous(const struct bus_conn *c);
bool peer__is_trusted(const struct bus_conn *c); /* exempt from per-peer limits */
/* Accounts for the receive buffer of C. May close C or another connection. */
void peer__account_rx(struct bus_conn *c);
unsigned
peer__max_frames_per_turn(const struct bus_conn *c);  /* frames to process per loop iteration */
void peer__update_stream_count(struct bus_conn *c);   /* call when the count changes */
bool peer__may_open_stream(const struct bus_conn *c); /* may its peer open one more? */
void peer__admit(struct bus_conn *c);   /* may evict another, or close C if out of memory */
void peer__release(struct bus_conn *c); /* undoes the accounting of peer__admit */
void peer__evict(struct bus_conn *c, const char *why);

/* stream.c */
struct bus_stream *table_get(const struct table *t, uint64_t id);
void stream__frame(struct bus_conn *c, const struct frame *f); /* handles all but PING and PONG */
/* Sends ERROR for stream ID, which need not exist. */
void stream__refuse(struct bus_conn *c, uint64_t id, int code, const char *text);
void stream__break_all(struct bus_conn *c, const char *why); /* closes with -ECONNRESET */
void stream__run_over(struct bus_conn *c);    /* calls closed() for closed streams and frees them */
void stream__run_blocked(struct bus_conn *c); /* calls writable() while the queue has room */
must_use int stream__send(struct bus_stream *s, const void *body, size_t len);
void stream__consume(struct bus_stream *s, size_t n); /* returns N bytes of credit, in batches */
void stream__fail(struct bus_stream *s, int code, const char *text);   /* sends ERROR, closes S */
void stream__finish(struct bus_stream *s, int code, const char *text); /* closes S locally */

/* relay.c: event handlers of a forwarded stream, in place of bus_stream_ops. */
void relay__data(struct bus_stream *s, const uint8_t *body, size_t len);
void relay__end(struct bus_stream *s);
void relay__writable(struct bus_stream *s);
void relay__over(struct bus_stream *s); /* S has closed: forwards its error, if any */
void relay__fini(struct bus_stream *s);

#endif
