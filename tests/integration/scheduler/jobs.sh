#!/bin/bash
# Services with a schedule, as people use them. The scheduler is killed meanwhile: no moment gets two runs, and none is
# passed over in silence. What a schedule means is in the scenarios of the scheduler, where time is made up.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/app"
cd "$test_dir/app" || exit 1
cat >compose.yaml <<'YAML'
services:
  often:
    image: busybox
    command: [sh, -c, 'echo x >>/data/runs; echo "ran $$(wc -l </data/runs)"']
    volumes: ["data:/data"]
    x-orlop: {schedule: "@every 2s", keep: 100}
  rare:
    image: busybox
    command: [sh, -c, 'echo "no $$WORD"; exit 3']
    environment: {WORD: luck}
    x-orlop: {schedule: "0 4 29 2 *", timezone: Asia/Tokyo, keep: 1}
  long:
    image: busybox
    init: true
    command: [sleep, "1000"]
    environment: {SERVICE: "{{.Service.Name}}"}
    x-orlop: {schedule: "0 0 29 2 *"}
volumes: {data: {}}
YAML
runs() { orlop job history "$1" --format "{{.${2:-State}}}"; }
completed() { [ "$(runs often | grep -c completed)" -ge "$1" ]; }
is() { [ "$(runs "$1" "${3:-State}")" = "$2" ]; }

node_start
import busybox
expect_code 0 orlop up
expect_match "up" 'rare.*scheduled, next run at 2[0-9]{3}-02-29 04:00:00 \+0900' "$out"
wait_until 30 completed 1 || fail "no run: $(orlop why)"
pid=$(holder scheduler)
kill -9 "$pid"
another() { [ "$(holder scheduler)" != "$pid" ] && orlop job ls; }
wait_until 30 another || fail "no other scheduler"
wait_until 30 completed $(($(runs often | wc -l) + 1)) || fail "no run after the kill: $(orlop why)"

# By hand.
expect_code 3 orlop job run rare
expect_match "its end" 'app-rare-run-1, by hand: failed: exited with code 3: "no luck"' "$out"
expect_code 3 orlop job run rare
wait_until 30 is rare app-rare-run-2 Name || fail "one is kept: $(runs rare Name)"
expect_match "logs of a past run" 'no luck' "$(orlop logs app-rare-run-2)"
expect_code 0 orlop job run -d long
wait_until 30 is long running || fail "long: $(orlop why long)"
expect_match "ps" 'app-long-run-1 .* long +Up' "$(orlop ps)"
expect_code 5 orlop exec long true
expect_match "exec" 'long is a job; specify one of its runs' "$out"
expect "a run knows its names" "app-long-run-1 long" "$(orlop exec app-long-run-1 sh -c 'echo $(hostname) $SERVICE')"
expect_code 1 orlop job run long
expect_match "overlap" 'app-long-run-1 is still running' "$out"

expect_code 0 orlop stop
expect_match "stop" 'Schedule rare +Stopped' "$out"
expect "a stop ends its run" stopped "$(runs long)"
expect "and holds the schedules" stopped "$(orlop job ls --format '{{.Next}}' | sort -u)"
orlop job history often --format json >runs.json
orlop job ls --format json >jobs.json
python3 - <<'PY' || fail "moments: $(cat runs.json jobs.json)"
import json
due = [r["for_unix_ms"] for r in json.load(open("runs.json"))]
skipped = next(j["skipped"] for j in json.load(open("jobs.json")) if j["service"] == "often")
assert len(set(due)) == len(due) and all(t % 2000 == 0 for t in due)
assert (max(due) - min(due)) // 2000 + 1 <= len(due) + skipped
PY
expect_match "the logs of all runs, which share a volume" 'ran 2' "$(orlop logs often)"
expect_code 0 orlop start rare
next() { orlop why rare | grep -q 'next at'; }
wait_until 30 next || fail "start: $(orlop why rare)"
expect_code 0 orlop down -v
expect_empty "nothing is left" eval 'orlop job ls -q && orlop ps -aq'
