// SPDX-License-Identifier: Apache-2.0
/* The replicated cluster state: apps, services, tasks, nodes, networks, addresses and clients. See
 * scheduler/README.md.
 * Only apply (apply.h) modifies it. It does no I/O and reads no clock: `now_ms` comes from the last entry.
 * Event loop only. The state owns all rows, and pointers are valid only until the next apply, so keep names instead. */
#ifndef ORLOP_SCHEDULER_STATE_STATE_H
#define ORLOP_SCHEDULER_STATE_STATE_H

#include <stdint.h>
#include <string.h>

#include "agent.pb-c.h"
#include "compat.h"
#include "credentials.h"
#include "derived.h"
#include "identities.h"
#include "index.h"
#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"
#include "proto/model/limits.h"
#include "proto/model/pools.h"
#include "proto/model/tenant.h"
#include "proto/model/upgrade.h"
#include "raft.pb-c.h"
#include "slots.h"
#include "spec.h"
#include "task.h"

enum {
    STATE_HISTORY = 10,     /* older revisions kept for each app, with their images */
    STATE_HISTORY_MAX = 30, /* without their images, and unless the app is a tenant's */
    STATE_HISTORY_EXTRA_BYTES = 128 << 10, /* of the manifests beyond STATE_HISTORY */
    STATE_ENDED_PER_SLOT = 2,              /* ended tasks kept for logs and `why` */
    STATE_CLIENTS_MAX = 4096, /* cached responses; the oldest are evicted, subject to shares.h */
    STATE_CLIENT_DAYS = 7,
    STATE_FACTS_MAX = 8,                   /* completion records per service */
    STATE_TOMBS_MAX = 4096,                /* deletions remembered for deltas */
    STATE_TOMB_MINUTES = 5,                /* a session that lags longer gets a full set */
    STATE_VOLUMES_GONE_MAX = 256,          /* per tenant, and for administrators */
    STATE_TENANTS_VOLUMES_GONE_MAX = 1024, /* of all tenants */
    STATE_LABELS_MAX = 256,                /* per node */
    STATE_NODES_MAX = SLOTS_MAX,           /* their numbers are slots of global services */
    STATE_NODES_MAX_BEFORE = 10000,        /* up to state version 6 */
    STATE_HOMES_MAX = 65536,
    STATE_IMAGES_MAX = 4096,    /* names of images */
    STATE_COOLDOWN_MS = 120000, /* cooldown before an address is reused */
    STATE_COOLDOWN_EXPIRE_MS = 600000,
    STATE_MEMBERS_MAX = 9,
};

struct service;
struct node;
struct app;

/* A scheduler, with its Raft ID. */
struct member {
    uint64_t id;
    char node[65];
    char address[264]; /* host:port */
};

/* The releases of an app: release/release.h. All references are counted. Empty before state version 10. */
struct releases {
    struct spec *accepted;
    struct candidate *candidate; /* NULL: none */
    struct spec *newest;         /* the last revision as it was requested: release/app_history.h */
    struct spec **variants;      /* the manifests in use that the scheduler has composed */
    size_t n_variants;
};

struct app {
    char *name; /* of a tenant: "<tenant>@<app>" (proto/model/tenant.h) */
    struct tenant_id owner;
    struct state *state;
    char *origin;      /* the node where it was applied last; NULL: not known */
    char *files;       /* Compose file paths on that node, for display; may be NULL */
    struct spec *spec; /* what runs: the accepted release, with the containers of any candidate */
    struct releases release;
    struct spec **history; /* the revisions before the newest, newest first */
    size_t n_history;
    struct credentials logins;                     /* of all revisions */
    bool removing, remove_volumes, leave_networks; /* leave: keep those that other apps use */
    int64_t updated_ms;
    uint64_t mod;         /* log index of its last change */
    struct map services;  /* name -> struct service; removed ones until their last task is gone */
    struct list networks; /* struct network.app_link: those that it owns */
    size_t n_tasks;
    uint64_t instance; /* this and the rest: app_history.h */
    uint32_t *log_nodes;
    size_t n_log_nodes;
    struct lost_logs {
        char *node; /* the last node that was removed with logs of the app; NULL: none */
        int64_t removed_ms, previous_ms; /* previous: the removal before that one, or 0 */
    } lost_logs;
    struct {
        char id[33]; /* "": unknown */
        uint64_t revision;
    } checkout; /* checkout.h */
};

struct vip {
    uint32_t network, address;
};

/* The status of a service's update: update.h. */
struct update {
    Orlop__UpdatePhase phase;
    Orlop__UpdateFallback fallback;
    struct spec *good;  /* counted reference to the rollback target, or NULL */
    uint64_t good_from; /* the service's current_from at that revision */
    char *reason;       /* what failed; NULL: nothing */
    int64_t since_ms;
    bool promoted;           /* its canary release is over: canary.h */
    bool follows;            /* it was ended by the failure of another service */
    uint64_t first_revision; /* only in state version 9: legacy/release_settings.h */
    struct spec *unrunnable; /* counted reference to `good` after that could no longer run */
};

/* How the candidate release tests a service: release/trial.h. The numbers are stored. */
enum trial {
    TRIAL_NONE,      /* it runs the accepted definition */
    TRIAL_UPDATE,    /* its serving replicas are replaced */
    TRIAL_ADDED,     /* it has no predecessor */
    TRIAL_MIGRATION, /* it must complete */
    TRIAL_UNTESTED,  /* it runs the candidate's definition, but decides nothing */
};

/* Only in state version 9: legacy/accepted.h. */
struct acceptance {
    struct spec *
        spec; /* counted reference to the revision that has its accepted definition; NULL: the newest */
    bool withdrawn; /* the rest of the candidate's release was rolled back */
};

/* The state of a job, or of one of its runs: job_state.h. */
struct job {
    int64_t last_s; /* last scheduled time handled; 0: not started */
    uint64_t runs, skipped;
    bool stopped; /* suspended by a user */
    char *text;   /* reason for the last skip, or for stopping this run; may be NULL */
};

/* Autoscaling state: scale.h. */
struct scale {
    uint32_t replicas; /* clamped on use to the newest revision's min and max */
    int64_t step_ms;
    char *text; /* describes the last step; may be NULL */
};

struct service {
    char *name;
    struct app *app;
    struct spec *oneoff; /* counted reference to a one-off's private revision, or NULL */
    struct update update;
    enum trial trial;
    bool has_worked;        /* a replica of its accepted definition has served or completed */
    bool repeats_migration; /* a rollback has returned to this migration, which had succeeded */
    bool is_skipped; /* a rollback has stopped this one-shot service until the next deployment */
    struct acceptance legacy;
    struct job job;
    struct scale scale;
    uint64_t id;
    uint64_t mod;           /* idx of the last change to its desired state */
    uint64_t mod_before;    /* the same before the entry that is being applied */
    uint64_t generation;    /* raised by restart and force_recreate */
    uint64_t current_from;  /* tasks of an older generation are to be replaced */
    uint64_t fresh_from;    /* --force-recreate: files of older generations are not reused */
    uint64_t restarted_idx; /* idx of the last restart; equal for services restarted together */
    bool removed;           /* not in app->spec any more */
    bool held;              /* kept stopped while its files are swapped: swap_locks.h */
    bool had_anonymous;     /* false: no task has `status.anonymous`; derived, and never reset */
    struct slots resting;   /* replicas that a user stopped or removed */
    uint32_t n_resting;
    struct vip *vips; /* one for each network */
    size_t n_vips;
    char facts[STATE_FACTS_MAX][SPEC_HASH_MAX]; /* specs that completed, newest first */
    size_t n_facts;
    struct mates mates;
    struct task **newest; /* newest task of each replica number, or NULL */
    uint32_t n_slots;
    uint32_t place;      /* hint: its index in a revision's services */
    struct list tasks;   /* struct task.service_link, oldest first */
    struct list changed; /* in state.services_changed, ordered by ver */
    uint64_t ver;        /* idx of the last change that nodes must see */
};

/* The fields from `number` to `inventory` are adjacent for cache locality during placement. */
struct node {
    uint32_t number; /* from 1; determines its overlay addresses */
    Orlop__NodeMode mode;
    bool up;
    bool has_moves;    /* false: none of its tasks has `move` */
    bool has_lost;     /* may have volumes that were lost with a former disk (locality.h) */
    bool leased;       /* stops `on_partition: stop` tasks when its lease expires */
    uint64_t mod;      /* log index of its last change */
    struct list tasks; /* struct task.node_link, oldest change first */
    size_t n_tasks;    /* tasks that hold resources */
    uint64_t cpu_reserved_millis, memory_reserved_bytes;
    size_t n_global;     /* those of global services */
    uint32_t gpu_load;   /* sum of devices_gpu_load() */
    size_t n_light;      /* tasks that reserve little memory: rule_is_light() */
    uint64_t told_bytes; /* size of their task specs: LIMIT_NODE_TASKS_BYTES */
    uint64_t cpu_claimed_millis, memory_claimed_bytes;
    struct list stirred; /* linked while its placement index entry is stale */
    struct state *state;
    Orlop__Inventory *inventory;
    char *name;
    struct map labels;  /* name -> value, a string */
    struct list claims; /* struct preemption.link: capacity claimed by pending tasks */
    struct task_devices *device_users; /* a linked list: devices.h */
    uint8_t store[16];                 /* random ID of the agent's state directory */
    uint64_t boot;                     /* boot counter that the agent reported */
    struct arena arena;
    uint64_t returning_idx; /* idx at which it reconnected while down, or 0 */
    int64_t down_ms;        /* when it went down; 0: up, or unknown */
    uint64_t mod_before;    /* `mod` before the entry that is being applied */
    uint64_t synced_inc;    /* state.inc at its last full status report */
    struct list changed;    /* in state.nodes_changed, ordered by ver */
    uint64_t ver;           /* idx of the last change that other nodes must see */
};

struct network {
    struct app *app; /* owner; NULL: net_standalone.h */
    char *tenant, *key, *name;
    uint32_t id, subnet, prefix_len, gateway;
    bool internal;
    bool retired;          /* no longer in its app's spec; deleted with its last user */
    uint32_t next_host;    /* where the search for a free address starts */
    size_t n_users;        /* addresses and VIPs held in it */
    struct index reserved; /* static address -> struct service */
    struct index services; /* ID -> struct service, for those that have a struct vip in it */
    struct index blocks;   /* per-node address blocks: blocks.h */
    struct list app_link, changed;
    uint64_t ver; /* log index of the last change that nodes must see */
    int64_t created_ms;
    Orlop__Network *def;     /* standalone only: its definition, in `arena` */
    Orlop__Macvlan *macvlan; /* one allocation; NULL: a routed network */
    struct net_ipv6 *ipv6;   /* net_ipv6.h; NULL: IPv4 only */
    char *left_by;           /* standalone only: its former app; NULL if a user created it */
    struct arena arena;
};

/* An address in cooldown or, in network 0, a held VIP or subnet (by first address). Task addresses are in blocks.h. */
struct holding {
    uint32_t network, address;
    bool held;
    int64_t released_ms;
    uint64_t barrier_idx; /* reuse needs every node that is not down to have applied this */
    uint64_t had_by; /* in cooldown: the former tenant, for net_in_cooldown(); 0: none or unknown */
    struct list rest; /* in state.resting, oldest first */
};

/* A client's last write and its response, kept to make retries idempotent. Every command that writes leaves one, so the
 * texts, which most lack, are separate allocations. */
struct client {
    struct list age; /* in state.clients_by_age, oldest first */
    uint64_t number;
    int64_t time_ms;
    uint8_t *answer;
    size_t answer_len;
    const char *tenant;     /* of its last request; "": none */
    const char *error_text; /* "": none */
    int error;              /* a negative errno; 0: `answer` is valid */
    char key[33];
};

enum tomb_kind { TOMB_TASK = 1, TOMB_SERVICE, TOMB_NETWORK, TOMB_VOLUME, TOMB_NODE };

/* A tombstone: a deletion to report in deltas. */
struct tomb {
    uint64_t idx;
    int64_t time_ms;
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
    CHANGE_TASK_STATE,
    CHANGE_TASK_HEALTH,    /* only its health changed */
    CHANGE_TASK_RESTARTED, /* a new attempt on its node */
    CHANGE_TASK_GONE,      /* its resources were released */
    CHANGE_TASK_DELETED,
    CHANGE_FACT, /* a one-shot service completed */
    CHANGE_NODE_REGISTERED,
    CHANGE_NODE_SYNCED,
    CHANGE_NODE_UP,
    CHANGE_NODE_DOWN,
    CHANGE_LEADER,
    CHANGE_TASK_OOM, /* a process was OOM-killed, but the task still runs */
    CHANGE_UPDATE,   /* another phase */
    CHANGE_NODE_LABELS,
    CHANGE_TASK_TOLD,       /* a user command, described by TEXT */
    CHANGE_NETWORK_CREATED, /* standalone networks only */
    CHANGE_NETWORK_REMOVED,
    CHANGE_TASK_PAUSED, /* or unpaused */
    CHANGE_NODE_MODE,   /* TEXT says which */
    CHANGE_MEMBERS,
    CHANGE_PRINCIPAL_JOINED, /* TEXT: its name */
    CHANGE_PRINCIPAL_REMOVED,
    CHANGE_NODE_REMOVED,
    CHANGE_TASK_MOVING,    /* to the node that TEXT says, or a better one */
    CHANGE_NODES_SILENT,   /* local event: too few nodes reach this scheduler */
    CHANGE_RESTORED,       /* from a backup */
    CHANGE_APP_RUN,        /* a one-off beside its services; TEXT is its name */
    CHANGE_TASK_PREEMPTED, /* TEXT: the claimant */
    CHANGE_PLACING,        /* TEXT: the new settings */
    CHANGE_JOB_RUN,        /* like CHANGE_APP_RUN, for a job */
    CHANGE_JOB_SKIPPED,
    CHANGE_JOB_TOLD, /* a schedule started or stopped, or a run is being stopped */
    CHANGE_AUTOSCALED,
    CHANGE_NETWORK_GROWN, /* TEXT: its subnet */
    CHANGE_ROUTING,       /* TEXT: the new settings */
    CHANGE_CERTIFICATE,   /* issued or refused; TEXT names the host */
    CHANGE_SNAP_TAKEN,    /* TEXT: its name */
    CHANGE_SNAP_REMOVED,
    CHANGE_JOURNAL,      /* not an event: see scheduler/problems/README.md */
    CHANGE_SNAP_FAILED,  /* local event: a scheduled snapshot failed; TEXT says why */
    CHANGE_SWAP,         /* another phase; TEXT says which */
    CHANGE_CLOCK_SET,    /* the cluster's time went back to TIME_MS; TEXT says how far */
    CHANGE_TENANT_LIMIT, /* local event: a tenant reached the limit in TEXT */
    CHANGE_RELEASE,      /* a candidate was accepted or dropped; TEXT says which */
};

/* An event emitted during apply. All pointers are valid only during the call. */
struct change {
    enum change_kind kind;
    uint64_t idx;
    int64_t time_ms;
    const struct app *app;
    const struct service *service;
    const struct task *task;
    const struct node *node;
    const struct network *network;
    const char *tenant; /* the owner if there is no app; may be NULL */
    const char *text;   /* NULL or a sentence */
    ProtobufCBinaryData journal;
};

typedef void (*state_observer)(void *ctx, const struct change *change);

/* The placement policy: place_policy.h. */
struct placing {
    bool pack;
    uint32_t cpu_percent, memory_percent;
};

/* The update budget of one service, cached across consecutive entries: rules_update.h. */
struct budget_cache {
    const struct service *svc;
    uint64_t beside, away; /* lower bounds on further start-first creations, and on drains */
};

struct state {
    uint64_t inc, applied_idx; /* inc: the incarnation, which a restore increments */
    bool restored;             /* ever restored from a backup: nodes may know a higher INC */
    uint32_t rules;            /* the state version (proto/model/upgrade.h), from 0 */
    bool admitted; /* the entry being applied has passed the policy checks on the leader */
    ProtobufCBinaryData audit; /* Entry.audit of the client write being applied */
    int64_t now_ms;
    int64_t node_up_ms; /* when a node last came up; no progress was possible before */
    uint64_t term;      /* of the last LeaderStart applied by this process, or 0 */
    struct map apps, nodes, tasks, clients;
    struct map network_names; /* "<tenant>/<name>" -> struct network */
    struct map homes;         /* volume -> name of its node: locality.h */
    struct map data_records;  /* this and the next: data_records.h */
    struct map data_diverged;
    struct map data_apps;      /* data_apps.h */
    struct map removed_clones; /* removed_clones.h */
    struct map former_apps;    /* features/names */
    struct node **numbered;    /* by node number; NULL for unused numbers */
    uint32_t n_numbered;
    uint32_t last_number;   /* the highest node number in use */
    struct index networks;  /* id -> struct network */
    struct index addresses; /* (network, address) -> struct holding */
    /* Entries of `addresses` by the low byte of the network ID, so that new networks can skip lookups. */
    uint32_t n_holdings[UINT8_MAX + 1];
    /* resting: addresses in cooldown. tombs: tombstones of deleted objects. */
    struct list resting, clients_by_age, services_changed, networks_changed, nodes_changed, tombs;
    uint64_t networks_ver; /* log index of the last network change */
    struct list standing;  /* standalone networks, by network.app_link */
    size_t n_tombs;
    uint64_t
        tombs_since;    /* deletions up to this idx are forgotten: older sessions need a full set */
    struct pools pools; /* for subnets and VIPs; while any network exists, they can only grow */
    uint32_t next_network, next_vip, next_node;
    uint64_t next_service;
    uint32_t next_task;         /* within the entry that is being applied */
    struct budget_cache leeway; /* update budget cache for the current batch */
    struct list volumes_gone;   /* tombstones of removed volumes */
    size_t n_volumes_gone;
    struct map unsaved_tasks; /* by ID: data_unsaved.h */
    struct map contents;      /* secrets and configs: secret_store.h */
    size_t contents_bytes;
    struct map webhooks;                      /* webhooks.h */
    struct map images;                        /* images.h */
    struct map tenant_tags;                   /* tenant_tags.h */
    struct map local_images;                  /* local_images.h */
    struct map tenants;                       /* tenants.h */
    struct snaps *snaps;                      /* snaps.h; NULL: there has never been one */
    ProtobufCBinaryData snapshot_keys;        /* as in Snapshot */
    struct map swaps;                         /* app -> Orlop__Swap: swap_locks.h */
    struct map locked_volumes;                /* a tenant's volume -> its entry of `swaps` */
    struct member members[STATE_MEMBERS_MAX]; /* members.h; empty on a standalone node */
    size_t n_members;
    uint64_t next_member, members_idx; /* idx: of their last change */
    struct identities identities;
    struct placing placing;
    struct routing *routing;                  /* ingress_config.h; NULL: never configured */
    struct backups *backups;                  /* backups.h; NULL: not configured */
    struct links *links;                      /* reach.h; NULL: no link is blocked */
    struct map sandboxes, sandbox_templates;  /* by ID: features/sandboxes */
    struct sandbox_index *sandbox_index;      /* the same; NULL: there has been no sandbox */
    struct map usage_accounts, usage_cursors; /* features/usage */
    struct map silences;                      /* features/silences */
    struct map variables;                     /* by app: features/variables */
    struct map previews, preview_settings;    /* by app: previews.h */
    Orlop__SyslogServer *syslog;              /* features/syslog; NULL: none */
    uint64_t syslog_idx;                      /* the log index of its last change */
    Orlop__SsoSettings *sso;                  /* features/sso; NULL: none */
    struct map sources, source_age_keys;      /* features/sources, as is the next */
    uint8_t source_seed[32];                  /* all zeros: there is none */
    struct derived derived;
    state_observer observer;
    void *observer_ctx;
};

void state_init(struct state *s);
void state_fini(struct state *s); /* tables.c, which knows how each row is freed */
void state_observe(struct state *s, state_observer fn, void *ctx);

/* The maximum node count, which is also the highest node number. */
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

/* The number of A's newest revision, whatever became of it. */
static inline uint64_t state_revision(const struct app *a) {
    return (a->release.newest ? a->release.newest : a->spec)->revision;
}
static inline struct spec *state_newest_spec(const struct service *svc) {
    return svc->oneoff ? svc->oneoff : svc->app->spec;
}

/* The manifest that defines SVC's tasks: app.spec, or one with its accepted definition if the update failed or is
 * blocked. The replica count always comes from app.spec. */
static inline struct spec *state_spec_of(const struct service *svc) {
    bool back = svc->update.phase >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK ||
                svc->update.fallback == ORLOP__UPDATE_FALLBACK__FALLBACK_ACTIVE;
    return back && svc->update.good ? svc->update.good : state_newest_spec(svc);
}

/* spec_find() with a fast path, for the planner. */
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
static inline uint32_t state_view_network(uint64_t view_id) {
    return (uint32_t) view_id;
}
static inline uint64_t state_view_service(uint64_t view_id) {
    return view_id >> 32;
}

/* "<app>-<service>-<slot>", without the tenant prefix. */
enum { STATE_NAME_MAX = 160 };
const char *state_task_name(const struct task *t, char buf[static STATE_NAME_MAX]);

/* A name for a slot, and the key of state.network_names. */
enum { STATE_SLOT_KEY_MAX = 224, STATE_NETWORK_KEY_MAX = 600 };
const char *state__slot_key(const struct service *svc, uint32_t slot,
                            char buf[static STATE_SLOT_KEY_MAX]);
const char *state__network_key(const char *tenant, const char *name,
                               char buf[static STATE_NETWORK_KEY_MAX]);

#endif
