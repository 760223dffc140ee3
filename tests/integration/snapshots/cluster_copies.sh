#!/bin/bash
# Snapshots on their way: to another node, which gets what it lacks, directly or through the leader; into a file and
# back, unless it was changed; into an S3-like store, where nothing of it can be read; and they are there when their node is not.
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_TEST_PAUSE_MS=20
cluster_new 3 1
cd "$test_dir" || exit 1
mkdir bucket
"$test_root/tests/lib/bucket.py" 9000 bucket "$(address 254)" 2>bucket.log &
bucket=$!
test_cleanup() { kill $bucket; }
listens() { ss -Hltn "sport = 9000" | grep -q .; }
wait_until 60 listens || fail "no store: $(cat bucket.log)"
o() { on 1 orlop "$@"; }
size=$((20 << 20))

write_app() { # NODE COPIES
    cat >compose.yaml <<YAML
name: t
services:
  db:
    image: busybox
    command: [sleep, infinity]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {placement: {constraints: ["node.hostname $1"]}}
    x-orlop: {snapshot: {copies: [$2]}}
volumes: {data: }
YAML
}
db() { o exec -T db sh -c "$1"; }
state() { db 'cat /data/word /own; md5sum /data/bulk' | xargs; }
say() { db "echo $1 >/data/word; echo $1 >/own" || fail "write"; }
roll_back() {
    expect_code 0 o restore --from "$1" --no-snapshot --yes
    o restore --accept >/dev/null 2>&1 # it may be over already
}
carried() { ip -s -j link show "m$1" | jq '.[0].stats64 | .rx.bytes + .tx.bytes'; }
has() { o snapshot inspect "$1" | jq -e --arg at "$2" '[.. | objects | select(.parts)][0] | (.copies // [] | index($at)) or all(.parts[]; .nodes | index($at))'; }

o image import "$images/busybox.tar" busybox >/dev/null && o node cordon m1 >/dev/null || fail "import"
write_app "!= m3" ""
expect_code 0 o up --wait
db "head -c $size /dev/urandom >/data/bulk" || fail "write"
say confidential-one
one=$(state)
expect_code 0 o snapshot create --name one

echo "to a node"
leader=$(carried 1)
expect_code 0 o snapshot copy one m3
has one m3 >/dev/null || fail "m3 is not said to have it: $(o snapshot inspect one)"
[ $(($(carried 1) - leader)) -lt $((size / 4)) ] || fail "it has passed the leader"
expect_code 5 o snapshot copy one m4
expect_code 5 o snapshot copy none m3
say confidential-two
expect_code 0 o snapshot create --name two
before=$(carried 3)
expect_code 0 o snapshot copy two m3
[ $(($(carried 3) - before)) -lt $((size / 4)) ] || fail "m3 has got what it had"

echo "past a firewall"
db "head -c $size /dev/urandom >/data/bulk" || fail "write"
say confidential-three
on 2 nft "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in tcp dport 7671 reject"
expect_code 0 o snapshot create --name three
leader=$(carried 1)
expect_code 0 o snapshot copy three m3
[ $(($(carried 1) - leader)) -gt $size ] || fail "how did it get there?"
on 2 nft delete table inet wall

echo "a file"
expect_code 0 o snapshot export one file
expect "its mode" 600 "$(stat -c %a file)"
expect_code 1 o snapshot import file
expect_match "its name is taken" "--name" "$out"
expect_code 0 o snapshot rm one two
refused() { # SENTENCE FILE [OPTION...]
    out=$(o snapshot import "${@:2}" 2>&1) && fail "$2 was taken"
    expect_match "$2" "$1" "$out"
}
LC_ALL=C sed 's/confidential-one/confidential-won/' file >edited
refused "changed or damaged" edited
LC_ALL=C sed '0,/t_data/s//t_atad/' file >renamed
refused "changed since it was written" renamed
refused "does not define" renamed --foreign
head -c -1 file >short
refused "is truncated" short
refused "not a snapshot file" compose.yaml
expect "nothing of them is there" three "$(o snapshot ls -q)"
expect "by a pipe" back "$(cat file | o snapshot import --name back -)"
roll_back back
expect "what the file had" "$one" "$(state)"

echo "a store"
secret() { printf 'url=http://%s:9000/b/\nregion=here\naccess_key=tester\nsecret_key=%s\n' "$(address 254)" "$2" | o secret create "$1" - >/dev/null; }
secret wrong guess && secret offsite open-sesame || fail "secrets"
expect_code 5 o snapshot copy three s3:none
o snapshot copy three s3:wrong 2>out && fail "a wrong key was taken"
expect_match "a wrong key" "SignatureDoesNotMatch" "$(cat out)"
expect_code 0 o snapshot create --name remote
write_app "!= m1" "m3, 's3:offsite'"
expect_code 0 o up --wait
say confidential-four
four=$(state)
expect_code 0 o snapshot create --name four
wait_until 60 has four s3:offsite && wait_until 60 has four m3 || fail "no copies: $(o snapshot inspect four; cat bucket.log)"
object=$(echo bucket/four.*.snapshot)
expect "objects" "$object" "$(echo bucket/*)"
! grep -qa 'confidential\|t_data' "$object" || fail "the store can read it"
refused "does not have the key" "$object" --keys "$test_dir/bucket"
expect_code 0 o snapshot import --name by-keys --keys "$test_dir/1/state/cluster" "$object"
expect_code 0 o snapshot import --name from-store "$object"
say five
roll_back from-store
expect "what the store had" "$four" "$(state)"

echo "without its node"
expect_code 0 o snapshot copy remote s3:offsite
machine_kill 2
is_down() { o node ls | grep -q '^m2 .*down'; }
wait_until 60 is_down || fail "m2 is not down"
expect_code 0 o snapshot export three file
expect_code 1 o restore --from remote --no-snapshot --yes
expect_match "only the store has it" "download its copy from s3:offsite" "$out"
expect_code 0 o snapshot import --name downloaded bucket/remote.*.snapshot
roll_back downloaded
roll_back four
expect "from the copy" "$four" "$(state)"
machine_boot 2

echo "the node is back, with the volume as it had it"
volumes_are() { [ "$(o volume ls --format '{{.Node}} {{.InUse}}' | sort | xargs)" = "$1" ]; }
wait_until 60 volumes_are "m2 no m3 yes" || fail "volumes: $(o volume ls)"
expect_code 1 o volume rm t_data
volumes_are "m2 no m3 yes" || fail "a refusal has removed something: $(o volume ls)"
expect_code 1 o volume rm --node m3 t_data
expect_code 0 o volume rm --node m2 t_data
volumes_are "m3 yes" || fail "volumes: $(o volume ls)"

echo "the agent's store is new, and the volume is there; then the volume is not"
come_back_without() {
    machine_kill 3
    (cd "$test_dir/3/state" && rm -r "$@") || fail "no $*"
    machine_boot 3
}
has_word() { [ "$(db 'cat /data/word || echo none' 2>/dev/null)" = "$1" ]; }
come_back_without agent
wait_until 60 has_word confidential-four || fail "it waits for what is there: $(o why)"
come_back_without agent volumes/t_data
is_missing() { o why | grep -q 'volume t_data is missing on node m3'; }
wait_until 60 is_missing || fail "the volume is not reported as missing: $(o why)"
come_back_without agent volume-ids
waits() { o why | grep -q 'former disk of node m3: .*orlop volume rm --node m3 t_data'; }
m3_is_up() { o node ls | grep '^m3  *up ' >/dev/null; }
wait_until 60 waits && wait_until 60 m3_is_up || fail "it does not wait: $(o why; o node ls)"
expect_code 1 o volume create t_data
expect_code 5 o volume rm --node m2 t_data
waits || fail "it waits no more: $(o why)"
expect_code 0 o volume rm --node m3 t_data
wait_until 60 has_word none || fail "it does not begin empty: $(o why)"
