#!/bin/bash
# Called as Docker Compose is: compose/script, which was written for it, prints what compose/expected has, recorded with
# Docker Compose 2.26 (`\e[2K` in front of its log lines left out, as later ones do). Then what such a script does not show:
# an attached `up`, ^C, --dry-run, and a restart after the file has changed.
. "$(dirname "$0")/../../lib/node.sh"
given=$(realpath "${0%.sh}")

app=$test_dir/ci bin=$test_dir/bin
mkdir "$app" "$bin"
cp "$given/compose.yaml" "$app"
cd "$app" || exit 1
ln -s "$ORLOP_BUILD/cli/orlop" "$bin/docker" # `docker compose` is then `orlop compose`
ln -s "$ORLOP_BUILD/cli/orlop" "$bin/docker-compose"
PATH=$bin:$PATH

node_start
import busybox
expect "the script" "$(cat "$given/expected")" "$(bash "$given/script" 2>"$test_dir/errors" </dev/null)"

# --- attached
import busybox
cat >jobs.yaml <<'YAML'
name: jobs
x-job: &job {image: busybox, stop_signal: SIGKILL}
services:
  ok: {<<: *job, command: ["echo", "fine"]}
  fail: {<<: *job, command: ["sh", "-c", "echo failing; exit 3"], depends_on: {ok: {condition: service_completed_successfully}}}
  long: {<<: *job, command: ["sh", "-c", "echo on and on; exec sleep inf"]}
YAML
jobs() { docker-compose -f jobs.yaml "$@" 2>/dev/null </dev/null; }
expect "up of jobs" "Attaching to fail-1
fail-1  | failing
fail-1 exited with code 3" "$(jobs up fail)"
expect "what ends it" "3" "$(jobs up --exit-code-from fail >/dev/null; echo $?)"
expect_empty "what is left" jobs ps -q

docker-compose -f jobs.yaml up long >attached 2>/dev/null </dev/null &
attached=$!
wait_until 20 grep -q "on and on" attached || fail "an attached up shows nothing: $(cat attached)"
kill -INT $attached
wait $attached
expect "^C" "130 exited" "$? $(jobs ps -a --format '{{.State}}' long)"
expect_match "what was shown" "long-1 exited with code 137" "$(cat attached)"
rm attached # what the first one said is no sign of the second
docker-compose -f jobs.yaml up long >attached 2>/dev/null </dev/null &
attached=$!
wait_until 20 grep -q Attaching attached || fail "up does not attach: $(cat attached)"
kill -INT $attached
wait $attached
expect "^C at the first moment" "130 " "$? $(jobs ps -q)"

cat >broken.yaml <<'YAML'
name: broken
services:
  job: {image: busybox, command: ["sh", "-c", "echo there is no such table; exit 1"]}
  web: {image: busybox, command: ["sleep", "inf"], depends_on: {job: {condition: service_completed_successfully}}}
YAML
expect_match "up --wait of what fails" "broken-job-1  \| there is no such table" "$(orlop -f broken.yaml up --wait 2>&1)"

cat >wait.yaml <<'YAML'
name: wait
services:
  slow:
    image: busybox
    command: ["sh", "-c", "sleep 1; touch /ok; exec sleep inf"]
    stop_signal: SIGKILL
    healthcheck: {test: ["CMD", "test", "-e", "/ok"], interval: 1s, retries: 100}
  fails: {image: busybox, command: ["false"], healthcheck: {test: ["CMD", "false"]}} # never ready, however slowly it exits
  job: {image: busybox, command: ["sh", "-c", "exit 3"]}
YAML
awaited() { docker-compose -f wait.yaml "$@" </dev/null; }
expect_code 0 awaited up -d --wait slow
expect "up -d --wait" healthy "$(awaited ps --format '{{.Health}}' slow)"
expect_code 1 awaited up -d --wait slow fails
for again in 1 2; do
    awaited up -d job 2>/dev/null || fail "up -d job"
    expect "wait, round $again" 'container "wait-job-1" exited with status code 3' "$(awaited wait job)"
done
printf '%s\n' a b c >list
while read -r x; do docker-compose -f wait.yaml exec -T --interactive=false slow echo "$x"; done <list >echoed
expect "exec leaves a loop its input" "a b c" "$(xargs <echoed)"
awaited down -t 0 2>/dev/null || fail "down"

# --- what would change, and what has
echo A=1 >./env
cat >compose.yaml <<'YAML'
name: ci
services:
  web: {image: busybox, command: ["sh", "-c", "echo begins; exec sleep inf"], stop_signal: SIGKILL, env_file: env}
  db: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
YAML
on=$(hostname)
expect "dry run" " DRY-RUN MODE -  Container ci-web-1  Created on $on
 DRY-RUN MODE -  Container ci-db-1  Created on $on" "$(orlop --dry-run up 2>&1)"
expect_empty "nothing was done" orlop ps -aq
orlop up >/dev/null 2>&1 || fail "up"
docker logs -f web >followed </dev/null &
followed=$!
wait_until 20 grep -q begins followed || fail "logs -f shows nothing"
echo A=2 >./env
expect "dry run of a change" " DRY-RUN MODE -  Container ci-web-1  Recreated on $on: environment changed
 DRY-RUN MODE -  Container ci-db-1  Unchanged on $on" "$(orlop up --dry-run 2>&1)"
expect_match "restart" "has changed for web: run" "$(orlop restart web 2>&1)"
orlop scale web=2 2>/dev/null || fail "scale"
both() { [ "$(sort followed)" = "$(printf '%s  | begins\n' ci-web-1 ci-web-1 ci-web-2)" ]; }
wait_until 20 both || fail "logs -f through a restart and a new replica: $(cat followed)"
kill $followed
wait $followed
expect_empty "restart of another" eval 'orlop restart db 2>&1 | grep changed'
docker-compose events --json --since 1h --until 0s db >told
expect "events" "create start kill die stop" "$(grep -o '"action":"[a-z]*"' told | cut -d '"' -f 4 | head -n 5 | xargs)"
expect_match "what an event has" '"action":"kill","attributes":\{"image":"busybox","name":"ci-db-1","signal":"9"\}' "$(cat told)"

{ orlop up -d && orlop scale web=2 && orlop up -d --scale web=1 && orlop stop web; } 2>/dev/null || fail "up, scale, up, stop"
second_is_gone() { ! orlop up --dry-run 2>&1 | grep -q ci-web-2; } # `up -d` does not wait for what leaves
wait_until 30 second_is_gone || fail "the second replica stays"
expect "dry run of what is stopped" " DRY-RUN MODE -  Container ci-web-1  Started on $on
 DRY-RUN MODE -  Container ci-db-1  Unchanged on $on" "$(orlop up --dry-run 2>&1)"

# --- the same in another order
cat >order.yaml <<'YAML'
name: order
services:
  db: &s {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL}
  cache: *s
  web:
    <<: *s
    environment: {A: "1", B: "2"}
    labels: {l: "1", m: "2"}
    sysctls: {net.ipv4.tcp_fin_timeout: 30, net.ipv4.tcp_keepalive_intvl: 30}
    networks: [one, two]
    depends_on: [db, cache]
networks: {one: {labels: {a: "1", b: "2"}}, two: {}}
YAML
sed 's/{A: "1", B: "2"}/{B: "2", A: "1"}/; s/{l: "1", m: "2"}/{m: "2", l: "1"}/; s/{\(net.*30\), \(net.*30\)}/{\2, \1}/
    s/one, two/two, one/; s/db, cache/cache, db/; s/{a: "1", b: "2"}/{b: "2", a: "1"}/' order.yaml >other.yaml
expect "lines that differ" 6 "$(diff order.yaml other.yaml | grep -c '^>')"
orlop -f order.yaml up 2>log || fail "up: $(cat log)"
first=$(orlop -f order.yaml ps -q web)
expect_match "dry run of another order" "order-web-1  Unchanged" "$(orlop -f other.yaml up --dry-run 2>&1)"
orlop -f other.yaml up 2>log || fail "up in another order: $(cat log)"
expect "another order" "$first" "$(orlop -f order.yaml ps -q web)"
expect_code 0 orlop -f order.yaml down
expect "history, by the app's name" "1 2" "$(cd / && orlop app history ci -q | sort -n | head -n 2 | xargs)"
expect_match "history of what is at hand" '"changes":"web' "$(orlop app history --format json | tr -d ' \n')"
(cd / && orlop app rollback ci --all) 2>rolled || fail "rollback, by the app's name: $(cat rolled)"
expect_match "rollback" "^ci: revision [0-9]+ restores revision" "$(cat rolled)"
orlop app rollback web --all --to "$(orlop app history -q | sed -n 2p)" 2>rolled || fail "rollback of a service: $(cat rolled)"
expect_match "rollback of a service" "^ci: revision [0-9]+ restores revision" "$(cat rolled)"
expect_code 5 orlop app rollback nobody

# --- two files of one app
one() { docker-compose -f one.yaml "$@" 2>errors </dev/null || fail "$*: $(cat errors)"; }
two() { docker-compose -f two.yaml "$@" 2>errors </dev/null || fail "$*: $(cat errors)"; }
there() { two ps -a --format '{{.Name}} {{.State}}' | xargs; }
cat >one.yaml <<'YAML'
name: both
services: {a: {image: busybox, command: ["sleep", "inf"], stop_signal: SIGKILL, volumes: [/anon]}}
YAML
sed 's/{a:/{b:/' one.yaml >two.yaml
one up -d
two up -d
expect_match "the other file's" "Found orphan containers \(\[both-a-1\]\)" "$(cat errors)"
two stop
expect "stop of a file" "both-a-1 running both-b-1 exited" "$(there)"
two rm -f >removed
two create
two start
expect "create after rm" "both-a-1 running both-b-1 running" "$(there)"
two down
expect "down of a file" "both-a-1 running" "$(there)"
one exec -T a touch /anon/kept
one up -d --force-recreate
one exec -T a test -e /anon/kept
one up -d -V
one exec -T a test -e /anon/kept
one up -d -V --force-recreate
expect_code 1 docker-compose -f one.yaml exec -T a test -e /anon/kept
orlop -f two.yaml up >/dev/null 2>&1 || fail "up of the other file"
alone() { [ "$(there)" = "both-b-1 running" ]; }
wait_until 20 alone || fail "orlop up leaves orphans: $(there)"
expect_match "ls" '^\[\{"Name":"both","Status":"running\(1\)","ConfigFiles":"[^"]*two.yaml"\}' "$(docker-compose ls --filter name=both --format json)"
one down --remove-orphans
expect_empty "nothing of both" there

# --- an update that has failed keeps nobody waiting, nor does the file that was mended
cat >mend.yaml <<'YAML'
name: mend
services: {api: {image: busybox, command: sleep 1000, init: true, restart: always}}
YAML
sed 's/sleep 1000/sh -c "exit 1"/' mend.yaml >bad.yaml
mend() { docker-compose -f "$@" 2>errors </dev/null; }
mend mend.yaml up -d || fail "up: $(cat errors)"
id=$(mend mend.yaml ps -q)
mend bad.yaml up -d
paused() { orlop -p mend why api | grep -q "its update failed"; }
wait_until 60 paused || fail "a program that ends passes for a good one: $(orlop -p mend why api)"
expect_code 1 docker-compose -f bad.yaml up -d --wait
mend mend.yaml up -d || fail "up of the mended file: $(cat errors)"
expect "the one that served all the time" "$id" "$(mend mend.yaml ps -q)"
expect "containers" "mend-api-1 running" "$(mend mend.yaml ps -a --format '{{.Name}} {{.State}}')"
mend mend.yaml down
expect_code 14 sh -c 'cd / && docker-compose ps'
echo "ok"
