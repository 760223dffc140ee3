#!/bin/bash
# What `up`, `why` and `ps` say is so: of what dies at once, or again and again while it happens to run, of what listens on
# another port than its service publishes, of what has ended with 0 though nobody waits for that, of a migration that
# fails, of what has lost what it needs, of what others do with the app meanwhile, and of which version answers in an update.
. "$(dirname "$0")/../../lib/node.sh"
mkdir "$test_dir/t"
cd "$test_dir/t" || exit 1
node_start
import busybox
cat >compose.yaml <<'YAML'
name: t
services:
  dies: {image: busybox, command: ["sh", "-c", "echo cannot open /etc/app.conf; exit 3"]}
  loops: {image: busybox, command: ["sh", "-c", "echo lost connection to db; exit 2"], restart: always}
  elsewhere: {image: busybox, command: ["nc", "-ll", "-p", "80", "-e", "cat"], ports: ["127.0.0.1::8080"]}
  here: {image: busybox, command: ["nc", "-ll", "-p", "80", "-e", "cat"], ports: ["127.0.0.1::80"]}
  over: {image: busybox, command: ["true"]}
  crowd: {image: busybox, deploy: {replicas: 300, placement: {constraints: [node.labels.no == such]}}}
  sick:
    image: busybox
    command: [sleep, inf]
    stop_signal: SIGKILL
    healthcheck: {test: [CMD-SHELL, 'printf "нет связи \377"; exit 1'], interval: 100ms, retries: 1}
YAML
why() { orlop why "$1" | grep -E "$2"; }
row() { orlop ps -a "$1" | grep -E "$2"; }

expect_code 6 orlop up dies
expect_match "the program's own words" "cannot open /etc/app.conf" "$out"
why dies 'exited with code 3: "cannot open /etc/app.conf"' >/dev/null || fail "why dies: $(orlop why dies)"

expect_code 6 orlop up loops
expect_match "a crash loop has a reason" "restarted [0-9]+ times? in .*, last: exited with code 2" "$out"
wait_until 30 why loops 'restarted [0-9]+ times? in .*, last: exited with code 2: "lost connection to db"' ||
    fail "why loops: $(orlop why loops)"
wait_until 30 row loops 'Restarting \(2\) .* ago' || fail "ps loops: $(orlop ps -a loops)"

# Stopped between two starts, it keeps its last exit code. A stop can also kill it just after a start.
expect_code 0 orlop stop loops
row loops 'Exited \((2|137)\) .* ago' >/dev/null || fail "ps loops, stopped: $(orlop ps -a loops)"

orlop up elsewhere here >"$test_dir/out" 2>&1 || fail "up: $(cat "$test_dir/out")"
wait_until 30 why elsewhere '^elsewhere: nothing listens on 8080 in t-elsewhere-1; it listens on 80$' ||
    fail "why elsewhere: $(orlop why elsewhere)"
why here 'nothing listens' && fail "an alarm for what listens"

# A version that cannot run is taken back: the container's name means the one that has served all the time.
cp compose.yaml good
sed '/ here:/s/"nc"/"no-nc"/' good >compose.yaml
expect_code 6 orlop up here
cp good compose.yaml
expect_code 0 orlop up here
expect_match "why, by name" "^t-here-1 is running" "$(orlop why t-here-1)"
expect_match "inspect, by name" '"Running": true' "$(orlop inspect t-here-1)"

expect_code 0 orlop up over
wait_until 30 why over '^over: exited with code 0, 0 of 1 running$' || fail "why over: $(orlop why over)"

# One byte that is no text spoils no other.
expect_code 6 orlop up sick
expect_match "the health check's own words" "its health check fails: нет связи [?]" "$out"

# Many that lack the same do not crowd out what follows.
expect_code 6 orlop up crowd
expect_code 0 orlop why
expect_match "the rest is counted" "^crowd: and 295 more" "$out"
expect_match "and then" "^crowd: 0 of 300 replicas are ready" "$out"
expect_code 0 orlop scale crowd=0

# Its first attempt fails at once, the others only when `up` has looked for half a second.
cat >shaky.yaml <<'YAML'
name: shaky
services:
  web: {image: busybox, command: [sh, -c, "test -e /again && sleep 0.8; touch /again; exit 5"], restart: always}
YAML
orlop -f shaky.yaml up -d >/dev/null || fail "up -d"
again() { orlop -p shaky why | grep -q restarted; }
wait_until 30 again || fail "it is not started again: $(orlop -p shaky why)"
expect_code 6 orlop -f shaky.yaml up --wait
expect_code 0 orlop -p shaky down -t 0

# The last lines are those of the update that has failed, not of what serves on.
talker() { printf 'name: talk\nservices: {web: {image: busybox, command: [sh, -c, "%s"], stop_signal: SIGKILL}}\n' "$1" >talk.yaml; }
talker 'while :; do echo served; sleep 0.05; done'
expect_code 0 orlop -f talk.yaml up --scale web=2
talker 'while hostname | grep -q 1; do echo served; sleep 0.05; done; exit 1' # the first container of this one stays
expect_code 6 orlop -f talk.yaml up --scale web=2
talker 'sleep 0.2; echo no such column; exit 1'
expect_code 6 orlop -f talk.yaml up --scale web=2
expect "the last lines of a second failure" "no such column" "$(sed -n 's/^talk-web-. *| //p' <<<"$out" | sort -u)"
expect_code 0 orlop -p talk down
talker 'while :; do echo served; sleep 0.05; done'
expect_code 0 orlop -f talk.yaml up
talker 'sleep 0.2; echo no such table; exit 1'
expect_code 6 orlop -f talk.yaml up
expect "the last lines" "no such table" "$(sed -n 's/^talk-web-1 *| //p' <<<"$out" | sort -u)"

# Of a backup's containers nothing is known until their node has spoken, and `restore` waits for that.
expect_code 0 orlop backup state --unencrypted backup
expect_code 0 orlop restore --force backup
expect_code 0 orlop -p talk exec web true
expect_code 0 orlop -p talk down
agent=$(holder agent)
kill -STOP "$agent"
orlop restore --force backup >restored 2>&1 &
restore=$!
listed() { orlop -p talk ps -a >listed && grep -q talk-web-1 listed; }
wait_until 30 listed
out=$(orlop -p talk why 2>&1)
running=$(orlop app ls -f 'name=^talk$' --format json | sed -n 's/.*"tasks_running": \([0-9]*\).*/\1/p')
kill -CONT "$agent"
expect_match "ps, before the node has spoken" "talk-web-1 .* Unknown: " "$(cat listed)"
expect "app ls, before the node has spoken" 0 "$running"
expect_match "why, before the node has spoken" "^web: 0 of 1 replicas are ready$" "$out"
wait $restore || fail "restore: $(cat restored)"
expect_code 0 orlop -p talk down

# What runs, and needs what has gone since: which one, and why.
cat >needs.yaml <<'YAML'
name: needs
services:
  db: {image: busybox, command: ["sh", "-c", "trap 'echo disk is full; exit 9' TERM; while :; do sleep 0.1; done"]}
  web: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL, depends_on: [db]}
YAML
expect_code 0 orlop -f needs.yaml up
expect "why, while both run" "web: 1 of 1 replicas are ready" "$(orlop -p needs why web)"
expect_code 0 orlop -p needs kill -s TERM db
lost() { orlop -p needs why "$1" >"$test_dir/out" && grep -q '^needs-db-1: failed: exited with code 9' "$test_dir/out" && grep -q '^web depends on db, which is not running$' "$test_dir/out"; }
wait_until 30 lost web || fail "why web, without db: $(cat "$test_dir/out")"
lost needs-web-1 || fail "why needs-web-1, without db: $(cat "$test_dir/out")"
expect_code 0 orlop -p needs down

# Nobody has to start again when a migration alone is new: whether it is done is asked of it, whoever waits.
migration() {
    cat <<YAML
name: mig
services:
  migrate: {image: busybox, command: ["sh", "-c", "sleep 1; exit $1"]}
  web: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL, depends_on: {migrate: {condition: service_completed_successfully}}}
YAML
}
migration 3 >bad.yaml
migration 0 >good.yaml
expect_code 0 orlop -f good.yaml up
expect_code 6 orlop -f bad.yaml up
expect_match "up" "service migrate of mig failed: .*exited with code 3" "$out"
expect_code 0 orlop -f good.yaml up
expect_code 5 orlop app rollback mig # the only other revision has failed
expect_code 6 orlop app rollback mig --all --to 2
expect_match "rollback" "service migrate of mig failed: .*exited with code 3" "$out"
expect_code 0 orlop -p mig restart # it runs the accepted migration
expect_code 1 orlop compose -f bad.yaml up -d
expect_code 0 orlop -p mig down

# Back is where it served, and not the one before, which never did.
version() { printf 'name: back\nservices: {web: {image: busybox, command: [sh, -c, "%s"], restart: "no", stop_signal: SIGKILL}}\n' "$1" >version.yaml; }
version 'sleep 1000'
expect_code 0 orlop -f version.yaml up
for code in 3 4; do
    version "exit $code"
    expect_code 6 orlop -f version.yaml up
done
expect_code 0 orlop app rollback back
expect_match "rollback behind two that failed" "revision 4 restores revision 1" "$out"
expect_code 0 orlop -p back down

# Of two at once, each hears what became of its own.
cat >slow.yaml <<'YAML'
name: two
services:
  web: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL, healthcheck: {test: ["CMD", "test", "-e", "/go"], interval: 1s, retries: 1000}}
  other: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
YAML
meanwhile() { # meanwhile WHAT-UP-SAYS COMMAND...: while `up` waits
    local code=0 up
    rm -f up
    orlop -f slow.yaml up >up 2>&1 &
    up=$!
    wait_until 30 grep -q "^other: .*1 of 1 ready" up || fail "up: $(cat up)"
    expect_code 0 "${@:2}"
    wait $up || code=$?
    expect "code of up, meanwhile ${*:2}" 6 "$code"
    expect_match "up, meanwhile ${*:2}" "$1" "$(cat up)"
}
interrupted() { # interrupted WHAT-IT-SAYS VERB ARGUMENT COMMAND...: the same of another verb that waits for web
    local code=0 first
    rm -f first
    orlop -p two "$2" "$3" >first 2>&1 &
    first=$!
    wait_until 30 grep -q web first || fail "$2: $(cat first)"
    expect_code 0 "${@:4}"
    wait $first || code=$?
    expect "code of $2, meanwhile ${*:4}" 6 "$code"
    expect_match "$2, meanwhile ${*:4}" "$1" "$(cat first)"
}
sed 's/, healthcheck.*}}/}/' slow.yaml >quick.yaml
sed /other:/d quick.yaml >fewer.yaml
meanwhile "revision 1 of two was replaced: another command has written revision 2, which web now uses" orlop -f quick.yaml up
expect_match "the next step" "orlop -p two why( web| other)?. has the details" "$(cat up)"
meanwhile "revision 3 of two was replaced: another command has written revision 4, which" orlop -f fewer.yaml up
meanwhile "service other of two: another command has stopped it" orlop -p two stop other
interrupted "service web of two was scaled to 1 replicas, not 3, by another command" scale web=3 orlop -p two scale -d web=1
meanwhile "app two was removed meanwhile" orlop -p two down

# Who asks during an update hears the old version, and from some moment on the new one, never both by turns.
answering() {
    printf 'name: v\nservices: {web: {image: busybox, ports: ["127.0.0.1:8091:80"], stop_signal: SIGKILL, '
    printf 'command: [sh, -c, "mkdir /w; echo %s >/w/index.html; exec httpd -f -p 80 -h /w"]}}\n' "$1"
}
answering old >answers.yaml
expect_code 0 orlop -f answers.yaml up
answering new >answers.yaml
client() { while [ ! -e enough ]; do curl -s http://127.0.0.1:8091/ || echo failed; done >heard; }
client &
client=$!
wait_until 30 grep -q old heard || fail "the old version does not answer"
expect_code 0 orlop -f answers.yaml up -d
alone() { [ "$(orlop ps -q -p v | wc -l)" = 1 ] && orlop why -p v web | grep -q "^web: 1 of 1 replicas are ready" && grep -q new heard; }
wait_until 30 alone || fail "the update does not end: $(orlop ps -p v)"
touch enough
wait $client
expect "what a client hears during an update" "old new " "$(uniq heard | tr '\n' ' ')"

state() { orlop app ls -f 'name=^v$' --format '{{.State}}'; }
is() { [ "$(state)" = "$1" ]; }
wait_until 30 is running || fail "an app that runs is $(state)"
expect_code 0 orlop -p v stop
wait_until 30 is stopped || fail "an app that was stopped is $(state)"
node_stop
