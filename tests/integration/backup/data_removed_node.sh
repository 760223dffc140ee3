#!/bin/bash
# A node is removed with its data. No service starts empty until a command names that data.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 4 1
cd "$test_dir" || exit 1
o() { on 1 orlop "$@"; }
expect_code 0 o image import "$images/busybox.tar" busybox

# deploy APP MACHINE MOUNT: starts the app on that machine, and writes its name into the mount
deploy() {
    local others
    cat >"$1.yaml" <<YAML
name: $1
services:
  db:
    image: busybox
    command: [sh, -c, "test -e /data/word || echo initialized >/data/word; exec sleep 1d"]
    healthcheck: {test: "test ! -e /data/unhealthy", interval: 100ms}
    stop_signal: SIGKILL
    restart: always
    volumes: ["$3"]
volumes: {data: }
YAML
    mapfile -t others < <(o node ls -q | grep -vx "m$2")
    expect_code 0 o node cordon "${others[@]}"
    expect_code 0 o -f "$1.yaml" up
    expect_code 0 o node activate "${others[@]}"
    expect_code 0 o -p "$1" exec -T db sh -c "echo $1 >/data/word" </dev/null
}
has_word() { eventually "^$2\$" o -p "$1" exec -T db cat /data/word </dev/null; }
remove_machine() {
    machine_kill "$1"
    eventually "^m$1 +down" o node ls
    expect_code 0 o node rm --force "m$1"
}

case_services_wait() {
    deploy restored 2 data:/data
    deploy accepted 2 data:/data
    deploy anonymous 2 /data
    eventually anonymous-db-1 o data ls -q anonymous
    expect_code 0 o -p restored snapshot create --name saved
    expect_code 0 o snapshot copy saved m1
    remove_machine 2

    eventually 'volume restored_data was on node m2, which was removed' o why restored
    expect_output 0 'restore restored db --from saved' eval 'o why restored | cat'
    eventually 'lost anonymous volumes of anonymous-db-1 with node m2' o why anonymous
    expect_output 0 '^accepted_data .* m2 .*lost' o data ls
    eventually 'node m2 was removed with anonymous volumes' o status
    eventually 'critical .* accepted' o status
    expect_output 1 'which was removed' o volume create accepted_data
}

case_a_new_leader_remembers_it() {
    expect_code 0 o backup state --unencrypted state.backup
    expect_code 0 o restore --force state.backup
    eventually 'volume accepted_data was on node m2' o why accepted
    for app in restored accepted anonymous; do expect_empty "containers of $app" o -p $app ps --status running -q; done
}

case_remedies() {
    expect_code 0 o restore restored --from saved --yes
    has_word restored restored
    expect_code 0 o volume rm accepted_data
    has_word accepted initialized
    expect_code 0 o data rm --node m2 anonymous-db-1
    has_word anonymous initialized
    expect_absent "lost data" ' lost ' o data ls
    for app in restored accepted anonymous; do expect_code 0 o -p $app down -v; done
}

# An unhealthy service keeps the move from finishing.
case_move_returns_when_its_target_is_removed() {
    deploy moved 1 data:/data
    expect_code 0 o -p moved exec -T db touch /data/unhealthy </dev/null
    expect_code 0 o -p moved move --detach db m3
    eventually '^moved_data .* m1 .*previous' o data ls
    remove_machine 3
    expect_match "node rm" 'app moved returns to the files from before its move to m3' "$out"
    has_word moved moved
    expect_output 0 '^m1$' o -p moved ps --format '{{.Node}}'
    expect_absent "other copies" ' (lost|previous) ' o data ls
}
# Returns with its state directory, as after `node rm` of a node that was only cut off.
rejoin() {
    local token
    token=$(o token create --role node 2>/dev/null) || fail "token"
    machine_boot "$1"
    expect_code 0 on "$1" orlop join "$(address 1)" --token "$token" --again
}
case_returning_node_reports_its_volumes() {
    deploy found 4 data:/data
    deploy stale 4 data:/data
    remove_machine 4
    expect_code 0 o volume rm stale_data
    has_word stale initialized

    rejoin 4
    has_word found found
    eventually 'node m4 has a diverged copy of volume stale_data' o status
    expect_output 0 '^stale_data .* m4 .*diverged' o data ls
    expect_output 1 'diverged copy|already exists' o -p stale move db m4

    expect_code 0 o volume rm --node m4 stale_data
    expect_absent "copies" ' (lost|diverged) ' o data ls
    has_word stale initialized
}
run_cases "$@"
