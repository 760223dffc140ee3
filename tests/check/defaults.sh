#!/bin/bash
# Sentences of the manual that repeat a default or a limit have the number that is in the code.
set -u
bad=0
# value NAME [SHIFT]: of the enum in one of these files, with commas between thousands.
value() {
    local text
    text=$(sed -n "s/.*[ {]$1 = \([^,}]*\).*/\1/p" proto/model/{defaults,limits,check_bounds,node_path}.h scheduler/state/{state,slots,release/update}.h scheduler/cluster/backup.c \
        runtime/keeper/{keeper,anchor_int}.h cli/compose/cf.h proto/validate/route.h agent/metrics/metric_files.h cli/node/dev/machine.h \
        proto/base/disk.h runtime/linux/build_cache.h cli/node/build/step_history.h scheduler/problems/audit_log.h scheduler/state/apps/secret_store.h scheduler/features/{sources/state/sources,snapshots/state/snaps}.h)
    [ -n "$text" ] || { echo "(there is no $1)"; return; }
    sed -E ':a; s/([0-9])([0-9]{3})(,|$)/\1,\2\3/; ta' <<<$(((text) / ${2:-1}))
}
mib() { echo "$(value "$1" '(1 << 20)') MiB"; }
seconds() { echo "$(value "$1" 1000) s"; }
port() { value "$1" | tr -d ,; }
says() {
    grep -qF -- "$2" "deploy/manual/$1.md" && return
    echo "deploy/manual/$1.md does not say \"$2\", as the code has it"
    bad=1
}
says compose "$(value DEFAULT_LOG_FILES) files of $(mib DEFAULT_LOG_BYTES)"
says compose "up to $(seconds DEFAULT_DRAIN_MS) to end"
says apps "keeps $(value STATE_HISTORY_MAX) older revisions, and the [images](images.md#holders) of the last $(value STATE_HISTORY)."
says reference/disk "leaves the last $(mib DISK_RESERVE_BYTES)"
says reference/disk "the last $(value STEP_HISTORY_BUILDS) builds"
says reference/disk "$(value BUILD_CACHE_DAYS) days old or has $(value BUILD_CACHE_STEPS) steps"
says trouble "each stop takes $(seconds DEFAULT_STOP_GRACE_MS)"
says trouble "truncated when it exceeds $(mib ROLE_LOG_MAX)"
says cluster "| $(port DEFAULT_PORT)/tcp | schedulers"
says cluster "| $(port DEFAULT_IMAGES_PORT)/tcp | all nodes | images"
says cluster "| $(port DEFAULT_OVERLAY_PORT)/udp | all nodes | traffic"
says cluster "| $(port DEFAULT_WIREGUARD_PORT)/udp | all nodes | encrypted"
says reference/keys "default $(value DEFAULT_PIDS_PERCENT)% of the node's"
says reference/keys "default $(seconds DEFAULT_MONITOR_MS). Without this section: $(seconds UPDATE_CANARY_MS) for the first"
says reference/limits "$(value CHECK_SERVICES_MAX) services, $(value LIMIT_REPLICAS) containers, $(mib CHECK_APP_BYTES)"
says reference/limits "$(value CHECK_CONTENT_BYTES 1024) KiB each, $(mib CHECK_CONTENTS_BYTES) per app"
says reference/limits "$(value LIMIT_SERVICE_MOUNTS) mounts, including secrets and configs; $(value LIMIT_NETWORKS) networks"
says reference/limits "$(value LIMIT_PORTS) per app"
says reference/limits "$(value NODE_PATH_NODES_MAX) nodes, $(value STATE_MEMBERS_MAX) schedulers"
says reference/limits "$(value ROUTES_MAX) routes"
says reference/limits "$(value SOURCES_MAX) [Git sources]"
says reference/limits "$(value SECRET_STORE_ITEMS_MAX) external secrets and configs, $(mib SECRET_STORE_BYTES)"
says reference/limits "$(value SNAPS_MAX) snapshots, with $(mib SNAPS_BYTES)"
says reference/limits "$(value AUDIT_RECORDS_MAX) [audit records](audit.md) of the last $(value AUDIT_DAYS) days"
says reference/limits "$(value METRIC_FILES_MAX) [metric series]"
says reference/limits "--nodes\` | $(value MACHINES_MAX) nodes"
says reference/limits "a backup | $(mib BACKUP_MAX)"
says reference/limits "a Compose file | $(mib CF_FILE_BYTES)"
says reference/limits "more than $(mib STREAM_RATE) a second"
says microvms "$(value DEFAULT_MICROVM_MIB) MiB without one"
says reference/placement "0 to $(value LIMIT_PRIORITY)"
says reference/placement "up to $(value LIMIT_AFFINITIES) each"
says reference/quotas "$(value DEFAULT_TENANT_REQUESTS) requests a second"
says reference/quotas "$(value DEFAULT_TENANT_CONNECTIONS) connections"
says reference/tenant-restrictions "above $(value LIMIT_TENANT_PIDS) (the default is $(value DEFAULT_TENANT_PIDS))"
says reference/quotas "limited to $(value DEFAULT_TENANT_DISK_MIB 1024) GiB"
says reference/tenant-restrictions "$(value CHECK_TENANT_VOLUMES) volumes, $(value CHECK_TENANT_TEMPLATES) of them"
says reference/tenant-restrictions "use $(value DEFAULT_ALL_PIDS_PERCENT)% of the node's process limit"
exit $bad
