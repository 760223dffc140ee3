#!/bin/bash
# The audit log names the caller of each change, also through a follower, and contains no secrets. It survives a restore,
# the loss of the leader, and a power cut of all nodes.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_TEST_SNAPSHOT_ENTRIES=16 ORLOP_HTTP=7380
export ORLOP_CONFIG_DIR=$test_dir/config
unset SUDO_USER
cluster_new 3
old=$(leader)
at=$((old % 3 + 1))
ask() { on "$at" orlop "$@"; }
records() { ask "$@" audit --format json | jq -r '.[] | [.user, .role, .tenant, .action, .result, .target] | join("|")'; }
has() { records | grep -Ex "$1"; }
once() { expect "$1 in $(records)" 1 "$(has "$1" | wc -l)"; }
cd "$test_dir" || exit 1
echo hunter2 >value
echo 'services: {web: {image: busybox, command: [sleep, inf], environment: {A: hunter2}, stop_grace_period: 0s}}' >compose.yaml

expect_code 0 ask image import "$images/busybox.tar" busybox
expect_code 0 ask image prune -f
expect_code 0 on "$at" env SUDO_USER=alice orlop tenant create acme --isolation any --tasks 3
expect_code 0 orlop context create ann --host "$(address $at)" --token "$(ask token create --tenant acme 2>/dev/null)"
expect_code 0 orlop context create viewer --host "$(address $at)" --token "$(ask token create --role viewer 2>/dev/null)"
expect_code 0 orlop --context ann secret create key value
expect_code 0 orlop --context ann -p shop up
expect_code 0 orlop --context ann -p shop exec -T -e B=hunter2 web echo hunter2 </dev/null
orlop --context ann -p shop scale web=4 2>/dev/null && fail "beyond the quota"
expect_code 0 on "$old" orlop --tenant acme -p shop scale web=0
token=$(ask token create --api --role admin 2>/dev/null)
wait_until 60 on "$at" curl -sf --noproxy '*' -H "Authorization: Bearer $token" --json '{"node": "m1", "set": [{"key": "zone", "value": "hunter2"}]}' \
    "http://127.0.0.1:$ORLOP_HTTP/api/v1/node-label" || fail "the HTTP API"

ann=$(ask tenant inspect acme | jq -r ".people[0]")
once "local alice@m$at.admin.acme.tenant-set.applied.name=acme .*tasks=3 .*create=true"
once "$ann.tenant.acme.content-create.applied.name=key"
once "$ann.tenant.acme.app-apply.applied.app=shop"
once "$ann.tenant.acme.exec.started.app=shop .*web.*"
once "local root@m$old.admin.acme.app-scale.applied.app=shop service=web replicas=0"
once ".*app-scale.*"
once ".*acme.token-create.applied.role=tenant kind=join id=[0-9a-f]+"
once "local root@m$at.admin..image-prune.started.cluster"
once ".*image-prune.*" # not the agent's garbage collection after the import
expect_empty "empty targets" has '.*[|]'
once "root.admin..node-label.applied.node=m1 key=zone"
expect "the users in the app's history" "local root@m$old,$ann" "$(ask --tenant acme app history shop --format '{{.User}}' | paste -sd ,)"
expect_empty "secrets" has '.*hunter2.*'
expect "one tenant's" acme "$(records --tenant acme | cut -d '|' -f 3 | uniq)"
expect_match "the table" "^[-0-9]+T[:0-9]+Z +$ann +acme +app-apply +applied +app=shop" "$(ask audit --since 24h)"
expect "--since" "[]" "$(ask audit --since 2100-01-01 --format json)"
for context in ann viewer; do orlop --context $context audit 2>/dev/null && fail "$context read the audit log"; done

echo "== it survives"
expect_code 0 ask backup state --unencrypted state.backup
expect_code 0 ask secret create later value
expect_code 0 ask restore --force state.backup
once ".*content-create.applied.name=later"
once ".*restore.started.force=true"
everything() { ask audit --format json && ask --tenant acme app history shop; }
all=$(everything)
expect_match "the history after a restore" "Z +$ann " "$all"
is_unchanged() { [ "$(everything)" = "$all" ]; }
machine_kill "$old"
wait_until 60 is_unchanged || fail "with a new leader: $(records)"
for m in 1 2 3; do [ "$m" = "$old" ] || machine_kill "$m"; done
for m in 1 2 3; do machine_boot "$m"; done
wait_until 60 is_unchanged || fail "after a power cut: $(records)"
