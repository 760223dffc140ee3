#!/bin/bash
# I6: an image that crashes whoever reads it (CVE-2021-21285): that is orlop-import and nobody else, and what is left
# of it and of the store is as before. What it could do instead of crashing: test_image_confine.
. "$(dirname "$0")/store.sh"
reader() { pgrep -P "$(pgrep -P "$1" -x orlop-import)" -x orlop-import; } # its parent only waits
# begun: an import that waits for the rest of its archive; its processes in $importer and $reader
begun() {
    exec 4<&- # nobody has the pipe now, and what the last import did not read is gone
    exec 4<>"$test_dir/pipe"
    "$test_dir/hostile_store" "$store" slow:1 <"$test_dir/pipe" >"$test_dir/said" 2>/dev/null 4<&- &
    importer=$!
    head -c 100000 "$1" >&4
    until reader=$(reader $importer) && [ -n "$(find "$store/tmp" -name spool -size +0)" ]; do
        kill -0 $importer || fail "$(cat "$test_dir/said")"
    done
}
mkfifo "$test_dir/pipe"
good=$test_dir/good.tar
tar -C "$test_dir" -cf "$good" hostile_store

begun "$good"
kill -KILL "$reader" # no other signal from outside reaches the first of a pid namespace
if wait $importer; then fail "an image of half an archive"; fi
expect "why" "import: orlop-import was killed by signal 9 (possibly low on memory)" "$(cat "$test_dir/said")"
expect_empty "left in the store's tmp" ls -A "$store/tmp"

begun "$good"
kill -KILL $importer
exec 4<&-
wait $importer 2>/dev/null
while kill -0 "$reader" 2>/dev/null && ! grep -q '^State:.*Z' "/proc/$reader/status" 2>/dev/null; do :; done
import "$good" good:1 || fail "the next import: $said"
expect_empty "left in the store's tmp" ls -A "$store/tmp"
