// SPDX-License-Identifier: Apache-2.0
/* Compatibility with released state versions (proto/model/state_version.h). Event loop only.
 * What apply does under these versions must never change; tests/unit/scheduler/test_replay.c checks that.
 * 1: Releases 0.1.0 and 0.2.0.
 * 2: A serving task stays until its replacement is ready, in any update order. Exit code 0 means "completed" only
 * for one-shot services. A lost node ends no replica permanently. Registry credentials are stored separately from
 * the app. Volume names have placeholders. Label constraints ignore case.
 * 3: Tenant quotas include objects awaiting removal, and bytes of secrets and configs. Port ranges skip the
 * cluster's ports. `kill` and `stop` work on an app that is being removed.
 * 4: The log records the key of every certificate; other keys are rejected.
 * 5: Without update_config, an update monitors its first replica longer. Apps have a share of the Raft snapshot
 * size. A restore keeps serving tasks, and ends when all nodes have reconnected. Nodes report why a task waits.
 * `kill` reaches replaced tasks. An old CA retires without waiting for absent users. A tenant is removed after its
 * volumes.
 * 6: A tenant's volume quota includes volumes without an app.
 * 7: New features: ports held only while running; container rename and in-place update; joining another app's
 * namespaces; conditional apply; priorities, affinities, packing and overcommit; batched task entries; sized and
 * growing networks; 15,000 nodes; jobs; autoscaling; stop signals; webhooks; tenant cpusets; API tokens; routes,
 * proxy nodes and certificates; snapshots and data swaps.
 * - Membership: CA rotation revokes tokens. A member keeps one key. `node.role == manager` means scheduler nodes,
 * and services with full docker.sock access are restricted to them. A restore that lacks a tenant removes its users.
 * - Tasks: a task that outlived its replacement is also replaced when its node is down. Cancelling a move ends the
 * unplaced replacement. One-offs never rerun, and do not return when an app's removal is undone. No task is
 * abandoned on a returning node. No update rolls back to an app that was being removed. A requested stop is not a
 * failed attempt, and resets the failure count. Unwanted tasks are not placed. A start time is never later than its
 * report. A removed node's tasks end in ID order.
 * - Volumes: tasks that need a volume on a node's former disk wait. Removing a node with an app's volume needs
 * force, and unbinds its volumes. A tenant's volume stays while a swap or an older container uses it, and no
 * revision undoes its removal. It is kept for rollback according to that service's own placeholders, which count
 * towards the limit. `down -v` examines a bounded number of names.
 * - Networks: a port belongs to one tenant regardless of address or mode, even when idle, but administrators keep
 * theirs. A released host-mode port does not block others from the node. An app whose explicit subnets exhaust the
 * pool for its other networks is rejected. Subnets that overlap a node's IP routes are allocated last, in the
 * default pool too. A network in which a container has an address cannot be removed; `scale` creates none. Tenants
 * leave manually created networks to administrators.
 * - Quotas: volumes and addresses count as allocated, each log file as at least 1 MiB, and one-offs for disk until
 * removed. A replica counts as its largest container, for disk even after exit. Growing a replica or volume is an
 * increase, whatever the same change frees. Quotas hold for concurrent changes and rollbacks, and the node share at
 * each assignment. A tenant over quota can scale down. Copying into a never-started container needs quota for its
 * root.
 * - Tenants: jobs and stored large responses are limited. A tenant cannot evict others' requests or removed volumes,
 * or update a running container in place. A removed tenant cannot create secrets, networks or one-offs. No update or
 * swap reverts to a forbidden isolation, and no update to a service without limits. */
#ifndef ORLOP_SCHEDULER_STATE_COMPAT_H
#define ORLOP_SCHEDULER_STATE_COMPAT_H

#include "proto/base/err.h"
#include "proto/model/state_version.h"
#include "raft.pb-c.h"

enum {
    RULES_SERVING_STAYS = 2,
    RULES_TASK_PLACE = 2, /* capability only: all schedulers know this entry type and the next */
    RULES_POOLS_SET = 2,
    RULES_LOGINS_APART = 2,
    RULES_LABELS_ANY_CASE = 2,
    RULES_OWN_PORTS = 3,
    RULES_KEYS_KNOWN = 4,
    RULES_BYTES_OF_APPS = 5,
    RULES_RESTORE_ENDS = 5,
    RULES_RESTORE_KEEPS = 5,
    RULES_TASK_WAITS = 5,
    RULES_KILL_OLDER = 5,
    RULES_CA_ENDS = 5,
    RULES_TENANT_IS_EMPTY = 5,
    RULES_VOLUMES_LEFT = 6,
    RULES_PORTS_AT_RUN = 7,
    RULES_IN_PLACE = 7,
    RULES_PERIODIC = 7,
    RULES_RENAME = 7,
    RULES_STOP_SIGNAL = 7,
    RULES_WEBHOOKS = 7,
    RULES_BEARERS = 7,
    RULES_TOKENS_END = 7,
    RULES_ASKERS = 7, /* capability only: all schedulers know FOR_MEMBER */
    RULES_VOLUMES_ON_NODES = 7,
    RULES_SHARES_HOLD = 7,
    RULES_SMALL_LOGS = 7,
    RULES_CHOICE = 7,
    RULES_RESTORE_PARTS = 7,
    RULES_LESS_IS_ALLOWED = 7,
    RULES_ONE_KEY = 7,
    RULES_MANAGERS = 7,
    RULES_MANY_TASKS = 7,
    RULES_ONEOFFS_STAY_GONE = 7,
    RULES_PORTS_OF_OTHERS = 7,
    RULES_ONEOFFS_RUN_ONCE = 7,
    RULES_ADDRESSES_COUNT = 7,
    RULES_BACK_IN_QUOTA = 7,
    RULES_NO_WAY_BACK = 7,
    RULES_LARGE_NETWORKS = 7,
    RULES_NETWORKS_GROW = 7,
    RULES_MANY_NODES = 7,
    RULES_RETURNING_TELLS = 7,
    RULES_SNAPSHOTS = 7,
    RULES_ENDPOINT_CHANGES = 7, /* capability only: the agent knows proto/model/endpoints.h */
    RULES_LOST_VOLUMES = 7,
    RULES_STOP_IS_NO_TRY = 7,
    RULES_ENDED_COUNT = 7,
    RULES_GONE_MAKES_NOTHING = 7,
    RULES_POOL_IS_LEFT = 7,
    RULES_LARGEST_COUNTS = 7,
    RULES_LARGER_IS_MORE = 7,
    RULES_WANTED_IS_PLACED = 7,
    RULES_SITES_COME_LAST = 7,
    RULES_ISOLATION_HOLDS = 7,
    RULES_NETWORKS_IN_USE = 7,
    RULES_REMOVED_IN_ORDER = 7,
};

struct state;

/* Applies an EntryRules: raises the state version, and migrates the state. */
int compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why);

/* Admission during an upgrade. -ENOTSUP: an older scheduler or agent would handle the request differently. */
must_use int compat_admit_app(const struct state *s, const Orlop__App *a, struct err *why);
must_use int compat_admit_tenant(const struct state *s, const Orlop__TenantSetRequest *r,
                                 struct err *why);

#endif
