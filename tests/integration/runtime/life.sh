#!/bin/bash
# What people stop, kill, pause and remove stays so, and keeps its files, whoever of ours is killed in between and
# whatever the node goes through.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/l
mkdir "$app"
cd "$app" || exit 1
node_start
import busybox
cat >compose.yaml <<'YAML'
name: l
x-box: &box {image: busybox, command: ["sleep", "inf"], init: true, restart: always}
services:
  box: {<<: *box}
  twin: {<<: *box, scale: 2}
  job: {image: busybox, command: ["sh", "-c", "echo run >>/log/runs; usleep 300000; test ! -e /log/broken"], volumes: ["log:/log"]}
  reader: {<<: *box, volumes: ["log:/log"], depends_on: {job: {condition: service_completed_successfully}}}
  # A connection that is never closed: whoever waited for its end would wait for an hour.
  server:
    <<: *box
    command: ["nc", "-ll", "-p", "5000", "-e", "cat"]
    x-orlop: {drain: 1h}
  client:
    <<: *box
    command: ["sh", "-c", "mkfifo /p; while :; do nc server 5000 <>/p; usleep 100000; done"]
volumes: {log: {}}
YAML
rows() { orlop ps -a --format json | tr -d '\n' | sed 's/}, *{/}\n{/g'; }
is() { rows | grep "\"name\": *\"$1\"" | grep -Eq "$2"; }
shows() { wait_until 60 is "$1" "$2" || fail "$1 does not come to $2: $(rows | grep "\"$1\"")"; }
runs='"state": *"running"'
back() { local now; now=$(holder "$1") && [ -n "$now" ] && [ "$now" != "$2" ]; }
answers() { orlop ps >/dev/null 2>&1; }
# dies ROLE...: each is killed, and another one has its place.
dies() {
    local role victim
    for role in "$@"; do
        victim=$(holder "$role")
        kill -9 "$victim"
        wait_until 30 back "$role" "$victim" || fail "$role did not come back"
    done
    wait_until 30 answers || fail "no answer after the death of $*"
}
marked() { orlop exec -T "$1" cat /root/mark; }
orlop up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
orlop exec -T box sh -c 'echo mine >/root/mark' || fail "exec"

# Its files and its id, through everything that is no new container.
id=$(orlop ps -q box)
expect_match "an id" '^[0-9a-f]{64}$' "$id"
orlop restart box >/dev/null 2>&1 || fail "restart"
expect "the id after a restart" "$id" "$(orlop ps -q box)"
expect "the file after a restart" mine "$(marked box)"
orlop stop box >/dev/null 2>&1 || fail "stop"
dies agent keeper scheduler
shows l-box-1 '"exit_code": *143'
orlop up twin >"$test_dir/out" 2>&1 || fail "up of another service: $(cat "$test_dir/out")"
is l-box-1 "$runs" && fail "a stopped container runs after an up of another service"
orlop start box >/dev/null 2>&1 || fail "start"
expect "the file after a start" mine "$(marked box)"
expect "the id after a start" "$id" "$(orlop ps -q box)"
for name in "$id" "${id:0:12}" "$(orlop ps --format '{{.Task}}' box)"; do
    expect "what $name has" mine "$(marked "$name")"
done
orlop kill "${id:0:12}" >/dev/null 2>&1 || fail "kill"
shows l-box-1 '"exit_code": *137'

# A power cut: what was stopped stays so, the rest is back.
power_cut
node_start
shows l-twin-1 "$runs"
is l-box-1 "$runs" && fail "a killed container runs after a reboot"
orlop up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
expect "the file after a kill, a power cut and an up" mine "$(marked box)"
grep -q 'unchanged; 2 containers started again' "$test_dir/out" || fail "up does not tell what it started: $(cat "$test_dir/out")"
orlop up --force-recreate box >/dev/null 2>&1 || fail "up --force-recreate"
marked box 2>/dev/null && fail "a new container has the files of the old one"
marked "$id" 2>/dev/null && fail "a new container has the id of the old one"

# The job ran with each up that included it.
expect "runs of the job" 2 "$(orlop exec -T reader cat /log/runs | wc -l)"
# And `up` waits for its end, though who waited for the first one runs already.
orlop exec -T reader touch /log/broken
orlop up >"$test_dir/out" 2>&1
expect "the exit code of an up whose job fails" 6 $?
grep -q 'service job of l failed: .*code 1' "$test_dir/out" || fail "up with a job that fails: $(cat "$test_dir/out")"
orlop exec -T reader rm /log/broken
orlop up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
is l-job-1 '"exit_code": *0' || fail "up did not wait for the job: $(rows | grep l-job-1)"

# Paused, also for the next agent and keeper; a stop lets it go first.
frozen() { node_cgroups \( -name freezer.state -o -name cgroup.events \) -exec grep -lE '^(FROZEN|frozen 1)$' {} + | grep -c .; }
is_frozen() { [ "$(frozen)" = "$1" ]; }
orlop pause twin >/dev/null 2>&1 || fail "pause"
wait_until 30 is_frozen 2 || fail "frozen: $(frozen)"
dies agent keeper
wait_until 30 is_frozen 2 || fail "frozen after the death of agent and keeper: $(frozen)"
paused() { ! orlop exec -T twin true 2>"$test_dir/out" && grep -q 'is paused' "$test_dir/out"; } # once the agent is connected
wait_until 30 paused || fail "exec into a paused container: $(cat "$test_dir/out")"
orlop unpause l-twin-1 >/dev/null 2>&1 || fail "unpause"
wait_until 30 is_frozen 1 || fail "frozen after one went on: $(frozen)"
orlop stop twin >/dev/null 2>&1 || fail "stop"
shows l-twin-2 '"exit_code": *143'

# Removed ones are gone with all they had, and are not missed.
orlop rm -f twin >/dev/null 2>&1 || fail "rm"
is l-twin-1 . && fail "a removed container is listed"

# An open connection keeps neither a restart nor the end waiting.
connected() { orlop exec -T server netstat -tn | grep -q ':5000 .*ESTABLISHED'; }
wait_until 60 connected || fail "no connection"
orlop restart server >/dev/null 2>&1 || fail "restart server"
wait_until 60 connected || fail "no connection after the restart"
orlop down >/dev/null 2>&1 || fail "down"
# What an update has replaced, and does not end, is killed by its id; the one that has its name now goes on.
cat >deaf.yaml <<'YAML'
name: deaf
services:
  box:
    image: busybox
    command: [sh, -c, "trap : TERM; while :; do sleep 0.1; done"]
    environment: [V]
    stop_grace_period: 1h
    x-orlop: {drain: 0s}
    deploy: {update_config: {monitor: 0s}}
YAML
V=1 orlop -f deaf.yaml up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
old=$(orlop -f deaf.yaml ps -q)
V=2 orlop -f deaf.yaml up >"$test_dir/out" 2>&1 &
update=$!
leaves() { orlop -f deaf.yaml ps -a | grep -q ", replaced"; }
wait_until 30 leaves || fail "the old one does not leave: $(orlop -f deaf.yaml ps -a)"
orlop kill "$old" >/dev/null 2>&1 || fail "kill of what was replaced"
wait $update || fail "the update: $(cat "$test_dir/out")"
new=$(orlop -f deaf.yaml ps -q --status running)
[ -n "$new" ] && [ "$new" != "$old" ] || fail "the new one was killed: $(orlop -f deaf.yaml ps -a)"
orlop -f deaf.yaml down -t 0 >/dev/null 2>&1 || fail "down"
node_stop
echo PASSED
