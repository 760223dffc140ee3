// SPDX-License-Identifier: Apache-2.0
/* What `apply` needs to replay the logs of older releases. Event loop only.
 *
 * Each entry must have the effect, or get the refusal, that it had when it was logged. A gate is the state version
 * (proto/model/upgrade.h) from which the rule in its comment holds. Only `apply` runs at a version below
 * STATE_VERSION_PREVIOUS, so admission, the planner and queries need no gate. test_replay compares with each release. */
#ifndef ORLOP_SCHEDULER_STATE_COMPAT_H
#define ORLOP_SCHEDULER_STATE_COMPAT_H

#include "proto/base/err.h"
#include "raft.pb-c.h"

/* clang-format off */
enum {
    /* Release 0.3.0 */
    RULES_SERVING_STAYS = 2, /* a serving task stays until its replacement is ready; only one-shot services complete */
    RULES_LABELS_ANY_CASE = 2, /* label constraints ignore case */
    RULES_SHARES = 3, /* quotas count disk, secrets and objects that are being removed */
    RULES_OWN_PORTS = 3, /* port ranges skip the cluster's own ports */
    RULES_BYTES_OF_APPS = 5, /* apps have a limit for their stored size */
    RULES_CA_ENDS = 5, /* an old CA retires without waiting for absent users */
    RULES_FIRST_IS_TRIED = 5, /* without update_config, the first replica is monitored longer */
    RULES_KILL_OLDER = 5, /* `kill` reaches replaced tasks */
    RULES_RESTORE_ENDS = 5, /* a restore ends when all nodes have reconnected */
    RULES_RESTORE_KEEPS = 5, /* a restore keeps the tasks that are serving */
    RULES_TASK_WAITS = 5, /* a task records why it waits on its node */
    RULES_TENANT_IS_EMPTY = 5, /* a tenant with volumes cannot be removed */
    RULES_VOLUMES_LEFT = 6, /* a tenant's quota counts volumes without an app */
    RULES_ADDRESSES_COUNT = 7, /* a released address records its former owner */
    RULES_BACK_IN_QUOTA = 7, /* the rollback of an update must fit the quota */
    RULES_CHOICE = 7, /* snapshots contain the placement settings */
    RULES_ENDED_COUNT = 7, /* ended containers count towards the disk quota */
    RULES_GONE_MAKES_NOTHING = 7, /* a removed tenant or node gets no new objects */
    RULES_ISOLATION_HOLDS = 7, /* no change returns to an isolation that the tenant may not use */
    RULES_KEPT_GOES_ON = 7, /* a task that outlived its replacement leaves a node that is down */
    RULES_LARGER_IS_MORE = 7, /* a larger replica or volume is an increase, whatever the change frees */
    RULES_LARGEST_COUNTS = 7, /* a replica counts as its largest container */
    RULES_LARGE_NETWORKS = 7, /* a new network is as large as its app needs */
    RULES_LESS_IS_ALLOWED = 7, /* a tenant over its quota can scale down */
    RULES_LOST_VOLUMES = 7, /* tasks wait for a volume on a node's former disk */
    RULES_MANAGERS = 7, /* `node.role == manager` means scheduler nodes */
    RULES_MANY_NODES = 7, /* the limit of nodes is 15,000 instead of 10,000 */
    RULES_MANY_TASKS = 7, /* one entry can create many tasks */
    RULES_MOVE_CALLED_OFF = 7, /* cancelling a move ends the unplaced replacement */
    RULES_NETWORKS_GROW = 7, /* subnets leave room to grow, and skip their former broadcast addresses */
    RULES_NETWORKS_IN_USE = 7, /* a network with a container's address cannot be removed */
    RULES_NO_WAY_BACK = 7, /* no update rolls back to an app that was being removed */
    RULES_ONEOFFS_RUN_ONCE = 7, /* a one-off never runs again */
    RULES_ONEOFFS_STAY_GONE = 7, /* one-offs do not return when their app's removal is undone */
    RULES_PERIODIC = 7, /* jobs and autoscaling are accepted, and have limits */
    RULES_POOL_IS_LEFT = 7, /* explicit subnets must leave room for the app's other networks */
    RULES_PORTS_AT_RUN = 7, /* a standalone container holds its ports only while it runs */
    RULES_PORTS_OF_OTHERS = 7, /* a port belongs to one tenant, whatever its address and mode */
    RULES_REMOVED_IN_ORDER = 7, /* a removed node's tasks end in the order of their IDs */
    RULES_RESTORE_PARTS = 7, /* a restore that lacks a tenant removes its users */
    RULES_RETURNING_TELLS = 7, /* no task is abandoned on a node that is returning */
    RULES_ROUTES = 7, /* routes claim their hosts, and count towards quotas */
    RULES_SHARES_HOLD = 7, /* apply checks tenants' shares again, for concurrent changes */
    RULES_SITES_COME_LAST = 7, /* subnets that overlap a node's IP routes are allocated last */
    RULES_SMALL_LOGS = 7, /* each log file counts as at least 1 MiB */
    RULES_SNAPSHOTS = 7, /* snapshots are accepted */
    RULES_STARTS_ARE_PAST = 7, /* a start time is never later than its report */
    RULES_STOP_IS_NO_TRY = 7, /* a requested stop is not a failed attempt */
    RULES_STOP_SIGNAL = 7, /* `stop` can choose the signal */
    RULES_TOKENS_END = 7, /* a CA rotation revokes join tokens */
    RULES_VOLUMES_ON_NODES = 7, /* quotas count the volumes on nodes, not the declared ones */
    RULES_WANTED_IS_PLACED = 7, /* a task that is no longer wanted is not placed */

    /* Release 0.4.0 */
    RULES_CANARY = 8, /* an update can have a canary stage */
    RULES_DEAD_NODES = 8, /* stateless replicas are removed without their dead node */
    RULES_DEVICES = 8, /* placement counts GPUs and generic resources */
    RULES_EGRESS = 8, /* a running container with an egress policy is not changed in place */
    RULES_HISTORY = 8, /* revisions record their authors, and where logs are retained */
    RULES_INDEPENDENT = 8, /* a stuck replica, job run or volume blocks nothing else */
    RULES_IPV6 = 8, /* networks with IPv6 are accepted */
    RULES_LAST_GOOD = 8, /* replacements use the last revision that passed its gates */
    RULES_LEADER_ADMITS = 8, /* a changed MTU reaches the nodes */
    RULES_NETWORK_RETURNS = 8, /* a rollback returns to the network of the old replicas */
    RULES_ONLY_COPY = 8, /* removing a node with the only copy of data needs --force */
    RULES_PRE_START = 8, /* `up` does not repeat completed pre_start steps */
    RULES_SINGLE_REPLICA = 8, /* a definition that allows one replica limits any count */
    RULES_SUSPEND = 8, /* the memory of a suspended micro-VM counts towards the disk quota */
    RULES_USERNS = 8, /* placement needs a node with user namespaces */

    /* Release 0.5.0 */
    RULES_ACCEPTED = 9, /* only a rollout runs a release that is not accepted */
    RULES_DATA_RECORDS = 9, /* data outlives its app in the inventory and in backups */
    RULES_FIRST_REPORT = 9, /* tasks created after a restore are not lost before their node knows them */
    RULES_IDLE_STANDALONE = 9, /* `network rm` and `update` work with a container that is not running */
    RULES_JOIN_TOKENS = 9, /* join tokens and API tokens have separate limits */
    RULES_KEEP_REPLACED = 9, /* a restore can follow a failed one whose replaced data is saved */
    RULES_KILL_PENDING = 9, /* `kill` also stops a replica that has no node yet */
    RULES_LABEL_COUNT = 9, /* the limit of node labels counts those left after a request */
    RULES_OLD_MOUNTS = 9, /* the data inventory also reads the mounts of outdated replicas */
    RULES_PROVEN = 9, /* a backup records which services have worked */
    RULES_RESTORE_CORDONED = 9, /* a restored replica starts on the cordoned node with its data */
    RULES_RESTORE_MISSING = 9, /* the restore of a cluster cannot be undone */
    RULES_SOURCES = 9, /* revisions record their commits */
    RULES_STANDBY = 9, /* a service with a standby, and its one-offs, need a lease */
    RULES_STATUS_FLAGS = 9, /* a task's status keeps `unmonitored` and `setup_blocked` */
    RULES_STOPPED_QUOTA = 9, /* stopped containers release their CPU and memory quota */
    RULES_SWAP_USER = 9, /* a restore records its user */
    RULES_TASK_DATA = 9, /* anonymous volumes and suspended micro-VMs pin their replica */
    RULES_TENANT_IMAGES = 9, /* the names of tenants' images are never evicted */
    RULES_TENANT_NETWORKS = 9, /* a tenant may have 128 networks instead of 64 */
    RULES_TENANT_TOKENS = 9, /* each tenant has its own limit of API tokens */
    RULES_USERS = 9, /* revoking a certificate revokes its user's tokens */

    /* Release 0.6.0 */
    RULES_CACHES = 10, /* anonymous volumes that are caches do not pin their replica */
    RULES_CLONE_RECORDS = 10, /* a removed clone leaves a record */
    RULES_COMMIT_MIGRATES = 10, /* a commit repeats the migrations of the services that it changes */
    RULES_EXPIRED_TAGS = 10, /* a tag that garbage collection has removed leaves no record */
    RULES_LARGER_LIMITS = 10, /* more snapshots, routes, sources, secrets, tokens and networks */
    RULES_LOG_SEARCH = 10, /* the state records which logs were lost */
    RULES_LONG_HISTORY = 10, /* an app keeps up to STATE_HISTORY_MAX older revisions */
    RULES_ROUTE_REMOVALS = 10, /* the state records when a node stopped serving routes */
    RULES_SANDBOX_RECIPES = 10, /* sandboxes have their own quotas, and template builds */
    RULES_SECOND_COPIES = 10, /* no replica gets a second copy of a volume */
    RULES_SHARED_BACKUPS = 10, /* backups include volumes that several apps use */
    RULES_STORED_RELEASE = 10, /* an app stores its accepted release, and at most one candidate */
    RULES_SURVIVOR_RESTARTS = 10, /* a container that outlived its replacement keeps its files */

    RULES_AWAITED_LOSSES = 11, /* a service waits for data that was lost with a node */
    RULES_ALL_HOST_PATHS = 11, /* backups include writable host paths outside the project directory */
    RULES_RESTRICTIONS_FIRST = 11, /* a candidate's new route restrictions apply before it is accepted */
    RULES_SHARED_START_FIRST = 11, /* `order: start-first` also holds for a service with writable mounts */
};
/* clang-format on */

/* The rest is in scheduler/legacy. */

struct arena;
struct node;
struct spec_service;
struct state;

/* Raises the state version, and migrates the state. */
int compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why);
/* Adds to E what the schedulers of S's version may disagree on. E borrows from S and A. -ENOMEM. */
must_use int compat_complete_upgrade_entry(const struct state *s, struct arena *a,
                                           Orlop__EntryRules *e);

/* Clears the fields of E's message that S's version ignored. -ENOTSUP if that version refused such entries. */
must_use int compat_convert_entry(const struct state *s, const Orlop__Entry *e, struct err *why);

/* These fail if the recorded release of a node, or the state version, lacked the feature. */
must_use int compat_check_placement(const struct node *n, const struct spec_service *def,
                                    struct err *why);
must_use int compat_check_macvlan(const struct state *s, struct err *why);
must_use int compat_check_tenant_ipv6(const struct state *s, struct err *why);
must_use int compat_check_network_growth(const struct state *s, struct err *why);

#endif
