#!/bin/bash
# Containers beside the replicas of a service: `orlop run`, and what else people do with a container by hand.
. "$(dirname "$0")/../../lib/node.sh"
pty=$ORLOP_BUILD/tests/lib/ptyrun
app=$test_dir/o
mkdir "$app"
cd "$app" || exit 1
node_start
import busybox
cat >compose.yaml <<'YAML'
name: o
services:
  db: {image: busybox, command: ["sleep", "inf"], init: true}
  web:
    image: busybox
    command: ["sh", "-c", "echo $$WHO; cat"]
    environment: {WHO: file, KEPT: "1"}
    ports: ["127.0.0.1:8091:80"]
    depends_on: [db]
YAML
run() { orlop run --quiet "$@" 2>"$test_dir/err"; }
names() { orlop ps "$@" --format json | sed -n 's/.*"name": *"\([^"]*\)".*/\1/p' | tr '\n' ' '; }

# Without `up` an app is left that runs nothing, and keeps its image.
expect_code 0 run --rm -T db true
expect "an app that was never up" stopped "$(orlop app ls --format '{{.State}}')"
has_no_task() { prints_nothing ls "$ORLOP_STATE_DIR/tasks"; }
wait_until 30 has_no_task || fail "run --rm leaves a task"
expect_match "an image that prune keeps" " yes " "$(orlop image ls)"
expect_match "what prune would free" "--all: 0 B" "$(orlop system df)"

# `run` loads the project twice, but a pipe can be read only once.
expect "a Compose file on standard input" file "$(orlop -f - run --quiet --rm -T --no-deps web <<<"$(<compose.yaml)")"
expect "a Compose file from a command" file "$(orlop -f <(cat compose.yaml) run --quiet --rm -T --no-deps web </dev/null)"

# When its output is closed, a container is stopped and removed with --rm, and otherwise keeps running.
orlop run --rm -T db sh -c 'trap exit TERM; while sleep 0.05; do echo y; done' 2>"$test_dir/err" </dev/null | head -1 >/dev/null
wait_until 30 has_no_task || fail "run --rm | head leaves a task: $(cat "$test_dir/err")"
orlop run -T --name unread db sh -c 'while sleep 0.05; do echo y; done' 2>"$test_dir/err" </dev/null | head -1 >/dev/null
expect_match "run | head" "'orlop rm -f unread'" "$(cat "$test_dir/err")"
expect "an app with a one-off" running "$(orlop app ls --format '{{.State}}')"
expect_code 0 orlop rm -f unread

# Streams, exit code; the dependency runs, and nothing of the container is left.
expect_code 3 run --rm -T web sh -c 'echo out; echo err >&2; exit 3'
expect "its output" out "$out"
grep -q '^err$' "$test_dir/err" || fail "its errors: $(cat "$test_dir/err")"
expect "what is left" "o-db-1 " "$(names -a)"
expect "standard input" 2 "$(printf 'a\nb\n' | run --rm -T web wc -l | tr -d ' ')"
expect "much output, slowly read" 33554432 "$(run --rm -T web dd if=/dev/zero bs=1M count=32 | { nap 0.2; wc -c; })"

# Its streams end with the keeper. What is cut short is no success, though the container ends well.
mkfifo "$test_dir/in"
run --name cut -T web sh -c 'echo first; cat; echo last' <"$test_dir/in" >"$test_dir/cut" &
exec {input}>"$test_dir/in"
wait_until 30 grep -q first "$test_dir/cut" || fail "no first line: $(cat "$test_dir/err")"
kill -9 "$(holder keeper)"
wait $!
expect "a run that has lost its streams" "4 orlop: lost the connection to the container monitor" "$? $(tail -n 2 "$test_dir/err" | head -n 1)"
expect_match "the advice" "cut may still be running" "$(tail -n 1 "$test_dir/err")"
exec {input}>&-
cut_has_ended() { [ "$(names)" = "o-db-1 " ] && orlop exec -T db true; }
wait_until 30 cut_has_ended || fail "after the keeper's death: $(names)"
expect_code 0 orlop rm -f cut

# As the options say, over what the file says.
echo here >"$test_dir/o/note"
expect "options" "me 1 1000 /tmp here" \
    "$(run --rm -T -e WHO=me -u 1000 -w /tmp -v ./note:/note web sh -c 'echo $WHO $KEPT $(id -u) $(pwd) $(cat /note)')"
expect "the service's command" file "$(run --rm -T web </dev/null)"
expect "an entrypoint" "x y" "$(run --rm -T --entrypoint 'echo x' web y)"
expect_code 127 run --rm -T web no-such-program
expect_code 5 orlop run nobody true

expect "a new volume" kept "$(run --rm -T -v made:/made web sh -c 'echo kept >/made/f' && run --rm -T -v made:/made web cat /made/f)"
orlop volume ls | grep -q '^made ' || fail "the volume is called otherwise: $(orlop volume ls)"
orlop rm -fs db >/dev/null 2>&1 || fail "rm db"
expect_code 2 orlop run -v /o:here web true
expect "a wrong option" "orlop: -v /o:here: \"here\" is not an absolute path below /, without \"..\"" "$out"
expect_empty "what it started" names

# On a terminal.
cat >"$test_dir/keys" <<'KEYS'
expect #
send stty size\n
expect 30 90
size 31 91
send sh -c 'echo rea""dy; exec sleep 100'\n
expect ready
send \x03
expect #
send stty size; exit 4\n
expect 31 91
eof
KEYS
"$pty" 30 90 "$ORLOP_BUILD/cli/orlop" run --quiet --name shell web sh <"$test_dir/keys" >/dev/null 2>"$test_dir/err"
expect "the terminal's exit code" 4 "$?"
expect "it stays without --rm" "o-db-1 shell " "$(names -a)"
orlop rm -f shell >/dev/null 2>&1 || fail "rm shell"

# In the background; others' commands leave it alone, its own name means it.
id=$(run -d --name tail web sleep inf) || fail "run -d: $(cat "$test_dir/err")"
expect "it is none of the service's" "o-db-1 " "$(names)"
expect "but it is there" "o-db-1 tail " "$(names -a)"
expect "by its id" hi "$(orlop exec -T "$id" echo hi)"
orlop up db >/dev/null 2>&1 || fail "up"
orlop stop >/dev/null 2>&1 || fail "stop"
expect "it goes on" hi "$(orlop exec -T tail echo hi)"
expect_code 1 run -d --name tail web true
orlop kill tail >/dev/null 2>&1 || fail "kill tail"
run -d --rm web true >/dev/null || fail "run -d --rm"
run -d --rm --name gone web sleep inf >/dev/null || fail "run -d --rm --name"
orlop rm -f gone >/dev/null 2>"$test_dir/err" || fail "rm -f of what removes itself: $(cat "$test_dir/err")"
only_two() { [ "$(names -a)" = "o-db-1 tail " ]; }
wait_until 30 only_two || fail "run -d --rm leaves something: $(names -a)"

# Files, both ways, of containers that run and that have stopped; never out of the container's root.
orlop start db >/dev/null 2>&1 || fail "start db"
orlop exec -T db sh -c 'mkdir /tmp/d; echo in >/tmp/d/f; ln -s ../../../../../.. /tmp/up' || fail "exec"
orlop cp db:/tmp/d . || fail "cp of a folder"
expect "a folder's file" in "$(cat d/f)"
orlop exec -T db mkfifo /tmp/d/pipe || fail "mkfifo"
orlop cp db:/tmp/d . 2>"$test_dir/err" || fail "cp of a folder with a pipe"
grep -q ': 1 left out' "$test_dir/err" || fail "a pipe is left out in silence: $(cat "$test_dir/err")"
expect_code 1 orlop cp db:/tmp/d/pipe .
orlop cp db:/tmp/d db:/tmp/again || fail "cp within a container"
expect_code 1 orlop cp db:/no/such db:/tmp/again
expect "why cp between containers fails" "orlop: cannot open /no/such: No such file or directory" "$out"
orlop cp note db:/tmp/up/ || fail "cp through a symlink"
[ ! -e /note ] || fail "cp has left the container"
expect "its own root" here "$(orlop exec -T db cat /note)"
tar -c note | orlop cp - db:/tmp/d || fail "cp -"
orlop cp db:/tmp/d - | tar -t | grep -q '^d/note$' || fail "cp to -"
orlop exec -d db sh -c 'echo later >/tmp/later; sleep inf' || fail "exec -d"
wait_until 20 orlop exec -T db test -s /tmp/later || fail "exec -d has written nothing"
expect "exec --privileged" CapEff "$(orlop exec --privileged -T db sh -c 'grep -o CapEff /proc/self/status')"
# Another user's link leads nowhere; one's own does, and one's own file stays the same file.
echo kept >precious
plant() { ln -s precious "$1" && chown -h 65534 "$1"; }
plant root.tar && plant planted.yaml && ln -s linked.yaml own.yaml && ln -s /proc/self/fd/1 stdout || fail "links"
orlop export -o root.tar db || fail "export"
expect "export to another's link" kept "$(head -c 4 precious | tr -d '\0')"
orlop export -o precious nobody 2>/dev/null && fail "export of nobody"
expect "a file after an export that did not begin" kept "$(cat precious)"
expect_code 0 orlop config -o planted.yaml
expect "config to another's link" kept "$(cat precious)"
expect_code 0 orlop config -o own.yaml
cmp planted.yaml linked.yaml || fail "config to one's own link"
seq 9999 >longer.yaml
expect_code 0 orlop config -o longer.yaml
cmp planted.yaml longer.yaml || fail "config over a longer file"
orlop image save -o stdout busybox >saved.tar
[ -L stdout ] && [ -s saved.tar ] || fail "a link like /dev/stdout is replaced"
tar -tf root.tar | grep -q '/tmp/d/note$' || fail "export: $(tar -tf root.tar | head -3)"
mkdir -p modes/{sticky,group,closed/inner} && touch modes/setuid
chmod 1777 modes/sticky && chmod 2775 modes/group && chmod 555 modes/closed && chmod 4755 modes/setuid
orlop cp modes db:/modes && orlop cp db:/modes modes.back || fail "cp of special modes"
expect "modes in the container" "555 2775 4755 1777" "$(orlop exec -T db sh -c 'stat -c %a /modes/*' </dev/null | xargs)"
expect "modes on the host, without setuid" "555 2775 755 1777" "$(stat -c %a modes.back/* | xargs)"
orlop stop db >/dev/null 2>&1 || fail "stop db"
orlop cp db:/tmp/later . || fail "cp from a stopped container"
expect "what exec -d has written" later "$(cat later)"
orlop commit -c 'CMD ["cat", "/tmp/later"]' db made:1 >/dev/null || fail "commit"
mkdir tmp
TMPDIR=$PWD/tmp "$ORLOP_BUILD/cli/orlop" commit db made:2 >/dev/null 2>&1 &
committer=$!
begun() { [ -n "$(ls tmp)" ] || ! kill -0 $committer; }
wait_until 20 begun || fail "a commit does not begin"
kill -INT $committer 2>/dev/null
wait $committer
expect_empty "what a commit leaves after ^C" ls tmp

# At the streams of the container's own process, until it ends.
cat >made.yaml <<'YAML'
name: made
services:
  made: {image: "made:1"}
  cat: {image: busybox, command: ["sh", "-c", "read x; echo got $$x; exit 7"], stdin_open: true}
YAML
expect "the image" later "$(orlop -f made.yaml run --rm -T --quiet made 2>/dev/null)"
orlop -f made.yaml up -d cat >/dev/null 2>&1 || fail "up cat"
runs() { orlop -p made ps | grep -q "Up"; }
wait_until 30 runs || fail "cat does not run"
{ orlop -p made wait cat >waited; echo $? >>waited; } &
expect_code 7 orlop -p made attach cat <<<"this"
expect "attach" "got this" "$out"
wait $!
expect "wait" 'container "made-cat-1" exited with status code 7 7' "$(tr '\n' ' ' <waited | sed 's/ $//')"
expect_code 7 orlop -p made wait cat # who comes late is told, too
orlop -p made down >/dev/null 2>&1 || fail "down made"

# --no-deps does not start the service whose namespace it shares, so it cannot wait for one that has exited or is stopped.
cat >shared.yaml <<'YAML'
name: shared
services:
  owner: {image: busybox, command: [sh, -c, "until [ -e /end ]; do sleep 0.1; done"], stop_grace_period: 0s}
  guest: {image: busybox, network_mode: "service:owner"}
YAML
shared() { orlop -f shared.yaml "$@" </dev/null; }
expect_code 0 shared up owner
expect_code 0 shared run --rm -T --no-deps guest true
shared exec -T owner touch /end
eventually Exited shared ps -a owner
expect_output 6 "namespace of owner, which is not running" shared run --rm -T --no-deps --wait-timeout 1 guest true
expect_code 0 shared up --force-recreate owner
expect_code 0 shared stop owner
expect_output 6 "namespace of owner, which is not running" shared run --rm -T --no-deps --wait-timeout 1 guest true
expect_code 0 shared down

run -d web sleep inf >/dev/null || fail "run -d"
expect_code 0 orlop down
expect_match "down calls a one-off as ps does" 'o-web-run-[0-9a-f]+: (stopping|removed)' "$out"
expect_empty "nothing is left" names -a
node_stop
echo "one-offs: all as expected"
