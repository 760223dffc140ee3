#!/bin/bash
# The memory of containers, by the criu of tests/lib/criu, or the machine's: what stands in the way; containers that go on from it,
# and are like any other then; criu that fails, and our processes killed while it works.
. "$(dirname "$0")/../../lib/node.sh"
real=$("$test_root/tests/lib/criu" --path)
[ -x "$real" ] || real=$(command -v criu) || { echo "SKIP: no criu: tests/lib/criu fetches one" && exit 77; }
mkdir "$test_dir"/{app,bin,probe,at} && cd "$test_dir/probe" || exit 1
# Without Orlop: a process that listens, there and back.
unshare --net --mount-proc --pid --fork --kill-child bash -c 'mount -t tmpfs none /run && ip link set lo up || exit
    for fd in /proc/$$/fd/*; do fd=${fd##*/}; ((fd < 3)) || exec {fd}>&-; done
    setsid busybox nc -l -p 1 </dev/null &>/dev/null &
    until grep -q " 0A " /proc/net/tcp*; do kill -0 $! && sleep 0.05 || exit; done
    "$0" dump -v1 -t $! && { wait; "$0" restore -v1 -d; }' "$real" >log 2>&1 ||
    { echo "SKIP: criu cannot work here: $(grep -av RLIMIT_NOFILE log | head -n 3)" && exit 77; }
cd "$test_dir/app" || exit 1
PATH=$test_dir/bin:$PATH node_start
import busybox
# Only with CAP_SYS_RESOURCE may criu look at another user's processes.
user=$((0x$(awk '/^CapEff/ {print $2}' /proc/self/status) >> 24 & 1 ? 1000 : 0))

cat >compose.yaml <<YAML
name: t
services:
  count:
    image: busybox
    command: [sh, -c, 'more() { n=\$\$((n + 1)); echo \$\$n >/dev/stdout; echo \$\$n >/tmp/n; }; trap more USR1; trap "exit 7" TERM
      ; sleep infinity & n=-1; more; while :; do wait; done']
    user: "$user"
    read_only: true
    cap_drop: [ALL]
    mem_limit: 200m
    oom_score_adj: 123
    tmpfs: [/tmp]
    volumes: ["data:/with blank", "\${MORE:-/anonymous}"]
    configs: [{source: c, target: /config}]
    tty: \${TTY:-false}
    stdin_open: true
    x-orlop: {backup: false} # so that another app that mounts the volume saves it
  sibling: {image: busybox, command: [sleep, infinity], stop_signal: KILL, volumes: ["data:/data"], scale: "\${SIBLINGS:-0}", x-orlop: {backup: false}}
volumes: {data: }
configs: {c: {content: text}}
YAML
inside() { orlop exec -T count "$@"; }
is_at() { [ "$(inside cat /tmp/n)" = "$1" ]; }
has_said() { [ "$(orlop logs --no-log-prefix count | tail -n 1)" = "$1" ]; }
counts_to() { # one more
    inside kill -USR1 1 && wait_until 30 is_at "$1" && wait_until 30 has_said "$1" ||
        fail "it does not count to $1: $(inside cat /tmp/n), $(orlop logs count)"
}
begins_anew() { wait_until 30 is_at 0 && counts_to 1 || fail "it does not begin anew: $(orlop why t)"; }
# What confines it, as its first process sees that; and that an exec is in the same place.
confinement() {
    inside sh -c 'grep -E "^(Cap|Seccomp|NoNewPrivs|Uid|Gid|Groups)" /proc/1/status; cat /proc/1/limits /proc/1/oom_score_adj /proc/1/cgroup /config
        cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; hostname; ls /proc/1/fd /dev
        cut -d " " -f 5,6 /proc/1/mountinfo | sort; cmp /proc/1/cgroup /proc/self/cgroup; grep -c $(hostname -i) /proc/1/net/fib_trie'
}
no_sibling() { expect_code 0 orlop rm -sf sibling && expect_code 0 orlop up sibling; }
is_swept() { prints_nothing find "$ORLOP_STATE_DIR/swaps" -mindepth 1; }
has_lasted() { wait_until 30 is_swept || fail "the rollback does not end: $(orlop why t)"; }
is_thawed() { ! node_cgroups \( -name freezer.state -o -name cgroup.freeze \) -exec cat {} + | grep -q 'FR\|^1'; }
is_other() { [ -n "$(holder "$1")" ] && [ "$(holder "$1")" != "$2" ]; }
kill_role() {
    local pid
    pid=$(holder "$1") && kill -9 "$pid" && wait_until 30 is_other "$1" "$pid" && wait_until 30 inside true || fail "no new $1"
}

echo "what stands in the way"
TTY=true expect_code 0 orlop up
expect_code 1 orlop snapshot create --memory
expect_match "a terminal" 't-count-1: cannot save the memory of a container with `tty`' "$out"
MORE=./:/host:ro expect_code 0 orlop up
expect_code 1 orlop snapshot create --memory
expect_match "a bind mount" 't-count-1: cannot save the memory of a container with a bind mount' "$out"
expect_code 0 orlop up
begins_anew
if ! command -v criu >/dev/null; then
    expect_code 1 orlop snapshot create --memory
    expect_match "no criu" "t-count-1: a container's memory snapshot needs criu, which is not installed on its node" "$out"
fi
# At each of its steps it fails where there is a file at/STEP, and waits where that is a FIFO.
cat >"$test_dir/bin/step" <<SH
#!/bin/sh
at=$test_dir/at/\$CRTOOLS_SCRIPT_ACTION
[ ! -p "\$at" ] || { echo \$PPID >$test_dir/waits; read -r _ <"\$at"; }
[ ! -f "\$at" ]
SH
printf '#!/bin/sh\nexec "%s" "$@" --action-script "%s"\n' "$real" "$test_dir/bin/step" >"$test_dir/bin/criu"
chmod +x "$test_dir"/bin/*
SIBLINGS=1 expect_code 0 orlop up sibling
expect_code 1 orlop snapshot create --memory count
expect_match "a shared volume" 't-count-1: t-sibling-1 can write its volume at /with blank' "$out"
no_sibling
other() { orlop -p other -f - "$@" <<<'{services: {s: {image: busybox, deploy: {replicas: 0}, volumes: ["data:/d"]}}, volumes: {data: {name: t_data, external: true}}}'; }
expect_code 0 other up
expect_code 1 orlop snapshot create --memory count
expect_match "a volume that is left out" 't-count-1: cannot save its memory: the snapshot excludes its volume at /with blank' "$out"
expect_code 0 other down
inside sh -c 'echo $$ >/tmp/exec; exec sleep infinity' &
client=$!
wait_until 30 inside test -s /tmp/exec || fail "no exec"
expect_code 1 orlop snapshot create --memory
expect_match "an exec" 't-count-1: cannot save its memory: an `orlop exec` or hook process' "$out"
inside sh -c 'kill $(cat /tmp/exec)'
wait "$client"
touch "$test_dir/at/post-dump"
expect_code 1 orlop snapshot create --memory
expect_match "its words" "t-count-1: cannot save its memory: criu failed: Script .*step exited" "$out"
rm "$test_dir/at/post-dump"
expect_empty "no snapshot" eval 'orlop snapshot ls | tail -n +2'
counts_to 2

echo "a lock on its cgroup, which it can take itself, holds up no freeze"
locks=()
for dir in $(node_cgroups \( -name freezer.state -o -name cgroup.freeze \) -printf '%h\n'); do
    exec {fd}<"$dir" && flock "$fd" && locks+=("$fd") || fail "no lock on $dir"
done
expect_code 0 orlop snapshot create --name locked
for fd in "${locks[@]}"; do exec {fd}<&-; done

echo "the agent is killed while criu saves"
mkfifo "$test_dir/at/post-dump"
orlop snapshot create --memory >/dev/null 2>&1 &
client=$!
wait_until 30 test -s "$test_dir/waits" || fail "criu does not come to its end"
is_refused() { orlop "$@" 2>&1 | grep 'the memory of t-count-1 is being saved' >/dev/null; }
is_refused exec -T count true || fail "an exec while criu saves"
is_refused cp compose.yaml count:/tmp || fail "a copy while criu saves"
kill -9 "$(holder agent)"
wait "$client" && fail "a snapshot without its agent"
wait_until 30 is_refused exec -T count true || fail "the next agent does not know that criu saves"
echo >"$test_dir/at/post-dump"
wait_until 30 test ! -e "/proc/$(<"$test_dir/waits")" || fail "criu does not end"
rm "$test_dir"/{waits,at/post-dump}
wait_until 30 inside true && wait_until 30 is_thawed || fail "it is left frozen"
counts_to 3

echo "there and back"
redis=$images/redis.tar
if [ -e "$redis" ]; then
    import redis
    sed -i "/^services:/a\  redis: {image: redis, entrypoint: [redis-server, --save, '', --protected-mode, 'no'], user: '$user', ports: ['6379:6379']}" compose.yaml
    expect_code 0 orlop up
else
    skip_case "Redis: needs its image"
fi
redis_says() { printf '%s\r\nQUIT\r\n' "$1" | nc 127.0.0.1 6379 | head -n -1 | grep -qx "$2."; }
ask_redis() { [ ! -e "$redis" ] || wait_until 30 redis_says "$@" || fail "redis does not say $2 to $1"; }
ask_redis "SET key then" +OK
before=$(confinement)
expect_code 0 orlop snapshot create --memory --name three
[[ $out != *tmpfs* ]] || fail "its tmpfs is said to be left out: $out"
counts_to 4
ask_redis "SET key later" +OK
expect_code 0 orlop restore --from three --no-snapshot --yes
expect_match "it says so" 't-count-1 resumed from saved memory' "$out"
is_at 3 || fail "its tmpfs has $(inside cat /tmp/n)"
counts_to 4
ask_redis "GET key" then
expect "confined as before" "$before" "$(confinement)"

echo "like any other"
kill_role keeper
kill_role agent
counts_to 5
has_lasted
expect_code 0 orlop snapshot create --memory --name five count
mkdir "$test_dir/bucket"
"$test_root/tests/lib/bucket.py" 9000 "$test_dir/bucket" 127.0.0.1 2>"$test_dir/bucket.log" &
bucket=$!
test_cleanup() { kill $bucket; }
has_store() { [ -n "$(ss -Hltn "sport = 9000")" ]; }
wait_until 60 has_store || fail "no store: $(cat "$test_dir/bucket.log")"
printf '%s\n' url=http://127.0.0.1:9000/b/ region=here access_key=tester secret_key=open-sesame | orlop secret create store - >/dev/null
expect_code 0 orlop snapshot copy five s3:store
expect_match "a store gets no memory" 'not included: the memory' "$out"
expect_code 0 orlop stop count
expect_match "its own exit code" 'xited \(7\)' "$(orlop ps -a count)"
expect_code 0 orlop restore --from five --no-snapshot --yes --allow starts-stopped:count
counts_to 6
has_lasted
kill_role keeper
inside kill -TERM 1
has_exited() { orlop ps -a count | grep -q 'xited (7)'; }
wait_until 30 has_exited || fail "its end behind a new keeper: $(orlop ps -a count)"

echo "what cannot be loaded starts from its files"
SIBLINGS=1 expect_code 0 orlop up sibling
expect_code 0 orlop restore --from five --no-snapshot --yes
expect_match "a sibling by now" 't-count-1 restarted from its files: t-sibling-1 can write its volume' "$out"
has_lasted
no_sibling
touch "$test_dir/at/post-restore"
expect_code 0 orlop restore --from five --no-snapshot --yes
expect_match "it says so" 't-count-1 restarted from its files: criu failed: Script .*step exited' "$out"
begins_anew
rm "$test_dir/at/post-restore"
mkfifo "$test_dir/at/post-restore"
for role in agent keeper; do
    has_lasted
    rm -f "$test_dir/waits"
    orlop restore --from five --no-snapshot --yes >"$test_dir/said" 2>&1 &
    client=$!
    wait_until 30 test -s "$test_dir/waits" || fail "criu does not come to its end"
    # The keeper's child stands still, and so does not end by itself: the next ones must not take it for the container.
    kill -STOP "$(pgrep -P "$(holder keeper)" | grep -xF "$(node_processes)")" || fail "no child"
    kill -9 "$(holder $role)"
    wait "$client" || fail "rollback without its $role: $(<"$test_dir/said")"
    begins_anew
done
expect_code 0 orlop down -v
