#!/bin/bash
# deploy/quickstart, twice, then `orlop dev --stop` leaves nothing. With this build: tests/debian makes one as the preset `quick` does.
. "$(dirname "$0")/../../lib/node.sh"
for round in 1 2; do
    ORLOP_BUILD=$ORLOP_BUILD "$test_root/deploy/quickstart" >"$test_dir/out" 2>&1 || fail "round $round: $(tail -20 "$test_dir/out")"
    expect "replicas in round $round" 3 "$(sed -n 's/.*"replica": *"\([^"]*\)".*/\1/p' "$test_dir/out" | sort -u | wc -l)"
done
[ -e "$ORLOP_BUILD/cli/dashboard/www/index.html" ] || fail "no dashboard: $(grep dashboard "$test_dir/out")"
node_stop
