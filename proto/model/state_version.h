// SPDX-License-Identifier: Apache-2.0
/* State versions: feature gates for applying the Raft log.
 * Every scheduler must derive the same state from the same entries, including an older release in a mixed cluster
 * and a newer one replaying an old log. Behaviour therefore changes only at an EntryRules entry, which is written
 * once all schedulers support the new version.
 * Most gates of versions 2 to 7 are in scheduler/state/compat.h, and those of old release rules in scheduler/legacy. */
#ifndef ORLOP_PROTO_MODEL_STATE_VERSION_H
#define ORLOP_PROTO_MODEL_STATE_VERSION_H

enum {
    RULES_FIRST = 1,
    RULES_VOLUME_TEMPLATES = 2,
    RULES_SHARES = 3,
    RULES_JOINS_ANY = 7,
    RULES_ROUTES = 7,
    RULES_TENANT_CPUSET = 7,

    /* Release 0.4.0. What apply does under this version must never change. */
    RULES_SINGLE_REPLICA = 8,  /* a definition that allows one replica limits any count */
    RULES_INDEPENDENT = 8,     /* a stuck replica, job run or volume blocks nothing else */
    RULES_ONLY_COPY = 8,       /* giving up the only copy of data needs --force */
    RULES_DEAD_NODES = 8,      /* stateless replicas are removed without their dead node */
    RULES_CLOCK_HEALS = 8,     /* the cluster's time follows a corrected clock */
    RULES_PROBLEMS = 8,        /* problems and events survive a change of leader */
    RULES_LEADER_ADMITS = 8,   /* Entry.admitted_idx replaces the policy checks in apply */
    RULES_EGRESS = 8,          /* egress policies and untrusted tenants */
    RULES_MACVLAN = 8,         /* Network.macvlan */
    RULES_IPV6 = 8,            /* Network.ipv6 and ServiceNetwork.ipv6_address */
    RULES_PRE_START = 8,       /* `up` does not repeat completed pre_start steps */
    RULES_PARTIAL_RESTORE = 8, /* bind mounts and single paths in swaps; test restores */
    RULES_USERNS = 8,          /* Tenant.userns, and placement by Inventory.user_namespaces */
    RULES_AUDIT = 8,           /* Entry.audit */
    RULES_CANARY = 8,          /* Service.canary and its entries */
    RULES_CHAT_WEBHOOKS = 8,   /* StoredWebhook.format */
    RULES_PAGE_TABLES = 8,     /* large micro-VMs reserve memory for their page tables */
    RULES_HISTORY = 8,         /* authors of revisions, and where logs are retained */
    RULES_SUSPEND = 8,         /* suspend_after: its status and disk quota */
    RULES_ROUTE_OPTIONS = 8,   /* Route.options, wildcard hosts, upstream proxies */
    RULES_BACKUPS = 8,         /* EntryBackup */
    RULES_NETWORK_RETURNS = 8, /* a rollback returns to the network of the old replicas */
    RULES_ACME = 8,    /* DNS challenges, account binding, renewal times, challenge tokens */
    RULES_DEVICES = 8, /* GPUs and generic_resources are scheduled */

    /* Release 0.5.0. What apply does under this version must never change. */
    RULES_BLOCKED_LINKS = 9,    /* placement and rollouts know which nodes are unreachable */
    RULES_ROUTE_REGEX = 9,      /* CORS and regular expressions in Route.options */
    RULES_TASK_DATA = 9,        /* anonymous volumes and suspended micro-VMs pin their replica */
    RULES_DATA_RECORDS = 9,     /* data outlives its app in the inventory and in backups */
    RULES_RESTORE_MISSING = 9,  /* missing host paths are restored; no undo of a cluster restore */
    RULES_BACKUP_KEYRINGS = 9,  /* catalogs from before a change of the passphrase stay readable */
    RULES_LABEL_COUNT = 9,      /* the limit of node labels counts those left after a request */
    RULES_KEEP_REPLACED = 9,    /* Swap.keep_as; stored messages name `orlop restore` */
    RULES_RESTORE_CORDONED = 9, /* a restored replica starts on the cordoned node with its data */
    RULES_TENANT_NETWORKS = 9,  /* a tenant may have 128 networks instead of 64 */
    RULES_STOPPED_QUOTA = 9,    /* stopped containers release their CPU and memory quota */
    RULES_JOIN_TOKENS = 9,      /* join tokens and API tokens have separate limits */
    RULES_VERIFY_NO_QUOTA = 9,  /* Swap.verification */
    RULES_STATUS_FLAGS = 9,     /* TaskStatus.unmonitored and setup_blocked */
    RULES_TENANT_TAGS = 9,      /* TenantTag */
    RULES_SWAP_USER = 9,        /* Swap.user */
    RULES_SWAP_ROOT = 9,        /* nodes read SwapFill.root */
    RULES_PROVEN = 9,           /* SnapshotService.proven */
    RULES_OLD_MOUNTS = 9,       /* the data inventory also reads the mounts of outdated replicas */
    RULES_IDLE_STANDALONE = 9,  /* `network rm` and `update` with a container that is not running */
    RULES_STANDBY = 9,          /* x-orlop.standby and failover */
    RULES_KILL_PENDING = 9,     /* `kill` also stops a replica that has no node yet */
    RULES_TENANT_LOCK = 9,      /* Tenant.locked */
    RULES_TENANT_DEFAULTS = 9,  /* Tenant.default_cpu_millis and default_memory_bytes */
    RULES_TENANT_TOKENS = 9,    /* each tenant has its own limit of API tokens */
    RULES_SANDBOXES = 9,        /* SandboxChange, Network.isolated and Service.kernel */
    RULES_USAGE = 9,            /* UsageChange */
    RULES_TENANT_IMAGES = 9,    /* the names of tenants' images are never evicted */
    RULES_USERS = 9,            /* owners of credentials, and deploy tokens */
    RULES_SOURCES = 9,          /* Git sources, and the commits of revisions */
    RULES_SILENCES = 9,         /* Silence */
    RULES_IMAGES_IN_USE = 9,    /* nodes read ImageRef.in_use */
    RULES_FIRST_REPORT =
        9, /* tasks created after a restore are not lost before their node knows them */

    /* Not released yet. */
    RULES_STORED_RELEASE = 10, /* an app stores its accepted release, and at most one candidate */
    RULES_LOCAL_IMAGES = 10,   /* LocalImage */
    RULES_NEVER_PULL = 10,     /* Service.never_pull, which is not part of a service's hash */
    RULES_CHECKOUTS = 10,      /* an app stores which checkout has deployed it */
    RULES_CLONE_RECORDS = 10,  /* RemovedClone, and DataEntry.subpath */
    RULES_SURVIVOR_RESTARTS = 10, /* a container that outlived its replacement keeps its files */
    RULES_COMMIT_MIGRATES =
        10,                    /* a commit repeats the migrations of the services that it changes */
    RULES_VOLUME_IDS = 10,     /* EntryVolume.report */
    RULES_LONG_HISTORY = 10,   /* an app keeps up to STATE_HISTORY_MAX older revisions */
    RULES_EXPIRED_TAGS = 10,   /* a tag that garbage collection has removed leaves no record */
    RULES_CACHES = 10,         /* anonymous volumes that are caches do not pin their replica */
    RULES_SHARED_BACKUPS = 10, /* backups include volumes that several apps use */
    RULES_DIFFERENCES = 10,    /* nodes read CaptureRequest.as_patches, and verify staged copies */
    RULES_LARGER_LIMITS = 10,  /* more snapshots, routes, sources, secrets, tokens and networks */
    RULES_COMMIT_STATUS = 10,  /* SourceSettings.status_provider and its token */
    RULES_OWN_ROUTES = 10,     /* Routing.api_host and webhook_host */
    RULES_ROUTE_REMOVALS = 10, /* StoredRouting.node_removed_unix_ms */
    RULES_IMAGE_WAIT = 10,     /* SourceSettings.image_wait_seconds */
    RULES_PROMOTION = 10,      /* SourcePromoteRequest and SourceSettings.promote_only */
    RULES_UNPRIVILEGED_BUILDS = 10,   /* BuildPermission; nodes read BuildNode.unprivileged */
    RULES_CHECKOUT_MOUNTS = 10,       /* Mount.of_checkout and TaskStatus.displaced_files */
    RULES_SOURCE_REPORTS = 10,        /* SourceRun.errors, and the fields after it */
    RULES_SANDBOX_FIRST_TIMEOUT = 10, /* Sandbox.first_timeout_ms */
    RULES_SANDBOX_RECIPES = 10, /* the other fields of sandbox.proto that are from this version */
    RULES_VARIABLES = 10,       /* VariableChangeRequest */
    RULES_SOPS_SETTINGS = 10,   /* SourceSettings.sops_values and SourceKeyChangeRequest */
    RULES_ZERO_OOM_SCORE = 10,  /* Service.oom_score_adj_is_zero, not part of a service's hash */
    RULES_DEVELOPERS = 10,      /* the role "developer", and sign-in */
    RULES_PREVIEWS = 10,        /* preview.proto */
    RULES_SYSLOG = 10,          /* SyslogServer */
    RULES_LOG_SEARCH = 10,      /* nodes read LogsRequest.grep; SnapshotLostLogs */
    RULES_INCIDENTS = 10,       /* Problem.cause; the journal has the progress of webhooks */
    RULES_SECOND_COPIES = 10,   /* no replica gets one of a volume, and an unused one can diverge */

    RULES_NEWEST = 10,
};

#endif
