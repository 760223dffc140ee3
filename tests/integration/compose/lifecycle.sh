#!/bin/bash
# stop, start, restart, kill, pause, unpause, rm, and what ps, exec and logs say meanwhile: the commands of
# lifecycle.txt print what is written there. Progress lines are sorted, ages are left out; a `ps` is asked until it
# says so, as a signal takes its time.
. "$(dirname "$0")/../../lib/node.sh"
script=$(realpath "${0%.sh}.txt")
app=$test_dir/life
mkdir "$app" "$test_dir/elsewhere"
cd "$app" || exit 1
cat >compose.yaml <<'YAML'
name: life
x-box: &box {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
services:
  db: *box
  web: {<<: *box, depends_on: [db], container_name: mysite}
  job: {<<: *box, command: ["true"]}
  off: {<<: *box, scale: 0}
YAML

# NAME STATUS of each, from ps's table.
table() {
    awk 'NR == 1 {s = index($0, "STATUS"); p = index($0, "PORTS"); next} {print $1, substr($0, s, p - s)}' |
        sed -E 's/(Exited \([0-9]+\)|Up) [^(]*/\1 /; s/ +$//'
}
answer() {
    local code=0 out
    out=$(orlop "$@" 2>&1 </dev/null) || code=$?
    case "$code $1" in
    "0 ps") table <<<"$out" ;;
    *) sort <<<"$out" | grep . ;;
    esac
    [ $code = 0 ] || echo "exit $code"
}
says() { [ "$(answer "${command[@]}")" = "$wanted" ]; }

# check LINE: the command in $command has printed $wanted, and LINE is the next one.
check() {
    if [ "${command[0]-}" = ps ]; then
        wait_until 20 says || fail "$(printf '%s\n' "orlop ${command[*]}: expected" "$wanted" "got" "$(answer "${command[@]}")")"
    elif [ ${#command[@]} != 0 ]; then
        expect "orlop ${command[*]}" "$wanted" "$(answer "${command[@]}")"
    fi
    wanted=
    read -ra command <<<"$1"
}

node_start
import busybox
orlop up >/dev/null 2>&1 || fail "up"
command=() wanted=
while IFS= read -r line; do
    case $line in
    '#'* | '') ;;
    '@ '*) # all of it runs again, and we are in another folder
        check ""
        orlop up >/dev/null 2>&1 || fail "up again"
        cd "$test_dir/${line#@ }" || fail "$line"
        ;;
    '$ '*) check "${line#??}" ;;
    *) wanted+=${wanted:+$'\n'}$line ;;
    esac
done <"$script"
check ""
cd "$app" || exit 1
orlop down >/dev/null 2>&1 || fail "down"

# Deaf to its stop signal, and with an hour for it: only -t ends it.
cat >deaf.yaml <<'YAML'
name: deaf
services: {deaf: {image: busybox, command: ["sleep", "inf"], stop_grace_period: 1h}}
YAML
for verb in up "stop -t 0" start "restart -t 1" "down -t 0"; do
    # shellcheck disable=SC2086
    orlop -f deaf.yaml $verb >/dev/null 2>&1 || fail "$verb"
done

# Who waits for one that does not get healthy is told so.
cat >ill.yaml <<'YAML'
name: ill
x-box: &box {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
services:
  db: {<<: *box, healthcheck: {test: ["CMD", "test", "-e", "/well"], interval: 100ms, retries: 3}}
  web: {<<: *box, depends_on: {db: {condition: service_healthy}}}
YAML
orlop -f ill.yaml up -d >/dev/null 2>&1 || fail "up of ill"
wait_until 60 orlop -f ill.yaml exec -T db touch /well || fail "db of ill does not run"
wait_until 60 orlop -f ill.yaml exec -T web true || fail "web of ill does not run"
orlop -f ill.yaml exec -T db rm /well || fail "exec of ill"
orlop -f ill.yaml stop >/dev/null 2>&1 || fail "stop of ill"
expect_code 6 orlop -f ill.yaml start web
expect_match "why it does not start" "container ill-db-1 failed: its health check fails" "$out"
orlop -f ill.yaml down >/dev/null 2>&1 || fail "down of ill"
node_stop
echo PASSED
