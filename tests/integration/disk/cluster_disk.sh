#!/bin/bash
# Full disks in a cluster: a worker collects its garbage, and removals work with a full follower, a full leader,
# and a full majority.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$(dirname "$0")/../../lib/disk.sh"
state() { echo "$test_dir/$1/state"; }
for m in 1 2 3 4; do disk_mount "$(state $m)"; done
test_cleanup() { for m in 1 2 3 4; do umount "$(state $m)"; done; }
cluster_new 4
mkdir "$test_dir/d" && cd "$test_dir/d" || exit 1
cat >compose.yaml <<'YAML'
services:
  idle: {image: busybox, command: [sleep, inf], init: true, volumes: ["data:/data"], deploy: {mode: global}}
volumes: {data: {}}
YAML
run() { expect_code "$1" on 1 timeout 120 orlop "${@:2}"; }
says() { on 1 orlop "${@:2}" 2>&1 | grep -Eq -- "$1"; }
eventually() { wait_until 60 says "$@" || fail "no '$1' in orlop ${*:2}: $(on 1 orlop "${@:2}" 2>&1)"; }
fill() {
    for m; do disk_fill_bytes "$(state "$m")"; done
    for m; do eventually "disk of node m$m is full" node ls; done
}
unfill() { for m; do rm "$(state "$m")/filler"; done; }
followers() { seq 3 | grep -vx "$(leader)"; }
no_volume() { ! compgen -G "$test_dir/*/state/volumes/$1_data" >/dev/null; }
remove() {
    run 0 -p "$1" stop
    run 0 -p "$1" down -v
    wait_until 60 no_volume "$1" || fail "a volume of $1 stays"
}
run 0 image import "$images/busybox.tar" busybox
for app in a b c; do run 0 -p $app up -d --wait; done

# The worker has a build cache and a copy of an image that it no longer runs. Machine 1 has the original.
echo spare >file
run 0 -p a cp file a-idle-1:/file
run 0 commit a-idle-1 spare
printf 'services: {s: {image: spare, command: [sleep, inf], init: true, deploy: {mode: global}}}\n' >spare.yaml
run 0 -p spare -f spare.yaml up -d --wait
run 0 -p spare -f spare.yaml down
mkdir -p "$(state 4)/build/cache" && touch "$(state 4)/build/lock" "$(state 4)/build/cache/layer"
touch -d '2 hours ago' "$test_dir"/*/state/images/blobs/sha256/*
images_on() { [ "$(on 1 orlop system df -v | grep -c "sha256:.* m$1\$")" = "$2" ]; }
images_on 4 2 || fail "the worker's images: $(on 1 orlop system df -v)"
disk_fill_inodes "$(state 4)"
wait_until 60 images_on 4 1 || fail "the worker keeps an unused image: $(on 1 orlop system df -v)"
[ ! -e "$(state 4)/build/cache" ] || fail "the worker keeps its build cache"
rm "$(state 4)"/filler-*

follower=$(followers | head -n 1)
fill "$follower" 4
remove a
run 0 network create accepted
unfill "$follower" 4

first=$(leader)
fill "$first"
remove b
handed_over() { leader | grep -qvx "$first"; }
wait_until 60 handed_over || fail "the full leader keeps leading"

# New work would use up the reserve of the followers, without which the leader commits nothing.
# shellcheck disable=SC2046 # two words
fill $(followers)
eventually "log is full" -p c up -d
fill 1 2 3
remove c
eventually '^spare' image ls # it exists only in this cluster
unfill 1 2 3
wait_until 60 on 1 orlop -p spare -f spare.yaml up -d --wait || fail "the only copy of an image is gone"

# Each machine's mount namespace has a copy of the test's own mounts.
each machine_stop || fail "dev --stop"
for m in 1 2 3 4; do on $m umount "$test_dir"/[1-4]/state && rm -rf "${test_dir:?}/$m/run" || fail "unmount on machine $m"; done
