#!/bin/bash
# Two schedulers, of which only the first votes. Either takes over from the other, and a server that returns never starts its stale
# copy of a service with a standby.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
m1() { on 1 orlop "$@" </dev/null; }
m2() { on 2 orlop "$@" </dev/null; }

# Each start of a service appends its node to /data/starts.
cat >compose.yaml <<'YAML'
x-database: &database
  image: busybox
  command: [sh, -c, "hostname >>/data/starts; sync /data/starts; exec sleep 1d"]
  hostname: "{{.Node.Hostname}}"
  stop_signal: SIGKILL
  restart: always
  deploy: {update_config: {monitor: 1ms}}
  x-orlop: {standby: 2s}
services:
  db: {<<: *database, volumes: ["data:/data"]}
  queue: {<<: *database, volumes: ["queue:/data"], profiles: [queue]}
volumes: {data: , queue: }
YAML

new_cluster() {
    local m
    for m in "${machines[@]}"; do machine_kill "$m"; done
    rm -rf "${test_dir:?}"/[12]
    cluster_new 2
    expect_code 0 m1 image import "$images/busybox.tar" busybox
}
# deploy_beside MACHINE [OPTION...]: deploys on the other machine.
deploy_beside() {
    expect_code 0 m1 node cordon "m$1"
    expect_code 0 m1 "${@:2}" up
    expect_code 0 m1 node activate "m$1"
}
status_of() { "m$1" status --format json | jq -r "$2"; }
# await_copies MACHINE [STATE]: every standby has a copy that began after this call. The next copy shows that the learner has its record.
await_copies() {
    for _ in 1 2; do
        eventually '^true$' status_of "$1" ".standbys | length > 0 and all(.state == \"${2:-ready}\" and .copy_unix_ms > $(date +%s%3N))"
    done
}
restart_machine() { machine_kill "$1" && machine_boot "$1" 2>/dev/null; }
# expect_starts MACHINE NODES [OPTION...]: where db's current data has been run.
expect_starts() { eventually "^$2\$" starts "$1" "${@:3}"; }
starts() { "m$1" "${@:2}" exec -T db cat /data/starts | xargs; }
# expect_old_copy_started_once MACHINE NODE: the last line is from the clone.
expect_old_copy_started_once() {
    eventually 'failover' "m$1" snapshot ls -q
    expect_code 0 "m$1" clone shop recovered db --snapshot "$("m$1" snapshot ls -q | grep failover)"
    expect_starts "$1" "$2 m[12]" -p recovered
}
no_leader() { status_of "$1" '.problems[] | select(.code == "cluster.no_leader") | .text + " " + .remedy'; }

case_second_server_takes_over() {
    new_cluster
    deploy_beside 2
    await_copies 2
    eventually 'the cluster has a leader' m2 recover
    eventually 'node m2 is up' m1 recover --lost m2 --failover --yes
    expect_output 5 'no such node: m9' m1 recover --lost m9 --failover --yes
    expect_output 2 'needs --lost' m2 recover --failover

    machine_kill 1
    eventually 'take over on m2 with .orlop recover --lost m1 --failover' no_leader 2
    expect_output 9 '^shop/db +m1 +m2 +unknown' m2 status
    expect_output 5 'm9 is not one of the other schedulers' m2 recover --lost m9 --failover
    expect_output 2 'shop/db starts on m2 from a copy that is about [0-9ms]+ old' m2 recover --lost m1 --failover
    expect "the leader without a confirmation" false "$(status_of 2 .has_leader)"
    expect_output 0 'failover of db from m1 to m2' m2 recover --lost m1 --failover --yes
    expect_starts 2 "m1 m2"
    expect_output 0 'No service needs a failover' m2 recover --lost m1 --failover --yes

    echo "== the old server boots without a path to the survivor"
    machine_cut 1
    machine_boot 1
    eventually 'm1 has restarted and is waiting for m2, which may have taken over' no_leader 1
    machine_heal 1
    expect_old_copy_started_once 2 m1
    await_copies 2 'no quorum' # m1 is a worker, and cannot take over

    echo "== it becomes a scheduler again, as the manual says"
    expect_code 0 m2 -p recovered down -v
    eventually 'a server that has returned as a worker' m2 status
    expect_code 0 m2 node drain m1
    expect_code 0 m2 node rm --force m1
    eventually 'were lost with snapshot' m2 status
    expect_code 0 m2 snapshot rm "$(m2 snapshot ls -q | grep failover)"
    expect_output 0 'as scheduler m1\.$' m1 join "$(address 2)" --again --token "$(m2 token create --role scheduler 2>/dev/null)"
    await_copies 1
    machine_kill 2
    eventually 'take over on m1' no_leader 1
    expect_code 0 m1 recover --lost m2 --failover --yes
    expect_starts 1 "m1 m2 m1"
}

case_recover_then_failover() {
    new_cluster
    deploy_beside 2
    await_copies 2
    machine_kill 1
    eventually 'take over on m2' no_leader 2
    expect_code 0 m2 recover --lost m1
    expect_output 0 'needs --force' m2 failover --dry-run db
    expect_output 0 'may be lost' m2 failover --force --yes db
    expect_starts 2 "m1 m2"

    machine_boot 1
    expect_old_copy_started_once 2 m1
}

# take_over_until PATTERN COMMAND...: kills the takeover once the output of the command matches.
take_over_until() {
    # shellcheck disable=SC2016 # for the inner shell
    on 2 sh -c 'echo $$ >pid; exec orlop recover --lost m1 --failover --yes' >log 2>&1 </dev/null &
    local job=$!
    eventually "$@"
    kill -9 "$(<pid)" 2>/dev/null
    wait $job
    rm pid log
}

case_interrupted_takeover_after_a_reboot() {
    new_cluster
    expect_code 0 m1 tenant create acme --isolation any
    expect_code 0 m1 --tenant acme image import "$images/busybox.tar" busybox
    deploy_beside 2 --profile queue
    deploy_beside 2 --tenant acme
    await_copies 2
    machine_kill 1
    restart_machine 2
    eventually 'take over on m2' no_leader 2
    expect_output 2 'only after the recovery' m2 recover --lost m1 --failover

    take_over_until 'is now the only one' cat log
    take_over_until 'swapping the files|failover of|No service needs' cat log
    expect_code 0 m2 recover --lost m1 --failover --yes
    expect_starts 2 "m1 m2"
    expect_starts 2 "m1 m2" --tenant acme
    eventually '^m2$' m2 --profile queue exec -T queue hostname
}

case_second_server_dies() {
    new_cluster
    deploy_beside 1
    await_copies 1
    machine_kill 2
    expect_output 2 'This node becomes the only scheduler' m1 recover --lost m2 --failover
    expect_output 0 'shop/db starts on m1 from a copy' m1 recover --lost m2 --failover --yes
    expect_starts 1 "m2 m1"

    echo "== the survivor restarts, and does not wait for the lost server"
    restart_machine 1
    expect_starts 1 "m2 m1 m1"
    machine_boot 2
    expect_old_copy_started_once 1 m2
    eventually 'failover.writes_lost' status_of 1 '.problems[].code'
    eventually 'this is a worker node|no longer a scheduler' m2 ps
}

case_first_server_waits_after_a_restart() {
    new_cluster
    deploy_beside 2
    await_copies 1
    machine_kill 2
    restart_machine 1
    eventually 'waiting for m2.* if it is switched off and did not take over' no_leader 1
    machine_boot 2
    expect_starts 1 "m1 m1"

    echo "== or until the second is given up"
    machine_kill 2
    restart_machine 1
    eventually 'waiting for m2' no_leader 1
    expect_code 0 m1 recover --lost m2
    expect_starts 1 "m1 m1 m1"
}

# The leader has committed the demotion, so it returns as the only scheduler, and starts its copy.
case_no_takeover_during_a_demotion() {
    new_cluster
    deploy_beside 2
    await_copies 2
    kill -STOP "$(as 2 holder agent)" # so that m2 does not become a worker node yet
    expect_code 0 m1 node demote m2
    machine_kill 1
    restart_machine 2
    eventually 'this one was demoted and cannot take over' no_leader 2
    expect_output 7 'm2 cannot take over: it was demoted' m2 recover --lost m1 --failover --yes

    machine_boot 1
    expect_starts 1 "m1 m1"
}

# The operator's mistake: the first server is only cut off.
case_partition_ends_with_one_cluster() {
    new_cluster
    deploy_beside 2
    await_copies 2
    machines_part 1 2
    eventually 'take over on m2' no_leader 2
    expect_output 0 'If it is only unreachable, its services will run twice' m2 recover --lost m1 --failover --yes
    expect_code 0 m1 exec -T db sh -c 'echo late >/data/word'

    machine_heal 1
    eventually 'no longer a scheduler|this is a worker node' m1 ps
    expect_old_copy_started_once 2 m1
    expect_output 0 '^late$' m2 -p recovered exec -T db cat /data/word
    expect_starts 2 "m1 m2"
}

case_without_a_standby_the_first_server_does_not_wait() {
    ORLOP_TEST_SNAPSHOT_ENTRIES=1 new_cluster # so that m2's log ends with a Raft snapshot that has the problem
    echo 'services: {crash: {image: busybox, command: ["false"], restart: always}}' >crash.yaml
    for app in lasting brief; do expect_code 0 m1 -p $app -f crash.yaml up -d; done
    for app in lasting brief; do eventually "$app" status_of 1 '.problems[].app'; done
    # The leader replicates problems once a second, and resolves one only after five.
    expect_code 0 m1 -p brief stop
    eventually 'problem.resolved' m1 -p brief events --since 10m --no-follow

    machine_kill 1
    restart_machine 2
    eventually 'take over on m2' no_leader 2
    expect "problems without a leader" "cluster.no_leader scheduler.down" "$(status_of 2 '.problems[].code' | xargs)"

    machine_kill 2
    machine_boot 1
    expect_code 0 m1 secret create alone crash.yaml
}

run_cases "$@"
