#!/bin/bash
# `orlop logs -f` and `orlop events` go on when the leader dies: by way of its own machine, and of another one. No line is
# lost and none comes twice. Of a machine that is cut off it is said whose lines are missing, and the others' go on.
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
cd "$test_dir" || exit 1
cat >compose.yaml <<'Y'
name: a
services: {web: {image: busybox, stop_grace_period: 1s, deploy: {replicas: 3},
    command: [sh, -c, "i=0; while :; do i=$$((i + 1)); echo $$i; echo $$i >&2; [ $$((i % 50)) != 0 ] || sleep 0.1; done"]}}
Y
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail import
on 1 orlop up --wait >out 2>&1 || fail "up: $(cat out)"

l=$(leader)
n=$((l % 3 + 1))
pids=()
for m in "$l" "$n"; do
    on "$m" orlop logs -f >"logs$m" 2>"said$m" &
    pids+=($!)
    on "$m" orlop events >"events$m" 2>>"said$m" &
    pids+=($!)
done
more() { [ "$(wc -l <"logs$1")" -gt "$2" ]; }
go_on() {
    local m
    for m in "$l" "$n"; do
        wait_until 60 more "$m" $(($(wc -l <"logs$m") + 5000)) || fail "logs on machine $m end $1: $(cat "said$m")"
    done
}
go_on "at first"
as "$l" kill -9 "$(as "$l" holder scheduler)" # the anchor starts the next one
go_on "with the leader"
on "$n" orlop scale web=4 -p a >out 2>&1 || fail "scale: $(cat out)"
told() { grep -q "task.running .*a-web-4" "events$1"; }
for m in "$l" "$n"; do wait_until 60 told "$m" || fail "events on machine $m end: $(tail -n 3 "events$m" "said$m")"; done
kill "${pids[@]}"
wait "${pids[@]}"

for m in "$l" "$n"; do
    # Each number twice, once for each stream, and in order for each of them.
    awk -v m="$m" '$1 != "a-web-4" {seen[$1 " " $3]++; if ($3 > top[$1]) top[$1] = $3}
        END {for (t in top) for (i = 1; i < top[t] - 100; i++) if (seen[t " " i] != 2) {
            print "FAILED: machine " m ": " t " has line " i " " seen[t " " i] + 0 " times"; exit 1}}' "logs$m" || exit 1
    expect_empty "events that came twice" eval 'sort "events$m" | uniq -d'
done

# A machine that is cut off ends no one else's lines, and whose are missing is said.
n=$(($(leader) % 3 + 1))
missing=$(on "$l" orlop ps -a --format '{{.Name}} {{.Node}}' | sed -n "s/ m$n\$//p" | sort -u | xargs)
m=$((6 - n - $(leader)))
on "$m" orlop logs -f --tail 0 >"rest" 2>said &
follows=$!
wait_until 30 test -s rest || fail "logs -f: $(cat said)"
machine_cut "$n"
expect_code 1 on "$m" orlop logs --tail 1
whose() { sed -n "s/^orlop: node m$n is $1: its logs of \(.*\) are missing$2\$/\1/p" | tr -d , | xargs -n 1 | sort | xargs; }
expect "logs without m$n" "$missing" "$(whose "not connected" "" <<<"$out")"
expect_match "the others' lines" "^a-web-[1-4]  \| " "$out"
wait_until 30 grep -q "^orlop: node m$n is down" said || fail "logs -f says nothing of m$n: $(cat said)"
expect "logs -f without m$n" "$missing" "$(whose down " until it is back" <said)"
size=$(wc -l <rest)
goes_on() { [ "$(wc -l <rest)" -gt $((size + 1000)) ]; }
wait_until 60 goes_on || fail "logs -f ends with m$n"
kill $follows
wait $follows
machine_heal "$n"
