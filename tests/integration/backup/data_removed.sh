#!/bin/bash
# A snapshot keeps the anonymous volumes of removed containers, unless the command asks for their deletion.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
expect_code 0 on 1 orlop image import "$images/busybox.tar" busybox

# Each case has its own app, whose name is in $app.
o() { on 1 orlop -p "$app" "$@"; }
service='image: busybox, command: [sleep, 1d], stop_signal: SIGKILL'
up_with() { expect_code 0 o -f - up "${@:2}" <<<"{volumes: {named: {}}, services: {$1}}"; }
# up [KEYS [OPTION...]]: the service db, with an anonymous volume
up() { up_with "db: {$service, volumes: [/data], ${1-}}" "${@:2}"; }
on_m2='deploy: {placement: {constraints: [node.hostname == m2]}}'
on_m1=${on_m2/m2/m1}
put() { expect_code 0 o exec -T "${@:3}" db sh -c "echo $2 >$1"; }
get() { o exec -T "${@:2}" db sh -c "cat $1 2>/dev/null || echo nothing"; }
snapshots() { o snapshot ls -q | { grep "^$app-" || true; }; }
await_snapshot() { eventually "^$app-removed-" snapshots; }
states() { o data ls --format json "$app" | jq -r '.[] | select(.kind != "image").state'; }
restore_snapshot() { expect_code 0 o restore --from "$(snapshots | grep removed | tail -n 1)"; }

case_down_keeps_the_data() {
    app=shop
    both="db: {$service, volumes: [/data, 'named:/named']}, web: {$service, volumes: [/cache]}"
    up_with "$both"
    put /data/word precious
    put /named/word old
    expect_output 0 "kept as snapshot $app-removed-.*images may be pruned" o down
    up_with "$both"
    expect "a new anonymous volume" nothing "$(get /data/word)"
    put /named/word new
    restore_snapshot
    expect "both volumes" "precious new" "$(get /data/word) $(get /named/word)"
}
case_restore_starts_an_app_that_is_down() {
    app=idle
    up
    put /data/word precious
    # The second `down` comes before the first restore has ended.
    for round in 1 2; do
        expect_code 0 o down
        restore_snapshot
        expect "the word in round $round" precious "$(get /data/word)"
    done
}
# As Redis does.
case_first_write_at_shutdown() {
    app=late
    up_with "db: {image: busybox, volumes: [/data], healthcheck: {test: test -e /ready, interval: 100ms},
        command: [sh, -c, 'trap \"echo precious >/data/word; exit\" TERM; touch /ready; sleep 1d & wait']}"
    expect_code 0 o down
    restore_snapshot
    expect "the word" precious "$(get /data/word)"
}
case_no_snapshot_without_data_or_on_request() {
    app=none
    up
    expect_code 0 o down
    for command in "down -v" "down -v db" "rm -sfv"; do
        up
        put /data/word unwanted
        # shellcheck disable=SC2086 # several words
        expect_code 0 o $command
        expect_code 0 o down
    done
    up 'x-orlop: {backup: false}'
    put /data/word unwanted
    expect_code 0 o down
    expect_empty "snapshots" snapshots
}
case_other_removals() {
    for app in service rm orphan; do
        up
        put /data/word "$app"
        case $app in
        service) expect_code 0 o down db ;;
        rm) expect_code 0 o rm -sf ;;
        orphan) up_with "web: {$service}" && expect_match "the warning" 'orphan-db-1 is removed; a snapshot keeps' "$out" ;;
        esac
        up
        expect "$app: a new anonymous volume" nothing "$(get /data/word)"
        await_snapshot
        restore_snapshot
        expect "the word" "$app" "$(get /data/word)"
    done
}
case_scale_down_restores_only_that_replica() {
    app=many
    up 'scale: 2'
    put /data/word second --index 2
    expect_code 0 o scale db=1
    await_snapshot
    put /data/word first
    restore_snapshot
    expect "the words" "first second" "$(get /data/word --index 1) $(get /data/word --index 2)"
}
case_service_becomes_a_job() {
    app=nightly
    up
    put /data/word precious
    up 'x-orlop: {schedule: "0 0 1 1 *"}' --allow data-loss:db
    await_snapshot
    restore_snapshot
    expect "the word" precious "$(get /data/word)"
}
case_scale_down_with_a_port_range() {
    app=ranged
    up 'scale: 2, ports: ["8100-8101:80"]'
    put /data/word precious --index 2
    up 'scale: 1, ports: ["8100-8101:80"]'
    await_snapshot
    restore_snapshot
    expect "the word" precious "$(get /data/word --index 2)"
}
case_scale_down_of_a_sidecar() {
    app=sidecar
    pair() { up_with "web: {$service, scale: $1}, db: {$service, volumes: [/data], network_mode: 'service:web', scale: $1}"; }
    pair 2
    put /data/word precious --index 2
    pair 1
    await_snapshot
    expect_output 1 "has 2 replicas while web has 1" o restore --from "$(snapshots)"
    expect_code 0 o scale web=2
    restore_snapshot
    expect "the word" precious "$(get /data/word --index 2)"
}
case_snapshots_stay_until_they_are_pruned() {
    app=loop
    for round in 1 2 3 4 5 6; do
        up
        put /data/word $round
        expect_code 0 o down
    done
    expect "snapshots" 6 "$(snapshots | wc -l)"
    restore_snapshot
    expect "the newest" 6 "$(get /data/word)"

    expect_code 0 o snapshot create --name by-hand
    expect_output 0 '^loop-removed-' o snapshot prune --force
    expect_empty "snapshots" snapshots
    expect_output 0 '^by-hand$' o snapshot ls -q
    expect_output 0 '^[a-z-]*-removed-' on 1 orlop snapshot ls -q # of the other apps
}
case_image_can_be_removed() {
    app=built
    up "$on_m1"
    expect_code 0 o commit db first
    up_with "db: {${service/busybox/first}, volumes: [/data], $on_m1}"
    put /data/word precious
    expect_output 0 'first +Removed' o down --rmi all
    expect_output 0 '^deleted ' o image prune -f
    expect_output 6 'image first is not on this node' o restore --from "$(snapshots)"
    up
    expect "the word" precious "$(get /data/word)"
}
case_removal_during_a_drain() {
    app=drained
    up "$on_m2"
    put /data/word precious
    eventually '^in use$' states
    expect_code 0 o node drain -d m2
    expect_output 0 "kept as snapshot $app-removed-" o down
    expect_code 0 o node activate m2
    restore_snapshot
    expect "the word" precious "$(get /data/word)"
}
case_data_stays_while_it_cannot_be_saved() {
    store=$test_dir/2/state/snapshots
    for app in stuck given-up recreated; do
        up "$on_m2"
        put /data/word precious
    done
    expect_code 0 on 2 sh -c "mkdir -p $store && mount -t tmpfs -o size=4k full $store"
    app=recreated
    expect_code 0 o rm -sf
    up "$on_m2"
    put /data/word new
    expect_code 0 o -f - up -V --force-recreate <<<"services: {db: {$service, volumes: [/data], $on_m2}}"
    app=stuck
    expect_code 0 o down -d
    app=given-up
    expect_output 1 'cannot save the data of given-up-db-1 .*orlop data rm' o down
    expect "its state" unsaved "$(states)"
    eventually 'data.unsaved' o status
    expect_code 0 o data rm given-up-db-1
    expect_code 0 o down
    expect_empty "snapshots" snapshots
    app=stuck
    expect_code 0 on 2 umount -l "$store"
    expect_code 0 kill -KILL "$(as 1 holder scheduler)"
    for app in stuck recreated; do
        await_snapshot
        expect_code 0 o down -v
        restore_snapshot
        expect "the word of $app" precious "$(get /data/word)"
    done
}
case_node_that_is_down_saves_when_it_returns() {
    for app in running stopped; do
        up "$on_m2"
        put /data/word "$app"
    done
    expect_code 0 o stop
    eventually '^in use$' states
    machine_cut 2
    eventually 'm2 +down' o node ls
    for app in running stopped; do
        expect_output 0 'node m2 is down' o down
        expect "its state" unsaved "$(states)"
    done
    machine_heal 2
    for app in running stopped; do
        await_snapshot
        expect_code 0 o down
        restore_snapshot
        expect "the word" "$app" "$(get /data/word)"
    done
}
case_node_rm_names_them() {
    for app in $(on 1 orlop app ls -q); do expect_code 0 o down -v; done
    for name in $(on 1 orlop snapshot ls -q); do expect_code 0 on 1 orlop snapshot rm "$name"; done
    for app in m1 m2; do
        up "${on_m2/m2/$app}"
        put /data/word precious
        expect_code 0 o down
    done
    machine_kill 2
    eventually 'm2 +down' o node ls
    expect_output 1 'data-loss: this deletes .* snapshot m2-removed-' o node rm m2
    expect_empty "another node's snapshot" grep m1-removed <<<"$out"
    expect_code 0 o node rm m2 --allow data-loss:m2
}
run_cases "$@"
