#!/bin/bash
# Kill each of our processes while the app runs: containers, logs and exit codes go on, nothing is
# started twice, and no lookup of a name fails.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/k
mkdir "$app"
cd "$app" || exit 1
export INVOCATION_ID=0123456789abcdef0123456789abcdef # as in a desktop's terminal: no systemd will start the anchor again
node_start
import busybox
cat >compose.yaml <<'YAML'
name: k
services:
  count:
    image: busybox
    command: ["sh", "-c", "i=0; while :; do echo line $$i; i=$$((i+1)); usleep 2000; done"]
  ends:
    image: busybox
    command: ["sh", "-c", "read x < /wait/go; exit 42"]
    volumes: ["./wait:/wait"]
  asks:
    image: busybox
    # Four at a time, by libc, which gives up at once where nobody listens; from the first answer on: `count` may start later.
    command:
      - sh
      - -c
      - |
        finds() { case $$(ping -c 1 -W 1 tasks.count 2>&1) in *'bad address'*) return 1;; esac; }
        asks() { until finds; do :; done; while :; do finds && echo found || echo failed; done; }
        asks & asks & asks & asks
YAML
mkdir wait
mkfifo wait/go
orlop up -d >/dev/null || fail "up"
running() { [ "$(orlop ps --format json | grep -c '"state": *"running"')" = "$1" ]; }
wait_until 60 running 3 || fail "not running: $(orlop ps)"
pid_of() { orlop ps --format json | tr -d ' \n' | sed 's/},{/}\n{/g' | grep "\"$1\"" | sed -n 's/.*"pid":\([0-9]*\).*/\1/p'; }
count=$(pid_of k-count-1)
[ -n "$count" ] || fail "no pid"
# A known exit code, with the keeper killed in between. Before the anchor is: an orphan's is told from kernel 6.15 on only.
kill -9 "$(holder keeper)"
echo >wait/go
ended() { orlop ps -a --format json | grep -q '"exit_code": *42'; }
wait_until 30 ended || fail "exit code 42 is lost: $(orlop ps -a)"

answers() { orlop ps >/dev/null 2>&1; }
# What an agent that is killed has mounted to make a root: the next one unmounts it.
place=$(printf '%s\n' "$ORLOP_STATE_DIR"/tasks/*/scratch | head -n 1)
mount -t tmpfs none "$place" && mount -t tmpfs none "$place" || fail "mount"
for role in agent keeper proxy scheduler anchor keeper agent; do
    victim=$(holder $role)
    [ -n "$victim" ] || fail "nobody holds $role.lock"
    kill -9 "$victim"
    back() { local now; now=$(holder $role) && [ -n "$now" ] && [ "$now" != "$victim" ]; }
    wait_until 30 back || fail "$role did not come back"
    wait_until 30 answers || fail "no answer after the death of $role"
    [ -d "/proc/$count" ] || fail "the container died with $role"
done
wait_until 60 running 2 || fail "not running after the kills: $(orlop ps)"
unmounted() { ! grep -q " $place " /proc/self/mountinfo; }
wait_until 30 unmounted || fail "what an agent had mounted is there: $(grep " $place " /proc/self/mountinfo)"
expect "same process after all the kills" "$count" "$(pid_of k-count-1)"

# Every line once, in order. Of an agent that has just been killed: all of them, or an error.
had=100
logs() { orlop logs --no-log-prefix count >"$test_dir/lines" 2>"$test_dir/said"; }
for _ in 1 2 3 4 5; do
    wait_until 30 logs || fail "logs: $(cat "$test_dir/said")"
    awk '$1 != "line" || $2 != NR - 1 {print "line " NR ": " $0; exit 1}' "$test_dir/lines" || fail "a line is lost or doubled"
    has=$(wc -l <"$test_dir/lines")
    [ "$has" -ge "$had" ] || fail "logs ends with 0 after $has lines; there were $had"
    had=$has
    kill -9 "$(holder agent)"
done
wait_until 30 answers

# Names, by who has asked without a pause: what was asked while there was no agent has waited for the next one.
found() { orlop logs --no-log-prefix asks >"$test_dir/asked" && [ "$(grep -c '^found' "$test_dir/asked")" -gt "$1" ]; }
wait_until 30 found 0 || fail "no name was found"
wait_until 60 found "$(grep -c '^found' "$test_dir/asked")" || fail "no name is found any more"
expect "lookups that failed" 0 "$(grep -c '^failed' "$test_dir/asked")"

# Nobody is left to start anybody: the containers go on, and --stop still finds all of it.
# shellcheck disable=SC2046
kill -9 $(holder anchor) $(holder keeper)
[ -d "/proc/$count" ] || fail "the container died with anchor and keeper"
node_stop
[ ! -d "/proc/$count" ] || fail "the container goes on after --stop"
for role in anchor keeper proxy scheduler agent; do [ -z "$(holder $role)" ] || fail "$role goes on after --stop"; done
node_start
orlop down >/dev/null || fail "down"
node_stop
