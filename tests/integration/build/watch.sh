#!/bin/bash
# orlop watch: what changes here is in the containers soon, with what is to follow.
. "$(dirname "$0")/../../lib/node.sh"
mkdir -p "$test_dir/w/src/deep" "$test_dir/w/conf" "$test_dir/w/shared/own"
cd "$test_dir/w" || exit 1
cat >compose.yaml <<'YAML'
name: w
services:
  web:
    image: busybox
    init: true
    scale: 2
    command: ["sh", "-c", "cat /conf/a 2>/dev/null >/seen; sleep inf"]
    volumes: ["./shared:/shared", /shared/own]
    develop:
      watch:
        - {path: ./shared, action: sync, target: /shared}
        - {path: ./src, action: sync, target: /app, ignore: [gen]}
        - {path: ./conf, action: sync+restart, target: /conf}
        - {path: ./hook, action: sync+exec, target: /hook, exec: {command: ["sh", "-c", "cat /hook >/ran; ! grep -q hang /hook || exec sleep inf"]}}
YAML
echo before >src/old
echo hook >hook
node_start
import busybox
orlop up >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
"$ORLOP_BUILD/cli/orlop" watch --no-up >"$test_dir/watch" 2>&1 &
watcher=$!
test_cleanup() { kill "$watcher" 2>/dev/null; }
in_both() { # PATH TEXT
    local i
    for i in 1 2; do [ "$(orlop exec -T --index $i web cat "$1" 2>/dev/null)" = "$2" ] || return 1; done
}
soon() { wait_until 60 "$@" || fail "not in the containers: $*: $(cat "$test_dir/watch")"; }

soon in_both /app/old before # it begins with what there is
soon in_both /ran hook
soon grep -q "Watch enabled" "$test_dir/watch"
mkdir -p src/new/folder src/gen
echo one >src/new/folder/file
echo no >src/gen/file
chmod 755 src/new/folder/file
soon in_both /app/new/folder/file one
orlop exec -T web test -x /app/new/folder/file || fail "the mode is lost"
orlop exec -T web test -e /app/gen && fail "what is ignored was copied"
# What the containers have by a mount is not copied over itself; what a volume hides there is copied.
echo mine >shared/file
ln shared/file before
echo hidden >shared/own/file
soon in_both /shared/own/file hidden
[ shared/file -ef before ] || fail "a mounted file was replaced by its copy"
rm -r src/new
gone() { ! orlop exec -T web test -e /app/new; }
soon gone
mkdir src/turns && echo one >src/turns/file
soon in_both /app/turns/file one
rm -r src/turns && echo "a file" >src/turns # what was below it is gone, and holds nothing else up
soon in_both /app/turns "a file"
rm src/turns && mkdir src/turns && echo two >src/turns/file
soon in_both /app/turns/file two
echo hook >>hook
soon in_both /ran "hook
hook"
echo new >conf/a
soon in_both /seen new # written by the command that the restart ran
soon orlop exec -T web test -e /app/old # a restart loses no files; it may restart once more
kill "$watcher" # most likely while it restarts
ended() { ! kill -0 "$watcher" 2>/dev/null; }
wait_until 60 ended || fail "watch does not end: $(cat "$test_dir/watch")"

# Beside the logs; ^C ends both, and stops the app.
rm "$test_dir/watch"
"$ORLOP_BUILD/cli/orlop" compose up --watch >"$test_dir/watch" 2>&1 </dev/null &
watcher=$!
soon grep -q "Watch enabled" "$test_dir/watch"
echo after >src/old
soon in_both /app/old after
soon grep -q "Attaching to" "$test_dir/watch"
echo hang >hook
soon orlop exec -T --index 1 web grep -q hang /ran
kill -INT "$watcher"
wait_until 60 ended || fail "up --watch does not end during sync+exec: $(cat "$test_dir/watch")"
wait "$watcher"
expect "^C" 130 $?
expect_empty "what runs after ^C" orlop ps -q
node_stop
