// SPDX-License-Identifier: Apache-2.0
/* Internal interfaces of the session: protocol (session.c), outgoing messages (send.c), streams (links.c), storing
 * assignments (assignments.c), host addresses and IP routes (host_scan.c). Event loop only. */
#ifndef ORLOP_AGENT_SESSION_INTERNAL_H
#define ORLOP_AGENT_SESSION_INTERNAL_H

#include "agent/session/session.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/bus/bus.h"
#include "proto/model/tenant_index.h"

enum { SESSION__BUDGET = 128 << 20 /* of one decoded message */, SESSION__SENT = 16 };

enum stage { S_DOWN, S_WELCOMED, S_REPORTED, S_SYNCED };

/* The stream to one scheduler, leader or not. */
struct link {
    struct asession *session;
    struct bus_conn *conn; /* NULL: unused slot */
    struct bus_stream *stream;
    bool hello_due;
    bool passed_over; /* a newer Welcome superseded its own */
    bool refused;     /* for its name or release; logged once */
    int64_t again_ms; /* earliest time to reopen the stream */
};

/* A message from a scheduler. An assignment is kept until it is staged. */
struct down {
    struct list node;
    struct arena arena;
    Orlop__AgentDown *message;
    size_t bytes;
};

struct assignments {
    struct list waiting; /* struct down */
    size_t bytes;
    bool storing, storing_full;
    struct timer trim; /* restarted by each assignment */
};

struct survey {
    enum {
        SURVEY_NONE,
        SURVEY_RUNS,
        SURVEY_OUTDATED /* it runs, and another is to follow */
    } state;
    struct inventory_net known, found; /* owned by the loop; by the job */
    uint64_t devices;                  /* cdi_fingerprint() */
    struct node_nat endpoint;          /* the configured public endpoint */
};

struct asession {
    struct core *core;
    struct aview *view;
    struct afirewall *firewall;
    uint64_t images_told; /* the serial of the ImageUse that this session has; 0: none */
    const struct asession_ops *ops;
    void *ctx;
    struct link links[SESSION_LINKS_MAX];
    struct timer reopen;

    struct link *leader; /* sender of the newest Welcome, or NULL */
    enum stage stage;
    uint64_t inc, number; /* cluster incarnation and session number of that Welcome */
    uint64_t n_heartbeat, applied_idx;
    bool leased;                    /* from the latest heartbeat response */
    int64_t sent_ms[SESSION__SENT]; /* of the last heartbeats, by their numbers; CLOCK_BOOTTIME */
    bool report_due, applied_due, resync_due, status_due;
    struct list untold; /* tasks with an unreported status */
    /* Status bytes, in microseconds: of all tenants together, and of each. */
    struct ratelimit total_limit, tenant_limits[TENANT_INDEXES];
    struct assignments sets; /* received, and not stored yet */
    struct survey survey;    /* scan of the host's addresses and IP routes */
    struct timer heartbeat, status;
    bool closing;
    int refs; /* the owner, a host scan, and streams while closing */
};

/* Sends pending messages in order until the streams are full. */
void session__send_pending_messages(struct asession *s);
/* Handles D and takes ownership of it. */
void session__receive(struct link *l, struct down *d);
void session__on_leader_lost(struct asession *s); /* the leader's stream has closed */
void session__unref(struct asession *s);
void session__free_received_message(struct down *d);

void host_scan_initial_network_and_devices(struct asession *s); /* blocks; for startup */
/* Starts a new session if a CDI file or the endpoint file has changed. */
void host_scan_poll_cdi_and_endpoint(struct asession *s);

/* These return false if the message cannot be sent yet. */
bool session_send_hello(struct link *l);
bool session_send_report(struct asession *s);
bool session_send_statuses(struct asession *s);
bool session_send_applied(struct asession *s);
bool session_send_resync(struct asession *s);
void session_send_heartbeat(struct asession *s);

/* links.c */
void session__open_due_streams(struct asession *s);          /* opens the streams that are due */
void session__reopen_superseded_streams(struct asession *s); /* reopens superseded streams */
void session__cancel_scheduler_streams(struct asession *s);

/* assignments.c */
void assignments_receive(struct asession *s, struct down *d); /* takes ownership of D */
void assignments_clear_queue(struct asession *s);

#endif
