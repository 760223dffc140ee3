#!/bin/bash
# `orlop dev --nodes 3`: three nodes on one machine, used from its own shell; a published port answers on its loopback;
# a node loses its power and gets it back; nothing of it stays, whatever was killed before.
. "$(dirname "$0")/../../lib/node.sh"
for i in 1 2 3; do LEFTOVERS_CGROUPS+=" $(ORLOP_RUN_DIR=$ORLOP_RUN_DIR/nodes/node$i node_cgroup)"; done
links=$(ip -o link)
# All that runs for it, but what a lazy pid 1 has not reaped.
ours() { ps -eo pid=,args= | awk -v run="$ORLOP_RUN_DIR" 'index($0, run) && !/awk/ {print $1}'; }
files() { find "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR" -path '*/images/*' -prune -o -print | sort; }
gone() {
    expect_empty "processes $1" ours
    expect "links $1" "$links" "$(ip -o link)"
    expect "files $1" "$files" "$(files)"
}

cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: a
services:
  web:
    image: nginx
    restart: always
    ports: ["127.0.0.1:8080:80"]
YAML
node_start
import nginx
node_stop
files=$(files)
orlop dev --nodes 3 --docker-api --detach >/dev/null || fail "dev --nodes 3" # it has the images that were here
expect "links beside it" "$links" "$(ip -o link)"
expect_code 1 orlop dev --detach
expect_match "a second one" "a development cluster already exists" "$out"
orlop up --wait >out 2>&1 || fail "up: $(cat out)"
expect "the image's own command" '"nginx -g daemon off;"' "$(orlop ps --no-trunc --format '{{.Command}}')"
answers() { curl -fsS --max-time 5 http://127.0.0.1:8080/ | grep -q nginx; }
wait_until 10 answers || fail "127.0.0.1:8080 does not answer"

# The command that comes with a token can be copied.
export ORLOP_CONFIG_DIR=$test_dir/config
{ orlop tenant create acme --isolation any && orlop token create --tenant acme; } >/dev/null 2>how || fail "token create: $(cat how)"
copied() { PATH=$ORLOP_BUILD/cli:$PATH bash -c "$(grep 'orlop context create' how)" >out 2>&1; }
wait_until 30 copied || fail "context create: $(cat out)"
expect_match "how it is used" "orlop context use acme" "$(cat out)"
expect "contexts" "default acme" "$(orlop context ls -q | xargs)"
expect "the one that is meant" "default" "$(orlop context ls --format '{{if .Current}}{{.Name}}{{end}}' | xargs)"
expect "by the context" acme "$(orlop --context acme tenant ls -q)"
orlop context rm acme >/dev/null || fail "context rm"
expect_code 5 orlop context rm acme
rm -r "$ORLOP_CONFIG_DIR"

orlop dev --kill node1 >/dev/null || fail "--kill node1"
expect_code 1 orlop dev --kill node1
expect_match "killed twice" "is already powered off" "$out"
expect_code 5 orlop dev --kill node4
orlop node ls >/dev/null || fail "no other node answers"
for i in 2 3; do orlop dev --kill node$i >/dev/null || fail "--kill node$i"; done
expect_code 4 orlop ps
expect_match "all killed" "orlop dev --revive node1" "$out"
for i in 1 2 3; do orlop dev --revive node$i >/dev/null || fail "--revive node$i"; done
wait_until 30 answers || fail "the app is not back: $(orlop ps)"
docker_api() { [ "$(curl -fsS --max-time 5 --unix-socket "$ORLOP_RUN_DIR/nodes/node1/docker.sock" http://docker/_ping)" = OK ]; }
wait_until 30 docker_api || fail "a node that was revived is without Docker's API"

# Its processes were killed, but for the machine's own first one.
parts=$(for part in anchor keeper proxy scheduler agent; do holder nodes/node2/$part; done)
# shellcheck disable=SC2086
kill -STOP $parts && kill -KILL $parts || fail "kill the processes of node2"
dead() { [ -z "$(holder nodes/node2/anchor)" ]; }
wait_until 10 dead || fail "the anchor of node2 lives"
expect_code 0 orlop dev --revive node2
expect_code 1 orlop dev --revive node2
expect_match "revived twice" "node2 is already running" "$out"
wait_until 30 answers || fail "the app is not back: $(orlop ps)"

# Who drains a machine without power, or is interrupted, is told how it stands.
node=$(orlop ps | grep -o 'node[123]')
cat >global.yaml <<'YAML'
name: g
services:
  each: {image: nginx, restart: always, deploy: {mode: global}}
YAML
orlop -f global.yaml up >out 2>&1 || fail "up of a global service: $(cat out)"
orlop dev --kill "$node" >/dev/null || fail "--kill $node"
is_down() { orlop node ls | grep -q "^$node .* down"; }
wait_until 30 is_down || fail "it is not down: $(orlop node ls)"
# Nobody knows how it is there.
expect_match "a container without a node" "Unknown: $node has been down for [0-9]+ s" "$(orlop -f global.yaml ps)"
expect "its health" unknown "$(orlop -f global.yaml ps --status unknown --format '{{.Health}}')"
expect "those that run" 2 "$(orlop -f global.yaml ps -q --status running | wc -l)"
expect "those that are counted" 2 "$(orlop -f global.yaml ps -q | wc -l)"
lost=$(orlop -f global.yaml ps --status unknown --format '{{.Name}}')
expect_code 6 orlop restart "$lost"
expect_match "a restart out of reach" "$lost is blocked: node $node is down.*orlop node rm $node" "$out"
expect_code 4 orlop cp "$lost:/etc/hostname" hostname
expect_match "files out of reach" "$node has been down for [0-9]+ s" "$out"
expect_code 1 orlop node drain "$node"
expect_match "a drain without power" "$node is down: the drain resumes" "$out"
"$ORLOP_BUILD/cli/orlop" node drain "$node" >out 2>&1 &
drain=$!
# SIGINT: it waits. The shell that becomes it catches that, too.
catches() { awk '/^Name/ && $2 != "orlop" {exit 1} /^SigCgt/ {exit !match($2, /[2367abef]$/)}' "/proc/$drain/status"; }
wait_until 30 catches || fail "a drain does not wait: $(cat out)"
kill -INT $drain
wait $drain
expect_match "a drain that is interrupted" "no longer waiting; $node keeps draining" "$(cat out)"

orlop dev --stop >/dev/null || fail "--stop"
gone "after the stop"

# Stopped by somebody else while it starts.
orlop dev --nodes 3 --detach >out 2>&1 &
start=$!
begins() { [ -n "$(holder nodes/node1/anchor)" ]; }
wait_until 30 begins || fail "the start does not begin: $(cat out)"
orlop dev --stop >/dev/null || fail "--stop in the middle of a start"
wait $start && fail "a start that was stopped says that it is done"
expect_match "a start that was stopped" "was stopped during startup" "$(cat out)"
gone "after a stop in the middle of a start"

# The network process enters other namespaces to create sockets. Delaying socket() keeps it there while a node connects.
orlop dev --nodes 2 --detach >/dev/null || fail "dev --nodes 2"
orlop dev --kill node2 >/dev/null || fail "--kill node2"
lan=$(holder lan) out="it stayed in its own"
strace -qq -o /dev/null -p "$lan" -e trace=socket -e inject=socket:delay_enter=1000s &
tracer=$!
is_elsewhere() { ! nsenter -t "$lan" -n ip link show lan >/dev/null 2>&1; }
wait_until 30 is_elsewhere && out=$(orlop dev --revive node2 2>&1) && is_elsewhere
code=$?
kill -9 $tracer
wait $tracer 2>/dev/null
[ $code = 0 ] || fail "--revive while the network process is in another namespace: $out"
orlop dev --stop >/dev/null || fail "--stop"
gone "after a revival beside a delayed network process"

for part in lan nodes/node2/machine nodes/node1/keeper; do
    orlop dev --nodes 2 --detach >/dev/null || fail "dev --nodes 2"
    kill -9 "$(holder "$part")"
    orlop dev --stop >/dev/null || fail "--stop after kill -9 of $part"
    gone "after kill -9 of $part"
done
