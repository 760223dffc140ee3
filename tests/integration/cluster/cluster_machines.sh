#!/bin/bash
# The machines of tests/lib/cluster.sh are machines: names and addresses of their own, a cable that can be pulled out in
# one direction too, a power switch; what ran before a power cut runs after it.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do machine_on $m; done
for m in 1 2 3; do expect "its name" "m$m" "$(on $m hostname)"; done

# Nobody listens there: a machine that hears it, and is heard, refuses.
talk() { on "$1" timeout 1 bash -c "</dev/tcp/$(address "$2")/1" 2>&1 | grep -q refused; }
reach() { wait_until 10 talk "$@"; }
reach 1 2 || fail "no network"
for cut in machine_cut machine_mute machine_deaf; do
    $cut 2
    ! talk 1 2 || fail "$cut: still heard"
    reach 1 3 || fail "$cut: the others too"
    machine_heal 2
    reach 1 2 || fail "$cut: not healed"
done
machines_part 1 2
! talk 2 1 && reach 2 3 && reach 1 3 || fail "only two are apart"
machine_heal 1
reach 2 1 || fail "not healed"

cd "$test_dir" || exit 1
printf '%s\n' 'name: a' 'services: {web: {image: busybox, restart: always, stop_grace_period: 1s, command: [sleep, "100000"]}}' >compose.yaml
machine_boot 2
on 2 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
on 2 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
machine_kill 2
machine_boot 2
running() { [ "$(on 2 orlop ps --format json | grep -c '"state": *"running"')" = 1 ]; }
wait_until 60 running || fail "not back after the power cut: $(on 2 orlop ps)"
