#!/bin/bash
# Snapshots of micro-VMs with their memory: a counter that is a variable of a shell goes on after a rollback, and all around it
# works; memories that cannot be loaded; files; ORLOP_MEMORY_KILLS deaths of agent and scheduler in the middle.
[ -n "${ORLOP_MEMORY_KILLS-}" ] || { echo "SKIP: a long form: ORLOP_MEMORY_KILLS=8"; exit 77; }
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
. "$(dirname "$0")/../../lib/node.sh"
[ -x /usr/bin/qemu-system-x86_64 ] || { echo "SKIP: there is no qemu-system-x86_64"; exit 77; }
ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
export ORLOP_MICROVM_KERNEL COMPOSE_PROJECT_NAME=t
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
services:
  peer:
    image: busybox
    init: true
    command: nc -ll -p 7000 -e cat
  vm:
    image: busybox
    isolation: microvm
    mem_limit: 160m
    ports: ["8080:80"]
    volumes: ["data:/data"]
    tmpfs: [/tmp]
    stop_grace_period: 10m
    healthcheck: {test: [CMD, "true"], interval: 5s, timeout: 60s, start_period: 10m, start_interval: 1s}
    post_start: [{command: "sh -c 'echo post_start >>/tmp/hooks'"}]
    x-orlop: {snapshot: {before: "sh -c 'echo before >>/tmp/hooks'", after: "sh -c 'echo after >>/tmp/hooks'"}}
    command:
      - sh
      - -c
      - |
        trap 'while [ -e /tmp/hold ]; do sleep 1; done; exit 42' TERM
        httpd -h /etc
        n=0
        while n=$$((n + 1)); do echo $$n >>/data/counts; echo $$n >>/counts; echo count $$n; sleep 0.5; done
volumes: {data: {}}
YAML
orlop dev --detach --microvm-emulation || fail "dev --microvm-emulation"
import busybox
expect_code 0 orlop up --wait

vm() { orlop exec -T --index "${index:-1}" vm sh -c "$1"; }
boot_id() { vm 'cat /proc/sys/kernel/random/boot_id'; }
monitors() { for pid in $(node_processes); do echo "$pid $(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline")"; done | grep '^[0-9]* qemu'; }
count() { vm 'tail -n 1 /data/counts'; }
passes() { [ "$(count)" -gt "$1" ]; }
is_through() { [ -z "$(ls "$ORLOP_RUN_DIR/stilled")" ] && [ -z "$(ls "$ORLOP_STATE_DIR/memory" 2>/dev/null)" ]; }
serves() { [ "$(curl -fsS --max-time 30 http://127.0.0.1:8080/hostname)" = t-vm-1 ]; }
keep() {
    wait_until 60 is_through || fail "left of the one before: $(ls "$ORLOP_RUN_DIR/stilled" "$ORLOP_STATE_DIR/memory")"
    expect_code 0 orlop snapshot create vm --memory --name "$1"
    echo "$out" | head -n 1
}
is_swept() { [ -z "$(ls "$ORLOP_STATE_DIR/swaps" 2>/dev/null)" ]; }
back_to() {
    expect_code 0 orlop restore --from "$1" --no-snapshot --yes
    expect_match "back to $1" "$2" "$out"
    wait_until 60 is_swept || fail "the rollback to $1 does not end"
}
# Each number once, in order: in the volume and beside the image.
files_fit() { expect "$1: its files" "0 0" "$(vm 'for f in /data/counts /counts; do awk "\$1 != NR" $f | wc -l; done' | xargs)"; }

echo "it goes on where it stood"
first=$(boot_id)
vm '(sleep 9999 | (nc peer 7000; touch /tmp/reset)) >/dev/null 2>&1 &'
is_connected() { vm 'netstat -tn' | grep -q ':7000 .*ESTABLISHED'; }
wait_until 60 is_connected || fail "no connection to the peer"
vm 'touch /tmp/execs; exec sleep 7777' >/dev/null 2>&1 &
wait_until 60 vm 'test -e /tmp/execs' || fail "no exec"
before=$(count)
keep one
after=$(count)
expect_match ls '^one +t +vm .* yes +whole +none$' "$(orlop snapshot ls)"
expect "inspect" true "$(orlop snapshot inspect one | jq '[.. | objects | select(.parts)][0] | .memory and any(.parts[]; .kind == "memory")')"
is_connected || fail "a snapshot has ended a connection"
wait_until 60 passes $((after + 10)) || fail "it does not go on after the snapshot"
vm 'touch /tmp/later /data/later'
back_to one 't-vm-1 resumed from saved memory'
wait
expect "the same kernel" "$first" "$(boot_id)"
at=$(orlop logs --no-log-prefix vm | awk '$2 <= last {print $2} {last = $2}')
[ -n "$at" ] || at=$(orlop logs --no-log-prefix vm | awk '{print $2; exit}')
{ [ "$at" -ge "$before" ] && [ "$at" -le $((after + 1)) ]; } || fail "it was saved between $before and $after, and goes on with $at"
files_fit one
expect_empty "what came later" vm 'find /tmp /data -maxdepth 1 -name later'
from=$(date +%s) clock=$(vm 'date +%s') to=$(date +%s)
[ "$clock" -le "$to" ] && [ "$clock" -ge $((from - 4)) ] || fail "its clock says $clock between $from and $to"
address=$(vm 'hostname -i')
expect "its address" "$address" "$(vm 'ip -4 -o addr show eth0' | awk '{sub("/.*", "", $4); print $4}')"
wait_until 60 serves || fail "its port"
expect "by its name" t-vm-1 "$(orlop exec -T peer wget -qO- http://vm/hostname)"
expect "to its peer" hello "$(vm '(echo hello; sleep 600) | nc peer 7000 2>/dev/null >/tmp/echo & until [ -s /tmp/echo ]; do sleep 1; done; cat /tmp/echo')"
wait_until 60 vm 'test -e /tmp/reset' || fail "a connection of before waits for ever"
expect "execs of before" 0 "$(vm 'ps | grep -c "[s]leep 7777"')"
wait_until 60 is_through || fail "its memory, or a note, is left"
expect "hooks" "post_start before after" "$(vm 'cat /tmp/hooks' | xargs)"
expect_empty "no memory stays with the task" find "$ORLOP_STATE_DIR" -ignore_readdir_race -name facts

echo "and once more, with other random numbers"
vm '(until [ $(date +%s) -ge $(cat /tmp/then) ]; do :; done 2>/dev/null; head -c 16 /dev/urandom | md5sum >/tmp/random) >/dev/null 2>&1 & sleep 1; echo $! >/tmp/waiter; kill -STOP $!'
keep two
random() { vm 'echo 0 >/tmp/then; kill -CONT $(cat /tmp/waiter); until [ -s /tmp/random ]; do sleep 1; done; cat /tmp/random'; }
back_to two 'resumed from saved memory' && one=$(random)
back_to two 'resumed from saved memory'
[ "$one" != "$(random)" ] || fail "the same random numbers twice"
files_fit two
expect_code 0 orlop stop vm
expect_match "its own end" 'Exited \(42\)' "$(orlop ps -a vm)"
expect_code 0 orlop snapshot create vm --memory --name stopped
expect_match "stopped" 'not included: the memory of t-vm-1, which was not running' "$out"
back_to two 'resumed from saved memory'
expect_code 0 orlop pause vm
expect_code 1 orlop snapshot create vm --memory
expect_match paused 't-vm-1: cannot save the memory of a paused container' "$out"
expect_code 0 orlop unpause vm

echo "agent and scheduler die"
is_saving() { [ -n "$(find "$ORLOP_STATE_DIR/memory" -name state 2>/dev/null)" ] || ! kill -0 "$client" 2>/dev/null; }
for ((i = 1; i <= ORLOP_MEMORY_KILLS; i++)); do
    victim=$( ((i % 2)) && echo agent || echo scheduler)
    wait_until 60 is_through || fail "round $i: something is left"
    pid=$(holder "$victim")
    orlop snapshot create vm --memory --name "k$i" >said 2>&1 &
    client=$!
    until is_saving; do nap 0.01; done
    nap "0.$(printf %03d $((i <= 2 ? 0 : RANDOM % 1000)))"
    kill -9 "$pid"
    wait "$client" && code=0 || code=$?
    wait_until 60 boot_id && wait_until 60 passes "$(count)" || fail "round $i, $victim: it does not go on"
    expect "round $i, $victim: the same kernel" "$first" "$(boot_id)"
    if orlop snapshot inspect "k$i" >/dev/null 2>&1; then
        back_to "k$i" 'resumed from saved memory' && echo "$victim: it is whole"
    else
        [ "$code" != 0 ] && echo "$victim: it is not there" || fail "round $i, $victim: it is not there"
    fi
    files_fit "round $i"
done

echo "the agent dies while it is loaded"
old=$(monitors | cut -d " " -f 1) pid=$(holder agent)
orlop restore --from one --no-snapshot --yes >said 2>&1 &
client=$!
is_loading() { monitors | grep -qv "^$old "; }
wait_until 60 is_loading || fail "there is no other machine: $(cat said)"
kill -9 "$pid"
wait "$client" || fail "the rollback: $(cat said)"
tail -n 1 said
expect_match "what is said of it" 'resumed from saved memory' "$(cat said)"
expect "the same kernel" "$first" "$(boot_id)"
wait_until 60 is_through || fail "its memory, or a note, is left"
expect "hooks" "post_start before after" "$(vm 'uniq /tmp/hooks' | xargs)"

echo "what cannot be loaded starts from its files, and says so"
# spoiled COMMAND SENTENCE: it is run in the swap's folder while the machine of before does not end.
spoiled() {
    wait_until 60 is_swept || fail "swaps are left"
    vm 'touch /tmp/hold'
    : >said
    orlop restore --from one --no-snapshot --yes >said 2>&1 &
    client=$!
    wait_until 60 grep -q stopping said || fail "it does not stop: $(cat said)"
    (cd "$ORLOP_STATE_DIR"/swaps/*/memory-vm-1/new && eval "$1") && code=0 || code=$?
    kill -9 "$(monitors | cut -d " " -f 1)"
    expect "$1" 0 "$code"
    wait "$client" || fail "$1: $(cat said)"
    expect_match "$1" "t-vm-1 restarted from its files: $2" "$(cat said)"
    tail -n 1 said
    [ "$(boot_id)" != "$first" ] || fail "$1: the same kernel"
    wait_until 60 serves || fail "$1: it does not serve"
}
spoiled 'truncate -s 20M state' 'its memory cannot be loaded: .'
spoiled 'sed -i "s/^monitor .*/monitor 6.0/" facts' 'its memory was saved with another version of QEMU'
spoiled 'touch ../../volume-t_data/new/disk' 'a disk has changed since the snapshot'
spoiled 'rm state && ln -s facts state' "the saved memory is not from a micro-VM"

echo "one that listens on its address"
vm 'httpd -p $(hostname -i):81'
address=$(vm 'hostname -i')
wait_until 60 is_swept || fail "swaps are left"
keep bound
back_to bound 't-vm-1 (resumed|restarted from its files)'
[ "$address" = "$(vm 'hostname -i')" ] && said='resumed from saved memory' || said="restarted from its files.*the workload listens on its previous address, $address"
expect_match bound "$said" "$out"
echo "$said"

echo "a file has no memory"
expect_code 0 orlop snapshot export one file
expect_match export 'not included: the memory' "$out"
! grep -aq '^monitor [0-9]' file || fail "the file has memory"
expect_code 0 orlop snapshot import file --name imported
expect_match import 'not included: the memory' "$out"
expect_match "imported" '^imported .* no +whole +none$' "$(orlop snapshot ls)"

echo "copies of a booted machine have their memory in a file"
sed -i 's|"data:/data"|/data|; /ports:/d; /^volumes:/d' compose.yaml
expect_code 0 orlop up --scale vm=3 --wait
ids=$(for index in 1 2 3; do boot_id; done)
keep three
back_to three 't-vm-3 resumed from saved memory'
echo "$(monitors | grep -c memory-backend-file) of them have"
expect "all three" 3 "$(grep -c 'resumed from saved memory' <<<"$out")"
expect "their kernels" "$ids" "$(for index in 1 2 3; do boot_id; done)"

echo "a machine whose memory is full"
sed -i 's|160m|512m|; s|tmpfs: .*|tmpfs: ["/tmp:size=500m"]|' compose.yaml
expect_code 0 orlop up --scale vm=1 --wait
vm 'cd /tmp; head -c 4000000 /dev/urandom >0; for i in $(seq 105); do cp 0 $i; done' || fail "fill it"
first=$(boot_id)
keep full
expect "it has survived" "$first" "$(boot_id)"
back_to full 'resumed from saved memory'
vm 'cmp /tmp/0 /tmp/105' || fail "its memory is another"

expect_code 0 orlop down -v
[ -z "$(node_processes)" ] || fail "processes are left: $(node_processes)"
node_stop
