#!/bin/bash
# orlop watch mends what is broken: from the start, by a typo, in a loop; files reach containers that do not run.
. "$(dirname "$0")/../../lib/node.sh"
mkdir -p "$test_dir/w/src"
cd "$test_dir/w" || exit 1
cat >compose.yaml <<'YAML'
name: w
services:
  web:
    image: busybox
    init: true
    command: ["sh", "/srv/run.sh"]
    develop:
      watch: [{path: ./run.sh, action: sync+restart, target: /srv/run.sh}]
  loop:
    image: busybox
    init: true
    restart: always
    command: ["sh", "/srv/run.sh"]
    develop:
      watch: [{path: ./src, action: sync, target: /srv}]
YAML
echo 'exec httpdx' >run.sh
echo 'exec httpdx' >src/run.sh
node_start
import busybox
"$ORLOP_BUILD/cli/orlop" watch web >"$test_dir/watch" 2>&1 &
watcher=$!
test_cleanup() { kill "$watcher" 2>/dev/null; }
soon() { wait_until 60 "$@" || fail "not so: $*: $(cat "$test_dir/watch")"; }
said() { grep -q -- "$1" "$test_dir/watch"; }
runs() { [ "$(orlop exec -T "$1" cat /srv/run.sh 2>/dev/null)" = "$2" ]; }

# It cannot start without its file, which is copied all the same; then it is told what became of it.
soon said "Watch enabled"
soon said "w-web-1 *Exited (127)"
soon said "w-web-1 .*httpdx: not found"
said Started && fail "it says Started of what has ended: $(cat "$test_dir/watch")"
echo 'exec sleep inf' >run.sh
soon runs web "exec sleep inf"
soon said "w-web-1 *Started"
echo 'exec httpdy' >run.sh
soon said "httpdy: not found"
expect "what it exited with" 127 "$(orlop ps -a web --format json | sed -n 's/.*"exit_code": *\([0-9]*\).*/\1/p')"
echo 'exec sleep 1000' >run.sh
soon runs web "exec sleep 1000"
kill "$watcher"
wait "$watcher"

# One that its node starts again and again is never quite there; what is copied lets it start.
"$ORLOP_BUILD/cli/orlop" up --watch loop >"$test_dir/watch" 2>&1 &
watcher=$!
soon said "Watch enabled"
echo 'exec sleep inf' >src/run.sh
soon runs loop "exec sleep inf"
orlop down >/dev/null 2>&1 || fail "down"
echo 'exec sleep 10' >src/run.sh
soon said "src/run.sh reached no container of loop"
orlop up -d loop >/dev/null 2>&1 || fail "up"
has_started() { orlop logs loop 2>&1 | grep -q /srv/run.sh; }; soon has_started; echo more >src/more
soon runs loop "exec sleep 10" # it comes with the next change
kill "$watcher"
wait "$watcher"

# Beside the logs it stays when all have ended.
echo 'exec httpdz' >run.sh
"$ORLOP_BUILD/cli/orlop" compose up --watch web >"$test_dir/watch" 2>&1 </dev/null &
watcher=$!
soon said "exited with code 127"
soon said "Watch enabled"
echo 'echo it works; exec sleep inf' >run.sh
soon said "web-1 .*it works"
kill -INT "$watcher"
wait "$watcher"
expect "^C" 130 $?
orlop down >/dev/null 2>&1 || fail "down"

# Files for a container that has never run, and out of it.
cat >job.yaml <<'YAML'
name: job
services:
  job: {image: busybox, command: ["sh", "-c", "cat /note /deep/er/note; echo end"]}
YAML
mkdir -p deep/er
echo before >note
echo deeper >deep/er/note
orlop compose -f job.yaml create >/dev/null 2>&1 || fail "create"
expect "its state" Created "$(orlop ps -a -p job --format '{{.Status}}')"
orlop compose -f job.yaml cp note job:/note || fail "cp"
orlop compose -f job.yaml cp deep job:/ || fail "cp of a folder"
expect "a file of its image" root "$(orlop compose -f job.yaml cp job:/etc/passwd - | tar -xO | head -n 1 | cut -d: -f1)"
orlop compose -f job.yaml start >/dev/null 2>&1 || fail "start"
ended() { [ "$(orlop -p job logs --no-log-prefix job)" = "before
deeper
end" ]; }
wait_until 60 ended || fail "its files: $(orlop -p job logs job)"
orlop events --no-follow -p job | grep -q "task.shutdown" && fail "it has ended before it began: $(orlop events --no-follow -p job)"
node_stop
echo "watch: what was broken is mended"
