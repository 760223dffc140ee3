#!/bin/bash
# When a node runs out of memory, the careless app is killed and named, not the database. A limit on the parent cgroup of the
# node's containers stands in for a small machine. The guest of tests/vm runs this with cgroup v2 and negative scores.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
[ "$(wc -l </proc/swaps)" = 1 ] || { echo "SKIP: with swap, the node does not run out of memory"; exit 77; }
node_start
cd "$test_dir" || exit 1
expect_code 0 orlop image import "$images/busybox.tar" busybox
cat >compose.yaml <<'YAML'
name: shop
x-idle: &idle {image: busybox, command: [sleep, 1d], stop_grace_period: 0s}
services:
  db: {<<: *idle, deploy: {resources: {reservations: {memory: 64M}, limits: {memory: 100M}}}}
  files: {<<: *idle, volumes: ["files:/data"]}
  web: *idle
  explicit: {<<: *idle, oom_score_adj: 7, volumes: ["files:/data"]}
  modest: {<<: *idle, deploy: {resources: {reservations: {memory: 8M}}}}
  limited: {<<: *idle, deploy: {resources: {limits: {memory: 16M}}}}
volumes: {files: }
YAML
expect_code 0 orlop up
read -r limit_file < <(node_cgroups -path "*/$(node_cgroup)/memory.limit_in_bytes" -o -path "*/$(node_cgroup)/memory.max" | grep "/$(node_cgroup)/memory\.")
echo 200M >"$limit_file" || fail "cannot limit the node's memory"

ordinary=800
if sh -c 'echo -800 >/proc/self/oom_score_adj' 2>/dev/null; then ordinary=0; fi
score_of() { orlop exec -T "$1" cat /proc/1/oom_score_adj </dev/null; }
await_score() { eventually "^$2\$" score_of "$1"; }
# allocate SERVICE MIB: returns once a process holds that much.
allocate() {
    orlop exec -T "$1" sh -c "{ dd if=/dev/zero bs=${2}M count=1 | { head -c 1 >/dev/null; echo; exec sleep 1d >/dev/null; } & } 2>/dev/null | head -n 1" </dev/null
}
problem() { { orlop status --format json || true; } | jq -r ".problems[] | select(.code == \"$1\") | .text + \"; \" + .remedy"; }

case_scores_follow_the_ranks() {
    await_score db $((ordinary - 800))
    await_score modest $((ordinary - 800))
    await_score files $((ordinary - 400))
    await_score web "$ordinary"
    expect "an explicit score" 7 "$(score_of explicit)"
    expect_output 0 "^$ordinary\$" orlop run --rm -T web cat /proc/self/oom_score_adj </dev/null

    expect_code 0 allocate modest 12
    await_score modest "$ordinary"
    expect_code 0 orlop exec -T modest killall dd
    await_score modest $((ordinary - 800))
}

case_an_explicit_zero_wins_and_recreates_nothing() {
    zero() { orlop -p zero -f zero.yaml "$@" </dev/null; }
    write_app() { # KEYS-OF-FILES
        local idle='image: busybox, command: [sleep, 1d], stop_grace_period: 0s, volumes: ["data:/data"]'
        echo "{services: {files: {$idle, $1}, ranked: {$idle}}, volumes: {data: }}" >zero.yaml
    }
    write_app ""
    expect_code 0 zero up
    local container
    container=$(zero ps -q files)

    write_app "oom_score_adj: 0"
    expect_code 0 zero up
    expect "the container" "$container" "$(zero ps -q files)"

    expect_code 0 zero up --force-recreate
    eventually "^$((ordinary - 400))\$" zero exec -T ranked cat /proc/1/oom_score_adj
    expect_output 0 '^0$' zero exec -T files cat /proc/1/oom_score_adj
    expect_code 0 zero down --volumes
}

case_own_limit_is_no_shortage() {
    allocate limited 32
    eventually 'shop-limited-1 ran out of memory.*raise' problem service.oom_killed
    expect_empty "the node's problem" problem node.memory_low
    expect_code 0 orlop rm --stop --force limited
}

case_a_kill_is_reported_after_a_clean_exit() {
    cat >supervised.yaml <<'YAML'
x-supervisor: &supervisor
  image: busybox
  command: [sh, -c, "[ ! -e /ran ] || exec sleep 1d; touch /ran; dd if=/dev/zero of=/dev/null bs=32M count=1; exit 0"]
  mem_limit: 16m
  stop_grace_period: 0s
services:
  restarts: {<<: *supervisor, restart: always}
  job: *supervisor
YAML
    supervised() { orlop -p supervised -f supervised.yaml "$@" </dev/null; }
    expect_code 0 supervised up -d
    eventually 'supervised-restarts-1 ran out of memory' problem service.oom_killed
    eventually 'Exited \(0\), out of memory' supervised ps -a job
    expect "problems of a job that succeeded" 0 "$(problem service.oom_killed | grep -c supervised-job)"
    expect_code 0 supervised down
}

case_shortage_is_reported_before_a_kill() {
    expect_code 0 allocate db 48
    for _ in 1 2 3 4 5 6 7 8 9; do expect_code 0 allocate web 15; done
    eventually 'is short of memory.* were shop/web \(1.. MiB\), shop/db \(.. MiB\)' problem node.memory_low
}

case_the_database_survives() {
    for _ in 1 2 3; do allocate web 15; done
    eventually 'killed a process of shop/web; the largest users were shop/web' problem node.memory_low
    eventually 'shop-web-1, because its node ran out of memory; give memory limits' problem service.oom_killed
    expect_code 0 orlop exec -T db pidof dd
    expect "problems of the database" 0 "$(problem service.oom_killed | grep -c shop-db)"
}

case_a_second_shortage_has_its_own_culprit() {
    expect_code 0 orlop rm --stop --force web
    for _ in 1 2 3 4 5 6 7 8 9; do expect_code 0 allocate modest 15; done
    eventually 'killed a process of shop/modest; the largest users were shop/modest' allocate_more_and_ask
}
allocate_more_and_ask() { allocate modest 3 >/dev/null; problem node.memory_low; }

run_cases "$@"
