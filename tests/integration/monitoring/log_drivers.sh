#!/bin/bash
# logging drivers syslog and journald: what their servers get, while agents are killed.
. "$(dirname "$0")/../../lib/node.sh"
command -v python3 >/dev/null || { echo "SKIP: needs python3"; exit 77; }
receiver=$test_root/tests/integration/monitoring/receiver.py
app=$test_dir/logs
journal=/run/systemd/journal
mkdir "$app"
cd "$app" || exit 1
receivers=()
receive() { python3 "$receiver" "$@" & receivers+=($!); } # KIND:ADDRESS:FILE...
test_cleanup() {
    kill "${receivers[@]}" 2>/dev/null
    wait "${receivers[@]}" 2>/dev/null
    [ -z "${made_journal-}" ] || rm -r "$journal"
}
arrived() { grep -aq -- "$2" "$1"; } # FILE PATTERN

cat >compose.yaml <<YAML
name: logs
x-box: &box {image: busybox, init: true, stop_grace_period: 5s}
services:
  tcp:
    <<: *box
    command: ["sh", "-c", "trap 'echo last words; exit' TERM; i=0; while [ \$\$i -lt 20000 ]; do echo n=\$\$i; i=\$\$((i+1)); done; while :; do sleep 0.1; done"]
    logging: {driver: syslog, options: {syslog-address: "tcp://localhost:601", syslog-format: rfc3164, tag: "{{.Name}}"}}
  udp:
    <<: *box
    command: ["sh", "-c", "echo out; echo err >&2; sleep 1000"]
    logging: {driver: syslog, options: {syslog-address: "udp://127.0.0.1", syslog-format: rfc5424micro, syslog-facility: local3, tag: "a/{{.ImageName}}"}}
  unix:
    <<: *box
    container_name: own-name
    command: ["sh", "-c", "echo a line; sleep 1000"]
    logging: {driver: syslog, options: {syslog-address: "unixgram://$app/socket"}}
  late:
    <<: *box
    command: ["sh", "-c", "echo before there was a server; sleep 1000"]
    logging: {driver: syslog, options: {syslog-address: "tcp://127.0.0.1:602"}}
  refused:
    <<: *box
    command: ["sh", "-c", "echo first; echo second; echo third; sleep 1000"]
    logging: {driver: syslog, options: {syslog-address: "udp://127.0.0.1:603"}}
YAML
receive "tcp:601:$app/tcp" "udp:514:$app/udp" "dgram:$app/socket:$app/unix"
node_start
import busybox
orlop up >/dev/null 2>&1 || fail "up: $(orlop why)"

# While 20,000 lines are on their way agents die.
for i in 1 2 3 4 5; do
    old=$(holder agent)
    kill -9 "$old"
    another() { local now; now=$(holder agent) && [ -n "$now" ] && [ "$now" != "$old" ]; }
    wait_until 20 another || fail "no other agent comes"
    some() { arrived tcp "n=$((i * 1500))\$"; }
    wait_until 60 some || fail "it does not go on: $(tail -n 1 tcp)"
done
wait_until 120 arrived tcp 'n=19999$' || fail "the last of many lines is missing: $(tail -n 1 tcp)"
awk '{sub(/.*n=/, "")} $0 + 0 > next_one + 0 {print "lost: " next_one " to " $0; exit 1} $0 + 0 == next_one + 0 {next_one++}' tcp || fail "lines"
expect_empty "heads" eval 'grep -aEv "^<30>[A-Z][a-z]{2} [ 0-9][0-9] [0-9:]{8} $(hostname) logs-tcp-1\[[0-9]+\]: n=[0-9]+\$" tcp | head -n 2'
whole() { orlop logs --no-log-prefix tcp >all 2>said && [ "$(wc -l <all)" = 20000 ]; }
wait_until 60 whole || fail "logs of it: $(wc -l <all) lines; $(cat said)" # the last agent may not have reached the scheduler yet

for s in out err; do wait_until 20 arrived udp " - $s\$" || fail "udp: $(cat udp)"; done # two streams: in any order
time='[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:]{8}\.[0-9]{6}Z'
expect_match "stdout by UDP" "^<158>1 $time $(hostname) a/busybox [0-9]+ a/busybox - out\$" "$(grep -a ' out' udp)"
expect_match "stderr by UDP" "^<155>1 $time $(hostname) a/busybox [0-9]+ a/busybox - err\$" "$(grep -a ' err' udp)"
wait_until 20 arrived unix 'a line$' || fail "unix: $(cat unix)"
expect_match "unix" '^<30>[A-Z][a-z]{2} [ 0-9][0-9] [0-9:]{8} own-name\[[0-9]+\]: a line$' "$(cat unix)"

# A server that is not there is said, and gets everything when it comes.
said() { orlop why late | grep -q "late-1: cannot send logs to tcp://127.0.0.1:602: Connection refused"; }
wait_until 20 said || fail "why: $(orlop why late)"
refused() { orlop why refused | grep -q "refused-1: cannot send logs to udp://127.0.0.1:603: Connection refused"; }
wait_until 20 refused || fail "why: $(orlop why refused)"
receive "tcp:602:$app/late" "udp:603:$app/refused"
wait_until 30 arrived late 'before there was a server$' || fail "late: $(cat late)"
wait_until 30 arrived refused 'third$' || fail "refused: $(cat refused)"
expect_match "what a refused datagram had" ": first .*: second .*: third\$" "$(tr '\n' ' ' <refused | sed 's/ $//')"
well() { ! orlop why late | grep -q "cannot send logs"; }
wait_until 20 well || fail "why, once it is there: $(orlop why late)"

# The journal: refused where there is none.
cat >journal.yaml <<'YAML'
name: journal
services:
  a: {image: busybox, command: ["sh", "-c", "echo to the journal; sleep 1000"], init: true, logging: {driver: journald, options: {tag: mine}}}
YAML
if [ -S $journal/socket ]; then
    in_journal() { journalctl -q -o cat CONTAINER_NAME=journal-a-1 CONTAINER_TAG=mine | grep -q 'to the journal'; }
else
    in_journal() { arrived journal 'MESSAGE=to the journal' && arrived journal '^CONTAINER_NAME=journal-a-1$' && arrived journal '^CONTAINER_TAG=mine$'; }
    orlop up -f journal.yaml --wait-timeout 5 >/dev/null 2>&1 && fail "a node without a journal takes journald"
    no_journal() { orlop why -f journal.yaml a | grep -q "this node has no journal (/run/systemd/journal/socket)"; }
    wait_until 20 no_journal || fail "why no journal: $(orlop why -f journal.yaml a)"
    mkdir -p $journal && made_journal=1
    receive "dgram:$journal/socket:$app/journal"
    wait_until 20 test -S $journal/socket || fail "no receiver"
fi
orlop up -f journal.yaml >/dev/null 2>&1 || fail "up with a journal: $(orlop why -f journal.yaml a)"
wait_until 20 in_journal || fail "the journal has not got it"
orlop down -f journal.yaml >/dev/null 2>&1 || fail "down of journal"

# What a container says when it is stopped arrives, though its log is deleted at once.
orlop down >/dev/null 2>&1 || fail down
wait_until 20 arrived tcp 'last words$' || fail "the last words are lost: $(tail -n 2 tcp)"
gone() { prints_nothing ls "$ORLOP_STATE_DIR/tasks"; }
wait_until 20 gone || fail "something of the tasks is left: $(ls "$ORLOP_STATE_DIR/tasks")"

# So does what it says when the node is stopped.
cat >stop.yaml <<'YAML'
name: stop
services:
  a:
    image: busybox
    init: true
    command: ["sh", "-c", "trap 'echo the node stops; exit' TERM; echo waits; while :; do sleep 0.1; done"]
    logging: {driver: syslog, options: {syslog-address: "tcp://127.0.0.1:601"}}
YAML
orlop up -f stop.yaml >/dev/null 2>&1 || fail "up: $(orlop why -f stop.yaml a)"
wait_until 20 arrived tcp 'waits$' || fail "nothing of it arrives"
node_stop
wait_until 5 arrived tcp 'the node stops$' || fail "its last line waits for the next start: $(tail -n 2 tcp)"
