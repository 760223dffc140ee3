#!/bin/bash
# Standby copies and manual failover: without loss while the node is up, with loss after a power cut, and for a tenant.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/standby.sh
. "$test_root/tests/lib/standby.sh"
cluster_new 3 1
expect_code 0 o image import "$images/busybox.tar" busybox

case_up_explains_refusals() {
    write_shop 1m "scale: 2"
    expect_output 3 'standby.*replica' o up
    write_shop '{every: 1m, max_loss: 2m}'
    expect_output 3 max_loss o up
    write_shop '{every: 1m, max_loss: 0s}'
    expect_output 3 'max_loss cannot be 0' o up
    write_shop '{every: 1m, max_loss: 10m}'
    expect_output 3 '(three|3) schedulers' o up
}

case_missing_standby_is_a_problem() {
    write_shop 1h
    expect_code 0 o node cordon m3
    expect_output 0 'db: warning: no usable standby' o up
    eventually '^standby.missing$' problems
    expect_output 1 standby o failover db
    expect_code 0 o node activate m3
    eventually '^shop/db +m2 +m3 +ready +[0-9ms]+ +manual' o status
}

case_lag_is_a_metric() {
    token=$(o token create --api 2>hint) && url=$(grep -o 'http://[^/]*' hint) || fail "no API: $(<hint)"
    get() { on 1 curl -sS --noproxy '*' -H "Authorization: Bearer $token" "$url/$1"; }
    expect_output 0 '^orlop_standby_lag_seconds\{.*service="db".*\} [0-9]' get metrics
    expect_match metrics '^orlop_standby_ready\{.*service="db".*\} 1' "$out"
    expect "the plan over HTTP" true "$(get 'api/v1/service-failover-plan?app=shop&service=db' | jq .lossless)"
}

# With an interval of an hour, only the first copy is made.
case_failover_from_a_running_node_loses_nothing() {
    write_shop 1h
    expect_code 0 o up
    await_standby
    put planned
    expect_output 0 "copy of db on m$second is [0-9ms]+ old" o failover --dry-run db
    expect_db "$primary" planned
    expect_output 0 'no writes were lost' o failover db
    expect_db "$second" planned
    expect_output 0 "from m$primary to m$second: no writes were lost" failovers
}

case_drain_loses_nothing() {
    await_standby
    put drained
    expect_output 0 "^m$primary is empty$" o node drain "m$primary"
    expect "db's node" "m$second" "$(db_node)"
    expect_db "$second" drained
    expect_code 0 o node activate "m$primary"
}

case_writes_of_a_dead_node_come_back_as_a_snapshot() {
    await_standby
    put missing
    starts=$(o exec -T db cat /data/starts)
    machine_kill "$primary"
    await_down "$primary"
    expect_output 1 'use --force' o failover --yes db
    expect_output 2 'use --yes' o failover --force db
    expect_output 0 'writes since .*Z may be lost' o failover --force --yes db
    expect_db "$second" drained

    machine_boot "$primary"
    await_salvage
    eventually "only in snapshot $salvage" o status
    mapfile -t remedy < <(o status --format json | jq -r '.problems[] | select(.code == "failover.writes_lost") | .remedy | scan("`([^`]*)`")[]')
    expect_code 0 on 1 sh -c "${remedy[0]}"
    expect "the missing write" "missing missing" "$(o -p recovered exec -T db cat /data/word /wal/word | xargs)"
    expect "starts from the old copy, before the clone's" "$starts" "$(o -p recovered exec -T db sed '$d' /data/starts)"
    expect_code 0 o -p recovered down -v
    await_standby
    expect_db "$primary" drained
    expect_output 0 '^failover.writes_lost$' problems
    expect_code 0 on 1 sh -c "${remedy[1]}"
    eventually '^Problems: +none' o status
}

case_failover_repeats_a_lost_migration() {
    await_standby
    cat >migration.yaml <<'YAML'
x-here: &here {image: busybox, stop_signal: SIGKILL, deploy: {placement: {constraints: [node.hostname == m1]}}}
services:
  migrate: {<<: *here, command: [sh, -c, "echo ran >>/runs/log"], volumes: ["runs:/runs"], depends_on: [db]}
  web: {<<: *here, command: [sleep, 1d], volumes: ["runs:/runs"], depends_on: {migrate: {condition: service_completed_successfully}}}
volumes: {runs: }
YAML
    expect_code 0 o -f compose.yaml -f migration.yaml up
    machine_kill "$primary"
    await_down "$primary"
    expect_code 0 o failover --force --yes db
    eventually '^2 ' o exec -T shop-web-1 wc -l /runs/log
    machine_boot "$primary"
    await_salvage
    wait_until 60 o up --remove-orphans || fail "the failover does not end"
    wait_until 60 o volume rm shop_runs || fail "the migration's volume stays in use"
}

case_standby_without_room_is_a_problem() {
    write_shop 1h $'\n  side: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["data:/data"],
      deploy: {resources: {reservations: {cpus: "0.1"}}}}'
    expect_code 0 o up
    await_standby
    echo "services: {all: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL,
      deploy: {placement: {constraints: [node.hostname == m$second]}, resources: {reservations: {cpus: '$(nproc)'}}}}}" >filler.yaml
    expect_code 0 o -p filler -f filler.yaml up
    eventually '^standby.no_room$' problems
    expect_output 1 'cannot fail over.*CPU' o failover db
    expect_code 0 o -p filler down
}

case_service_that_shares_a_volume_fails_over_too() {
    await_standby
    put shared
    expect_code 0 o stop db
    expect_output 0 'side shares its volumes, and moves too' o failover db
    expect_match "the plan" 'db is stopped, and the failover starts it' "$out"
    expect_db "$second" shared
    eventually "^m$second$" o ps --status running --format '{{.Node}}' side
    expect_output 0 '^shared$' o exec -T side cat /data/word
}

case_down_removes_the_copies() {
    expect_code 0 o down -v
    expect_empty "standbys" standby .
    count_files() { find "$test_dir"/?/state -name word | wc -l; }
    eventually '^0$' count_files
}

case_volume_keeps_its_origin() {
    expect_code 0 o volume create --label purpose=kept shop_data
    write_shop 1s
    sed -i '/node.hostname != m1/d' compose.yaml # the volume is on m1
    expect_code 0 o node cordon m3
    expect_code 0 o up
    put manual
    await_copy
    eventually '^shop/db +m1 +m2 +no quorum' o status # m1 is the only scheduler
    eventually '^standby.no_quorum$' problems
    expect_code 0 o failover db
    expect_code 0 o node activate m3
    await_copy
    machine_kill "$primary"
    await_down "$primary"
    expect_code 0 o failover --force --yes db
    machine_boot "$primary"
    await_copy
    expect_output 0 '"kept"' o volume inspect shop_data
    expect_code 0 o down -v
    expect_output 0 '^manual$' cat "$test_dir/$primary/state/volumes/shop_data/_data/word"
    expect_code 0 o volume rm shop_data
}

count_copies() { find "$test_dir"/?/state/swaps -name word | wc -l; }

case_down_just_after_a_crash_keeps_the_copy() {
    write_shop 1s
    expect_code 0 o up
    put crashed
    await_copy
    machine_kill "$primary"
    expect_code 1 o down
    expect_code 0 o up -d
    eventually 'may be lost' o failover --force --yes db
    expect_db "$second" crashed
    machine_boot "$primary"
    await_copy
    expect_code 0 o down
    eventually '^0$' count_copies
    expect_code 0 o down -v
}

case_external_volume_stays_visible_during_down() {
    expect_code 0 o volume create outside
    expect_code 0 o node cordon m3
    write_shop 1s
    sed -i '/node.hostname != m1/d; s/{data: ,/{data: {name: outside, external: true},/' compose.yaml
    expect_code 0 o up
    await_copy
    expect_code 0 o failover db
    await_copy
    machine_kill "$primary"
    await_down "$primary"
    expect_output 1 "node rm --force m$primary., .orlop up. and .orlop failover" o down -v
    expect_output 0 "^outside .* m$second \(standby\)" o data ls
    expect_absent "data" shop_wal o data ls
    expect_output 1 "volume outside" o node rm "m$primary"
    expect_output 1 "node rm --force m$primary" o failover --force --yes db
    machine_boot "$primary"
    eventually "^m$primary .* up " o node ls
    expect_code 0 o down -v
    expect_code 0 o volume rm outside
    expect_code 0 o node activate m3
}

case_plan_warns_of_an_anonymous_volume() {
    write_shop 1s
    expect_code 0 o up
    expect_code 0 o commit --change 'VOLUME /cache' db with-volume
    sed -i 's/image: busybox/image: with-volume/' compose.yaml
    expect_code 0 o up
    await_copy
    expect_code 0 o exec -T db touch /cache/file
    eventually 'anonymous volume' standby .reason
    machine_kill "$primary"
    await_down "$primary"
    eventually '^Warning: .*anonymous volume, which is not copied' o failover --dry-run db
    machine_boot "$primary"
    eventually "^m$primary .* up " o node ls
    expect_code 0 o down -v
}

case_state_restore_names_the_copies_that_it_deletes() {
    write_shop 1s
    expect_code 0 o up
    await_copy
    expect_code 0 o backup state --unencrypted state.backup
    put newest
    await_copy
    machine_kill "$primary"
    await_down "$primary"
    machine_boot 4
    for m in 1 4; do
        expect_output 1 "standby copy of shop/db on node m$second; --force" on $m orlop restore --cluster --from state.backup --yes
    done
    machine_kill 4
    expect_output 0 '^newest$' cat "$test_dir/$second"/state/swaps/*/volume-shop_data/new/word
    machine_boot "$primary"
    eventually "^m$primary .* up " o node ls
    expect_code 0 o down -v
}

case_tenant() {
    export ORLOP_CONFIG_DIR=$test_dir/config
    for tenant in acme other; do
        expect_code 0 o tenant create $tenant --isolation any
        expect_code 0 o context create $tenant --host "$(address 1)" --token "$(o token create --tenant $tenant 2>/dev/null)"
    done
    admin() { on 1 orlop --context default "$@"; }
    o() { on 1 orlop --context acme "$@" </dev/null; }
    write_shop 1s
    expect_code 0 o up
    await_standby
    expect_absent "another tenant's status" shop on 1 orlop --context other status
    expect_code 7 o failover db
    eventually '^shop/db of tenant acme ' admin status
    put drained
    expect_code 0 admin node drain "m$primary"
    expect_db "$second" drained
    expect_code 0 admin node activate "m$primary"

    put copied
    await_copy
    machine_kill "$primary"
    eventually "^m$primary .* down " admin node ls
    expect_code 0 admin --tenant acme failover --force --yes db
    expect_db "$second" copied
    put writable
    machine_boot "$primary"
    await_salvage
    eventually "orlop --tenant acme snapshot rm $salvage" admin status
    expect_absent "another tenant's status" shop on 1 orlop --context other status
    await_copy
    expect_code 0 o down -v
}

# The last case, because it removes a node.
case_last_copy_stays_visible() {
    write_shop 1s
    expect_code 0 o up
    put precious
    await_copy
    expect_output 0 "^shop_data .* m$second \(standby\)" o data ls shop
    machine_kill "$primary"
    await_down "$primary"
    advice="orlop failover -p shop db. to use the standby copy on node m$second"
    eventually "Remedy: .*$advice" o status
    expect_output 0 "$advice" o -p shop why
    expect_output 1 "volume shop_data: on m$second \(standby\)" o node rm "m$primary"
    expect_output 1 "orlop up. and .$advice" o down
    expect_output 1 "m$second has a standby copy of db" o failover --dry-run db
    expect_code 0 o node rm --force "m$primary"
    expect_empty "volumes among the only copies" grep -E '^  volume [a-z_]+$' <<<"$out"
    eventually "^shop_data +volume +shop +m$second +standby " o data ls
    expect_output 1 "only a standby has volume shop_data: .*$advice" o volume create shop_data
    expect_output 1 "a standby copy of volume shop_data remains on node m$second" o down -v
    expect_code 0 o up -d
    eventually 'may be lost' o failover --force --yes db
    expect_db "$second" precious
}

run_cases "$@"
