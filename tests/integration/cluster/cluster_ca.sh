#!/bin/bash
# Another CA while a process runs on a node and is talked to; what is on the scheduler's disk, and without its key.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do machine_on "$m"; done
on 1 orlop dev --detach >/dev/null || fail "start machine 1"
on 1 orlop init >"$test_dir/out" || fail init
mapfile -t join < <(grep -o 'orlop join.*' "$test_dir/out")
# Pasted behind something like sudo, which shows its arguments.
pasted() { on "$1" bash -c "sudo() { echo \"\$*\" >>'$test_dir/arguments' && \"\$@\"; }; sudo $2" >/dev/null; }
pasted 2 "${join[0]}" && pasted 3 "${join[1]}" || fail join
expect "what others can read" "orlop join $(address 1) --token -" "$(sort -u "$test_dir/arguments")"
ups() { [ "$(on 1 orlop node ls | grep -c ' up ')" = 3 ]; }
wait_until 60 ups || fail "not all are up: $(on 1 orlop node ls)"

mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
cat >compose.yaml <<'YAML'
name: talk
services:
  web:
    image: busybox
    stop_grace_period: 1s
    command: [sleep, "100000"]
    deploy: {placement: {constraints: [node.hostname == m2]}}
    secrets: [word]
secrets: {word: {file: word}}
YAML
echo the-canary-sings >word
on 2 true && on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"

# A process that answers, from before to after: its connection is never cut.
mkfifo ask answer
on 1 orlop exec -T web cat <ask >answer &
talk=$!
exec 8>ask 9<answer
say() { echo "$1" >&8 && read -r -t 60 -u 9 back && [ "$back" = "$1" ]; }
say before || fail "exec does not answer"
export HOME=$test_dir
token=$(on 1 orlop token create --role viewer 2>/dev/null) || fail "token create"
on 2 orlop context create ada --host "$(address 1)" --token "$token" >/dev/null || fail "context create"
ada=$(on 1 orlop ca ls | sed -n 's/^\([^ ]*\) *viewer .*/\1/p')
expect "ca ls -q" "$(on 1 orlop ca ls | awk 'NR > 1 {print $1}')" "$(on 1 orlop ca ls -q)"
old=$(on 1 orlop ca ls | awk 'NR == 2 {print $NF}')
log_key() { sha256sum <"$test_dir/$1/state/cluster/key"; }
sealed=$(log_key 1)
on 1 orlop ca rotate >/dev/null || fail rotate
missing() { on 1 orlop ca rotate | grep -q "Still using the old CA: $ada\.$"; }
wait_until 60 missing || fail "who is waited for: $(on 1 orlop ca rotate)"
on 2 orlop --context ada node ls >/dev/null || fail "a context of before"
changed() { [ "$(on 1 orlop ca ls --format json | grep -c in_use)" = 1 ] && ! on 1 orlop ca ls | grep -q "$old"; }
wait_until 60 changed || fail "the old CA stays: $(on 1 orlop ca ls)"
rekeyed() { [ "$(log_key 1)" != "$sealed" ] && [ "$(log_key 1)" = "$(log_key 3)" ]; }
wait_until 60 rekeyed || fail "the log keeps its key"
say after || fail "the new CA has cut a connection"
exec 8>&- 9<&-
wait $talk || fail "exec: exit code $?"

# Nothing that is secret can be read on the scheduler's disk, but with its key.
! grep -rlE 'the-canary-sings|PRIVATE KEY' "$test_dir/1/state/raft" "$test_dir/3/state/raft" || fail "secrets lie open"

# All of them begin again with their new certificates.
for m in 1 2 3; do on $m orlop dev --stop --keep >/dev/null || fail "stop machine $m"; done
each machine_boot || fail "start again"
wait_until 60 ups || fail "not all are back: $(on 1 orlop node ls)"

on 1 orlop up >out 2>&1 || fail "up again: $(cat out)"
on 1 orlop down >/dev/null 2>&1 || fail down
on 3 orlop dev --stop >/dev/null || fail "stop machine 3"
mv "$test_dir/3/state/cluster/key" "$test_dir/key"
on 3 orlop dev --detach >out 2>&1 &
start=$!
told() { grep -q 'state/cluster/key is missing' "$test_dir/3/run/logs/scheduler.log"; }
wait_until 60 told || fail "no word about the lost key: $(as 3 node_logs)"
kill -TERM $start # as ^C: what was started is stopped
! wait $start || fail "it starts without its key"
mv "$test_dir/key" "$test_dir/3/state/cluster/key"
machine_boot 3
wait_until 60 ups || fail "not back with its key: $(on 1 orlop node ls)"

# Who joins now is given the log's keys of before, too: it reads all that lies there.
machine_on 4
machine_join 4 scheduler
all() { [ "$(on 4 orlop node ls 2>/dev/null | grep -c ' up ')" = 4 ] && on 4 orlop app ls >/dev/null 2>&1; }
wait_until 60 all || fail "the fourth is not in: $(on 1 orlop node ls; as 4 node_logs)"
expect "the log's key on the fourth" "$(log_key 1)" "$(log_key 4)"
