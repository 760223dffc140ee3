#!/bin/bash
# Networks grow under containers that run: connections go on, and old containers and new ones on another machine reach each
# other in each of them.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2
cd "$test_dir" || exit 1
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
cat >compose.yaml <<'YAML'
name: grow
x-old: &old
  image: busybox
  stop_signal: SIGKILL
  command: [nc, -ll, -p, "7", -e, cat]
  networks: [default, inner]
  deploy: {placement: {constraints: ["node.hostname == m1"]}}
x-new: &new {<<: *old, profiles: [later], deploy: {placement: {constraints: ["node.hostname == m2"]}}}
services:
  old: *old
  plain: {<<: *old, networks: [default]}
  new: {<<: *new, x-orlop: {scale: {max: 600, cpu: 900%}}}
  hidden: {<<: *new, networks: [inner]}
networks:
  inner: {internal: true}
YAML
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"
inside() { on 1 orlop exec -T "$@"; }
range() { on 1 orlop network inspect "grow_$1" | grep -o '[0-9.]*/[0-9][0-9]*' | head -1; }
# ip_of SERVICE LINK
ip_of() { inside "$1" ip -o -4 address show "$2" | sed -n 's/.*inet \([0-9.]*\).*/\1/p'; }
reaches() { [ "$(inside "$1" sh -c "echo hello | nc -w 1 $2 7")" = hello ]; }
part() { IFS=./ read -r a b c _ <<<"$1"; echo "$a.$b.$((c / 4))"; }
before=("$(range default)" "$(range inner)")
expect_match "at first" '/22 .*/22$' "${before[*]}"
old=$(ip_of old eth0)
wait_until 20 reaches plain "$old" || fail "old does not listen"
coproc talk { inside plain nc "$old" 7; }
talker=$!
hears() { echo "$1" >&"${talk[1]}" && read -r -t 60 word <&"${talk[0]}" && [ "$word" = "$1" ]; }
hears one || fail "no connection"

on 1 orlop --profile later up --wait >out 2>&1 || fail "up of more: $(cat out)"
expect_match "grown" '/21 .*/21$' "$(range default) $(range inner)"
hears two || fail "the connection has not lasted"
for i in 0 1; do
    new=$(ip_of new eth$i)
    [ "$(part "$new")" != "$(part "${before[i]}")" ] || fail "$new is of ${before[i]}"
    wait_until 20 reaches old "$new" || fail "old does not reach $new: $(inside old ip route)"
    wait_until 20 reaches new "$(ip_of old eth$i)" || fail "new does not reach old by eth$i"
done
wait_until 20 reaches plain new || fail "by its name"
wait_until 20 reaches old hidden || fail "by a name of its second network"
wait_until 20 reaches new plain || fail "names, asked from a new address"
on 1 orlop down >/dev/null || fail down
wait "$talker" || true # its container has gone
