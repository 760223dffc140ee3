#!/bin/bash
# on_partition: stop. The machine is cut off: there it has ended before it begins on another one, and it does not come back
# with the cable. What may run twice runs on, beside its replacement, and ends when the machine is back.
# ORLOP_CUT_SECONDS: how much longer it stays cut off; a minute by hand.
. "$(dirname "$0")/../../lib/cluster.sh"
for m in 1 2 3; do machine_boot $m; done
cd "$test_dir" || exit 1
on 1 orlop init >/dev/null || fail "init"
for m in 2 3; do
    token=$(on 1 orlop token create --role scheduler --uses 1 2>/dev/null) || fail "no token"
    on $m orlop join "$(address 1)" --token "$token" >out 2>&1 || fail "machine $m does not join: $(cat out)"
done
wait_until 30 cluster_is 3 3 || fail "they do not come together: $(on 1 orlop node ls)"
cat >compose.yaml <<'YAML'
name: a
services:
  db:
    image: busybox
    restart: always
    stop_grace_period: 1s
    command: [sleep, "200000"]
    x-orlop: {on_partition: stop}
  api:
    image: busybox
    restart: always
    stop_grace_period: 1s
    command: [sleep, "300000"]
    deploy: {replicas: 6}
  web:
    image: busybox
    restart: always
    stop_grace_period: 1s
    command: [sleep, "100000"]
    deploy: {mode: global}
YAML
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"

# when MACHINE STATE: the moment in which db got into it there, the last time.
when() { sed -n "s/^ts=\([^ ]*\) .* ev=task.state .*name=a-db-1 .* to=$2 .*/\1/p" "$1/run/logs/agent.log" | tail -1; }
for m in 1 2 3; do [ -z "$(when $m running)" ] || home=$m; done
# How many of api, db and web run on machines M..., whatever anybody believes.
run_on() {
    local m p words n=(0 0 0 0)
    for m in "$@"; do for p in $(as "$m" node_processes); do
        mapfile -d '' words <"/proc/$p/cmdline" && [[ ${words[1]-} = ?00000 ]] && ((n[${words[1]%00000}]++))
    done; done 2>/dev/null
    echo "${n[3]} ${n[2]} ${n[1]}"
}
here=$(run_on "$home")
[[ $here = [1-6]" 1 1" ]] || fail "api, db and web on machine $home: $here"
others=(1 2 3)
unset "others[home - 1]"
machine_cut "$home"
moved() { for next in "${others[@]}"; do [ -n "$(when "$next" running)" ] && return; done; return 1; }
wait_until 30 moved || fail "db does not begin elsewhere: $(on "${others[0]}" orlop ps)"
[ -n "$(when "$home" stopping)" ] || fail "it did not end where it was"
[[ $(when "$home" waiting) < $(when "$next" running) ]] ||
    fail "two at a time: it ended at $(when "$home" waiting), the next began at $(when "$next" running)"
replaced() { [ "$(run_on "${others[@]}")" = "6 1 2" ]; }
wait_until 30 replaced || fail "api, db and web elsewhere: $(run_on "${others[@]}")"
nap "${ORLOP_CUT_SECONDS:-0.01}"
expect "api, db and web where it is cut off" "${here/ 1 1/ 0 1}" "$(run_on "$home")"

began=$(when "$home" running)
machine_heal "$home"
up() { [ "$(on "$next" orlop node ls --format json | grep -c '"state": *"up"')" = 3 ]; }
wait_until 30 up || fail "machine $home does not come back: $(on "$next" orlop node ls)"
expect "its last start on machine $home" "$began" "$(when "$home" running)"
one_each() { [ "$(run_on 1 2 3)" = "6 1 3" ]; }
wait_until 30 one_each || fail "api, db and web in all: $(run_on 1 2 3)"
