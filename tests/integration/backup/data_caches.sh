#!/bin/bash
# A node with anonymous volumes loses power. Caches start elsewhere, other replicas after `data rm`.
# When the node returns, a snapshot has all old data that was not disposable.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
o() { on 1 orlop -p shop "$@"; }
# up VERSION: deploys the app, with that version of the replicated service.
up() {
    local common='image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, restart: always, volumes: [/data]'
    cat >"$test_dir/compose.yaml" <<END
services:
  disposable: {$common, x-orlop: {disposable: true}}
  excluded: {$common, x-orlop: {backup: false}}
  pinned: {$common}
  replicated: {$common, environment: [VERSION=$1], deploy: {replicas: 2, update_config: {monitor: 100ms}}}
END
    o -f "$test_dir/compose.yaml" up
}
containers=(shop-disposable-1 shop-excluded-1 shop-pinned-1 shop-replicated-1 shop-replicated-2)
word_of() { o exec -T "$1" sh -c 'cat /data/word 2>/dev/null || echo nothing'; }
running_on() { o ps --status running --format '{{.Node}} {{.Name}}' | sed -n "s/^$1 shop-//p" | sort | xargs; }
listed() { o data ls --format json | jq -r ".[] | select(.kind == \"anonymous\" and .state == \"$1\") | .name[5:]" | sort | xargs; }
pinned() { o status --format json | jq -r '.pinned[]? | "\(.app)/\(.service) \(.node)"'; }
words_on_m2() { find "$test_dir/2/state/tasks" -name word -exec cat {} + | sort | xargs; }

expect_code 0 o image import "$images/busybox.tar" busybox
expect_code 0 o node cordon m1
expect_code 0 up 1
expect_code 0 o node activate m1
for container in "${containers[@]}"; do
    expect_code 0 o exec -T "$container" sh -c "echo $container >/data/word && sync /data/word"
done
eventually '^excluded-1 pinned-1 replicated-1 replicated-2$' listed 'in use'

case_pinned_service_is_shown_beforehand() {
    expect "the pinned services" "shop/pinned m2" "$(pinned)"
    eventually 'shop/pinned on m2' o status
    expect_output 0 'pinned: pinned to node m2 .*disposable' o why pinned
}

case_caches_start_elsewhere() {
    machine_kill 2
    eventually '^disposable-1 excluded-1 replicated-1 replicated-2$' running_on m1
    expect "the new cache" nothing "$(word_of shop-excluded-1)"
    expect "the data that waits for a snapshot" "excluded-1 replicated-1 replicated-2" "$(listed unsaved)"
    eventually 'shop-excluded-1 continues without its anonymous volumes on node m2' o why excluded
}

case_pinned_replica_does_not_block_an_update() {
    expect_output 6 'orlop data rm' up 2
    for container in shop-replicated-1 shop-replicated-2; do
        # shellcheck disable=SC2016 # the container expands it
        eventually '^2$' o exec -T $container sh -c 'echo $VERSION'
    done
}

case_printed_remedy_starts_the_pinned_replica() {
    local remedy
    remedy=$(o status --format json | jq -r '.problems[] | select(.service == "pinned") | .remedy' | grep -o 'orlop data rm [0-9.]*')
    # shellcheck disable=SC2086 # the command and its arguments
    expect_code 0 on 1 $remedy
    expect_code 0 up 2
    expect "the new container" nothing "$(word_of shop-pinned-1)"
}

case_returning_node_keeps_its_data_as_snapshots() {
    local snapshot
    machine_boot 2
    eventually '^$' listed unsaved
    eventually '^$' words_on_m2
    wait_until 120 o status || fail "problems remain: $(o status)"

    # The node reports its containers one by one, so they may be in several snapshots.
    for snapshot in $(o snapshot ls -q); do
        expect_code 0 o restore --from "$snapshot" --yes
        o restore shop --accept >/dev/null 2>&1 # it may be over already
    done
    for container in "${containers[@]:1}"; do eventually "^$container$" word_of "$container"; done
    expect "the disposable data" nothing "$(word_of shop-disposable-1)"
}

run_cases "$@"
