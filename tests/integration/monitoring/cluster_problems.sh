#!/bin/bash
# One list of problems for `status`, `why`, the HTTP API, metrics and webhooks. Problems and events survive their leader.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_HTTP=7380
receiver=
test_cleanup() { [ -z "$receiver" ] || { kill "$receiver" && wait "$receiver"; }; }
ask() { on "$at" orlop "$@"; }
get() { on "$at" curl -sf -H "Authorization: Bearer $1" "http://127.0.0.1:$ORLOP_HTTP/$2"; }
problems() { ask status --format json | jq -r '.problems[] | "\(.code) \(.node)\(.service) \(.since_unix_ms)"'; }
has() { problems | grep "^$1 "; }
await() { wait_until 60 has "$1" || fail "no problem '$1': $(ask status 2>&1)"; }
events() { ask events --no-follow --json | jq -c "select($1)"; }
has_event() { [ -n "$(events "$1")" ]; }

ORLOP_TEST_SNAPSHOT_ENTRIES=16 cluster_new 3
old=$(leader)
at=$((old % 3 + 1))
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
on "$at" orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
expect_code 0 ask volume create kept
cat >compose.yaml <<YAML
x-common: &common
  image: busybox
  restart: unless-stopped
  deploy: {placement: {constraints: [node.hostname == m$at]}}
services:
  crash: {<<: *common, command: [sh, -c, exit 3]}
  hog: {<<: *common, command: [dd, if=/dev/zero, of=/dev/null, bs=64M], mem_limit: 16m, memswap_limit: 16m}
YAML

echo "== a crash under a restart policy"
expect_code 0 ask up -d
wait_until 60 has_event '.kind == "task.restarted" and .service == "crash"' || fail "no restart"
has_event '.kind == "task.failed" and .exit_code == 3' || fail "no task.failed with the exit code"
await "service.crash_loop crash"
await "service.oom_killed hog"

echo "== every reader has the same list"
eventually "^    critical  service.unavailable  shop/crash " ask status
expect_code 9 ask status
expect_match "status" "^    critical  service.unavailable  shop/crash " "$(grep -A 4 '^warning  service.crash_loop  shop/crash ' <<<"$out")"
expect_match "why" "service.crash_loop.*orlop -p shop logs crash" "$(ask why crash)"
viewer=$(ask token create --api --role viewer 2>/dev/null)
wait_until 60 get "$viewer" api/v1/whoami || fail "no HTTP API"
for path in api/v1/cluster-status api/v1/overview metrics; do
    expect_match "$path" '"service.crash_loop"' "$(get "$viewer" $path)"
done

echo "== a tenant sees only its own problems"
expect_code 0 ask tenant create acme --isolation any
expect_code 0 ask --tenant acme status
echo 'services: {big: {image: busybox, deploy: {placement: {constraints: [node.hostname == none]}}}}' >acme.yaml
expect_code 0 ask --tenant acme -f acme.yaml up -d
await "service.unschedulable big"
acme=$(ask token create --api --role viewer --tenant acme 2>/dev/null)
wait_until 60 get "$acme" api/v1/whoami || fail "the tenant's token"
for path in api/v1/cluster-status api/v1/overview api/v1/events metrics; do
    expect "$path" '"service.unschedulable"' "$(get "$acme" $path | grep -Eo '"service.(unschedulable|crash_loop|oom_killed)"' | sort -u)"
done
expect_code 0 ask --tenant acme -f acme.yaml stop big
expect_output 0 "orlop --tenant acme start big" ask --tenant acme -f acme.yaml why big

echo "services: {pinned: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname == m$old]}}}}" >pinned.yaml
expect_code 0 ask --tenant acme image import "$images/busybox.tar" busybox
expect_code 0 ask --tenant acme -p pinned -f pinned.yaml up

echo "== a change of leader"
"$test_root/tests/integration/monitoring/webhooks.py" "$(address 254)" 8000 "$PWD" >receiver &
receiver=$!
wait_until 30 grep -q listens receiver || fail "no receiver"
ask webhook add pager "http://$(address 254):8000/pager" --kind 'problem.*' >pager.secret || fail "webhook add"
before=$(has "service.crash_loop crash")
# The leader replicates once a second, and resolves a problem only after five.
expect_code 0 ask stop hog
wait_until 60 grep -q "signed problem.resolved shop " pager.got || fail "no webhook for a resolved problem"
machine_kill "$old"
await "node.down m$old"
wait_until 60 grep -q "signed problem.opened - m$old " pager.got || fail "no webhook for the node"
expect "the start time" "$before" "$(has "service.crash_loop crash")"
expect "events of the problem" 1 "$(events '.code == "service.crash_loop" and .service == "crash"' | wc -l)"
has_event '.kind == "volume.created"' || fail "an event was lost with the leader"
expect "what a tenant sees of nodes" "0 0" "$(get "$acme" api/v1/cluster-status | jq -r '"\(.nodes) \([.problems[] | select(.tenant != "acme")] | length)"')"
eventually "^node.down///m$old\$" eval "ask status --format json | jq -r '.problems[] | select(.service == \"pinned\") | .cause'"
for path in api/v1/cluster-status api/v1/overview api/v1/events; do
    eventually '"service.unavailable"' get "$acme" $path
    expect_absent "a tenant's causes in $path" 'node\.down' get "$acme" $path
done

echo "== no leader"
machine_kill $((at % 3 + 1))
await "cluster.no_leader "
await "scheduler.down m$old"
expect_code 9 ask status
expect_match "the last known problems" "service.crash_loop  shop/crash" "$out"

echo "== all schedulers restart from snapshots"
machine_kill "$at"
for m in 1 2 3; do machine_on $m; done
each machine_boot || fail "boot"
wait_until 60 cluster_is 3 3 || fail "the cluster does not come back"
expect "early events" 2 "$(events '.kind == "volume.created" or .kind == "app.applied"' | wc -l)"
expect_code 0 ask down
expect_code 0 ask --tenant acme -p pinned down
expect_code 0 ask --tenant acme -f acme.yaml down
wait_until 60 ask status || fail "problems remain: $(ask status)"
