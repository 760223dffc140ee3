#!/bin/bash
# Release 0.5.0 gave a service an empty copy of a volume that was on another node. After the upgrade the service keeps that copy,
# `status` reports it, and the remedy loses neither copy. stored/make_second_copy describes the fixture.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
exec </dev/null
o() { on 1 orlop -p shop "$@"; }
word() { o exec -T "$1" /tiny cat "$2/word"; }

expect_code 0 tar -C "$test_dir" --xattrs --xattrs-include='*' -xJf "$test_root/tests/integration/upgrade/stored/special/second-copy-0.5.0.tar.xz"
for m in 1 2; do machine_on $m; done
each machine_boot || fail "the nodes do not start"
wait_until 60 cluster_is 2 1 || fail "the nodes do not return"
eventually '^second$' word both /rows
eventually 'shop-both-1 has its own copy of volume shop_rows; backups save only the one on node m2' on 1 orlop status
expect_output 8 'volumes/shop_rows in the state directory of m1, then run .orlop -p shop move both m2' on 1 orlop status

expect_code 0 o move both m2
eventually '^first$' word both /rows
expect "the other volume" kept "$(word both /files)"
expect "the second copy" second "$(cat "$test_dir/1/state/volumes/shop_rows/_data/word")"
expect_code 0 on 1 orlop status
expect_code 0 o volume rm --node m1 shop_rows
expect "the first copy" first "$(word db /rows)"
