#!/bin/bash
# The leader dies, or is cut off, while sixteen people write without a pause: writes go on, none that was acknowledged is
# lost, none is done twice (to make a secret again is an error).
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
cd "$test_dir" || exit 1
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
# writer K: writes by way of one machine until nobody answers, then by way of the next one, until the file `end` is there.
writer() {
    local m=$1 n code
    for ((n = 0; ; n++)); do
        m=$((m % 3 + 1)) code=0
        on $m "$ORLOP_BUILD/tests/integration/writer" "w$1-$n" "$test_dir/end" >>"acked$1" 2>>"say$1" || code=$?
        [ $code = 1 ] && [ ! -e end ] || break
    done
    [ $code != 2 ] || echo "refused: $(tail -n 1 "say$1")" >>refused
}
touch refused
writers=()
for k in {1..16}; do
    writer $k &
    writers+=($!)
done
written() { [ "$(cat acked* | wc -l)" -ge "$1" ]; }
goes_on() {
    local n
    n=$(cat acked* 2>/dev/null | wc -l)
    wait_until 30 written $((n + 400)) || fail "no writes $1: $(tail -n 2 say*; on 1 orlop node ls)"
}
goes_on "at first"
# The longest time without an acknowledged write since then.
gap() { sort -n acked* | awk -v last="$1" '$1 > last {if ($1 - last > gap) gap = $1 - last; last = $1} END {print gap}'; }

at=$(now_ms) old=$(leader)
awk '{n++; if (!first || $1 < first) first = $1; if ($1 > last) last = $1} END {print int(n * 1000 / (last - first)), "writes a second"}' acked*
kill -9 "$(as "$old" holder scheduler)"
goes_on "after the leader was killed"
echo "leader killed: no write for $(gap "$at") ms"
heard() { new=$(leader "$(($1 % 3 + 1))") && [ -n "$new" ]; }
wait_until 30 heard 1 || fail "nobody leads"
at=$(now_ms)
machine_cut "$new"
elsewhere() { [ -n "$(leader $((new % 3 + 1)))" ] && [ "$(leader $((new % 3 + 1)))" != "$new" ]; }
wait_until 30 elsewhere || fail "nobody else leads"
goes_on "after the leader was cut off"
echo "leader cut off: no write for $(gap "$at") ms"
machine_heal "$new"
goes_on "after it is back"
touch end
wait "${writers[@]}"

# What was made and not removed is there, what was removed is not, and nothing was refused, as what is done twice is.
on "$new" orlop secret ls | awk 'NR > 1 {print $1}' | sort >there
cat acked* | awk '$2 == "+" {print $3}' | sort >made
cat acked* | awk '$2 == "-" {print $3}' | sort >removed
expect_empty "acknowledged and lost" eval 'comm -23 made removed | comm -23 - there'
expect_empty "removed and there" comm -12 removed there
expect_empty "refused" cat refused
