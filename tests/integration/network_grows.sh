#!/bin/bash
# Networks grow under containers that run: connections go on, and old and new containers reach each other in each of them.
. "$(dirname "$0")/../lib/node.sh"
mkdir "$test_dir/grow"
cd "$test_dir/grow" || exit 1

node_start
import busybox
cat >compose.yaml <<'YAML'
name: grow
x-echo: &echo {image: busybox, stop_signal: SIGKILL, command: [nc, -ll, -p, "7", -e, cat], networks: [default, inner]}
services:
  old: *echo
  plain: {<<: *echo, networks: [default]}
  new: {<<: *echo, profiles: [later], x-orlop: {scale: {max: 600, cpu: 900%}}}
networks:
  inner: {internal: true}
YAML
orlop up --wait >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
subnet() { orlop network inspect "grow_$1" | grep -o '[0-9.]*/[0-9][0-9]*' | head -1; }
# address SERVICE LINK
address() { orlop exec -T "$1" ip -o -4 address show "$2" | sed -n 's/.*inet \([0-9.]*\).*/\1/p'; }
reaches() { [ "$(orlop exec -T "$1" sh -c "echo hello | nc -w 1 $2 7")" = hello ]; }
part() { IFS=./ read -r a b c _ <<<"$1"; echo "$a.$b.$((c / 4))"; }
before=("$(subnet default)" "$(subnet inner)")
expect_match "at first" '/22 .*/22$' "${before[*]}"
old=$(address old eth0)
coproc talk { orlop exec -T plain nc "$old" 7; }
talker=$!
hears() { echo "$1" >&"${talk[1]}" && read -r -t 60 word <&"${talk[0]}" && [ "$word" = "$1" ]; }
hears one || fail "no connection"

orlop --profile later up --wait >"$test_dir/out" 2>&1 || fail "up of more: $(cat "$test_dir/out")"
expect_match "grown" '/21 .*/21$' "$(subnet default) $(subnet inner)"
hears two || fail "the connection has not lasted"
for i in 0 1; do
    new=$(address new eth$i)
    [ "$(part "$new")" != "$(part "${before[i]}")" ] || fail "$new is of ${before[i]}"
    wait_until 20 reaches old "$new" || fail "old does not reach $new: $(orlop exec -T old ip route)"
    wait_until 20 reaches new "$(address old eth$i)" || fail "new does not reach old by eth$i"
done
wait_until 20 reaches plain new || fail "by its name"
wait_until 20 reaches new plain || fail "names, asked from a new address"
orlop down >/dev/null || fail "down"
wait "$talker"
node_stop
