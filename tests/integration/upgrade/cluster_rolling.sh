#!/bin/bash
# Three schedulers of the previous release (or of the build ORLOP_OLDER) are upgraded one after the other while clients
# write to the API, and send requests to a published port on each node. No such request fails.
# With one and with two of them upgraded, each version leads once, and sends its snapshot to one that was away. No write
# that was acknowledged is lost or done twice, and the containers run on.
# shellcheck source=tests/lib/older.sh
. "$(dirname "$0")/../../lib/older.sh"
build_older
export ORLOP_TEST_SNAPSHOT_ENTRIES=64
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do orlop_build[$m]=$ORLOP_OLDER; done
cluster_new 3
cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: kept
services:
  web:
    image: busybox
    command: [sh, -c, "echo hello >/tmp/index.html && exec httpd -f -h /tmp"]
    stop_signal: SIGKILL
    ports: ["8080:80"]
    deploy: {replicas: 3}
YAML
on 1 orlop up >/dev/null || fail up
pids() { for m in 1 2 3; do as $m node_processes; done | sort; }
before=$(pids)

# send_requests K: to machine K's published port, until the file `end` exists
send_requests() {
    until [ -e end ]; do
        curl -s --noproxy '*' --max-time 60 --rate 10/s -w "%{stderr}%{http_code} m$1 %{errormsg}\n" "http://$(address "$1"):8080/?[1-10]" >/dev/null
    done 2>"responses$1"
}
for m in 1 2 3; do eventually '^hello$' curl -s --noproxy '*' --max-time 5 "http://$(address $m):8080/"; done

writer() { # K: by way of machine K, until the file `end` is there
    local n code
    for ((n = 0; ; n++)); do
        code=0
        on "$1" "$ORLOP_BUILD/tests/integration/writer" "w$1-$n" "$test_dir/end" >>"acked$1" 2>>"say$1" || code=$?
        [ $code = 1 ] && [ ! -e end ] || break
        wait_until 120 knows_a_leader "$1"
    done
    [ $code != 2 ] || echo "refused: $(tail -n 1 "say$1")" >>refused
}
knows_a_leader() { [ -n "$(leader "$1")" ]; }
can_read() { on "$1" orlop secret ls >/dev/null 2>&1; }
touch acked1 acked2 acked3 refused
clients=()
test_cleanup() { kill "${clients[@]}" 2>/dev/null; }
for m in 1 2 3; do
    writer $m &
    clients+=($!)
    send_requests $m &
    clients+=($!)
done
written() { [ "$(cat acked* | wc -l)" -ge "$1" ]; }
goes_on() { wait_until 120 written $(($(cat acked* | wc -l) + 300)) || fail "no writes $1: $(tail -n 2 say*; on 1 orlop node ls)"; }
all_there() { wait_until 120 cluster_is 3 3 || fail "they are not together $1: $(on 1 orlop node ls)"; }
version() { [ "${orlop_build[$1]}" = "$ORLOP_OLDER" ] && echo older || echo newer; }

# Who is away for several snapshots gets one of the leader's.
away() {
    local pid
    pid=$(as "$1" holder scheduler)
    kill -STOP "$pid"
    goes_on "without machine $1"
    kill -KILL "$pid"
    all_there "behind machine $1's absence"
}
# Kills the leader until machine N leads. The third scheduler is paused meanwhile: in C-Raft, a follower that only votes keeps
# its random election timeout, so with a long one N would lose every election.
make_leader() {
    local i now third
    for ((i = 0; i < 40; i++)); do
        now=$(leader)
        [ "$now" != "$1" ] || return 0
        if [ -n "$now" ]; then
            third=$(as $((1 + 2 + 3 - $1 - now)) holder scheduler)
            kill -STOP "$third"
            kill -KILL "$(as "$now" holder scheduler)"
            wait_until 120 can_read "$1" || { kill -CONT "$third"; fail "machines $1 and $now elect no leader"; }
            kill -CONT "$third"
        fi
        goes_on "behind an election"
        all_there "behind an election"
    done
    fail "machine $1 is never elected"
}
# As `systemctl restart`, but without notice: all of Orlop's processes end, the containers live on.
processes() { for role in anchor keeper proxy scheduler agent; do as "$1" holder $role; done; }
has_ended() { [ -z "$(processes "$1")" ]; }
upgrade() {
    local old
    mapfile -t old < <(processes "$1")
    kill -STOP "${old[@]}" # a keeper that sees its anchor die would start another
    kill -KILL "${old[@]}"
    orlop_build[$1]=$ORLOP_BUILD
    wait_until 30 has_ended "$1" || fail "the processes of machine $1 do not end"
    machine_boot "$1"
    all_there "behind machine $1's upgrade"
    goes_on "behind machine $1's upgrade"
}

goes_on "at first"
for m in 1 2; do
    upgrade $m
    for pair in "$m 3" "3 $m"; do
        read -r leads follows <<<"$pair"
        make_leader "$leads"
        away "$follows"
        echo "$m upgraded: the $(version "$leads") one has led, the $(version "$follows") one has caught up"
    done
done
upgrade 3
touch end
wait "${clients[@]}"
clients=()
for m in 1 2 3; do expect_code 0 grep -q '^200 ' responses$m; done
expect_empty "failed requests" sed '/^200 /d' responses1 responses2 responses3

# Each scheduler's own state is looked at, as it leads.
cat acked* | awk '$2 == "+" {print $3}' | sort >made
cat acked* | awk '$2 == "-" {print $3}' | sort >removed
goes_on() { :; }
for m in 1 2 3; do
    make_leader $m
    on $m orlop secret ls | awk 'NR > 1 {print $1}' | sort >there
    # Who was cut off within a removal does not know whether it was done: the secret before his last one.
    awk -F- '{key = $1 "-" $2; if ($3 > last[key]) last[key] = $3} END {for (k in last) print k "-" last[k] - 1}' made | sort >unsure
    expect_empty "acknowledged and lost on machine $m" eval 'comm -23 made removed | comm -23 - there | comm -23 - unsure'
    expect_empty "removed and there on machine $m" comm -12 removed there
done
expect_empty "refused" cat refused
expect "processes of the containers" "$before" "$(pids)"
echo "$(cat acked* | wc -l) writes were acknowledged, and $(cat responses* | wc -l) requests have succeeded"
