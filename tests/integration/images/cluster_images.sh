#!/bin/bash
# An image that was imported on one machine runs on all. Any of them may be lost, that one and who leads too: no
# container of the others notices, and whoever works there goes on with the same files and the same names.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
cd "$test_dir" || exit 1

file() { # VALUE
    cat >compose.yaml <<YAML
name: a
services:
  web:
    image: box
    restart: always
    stop_grace_period: 0s
    command: [sleep, "100000"]
    environment: {V: "$1"}
    deploy: {replicas: 2}
  everywhere:
    image: box
    restart: always
    stop_grace_period: 0s
    command: [sleep, "100000"]
    deploy: {mode: global}
YAML
}
on 1 orlop image import "$images/busybox.tar" box >/dev/null || fail "import"
file 1 && on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out); $(on 1 orlop ps)"
file 2 && on 1 orlop up --wait >out 2>&1 || fail "up again: $(cat out); $(on 1 orlop ps)"
pids() { for m in "$@"; do as "$m" node_processes; done; }
for m in 1 2 3; do [ -n "$(pids $m)" ] || fail "nothing runs on machine $m"; done

value() { on "$1" orlop exec -T web sh -c 'echo $V' </dev/null; }
works() { # MACHINE WHAT COMMAND...
    on "$1" "${@:3}" >out 2>&1 || fail "$2 without machine $lost: $(cat out); $(on "$1" orlop image ls); $(on "$1" orlop ps)"
}
for lost in 1 2 3; do
    m=$((lost % 3 + 1))
    before=$(pids $m)
    machine_kill $lost
    works $m "the same file" orlop up --wait
    expect_match "what the same file is" "nothing changed|unchanged" "$(cat out)"
    for pid in $before; do [ -d "/proc/$pid" ] || fail "a container on machine $m has ended with machine $lost"; done
    expect_match "the list of images" "^box:latest " "$(on $m orlop image ls)"
    works $m "scale" orlop scale web=3
    works $m "restart" orlop restart web
    works $m "rollback" orlop app rollback
    expect "the value of before" 1 "$(value $m)"
    works $m "an image by its name" orlop image inspect box
    works $m "the next file" orlop up --wait
    expect "the value of the file" 2 "$(value $m)"
    machine_boot $lost
    wait_until 60 cluster_is 3 3 $m || fail "machine $lost does not come back: $(on $m orlop node ls)"
done

# A name that is given to another image means that one, wherever it was given.
digest() { on "$1" orlop image inspect "$2" | sed -n 's/^ *"digest": *"\([^"]*\)".*/\1/p'; }
on 2 orlop image import "$images/redis.tar" box >/dev/null || fail "another image"
works 3 "the name that has moved" orlop up --wait
expect_match "which image runs" "$(digest 2 box)" "$(on 3 orlop task inspect a-web-1)"

# An image that no registry has is copied to another machine, so that what runs from it outlives its own.
echo sole >only-here
skopeo copy -q --insecure-policy "oci-archive:$images/busybox.tar" oci:sole:1 && umoci insert --image sole:1 only-here /only-here ||
    fail "an image of its own"
on 2 orlop image import sole sole >/dev/null || fail "an image for one machine"
cat >sole.yaml <<<"services: {one: {image: sole, pull_policy: never, restart: always, stop_grace_period: 0s, command: [sleep, '1000']}}"
sole() { on "$1" orlop -f sole.yaml -p sole "${@:2}"; }
says() { sole "$1" why one | grep -q "$2"; } # MACHINE PATTERN
for m in 1 3; do on 2 orlop node cordon m$m >/dev/null || fail "cordon"; done
sole 2 up --wait >out 2>&1 || fail "up: $(cat out)"
wait_until 30 says 2 "its image is only on m2, and no registry has it: no other node" || fail "why, with a single copy: $(sole 2 why one)"
for m in 1 3; do on 2 orlop node activate m$m >/dev/null || fail "activate"; done
copied() { ! says 2 'is only on' && says 2 'one: 1 of 1'; }
wait_until 60 copied || fail "no copy is made: $(sole 2 why one)"
machine_kill 2
runs() { sole 1 exec -T one cat /only-here </dev/null 2>/dev/null | grep -q sole; }
wait_until 60 runs || fail "it does not run without machine 2: $(sole 1 why one)"
machine_boot 2
wait_until 60 cluster_is 3 3 1 || fail "machine 2 does not come back: $(on 1 orlop node ls)"

# What was on one machine alone is gone with it, and that is said.
on 2 orlop image import "$images/nginx.tar" only >/dev/null || fail "an image on one machine"
cat >only.yaml <<<"services: {one: {image: only, pull_policy: never, command: [sleep, '1000']}}"
for m in 1 3; do on 2 orlop node cordon m$m >/dev/null || fail "cordon"; done
on 2 orlop -f only.yaml -p ran up >out 2>&1 || fail "up: $(cat out)"
machine_kill 2
for m in 1 3; do on 1 orlop node activate m$m >/dev/null || fail "activate"; done
told() { on 1 orlop -p ran why one | grep -q "^one: its image was built or imported on m2, which is down; build it again, or run .orlop image import FILE only. on another node"; }
wait_until 60 told || fail "why, of an image that went with its machine: $(on 1 orlop -p ran why one)"
on 1 orlop -f only.yaml -p only up >out 2>&1 && fail "an image that nobody has: $(cat out)"
expect_match "who had it" "image 'only' was only on m2, which is unreachable" "$(cat out)"
