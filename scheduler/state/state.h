// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/state.h - the cluster's tables: what the log says.
 *
 * Role     apps, services, tasks, nodes, networks, addresses, clients. apply() (apply.h) is the
 *          only mutator; everybody else reads. No I/O, no clock: `now_ms` is the time in the last
 *          entry.
 * Thread   [loop].
 * Owns     everything below it. Pointers live until the next apply; keep names, not pointers.
 * Limits   STATE_* below; the manifest's own are in proto/check.h.
 * See      scheduler/README.md; tests/unit/scheduler
 */
#ifndef ORLOP_SCHEDULER_STATE_STATE_H
#define ORLOP_SCHEDULER_STATE_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "agent.pb-c.h"
#include "derived.h"
#include "identities.h"
#include "index.h"
#include "logins.h"
#include "proto/arena.h"
#include "proto/limits.h"
#include "proto/pools.h"
#include "proto/tenant.h"
#include "raft.pb-c.h"
#include "runtime/base/err.h"
#include "runtime/base/list.h"
#include "runtime/base/map.h"
#include "slots.h"
#include "spec.h"
#include "task.h"

enum {
    STATE_HISTORY = 10,       /* older revisions kept for each app */
    STATE_ENDED_PER_SLOT = 2, /* ended tasks kept for logs and `why` */
    STATE_CLIENTS_MAX = 4096, /* last requests kept; the oldest go first, within shares.h */
    STATE_CLIENT_DAYS = 7,
    STATE_FACTS_MAX = 8,                   /* per service */
    STATE_TOMBS_MAX = 4096,                /* deletions remembered for deltas */
    STATE_VOLUMES_GONE_MAX = 256,          /* of each tenant, and of none */
    STATE_TENANTS_VOLUMES_GONE_MAX = 1024, /* of all tenants */
    STATE_LABELS_MAX = 256,                /* per node */
    STATE_NODES_MAX = SLOTS_MAX,           /* their numbers are slots of global services */
    STATE_NODES_MAX_BEFORE = 10000,        /* RULES_MANY_NODES */
    STATE_HOMES_MAX = 65536,
    STATE_IMAGES_MAX = 4096,   /* names of images */
    STATE_CONTENTS_MAX = 1000, /* secrets and configs in the store */
    STATE_CONTENTS_BYTES = 16 << 20,
    STATE_REST_MS = 120000, /* before an address is used again */
    STATE_REST_FORGET_MS = 600000,
    STATE_MEMBERS_MAX = 9,
};

struct service;
struct node;
struct app;

/* A scheduler: its number in Raft, and where others find it. */
struct member {
    uint64_t id;
    char node[65];
    char address[264]; /* host:port */
};

struct app {
    char *name; /* of a tenant: "<tenant>@<app>" (proto/tenant.h) */
    struct state *state;
    char *origin;          /* the node where it was applied last; NULL: not known */
    char *files;           /* where it is written there, for people; NULL: not known */
    struct spec *spec;     /* the newest revision */
    struct spec **history; /* older ones, newest first */
    size_t n_history;
    struct logins logins; /* of all revisions */
    bool removing, remove_volumes, leave_networks;
    int64_t updated_ms;
    uint64_t mod;
    struct map services;  /* name -> struct service; removed ones until their last task is gone */
    struct list networks; /* struct network.app_link: those that it owns */
    size_t n_tasks;
};

struct vip {
    uint32_t network, address;
};

/* Where its update stands: update.h. */
struct update {
    Orlop__UpdatePhase phase;
    Orlop__UpdateFallback fallback;
    struct spec *good;  /* a reference: what it goes back to; NULL: nothing */
    uint64_t good_from; /* the service's current_from, then */
    char *reason;       /* what failed; NULL: nothing */
    int64_t since_ms;
};

/* Of a service with a schedule, and of each of its runs: jobs.h. */
struct job {
    int64_t last_s; /* all moments up to this one are dealt with; 0: the schedule has not begun */
    uint64_t runs, skipped;
    bool stopped; /* by people */
    char *text; /* why the last moment was skipped; of a run: why it was stopped; NULL: none was */
};

/* Of a service that scales by itself: scale.h. */
struct scale {
    uint32_t replicas; /* counts between the least and the most of its newest revision */
    int64_t step_ms;
    char *text; /* the last step, and its figure; NULL: there was none */
};

struct service {
    char *name;
    struct app *app;
    struct spec *oneoff; /* a reference: a revision of its own, of `orlop run`; NULL: the app's */
    struct update update;
    struct job job;
    struct scale scale;
    uint64_t id;
    uint64_t mod;           /* idx of the last entry that changed what is wanted of it */
    uint64_t mod_before;    /* the same before the entry that is being applied */
    uint64_t generation;    /* raised by restart and force_recreate */
    uint64_t current_from;  /* tasks of an older generation are to be replaced */
    uint64_t fresh_from;    /* --force-recreate: older tasks' files are not gone on with */
    uint64_t restarted_idx; /* idx of the last raise: the same for all that it took along */
    bool removed;           /* not in app->spec any more */
    bool held;              /* no task of it is wanted while its files are swapped: swaps.h */
    struct slots resting;   /* of its replicas: stopped by people, or emptied */
    uint32_t n_resting;
    struct vip *vips; /* one for each network */
    size_t n_vips;
    char facts[STATE_FACTS_MAX][SPEC_HASH_MAX]; /* specs that completed, newest first */
    size_t n_facts;
    struct mates mates;
    struct task **newest; /* of each slot below n_slots; NULL: it has none */
    uint32_t n_slots;
    uint32_t place;      /* where it stands among the services of a revision, most likely */
    struct list tasks;   /* struct task.service_link, oldest first */
    struct list changed; /* in state.services_changed, ordered by ver */
    uint64_t ver;        /* idx of the last change that nodes must see */
};

/* What each placement reads and writes stands together, from `number` to `inventory`. */
struct node {
    uint32_t number; /* from 1; the overlay's addresses are made of it */
    Orlop__NodeMode mode;
    bool up;
    bool has_moves; /* false: none of its tasks has `move` */
    bool has_lost;  /* false: no volume is lost with a former disk of it (stay.h) */
    bool leased;    /* what must not run twice ends there when nothing is heard of it */
    uint64_t mod;
    struct list tasks; /* struct task.node_link, oldest change first */
    size_t n_tasks;    /* that hold */
    uint64_t cpu_reserved_millis, memory_reserved_bytes;
    size_t n_global;     /* of those: every node has one */
    size_t n_light;      /* of those: rule_is_light */
    uint64_t told_bytes; /* what those tasks are made of: LIMIT_NODE_TASKS_BYTES */
    uint64_t cpu_claimed_millis, memory_claimed_bytes;
    struct list stirred; /* in state.derived.stirred */
    struct state *state;
    Orlop__Inventory *inventory;
    char *name;
    struct map labels;  /* name -> value, a string */
    struct list claims; /* struct preemption.link: room that is kept for pending tasks */
    uint8_t store[16];
    uint64_t boot;
    struct arena arena;
    uint64_t returning_idx; /* down, but heard again since; 0: it is not */
    int64_t down_ms; /* since when it is down; 0: it is not, or it was before this was kept */
    uint64_t mod_before;
    uint64_t synced_inc;
    struct list changed; /* in state.nodes_changed, ordered by ver */
    uint64_t ver;        /* idx of the last change that other nodes must see */
};

struct network {
    struct app *app; /* owner; NULL: net_standing.h */
    char *tenant, *key, *name;
    uint32_t id, subnet, prefix_len, gateway;
    bool internal;
    bool retired;          /* not in its app's spec any more: goes with its last user */
    uint32_t next_host;    /* where the search for a free address starts */
    size_t n_users;        /* addresses and VIPs held in it */
    struct index reserved; /* ipv4_address: of specs -> struct service */
    struct index blocks;   /* blocks.h */
    struct list app_link, changed;
    uint64_t ver;
    int64_t created_ms;
    Orlop__Network *def; /* without an app: how it was asked for, in `arena` */
    char *left_by;       /* without an app: the one that had it; NULL = made by hand */
    struct arena arena;
};

/* One address at rest; or, of network 0, in use: a VIP, or a subnet under its first address. What tasks hold is in blocks.h. */
struct holding {
    uint32_t network, address;
    bool held;
    int64_t released_ms;
    uint64_t barrier_idx; /* reuse needs every node that is not down to have applied this */
    uint64_t had_by;      /* at rest: the tenant, as net_resting has it; 0: none, or not known */
    struct list rest;     /* in state.resting, oldest first */
};

struct client {
    char *key;
    char tenant[TENANT_NAME_MAX]; /* whose its last request was */
    uint64_t number;
    int64_t time_ms;
    uint8_t *answer;
    size_t answer_len;
    struct err err;  /* code 0: answer holds */
    struct list age; /* in state.clients_by_age, oldest first */
};

enum tomb_kind { TOMB_TASK = 1, TOMB_SERVICE, TOMB_NETWORK, TOMB_VOLUME, TOMB_NODE };

/* What a delta says is gone. */
struct tomb {
    uint64_t idx;
    enum tomb_kind kind;
    uint64_t id; /* service view, network */
    char *name;  /* task, volume, node */
    char *node;  /* task: where it was */
    struct list link;
};

enum change_kind {
    CHANGE_APP_APPLIED = 1,
    CHANGE_APP_SCALED,
    CHANGE_APP_RESTARTED,
    CHANGE_APP_REMOVING,
    CHANGE_APP_DELETED,
    CHANGE_TASK_CREATED,
    CHANGE_TASK_ASSIGNED,
    CHANGE_TASK_DRAINING,
    CHANGE_TASK_STOPPING,
    CHANGE_TASK_STATE,     /* state moved */
    CHANGE_TASK_HEALTH,    /* only its health did */
    CHANGE_TASK_RESTARTED, /* a new attempt on its node */
    CHANGE_TASK_GONE,
    CHANGE_TASK_DELETED,
    CHANGE_FACT,
    CHANGE_NODE_REGISTERED,
    CHANGE_NODE_SYNCED,
    CHANGE_NODE_UP,
    CHANGE_NODE_DOWN,
    CHANGE_LEADER,
    CHANGE_TASK_OOM, /* it goes on without a process that the kernel killed */
    CHANGE_UPDATE,   /* another phase */
    CHANGE_NODE_LABELS,
    CHANGE_TASK_TOLD,       /* by people; TEXT says what */
    CHANGE_NETWORK_CREATED, /* by hand; those of apps come and go with them */
    CHANGE_NETWORK_REMOVED,
    CHANGE_TASK_PAUSED, /* or goes on again */
    CHANGE_NODE_MODE,   /* TEXT says which */
    CHANGE_MEMBERS,
    CHANGE_PRINCIPAL_JOINED, /* TEXT: its name */
    CHANGE_PRINCIPAL_REMOVED,
    CHANGE_NODE_REMOVED,
    CHANGE_TASK_MOVING,    /* to the node that TEXT says, or a better one */
    CHANGE_NODES_SILENT,   /* not of the log: this scheduler hears too few */
    CHANGE_RESTORED,       /* all of it, from a backup */
    CHANGE_APP_RUN,        /* a one-off beside its services; TEXT is its name */
    CHANGE_TASK_PREEMPTED, /* TEXT says for whom */
    CHANGE_PLACING,        /* TEXT says how it is now */
    CHANGE_JOB_RUN,        /* the same of a job */
    CHANGE_JOB_SKIPPED,
    CHANGE_JOB_TOLD, /* its schedule has begun or is stopped, or a run is to end */
    CHANGE_AUTOSCALED,
    CHANGE_NETWORK_GROWN, /* TEXT: its subnet */
    CHANGE_ROUTING,       /* TEXT says how it is now */
    CHANGE_CERTIFICATE,   /* TEXT: for which host it was given or refused */
    CHANGE_SNAP_TAKEN,    /* TEXT: its name */
    CHANGE_SNAP_REMOVED,
    CHANGE_JOURNAL,      /* not an event: see scheduler/problems/README.md */
    CHANGE_SNAP_FAILED,  /* not of the log: one of a schedule; TEXT says why */
    CHANGE_SWAP,         /* another phase; TEXT says which */
    CHANGE_CLOCK_SET,    /* the cluster's time went back to TIME_MS; TEXT says how far */
    CHANGE_TENANT_LIMIT, /* not of the log: it has reached a share; TEXT says which */
};

/* Told while an entry is applied; all pointers are borrowed for the call. */
struct change {
    enum change_kind kind;
    uint64_t idx;
    int64_t time_ms;
    const struct app *app;
    const struct service *service;
    const struct task *task;
    const struct node *node;
    const struct network *network;
    const char *tenant; /* whose it is, when there is no app; NULL: nobody's */
    const char *text;   /* NULL or a sentence */
    ProtobufCBinaryData journal;
};

typedef void (*state_observer)(void *ctx, const struct change *change);

/* How the cluster uses its nodes: placing.h. */
struct placing {
    bool pack;
    uint32_t cpu_percent, memory_percent;
};

/* What the entries before this one have counted, for a row of them that replace tasks of one service: rules_may.h. */
struct leeway {
    const struct service *svc;
    uint64_t beside, away; /* so many more may surely be made beside one that serves; be drained */
};

struct state {
    uint64_t inc, applied_idx;
    bool restored;  /* from a backup, once: nodes may know a higher INC */
    uint32_t rules; /* proto/rules.h; 0: the first */
    int64_t now_ms;
    int64_t node_up_ms; /* when a node last came up: nothing could go on before */
    uint64_t term;      /* of the last LeaderStart: that one was applied in this life when not 0 */
    struct map apps, nodes, tasks, clients;
    struct map network_names; /* "<tenant>/<name>" -> struct network */
    struct map homes;         /* volume -> name of its node: stay.h */
    struct node **numbered;   /* by number, below the next one; NULL: none has it */
    uint32_t n_numbered;
    uint32_t last_number;   /* the highest that a node has */
    struct index networks;  /* id -> struct network */
    struct index addresses; /* (network, address) -> struct holding */
    /* How many of those there are of the networks with each last byte: a new one has none to look for. */
    uint32_t n_holdings[UINT8_MAX + 1];
    struct list resting, clients_by_age, services_changed, networks_changed, nodes_changed, tombs;
    uint64_t networks_ver; /* of the one that changed last */
    struct list standing;  /* struct network.app_link of those without an app */
    size_t n_tombs;
    uint64_t
        tombs_since; /* deletions up to this idx are forgotten: older sessions need a full set */
    struct pools
        pools; /* where subnets and VIPs come from; another one only while there is no network */
    uint32_t next_network, next_vip, next_node;
    uint64_t next_service;
    uint32_t next_task;       /* within the entry that is being applied */
    struct leeway leeway;     /* within its batch */
    struct list volumes_gone; /* struct tomb, TOMB_VOLUME */
    size_t n_volumes_gone;
    struct map contents; /* contents.h */
    size_t contents_bytes;
    struct map webhooks;                      /* webhooks.h */
    struct map images;                        /* images.h */
    struct map tenants;                       /* tenants.h */
    struct snaps *snaps;                      /* snaps.h; NULL: there has never been one */
    struct member members[STATE_MEMBERS_MAX]; /* members.h; none: one that nobody can join */
    size_t n_members;
    uint64_t next_member, members_idx; /* idx: of their last change */
    struct identities identities;
    struct placing placing;
    struct routing *routing; /* routing.h; NULL: nobody has said anything of it */
    struct derived derived;
    state_observer observer;
    void *observer_ctx;
};

void state_init(struct state *s);
void state_fini(struct state *s); /* tables.c, which knows how each row is freed */
void state_observe(struct state *s, state_observer fn, void *ctx);

/* How many nodes there may be, which is their highest number, too. */
uint32_t state_nodes_max(const struct state *s);

struct app *state_app(const struct state *s, const char *name);
struct service *state_service(const struct state *s, const char *app, const char *service);
struct task *state_task(const struct state *s, const char *id);
/* "<app>-<service>-<slot>", of a tenant with "<tenant>@" before it. */
struct task *state_task_named(const struct state *s, const char *name);
struct node *state_node(const struct state *s, const char *name);
struct node *state_node_numbered(const struct state *s, uint32_t number);
struct network *state_network(const struct state *s, uint32_t id);
struct network *state_network_named(const struct state *s, const char *tenant, const char *name);
const struct client *state_client(const struct state *s, const uint8_t id[static 16]);
/* The network that KEY means in the app of SPEC: its own, or the external one of that name. */
struct network *state_network_of(const struct state *s, const struct spec *spec, const char *key);
const struct holding *state_holding(const struct state *s, uint32_t network, uint32_t address);

static inline struct task *state_newest(const struct service *svc, uint32_t slot) {
    return slot < svc->n_slots ? svc->newest[slot] : NULL;
}

static inline struct spec *state_newest_spec(const struct service *svc) {
    return svc->oneoff ? svc->oneoff : svc->app->spec;
}

/* The revision that says how tasks of SVC are: the newest, or the one before after an update that
 * failed or is blocked. How many there are is always the newest one's word. */
static inline struct spec *state_spec_of(const struct service *svc) {
    bool back = svc->update.phase >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK ||
                svc->update.fallback == ORLOP__UPDATE_FALLBACK__FALLBACK_ACTIVE;
    return back && svc->update.good ? svc->update.good : state_newest_spec(svc);
}

/* spec_find(), which the planner asks several times of each task. */
static inline const struct spec_service *state_def_in(const struct spec *p,
                                                      const struct service *svc) {
    const struct spec_service *likely =
        svc->place < p->app->n_services ? &p->services[svc->place] : NULL;
    return likely && strcmp(likely->def->name, svc->name) == 0 ? likely : spec_find(p, svc->name);
}

/* Id of a service on one of its networks in views. */
static inline uint64_t state_view_id(const struct service *svc, uint32_t network) {
    return svc->id << 32 | network;
}

/* "<app>-<service>-<slot>", as people of its tenant see it */
enum { STATE_NAME_MAX = 160 };
const char *state_task_name(const struct task *t, char buf[static STATE_NAME_MAX]);

/* A name for a slot, and the key of state.network_names. */
enum { STATE_SLOT_KEY_MAX = 224, STATE_NETWORK_KEY_MAX = 600 };
const char *state__slot_key(const struct service *svc, uint32_t slot,
                            char buf[static STATE_SLOT_KEY_MAX]);
const char *state__network_key(const char *tenant, const char *name,
                               char buf[static STATE_NETWORK_KEY_MAX]);

#endif
