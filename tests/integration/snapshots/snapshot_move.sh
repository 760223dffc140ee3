#!/bin/bash
# Clone and move on two machines: a clone beside its original; a move under writes, of which none that was acknowledged is lost;
# then moves with a process killed, or a machine's power cut, at a random moment. What is refused: scenarios/snapshot_move.txt.
# ORLOP_MOVE_KILLS: how many of these; 4 unless said.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/tally.sh"
# A machine has a disk, which only it has mounted: so that goes with its power.
eval "plug_in() $(declare -f machine_on | tail -n +2)"
machine_on() {
    plug_in "$1"
    mkdir -p "$test_dir/$1/state"
    mount_disk() { on "$1" mount -o loop "$test_dir/disk$1" "$test_dir/$1/state"; }
    if [ -e "$test_dir/disk$1" ]; then
        mount_disk "$1" || fail "the disk of m$1 does not come back"
    else
        truncate -s 700M "$test_dir/disk$1" && mkfs.xfs -q "$test_dir/disk$1" || fail "mkfs.xfs"
        mount_disk "$1" || { echo "SKIP: no loop devices, or no xfs in this kernel" && exit 77; }
    fi
}
machine_stop() { { ! [ -d "$test_dir/$1/run" ] || on "$1" orlop dev --stop >/dev/null; } && on "$1" umount -q "$test_dir/$1/state"; }
cluster_new 2 1
orlop() { on 1 env orlop "$@"; }
disk() { on "$1" env -C "$test_dir/$1/state" "${@:2}"; }
mkdir "$test_dir/app" && cd "$test_dir/app" || exit 1
import busybox
cat >compose.yaml <<YAML
name: shop
services:
$(tally_service)
  reader:
    image: busybox
    command: [httpd, -f, -h, /data]
    stop_signal: SIGKILL
    container_name: files
    volumes: ["data:/data:ro"]
    networks: {default: , fixed: {ipv4_address: 10.77.0.9}}
  once: {image: busybox, command: [sh, -c, "echo ran >>/data/once"], volumes: ["data:/data"], restart: "no"}
volumes: {data: {name: stock}}
networks: {fixed: {ipam: {config: [{subnet: 10.77.0.0/24}]}}}
$(tally_config)
YAML
expect_code 0 orlop node cordon m2
expect_code 0 orlop up
expect_code 0 orlop node activate m2
nodes_of() { orlop -p "$1" ps --format '{{.Node}}' | sort -u | xargs; }
orlop exec -T tally sh -c 'echo original | tee /own /data/whose >/anonymous/whose; head -c 3000000 /dev/urandom >/data/bulk' || fail "exec"
sum=$(orlop exec -T tally sha256sum /data/bulk)
id=0123456789abcdef0123456789abcdef
orlop exec -T tally sh -c "mkdir -p /etc && echo $id >/etc/machine-id" || fail "exec"

echo "a clone on the other machine"
copy() { orlop -p copy "$@"; }
expect_code 0 orlop clone shop copy --node m2
expect_match "it says what differs" 'tally is published on other ports' "$out"
expect "where they run" "m1, m2" "$(nodes_of shop), $(nodes_of copy)"
expect_empty "its snapshot is gone" orlop snapshot ls -q
expect "its files" "original original original $sum" "$(copy exec -T tally cat /own /data/whose /anonymous/whose | xargs) $(copy exec -T tally sha256sum /data/bulk)"
expect_match "a machine-id of its own" '^[0-9a-f]{32}$' "$(copy exec -T tally grep -v $id /etc/machine-id)"
copy exec -T tally sh -c 'echo clone | tee /own /data/whose >/anonymous/whose' || fail "exec"
expect "the original's files" "original original original" "$(orlop exec -T tally cat /own /data/whose /anonymous/whose | xargs)"
asked() { orlop -p "$1" exec -T tally sh -c 'for name in reader files; do wget -qO- $name/whose; done' | xargs; }
expect "names lead to each one's own" "original original, clone clone" "$(asked shop), $(asked copy)"
addresses() { orlop -p "$1" exec -T reader ip address | awk '/ether|inet .*eth/ {print $2}'; }
expect_empty "addresses that both have" eval '{ addresses shop && addresses copy; } | sort | uniq -d'
port=$(copy port tally 80) && exec {line}<>"/dev/tcp/$(address 2)/${port##*:}" && echo 7 >&"$line" && read -r _ <&"$line" || fail "port $port"
exec {line}>&-
expect "its port leads to it" 7 "$(copy exec -T tally cat /data/n)"
expect_code 0 copy down -v -t 0
has_no_chunks() { prints_nothing disk "$1" find snapshots -type f -path '*/chunks/*'; }
for m in 1 2; do wait_until 60 has_no_chunks $m || fail "m$m keeps the clone's snapshot data"; done
expect_code 0 orlop clone shop copy --node m2
expect "once more under that name" original "$(copy exec -T tally cat /data/whose)"
expect_code 0 copy down -v -t 0
expect_code 0 orlop volume create again_data
expect_code 1 orlop clone shop again
expect_match "a volume that was made by hand" 'volume again_data already' "$out"

echo "a tenant's image, which goes ahead"
acme() { orlop --tenant acme -f acme.yaml "$@"; }
echo 'services: {a: {image: own, command: [sleep, 1d], stop_signal: SIGKILL}}' >acme.yaml
expect_code 0 orlop tenant create acme --isolation container
expect_code 0 orlop node cordon m2 # no copy is made there
expect_code 0 orlop commit reader own
expect_code 0 acme up
expect_code 0 orlop image tag busybox own # it is everybody's only by its name
expect_code 0 orlop node activate m2
expect_code 0 acme move a m2
expect "whose it is there" 1 "$(disk 2 python3 -c 'import glob, os
print(sum("trusted.orlop.tenant" in os.listxattr(f) for f in glob.glob("images/blobs/sha256/*")))')"
acme restore --accept >/dev/null 2>&1 # or it has run long enough already
expect_code 0 acme down -t 0

echo "a move under writes, from a disk without room for a snapshot"
disk 1 fallocate -l "$(($(disk 1 df -m --output=avail . | tail -n 1) - 120))M" filler || fail "fallocate"
expect_match "no room" "the disk is too full" "$(orlop snapshot create 2>&1)"
tally_start
expect_code 0 orlop node cordon m1
expect_code 0 orlop move tally m2
expect_match "who shares its volume" 'reader also moves' "$out"
expect "where they run" m2 "$(nodes_of shop)"
tally_goes_on || fail "it does not serve on m2"
tally_check "a move"
expect "its files" "original $id $sum" "$(orlop exec -T tally cat /own /etc/machine-id | xargs) $(orlop exec -T tally sha256sum /data/bulk)"
expect "what had done its work" ran "$(orlop exec -T tally cat /data/once)"
expect_absent "both have its image" alone orlop why tally
expect_code 0 orlop node activate m1
disk 1 rm filler

echo "kills and power cuts"
# The file system is stopped as it is on the disk, before anybody hears of it.
lose_power() {
    is_detached() { prints_nothing losetup -j "$test_dir/disk$1"; }
    # shellcheck disable=SC2046 # one that ended of it would be started again
    kill -STOP $(for role in anchor keeper scheduler agent; do as "$1" holder $role; done)
    on "$1" xfs_io -x -c shutdown "$test_dir/$1/state" || fail "xfs_io"
    machine_kill "$1" 2>/dev/null
    wait_until 30 is_detached "$1" || fail "the disk of m$1 does not come free"
    machine_boot "$1"
}
runs() { orlop why tally >"$test_dir/why" && ! grep -v 'was aborted' "$test_dir/why" | grep -q move && orlop exec -T tally true && orlop exec -T reader true; }
other() { [ "$(nodes_of shop)" = m1 ] && echo m2 || echo m1; }
from=${EPOCHREALTIME/./}
expect_code 0 orlop move tally m1
move_ms=$(((${EPOCHREALTIME/./} - from) / 1000 + 1)) missed=0
victims=("1 scheduler" "2 power" "2 agent" "1 power" "1 agent" "2 keeper" "1 keeper")
for ((i = 0; i < ${ORLOP_MOVE_KILLS:-4}; i++)); do
    to=$(other) ms=$((RANDOM % move_ms))
    read -r m victim <<<"${victims[i % ${#victims[@]}]}"
    as 1 env orlop move tally "$to" >"$test_dir/said" 2>&1 & # not on the machine: it would keep its disk
    client=$!
    nap "$((ms / 1000)).$(printf %03d $((ms % 1000)))"
    if [ "$victim" = power ]; then lose_power "$m"; else kill -9 "$(as "$m" holder "$victim")"; fi
    wait "$client"
    code=$? round="round $i, to $to, $victim of m$m after $ms ms, exit code $?: $(cat "$test_dir/said")"
    wait_until 60 cluster_is 2 1 && wait_until 60 runs && tally_goes_on && wait_until 60 runs || fail "$round: it does not run: $(cat "$test_dir/why")"
    tally_check "$round"
    [ $code != 0 ] || expect "$round: where they run" "$to" "$(nodes_of shop)"
    missed=$((missed + (code != 0)))
done
tally_stop
echo "$(tally_count) writes acknowledged; $missed of $i moves have failed, and left all as it was or did it later"
expect "its files" "$sum" "$(orlop exec -T tally sha256sum /data/bulk)"
left() { for m in 1 2; do disk $m find swaps snapshots -type f -size +0 -path 'swaps/*' -o -type f -path '*/trees/*'; done; }
is_swept() { [ -z "$(left)" ]; }
wait_until 60 is_swept || fail "left on the nodes: $(left)"
gone=$(other)
expect_absent "the old copy" stock disk "${gone#m}" ls volumes
