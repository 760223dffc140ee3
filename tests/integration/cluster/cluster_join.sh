#!/bin/bash
# Machines join with tokens: what is refused is refused at once with its cause, what is cut short is gone on with, and
# nobody may do more than the role says.
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
for m in 1 2 3; do machine_on "$m"; done
on 1 orlop dev --detach >/dev/null || fail "start machine 1"
says() { # says TEXT EXIT-CODE COMMAND...: it fails with that, and says why
    local out code
    out=$("${@:3}" 2>&1)
    code=$?
    [ $code = "$2" ] && [[ $out == *"$1"* ]] || fail "${*:3}: exit code $code, wanted $2 and '$1': $out"
}
ups() { [ "$(on 1 orlop node ls | grep -c ' up ')" = "$1" ]; }
members() { on 1 orlop ca ls | awk 'NR > 1 {print $1 ":" $2}' | xargs; }

says "run 'orlop init' first" 5 on 1 orlop token create
join=$(on 1 orlop init | grep -m1 'orlop join') || fail "init"
expect "sessions before init returns" 2 "$(grep -m2 -c ev=session.welcome "$test_dir/1/run/logs/agent.log")"
token=${join##* }
# The request arrives although its first two packets are lost.
on 1 nft 'table ip lossy { chain in { type filter hook input priority 0; iifname eth0 tcp flags == syn numgen inc mod 1000 < 2 drop; }; }' || fail nft
says "mistyped" 7 on 2 orlop join "$(address 1)" --token "${token%?????}00000"
on 1 nft delete table ip lossy
says "another cluster" 1 on 2 orlop join "$(address 1)" --token "orlop-00000${token#orlop-?????}"
says "invalid or incomplete token" 2 on 2 orlop join "$(address 1)" --token "${token%?}"
says "connection refused; was" 1 on 2 orlop join "$(address 3)" --token "$token"
says "no response" 1 on 2 orlop join "$(address 77)" --token "$token"
says "It is valid for 30 seconds." 0 on 1 orlop token create --ttl 30
late=$(on 1 orlop token create --ttl 1ms 2>/dev/null)
says "has expired" 7 on 2 orlop join "$(address 1)" --token "$late"

# Cut short at any point, and then done: one name, one use.
once=$(on 1 orlop token create --role node 2>/dev/null)
for ms in 20 40 60 80 100 150 200 300; do
    on 2 timeout -s KILL "0.$(printf %03d $ms)" orlop join "$(address 1)" --token "$once" >/dev/null 2>&1
done
if ! [ -e "$test_dir/2/state/cluster/node.pem" ]; then
    on 2 orlop join "$(address 1)" --token "$once" >/dev/null || fail "join after it was cut short"
fi
on 2 orlop dev --detach >/dev/null || fail "start machine 2"
wait_until 60 ups 2 || fail "the node does not come: $(on 1 orlop node ls)"
expect "who has joined" "m1:scheduler m2:node" "$(members)"
says "was used up" 7 on 3 orlop join "$(address 1)" --token "$once"
says "is already node m2 of a cluster" 1 on 2 orlop join "$(address 1)" --token "$token"
says "this is a worker node" 4 on 2 orlop ps

# A machine with apps of its own stays what it is.
on 3 orlop dev --detach >/dev/null || fail "start machine 3"
mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
printf '%s\n' 'name: own' 'services: {web: {image: busybox, stop_grace_period: 1s, command: [sleep, "100000"]}}' >compose.yaml
on 3 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 3 orlop up -d >/dev/null 2>&1 || fail "up"
says "runs apps of its own: own" 1 on 3 orlop join "$(address 1)" --token "$token"
on 3 orlop down >/dev/null 2>&1 || fail "down"
on 3 hostname m2 # taken
on 3 orlop join "$(address 1)" --token "$token" >out 2>err || fail "join of a machine that was alone: $(cat err)"
expect_match "why it has another name" "the name m2 is taken" "$(cat err)"
expect "its name" "This machine joined the cluster as node m2-2." "$(cat out)"
out=$(<err)
if ip link add wg-there type wireguard 2>/dev/null; then
    ip link del wg-there
    [[ $out != *WireGuard* ]] || fail "a warning although the kernel has WireGuard: $out"
else
    expect_match "the warning" "between m2-2 and another node is not encrypted" "$out"
fi
wait_until 60 ups 3 || fail "the second node does not come: $(on 1 orlop node ls)"

# Managers are the machines of schedulers, and no key is left that somebody could add to.
printf '%s\n' 'name: roles' 'x-each: &each {image: busybox, stop_signal: SIGKILL, command: [sleep, inf]}' 'services:' \
    '  a: {<<: *each, deploy: {mode: global, placement: {constraints: [node.role == manager]}}}' \
    '  b: {<<: *each, deploy: {placement: {constraints: [node.role == worker, node.id != m2]}}}' >roles.yaml
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 1 orlop -f roles.yaml up --wait >out 2>&1 || fail "up by roles: $(cat out)"
expect "by roles" "a:m1 b:m2-2" "$(on 1 orlop ps -p roles --format '{{.Service}}:{{.Node}}' | xargs)"
says "is still m1 of its cluster" 1 on 1 orlop join "$(address 1)" --token "$token" --again # not: `orlop down`
on 1 orlop down -p roles >/dev/null 2>&1 || fail "down"
expect "keys that are fixed" 3 "$(on 1 orlop ca ls | grep -c ' fixed ')"

# People: two roles, ended by name.
for role in viewer admin; do
    t=$(on 1 orlop token create --role $role 2>/dev/null)
    on 3 orlop context create $role --host "$(address 1)" --token "$t" >/dev/null || fail "context $role"
    on 3 orlop --context $role node ls >out && grep -q '^m1 ' out || fail "node ls as $role: $(cat out)"
done
says "this needs admin" 7 on 3 orlop --context viewer token create
says "for nodes" 1 on 3 orlop context create x --host "$(address 1)" --token "$token"
on 3 orlop --context admin ca revoke root@m2 >/dev/null || fail revoke
says "was removed from this cluster" 7 on 3 orlop --context viewer node ls
on 3 env ORLOP_CONTEXT=admin orlop ps -a >/dev/null || fail "ps by ORLOP_CONTEXT"

# A node that was removed has no say, and comes back with a new token only.
on 1 orlop node rm --force m2 >/dev/null || fail "node rm"
on 2 orlop join "$(address 1)" --token "$token" --again >/dev/null || fail "join again"
wait_until 60 ups 3 || fail "not back: $(on 1 orlop node ls)"
