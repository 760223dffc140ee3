// SPDX-License-Identifier: Apache-2.0
/* proto/rules.h - by which rules the scheduler's log is applied.
 *
 * Role     each scheduler applies the same entries, and must come to the same state: so must one of an
 *          older release beside it, and a newer one that reads an older log. What a rule asks of the
 *          state therefore changes by number: an entry says from where on the newer rules count
 *          (EntryRules), and it is written when every scheduler knows them.
 *
 *   1      releases 0.1.0 and 0.2.0
 *   2      what serves stays until its successor stands, whatever the order of the update; an end with
 *          0 is "completed" for what runs once alone; a lost node ends no replica for good
 *          logins are kept beside an app; names of volumes have placeholders; a constraint means a label in any case
 *   3      quotas of tenants count what is still there, too, though nothing wants it any more; a tenant has a
 *          share of the bytes of secrets and configs; of a range of ports none that the machines talk by is
 *          chosen; `kill` and `stop` reach an app that is being removed
 *   4      the log has the keys of all certificates, and who comes with another one is refused
 *   5      without update_config, the first new replica of an update is watched for longer than the others; apps
 *          have a share of the bytes of the snapshot; a restore is over when all nodes have been here since, and
 *          what serves goes on serving in it; a node says what a task waits for there; `kill` reaches what has
 *          been replaced; an older CA ends without the people who do not come; a tenant goes once its
 *          volumes have gone
 *   6      a tenant's quota of volumes counts those, too, that no app has
 *   7      an app may have its published ports only while it runs; a container gets another name;
 *          another CA ends the tokens of before; a container is changed in place, or has the namespaces of another app's; an
 *          apply may name the revision that it changes; a tenant's volumes count as they are on the nodes, and its shares
 *          hold for changes that were on their way together; it pushes out nobody's requests or removed volumes; a file
 *          of its logs counts for 1 MiB at least; its people leave with a restore that does not have it; above its quota
 *          it may scale down; what has outlived its successor is replaced, too, when its node is down
 *          services have priorities and preferences, and the cluster may pack and overcommit;
 *          a member keeps one key; `node.role == manager` means the schedulers' machines
 *          what may do everything by its docker.sock keeps to these; a tenant has few jobs, and changes nothing in place that runs
 *          one entry makes and assigns many tasks; a network is as large as its app needs it, and grows; 15,000 nodes
 *          services have schedules, or scale by themselves
 *          a stop may name its signal
 *          there are webhooks; a tenant may be kept to some processors
 *          tokens for the HTTP API
 *          a move that is called off ends the successor that has no node yet
 *          a port is one tenant's whatever its address or mode, also at rest, but administrators keep theirs; a one-off never runs again; a tenant's
 *          addresses count as it has them; its updates go back within its quotas
 *          one-offs do not come back with an app whose removal is taken back; no task is given up on a node that returns
 *          no update goes back to an app that was being removed
 *          services have routes; nodes are named for their proxy; the log has certificates
 *          apps have snapshots, and their files are swapped
 *          what needs a volume of a node's former disk waits; a node with an app's volume is removed by force alone
 *          a task that was told to stop is no failed attempt, and ends a row of them
 *          a tenant's one-offs count for its disk until they are removed; a tenant that is gone makes no secret, network or one-off
 *          a copy into a tenant's container that has never run needs room for its root
 *          an app whose own subnets leave nothing of the pool for its other networks is refused
 *          of the containers that a tenant's replica has, the largest counts, for the disk also when it has ended
 *          a port of mode host that a service has given up keeps no stranger off the node; tenants leave networks by hand to administrators
 *          a tenant's volume stays while a swap or an older container has it, and no revision takes its removal back
 *          it is kept for an update's way back by that service's own placeholders, which count; `down -v` looks at few names
 *          a larger replica or volume of a tenant is more, whatever the same change gives up; no task is placed that is wanted no more
 *          subnets where a node reaches somebody come last, also in a pool that nobody has chosen
 *          no update or swap goes back to an isolation that its tenant may have no more, and no update to a service without limits
 *          a tenant keeps few large answers, and its share of a node holds at each assignment; no start counts as later than it was heard of
 *          a network in which a container has an address is not removed; `scale` makes none
 *          the tasks of a node that is removed end in the order of their ids, and it is no volume's home afterwards
 *   8      operations on a degraded cluster; see the constants
 */
#ifndef ORLOP_PROTO_RULES_H
#define ORLOP_PROTO_RULES_H

enum {
    RULES_FIRST = 1,
    RULES_SERVING_STAYS = 2,
    RULES_TASK_PLACE = 2, /* no rule: all schedulers know this entry, and the next */
    RULES_POOLS_SET = 2,
    RULES_LOGINS_APART = 2,
    RULES_VOLUME_TEMPLATES = 2,
    RULES_LABELS_ANY_CASE = 2,
    RULES_SHARES = 3,
    RULES_OWN_PORTS = 3,
    RULES_KEYS_KNOWN = 4,
    RULES_FIRST_IS_TRIED = 5,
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
    RULES_JOINS_ANY = 7,
    RULES_PERIODIC = 7,
    RULES_RENAME = 7,
    RULES_STOP_SIGNAL = 7,
    RULES_WEBHOOKS = 7,
    RULES_BEARERS = 7,
    RULES_TOKENS_END = 7,
    RULES_ASKERS = 7, /* no rule: all schedulers know FOR_MEMBER */
    RULES_VOLUMES_ON_NODES = 7,
    RULES_SHARES_HOLD = 7,
    RULES_SMALL_LOGS = 7,
    RULES_CHOICE = 7,
    RULES_RESTORE_PARTS = 7,
    RULES_LESS_IS_ALLOWED = 7,
    RULES_KEPT_GOES_ON = 7,
    RULES_ONE_KEY = 7,
    RULES_MANAGERS = 7,
    RULES_TENANT_CPUSET = 7,
    RULES_MANY_TASKS = 7,
    RULES_MOVE_CALLED_OFF = 7,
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
    RULES_ENDPOINT_CHANGES = 7, /* no rule: its agent knows proto/endpoints.h */
    RULES_ROUTES = 7,
    RULES_LOST_VOLUMES = 7,
    RULES_STOP_IS_NO_TRY = 7,
    RULES_ENDED_COUNT = 7,
    RULES_GONE_MAKES_NOTHING = 7,
    RULES_POOL_IS_LEFT = 7,
    RULES_LARGEST_COUNTS = 7,
    RULES_LARGER_IS_MORE = 7,
    RULES_WANTED_IS_PLACED = 7,
    RULES_SITES_COME_LAST = 7,
    RULES_STARTS_ARE_PAST = 7,
    RULES_ISOLATION_HOLDS = 7,
    RULES_NETWORKS_IN_USE = 7,
    RULES_REMOVED_IN_ORDER = 7,
    RULES_LAST_GOOD = 8,   /* replacements use the last revision that passed its gates */
    RULES_INDEPENDENT = 8, /* a stuck replica, job run or volume blocks nothing else */
    RULES_ONLY_COPY = 8,   /* giving up the only copy of data needs --force */
    RULES_DEAD_NODES = 8,  /* stateless replicas are removed without their dead node */
    RULES_CLOCK_HEALS = 8, /* the cluster's time follows a corrected clock */
    RULES_PROBLEMS = 8,    /* problems and events survive a change of leader */
    RULES_NEWEST = 8,
};

#endif
