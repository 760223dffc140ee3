#!/bin/bash
# suspend_after: an idle micro-VM has no QEMU process, and packets, exec, snapshots and stop resume it with its memory intact.
# Then ORLOP_SUSPEND_CYCLES (default 1) cycles with the agent killed at random: no request is refused, and no write is lost.
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
cycles=${ORLOP_SUSPEND_CYCLES:-1} seed=${ORLOP_SEED:-$RANDOM}
RANDOM=$seed
echo "ORLOP_SEED=$seed"

refused() { # MESSAGE KEYS
    echo "services: {vm: {image: busybox, $2}}" >compose.yaml
    out=$(orlop up -d 2>&1) && fail "accepted: $2"
    expect_match "$2" "$1" "$out"
}
refused 'requires .isolation: microvm' 'x-orlop: {suspend_after: 5m}'
refused 'between 1s and 24h' 'isolation: microvm, x-orlop: {suspend_after: 5ms}'
refused 'not possible for a job' 'isolation: microvm, x-orlop: {suspend_after: 5m, schedule: "0 0 * * *"}'

cat >compose.yaml <<'YAML'
services:
  vm:
    image: busybox
    isolation: microvm
    mem_limit: 160m
    ports: ["8080:80"]
    volumes: ["data:/data"]
    tmpfs: [/tmp]
    stop_grace_period: 5m
    healthcheck: {test: [CMD, test, -d, /www], interval: 1s, timeout: 60s, retries: 2, start_period: 10m, start_interval: 1s}
    x-orlop: {suspend_after: 1s, route: {host: vm.test, port: 80, tls: false}}
    command:
      - sh
      - -c
      - |
        trap 'sleep 3; exit 42' TERM
        mkdir -p /www/cgi-bin
        printf '#!/bin/sh\necho $$QUERY_STRING >>/data/log; echo $$QUERY_STRING >>/tmp/log; echo; echo ok' >/www/cgi-bin/write
        printf '#!/bin/sh\nsleep 3; echo; echo ok' >/www/cgi-bin/slow
        chmod +x /www/cgi-bin/*
        httpd -f -h /www &
        wait
volumes: {data: {}}
YAML
expect_code 0 orlop up --wait

vm() { orlop exec -T vm sh -c "$1"; }
get() { curl -fsS --no-keepalive --max-time 240 "http://$1/cgi-bin/$2"; }
no_qemu() { [ -z "$(pids_of qemu)" ]; }
shows() { orlop ps -a | grep -Eq "$1"; }
logged() { orlop logs vm | grep -q "$1"; }
is_suspended() { no_qemu && shows '\(healthy\), suspended'; }
await_suspension() { wait_until 60 is_suspended || fail "not suspended: $(orlop ps -a) $(orlop why)"; }
writes=0
write() {
    writes=$((writes + 1))
    expect "request $writes" ok "$(get 127.0.0.1:8080 "write?$writes")"
}
has_all_writes() { expect "the writes in $1" "$(seq $writes)" "$(vm "cat $1")"; }
is_other_agent() { [ -n "$(holder agent)" ] && [ "$(holder agent)" != "$1" ]; }
kill_agent() {
    local pid
    pid=$(holder agent)
    kill -9 "$pid" && wait_until 60 is_other_agent "$pid"
}
address=$(vm 'hostname -i')

echo "== health checks do not keep it awake; the packet that resumes it is not lost"
await_suspension
expect_match why 't-vm-1: suspended because it was idle' "$(orlop why)"
expect_code 0 busybox ping -c 1 -W 120 "$address"

echo "== a silent client and a computation keep it awake"
expect "a slow response" ok "$(get "$address" slow)"
vm '(timeout 3 sh -c "while :; do :; done"; echo computed) >/proc/1/fd/1 2>&1 &'
wait_until 60 logged computed || fail "suspended while it computed"

echo "== $cycles cycles"
for ((i = 0; i < cycles; i++)); do
    pause=$((RANDOM % 3)).$((RANDOM % 10))
    { nap $pause && kill_agent; } &
    killer=$!
    if ((i % 4 == 1)); then # aims at the time when it is being saved
        nap "1.$((60 + RANDOM % 30))"
        write
    fi
    wait_until 60 no_qemu || fail "not suspended in cycle $i"
    write
    wait $killer || fail "the agent was not restarted"
done

echo "== exec resumes it, with the right time, also under a new agent"
await_suspension
kill_agent || fail "the agent was not restarted"
before=$(date +%s)
wait_until 60 vm true || fail "no exec"
[ "$(vm 'date +%s')" -ge $((before - 1)) ] || fail "its clock is behind"
has_all_writes /tmp/log
expect_empty "health changes and restarts" grep -h 'health=unhealthy\|attempt=2' "$ORLOP_RUN_DIR"/logs/agent.log

echo "== snapshot and rollback with memory"
await_suspension
expect_code 0 orlop snapshot create vm --memory --name asleep
expect "a write to undo" ok "$(get 127.0.0.1:8080 'write?undone')"
expect_code 0 orlop restore --from asleep --no-snapshot --yes
await_suspension
write
has_all_writes /tmp/log
has_all_writes /data/log

if [ "$cycles" -gt 1 ]; then
    echo "== a route waits for a slow resume"
    expect_code 0 orlop route set --node "$(hostname)"
    routed() { curl -fsS -H 'Host: vm.test' http://127.0.0.1/cgi-bin/slow; }
    wait_until 60 routed || fail "no route"
    await_suspension
    jail=$(pids_of orlop-vm)
    kill -STOP "$jail"
    { nap 15 && kill -CONT "$jail"; } &
    expect "the response after 15 s" ok "$(routed)"

    echo "== pause; a snapshot of files; a health check that fails and recovers"
    await_suspension
    expect_code 0 orlop pause vm
    expect_code 0 orlop unpause vm
    expect_code 0 orlop snapshot create vm --name files
    vm 'mv /www /away; until [ -d /www ]; do sleep 1; done' &
    wait_until 60 shows '\(unhealthy\) ' || fail "not unhealthy and awake: $(orlop ps)"
    vm 'mv /away /www'
    wait
    await_suspension

    echo "== a power cut loses nothing that was written to a volume before the suspension"
    write
    await_suspension
    power_cut
    orlop dev --detach --microvm-emulation >/dev/null || fail "no restart"
    wait_until 60 shows 'Ended|Exited' || fail "after the power cut: $(orlop ps -a)"
    expect_code 0 orlop up --wait
    has_all_writes /data/log
fi

echo "== stop resumes it, and a slow shutdown is not suspended"
await_suspension
expect_code 0 orlop stop vm
shows 'Exited \(42\)' || fail "no clean exit: $(orlop ps -a)"
expect_code 0 orlop down -v
