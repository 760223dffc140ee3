#!/bin/bash
# What people ask about containers: port, images, ls, volumes, top, stats; and a member of the group `orlop` asks.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/shop"
cd "$test_dir/shop" || exit 1
cat >compose.yaml <<'YAML'
services:
  web: {image: busybox, init: true, command: ["sleep", "inf"], scale: 2, ports: ["8090:80", "5300:53/udp"], volumes: ["data:/data"]}
  job: {image: busybox, command: ["true"]}
volumes: {data: {}, unused: {}}
YAML
# A group file of our own, over the machine's: in the mount namespace of this test alone.
sed '/^orlop:/d' /etc/group >"$test_dir/group"
echo "orlop:x:64990:nobody" >>"$test_dir/group"
mount --bind "$test_dir/group" /etc/group
test_cleanup() { umount /etc/group; }
node_start
import busybox
orlop up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
orlop wait job >"$test_dir/out" || fail "wait: $(cat "$test_dir/out")"

expect "port" 0.0.0.0:8090 "$(orlop port web 80)"
expect "port of the second" 0.0.0.0:5300 "$(orlop port --protocol udp --index 2 web 53)"
orlop port web 81 2>"$test_dir/out" && fail "port 81 is there"
grep -q 'does not publish port 81/tcp; it has 0.0.0.0:8090->80/tcp' "$test_dir/out" || fail "$(cat "$test_dir/out")"
orlop port job 80 2>/dev/null && fail "a job that has ended has a port"
expect "images" "shop-job-1 busybox latest" "$(orlop images | awk 'NR == 2 {print $1, $2, $3}')"
expect "one id of all" 1 "$(orlop images -q | grep -c '^[0-9a-f]\{64\}$')"
expect "ls" "shop running(2) $PWD/compose.yaml" "$(orlop ls | awk 'NR == 2 {print $1, $2, $3}')"
# A misspelt name: the empty table of Docker Compose for scripts, and a sentence for people.
expect_empty "ps of no app" eval 'orlop -p shpo ps -q 2>"$test_dir/out" || echo code $?'
expect "what is said of it" "orlop: no such app shpo; see 'orlop ls'" "$(cat "$test_dir/out")"
expect "ls -a" "exited(1), running(2)" "$(orlop ls -a --format json | sed -n 's/.*"Status": "\(.*\)",*/\1/p')"
expect_empty "ls of others" orlop ls -q --filter name=zzz
expect "volumes" shop_data "$(orlop volumes -q)"
expect "volumes of a service" "local shop_data" "$(orlop volumes --format '{{.Driver}} {{.Name}}' web)"

# Each list in each shape; and what is no format is said, not printed.
orlop init --address 127.0.0.1 >/dev/null || fail "init"
{ orlop secret create --config key /dev/null && orlop tenant create acme && orlop token create --role viewer; } >/dev/null 2>&1 || fail "create"
while read -r key field list; do
    expect_match "$list" "^[A-Z]" "$(orlop $list)"
    expect_match "$list --format json" '^\[{"' "$(orlop $list --format json | tr -d ' \n')"
    expect_match "$list -q" "^$key\$" "$(orlop $list -q | head -n 1)"
    expect_match "$list --format" "^$key\$" "$(orlop $list --format "{{.$field}}" | head -n 1)"
    expect_match "$list --format table" "^$key\$" "$(orlop $list --format "table {{.$field}}" | sed -n 2p)"
    expect_code 2 orlop $list --format yaml
    expect_match "$list --format yaml" "'yaml' is not table, json, " "$out"
done <<LISTS
[0-9a-f]{12,64} ID ps
[0-9.]+ Task task ls
shop Name ls
shop Name app ls
shop_data Name volumes
shop_data Name volume ls
shop_default Name network ls
sha256:[0-9a-f]{64} Digest image ls
[0-9a-f]{64} Digest images
$(hostname) Name node ls
key Name secret ls
acme Name tenant ls
[0-9a-z]+ ID token ls
[0-9a-f]{12} ID stats --no-stream
LISTS
orlop secret rm --config key >/dev/null && orlop tenant rm acme >/dev/null || fail "rm"

# What `docker inspect -f` is asked for most.
expect "inspect" "running /shop-web-1 8090 shop_data" "$(orlop inspect -f '{{.State.Status}} {{.Name}} {{(index .NetworkSettings.Ports "80/tcp" 0).HostPort}} {{(index .Mounts 0).Name}}' shop-web-1)"
address=$(orlop inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' shop-web-1)
expect "its address" "$address" "$(orlop ps --format json web | tr -d ' \n' | grep -o '"addresses":\["[0-9.]*' | head -n 1 | grep -o '[0-9.]*$')"
expect "inspect of a volume" "$(orlop inspect -f '{{.Mountpoint}}' shop_data)" "$(orlop volume inspect -f '{{.path}}' shop_data)"
expect "inspect of a service" 2 "$(orlop inspect --type service -f '{{.Spec.Mode.Replicated.Replicas}}' web)"
expect "inspect of a node" "ready active" "$(orlop node inspect -f '{{.Status.State}} {{.Spec.Availability}}' "$(hostname)")"
expect_match "inspect of both" '^\[{"Id":.*},{"Name":"shop_default",.*}\]$' "$(orlop inspect shop-job-1 shop_default | tr -d ' \n')"
expect_code 5 orlop inspect nobody
expect_code 2 orlop inspect -f yaml shop-web-1
expect "top -q" "$(orlop top --format '{{.PID}}' web)" "$(orlop top -q web)"
expect_match "top in JSON" '^\[{"pid":' "$(orlop top --format json web | tr -d ' \n')"

# Two of them spin: the figures are of the container that does.
orlop exec -T --index 1 web sh -c 'while :; do :; done & echo $! >/spin'
orlop top web >"$test_dir/out" || fail "top"
expect "processes of both" 2 "$(grep -c 'sleep inf$' "$test_dir/out")"
grep -q 'while :' "$test_dir/out" || fail "top does not show the one that spins: $(cat "$test_dir/out")"
orlop stats --no-stream --format '{{.Name}} {{.CPUPerc}} {{.PIDs}}' >"$test_dir/out" || fail "stats"
awk '$1 == "shop-web-1" {a = $2 + 0} $1 == "shop-web-2" {b = $2 + 0} END {exit !(a > b)}' "$test_dir/out" ||
    fail "stats does not see who spins: $(cat "$test_dir/out")"
orlop stats --no-stream web | grep -q 'CPU %.*MEM USAGE / LIMIT' || fail "the headings of stats"
orlop exec -T --index 1 web sh -c 'kill $(cat /spin)'

# Names come from the running app, as the shell asks for them.
# shellcheck disable=SC1090
(
    export PATH=$ORLOP_BUILD/cli:$PATH
    . <("$ORLOP_BUILD/cli/orlop" completion bash)
    COMP_WORDS=(orlop stop "") COMP_CWORD=2
    _orlop
    echo "${COMPREPLY[*]}"
    COMP_WORDS=(orlop -p sh) COMP_CWORD=2
    _orlop
    echo "${COMPREPLY[*]}"
) >"$test_dir/out" 2>/dev/null
expect "what completes" "job shop-job-1 shop-web-1 shop-web-2 web
shop" "$(cat "$test_dir/out")"

# Its member may, others may not.
chmod 711 "$test_dir"
as() { setpriv --reuid "$1" --regid 65534 "${@:2}" env -C / "$ORLOP_BUILD/cli/orlop" ls -q 2>&1; }
expect "a member" shop "$(as 65534 --groups 64990)"
as 65534 --clear-groups | grep -q 'member of the group orlop' || fail "who is no member may ask"
as 1 --groups 64990 | grep -q 'root, or membership' || fail "a group that somebody only claims is enough"
orlop down -v >/dev/null 2>&1 || fail "down"
node_stop
