#!/bin/bash
# Restores of one service and of one path; bind mounts in snapshots, clones and moves; a clone's names; test restores;
# and the command that `why` gives for a lost node. ORLOP_RESTORE_KILLS: how often the agent is killed during a restore (default 2).
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 2 1
mkdir -p "$test_dir"/{host,host2,host/shop/files/sub,host/outside} && cd "$test_dir/host/shop" || exit 1
# m2 has its own files at the same paths.
(cd / && on 2 mount --bind "$test_dir/host2" "$test_dir/host") || fail "mount"
o() { on 1 orlop "$@"; }
run() { o exec -T "$1" sh -c "$2"; }
restore() {
    expect_code 0 o restore --no-snapshot --yes "$@"
    o restore --accept >/dev/null 2>&1 # it may be over already
}
write() {
    run db "for f in /data/a/word /data/other /files/word /sub/word /single; do echo $1 >\$f; done" &&
        run cache "echo $1 >/data/word; echo $1 >/outside/word" || fail "write"
}
words() { { run db 'cat /data/a/word /data/other /files/word /sub/word /single' && run cache 'cat /data/word'; } | xargs; }
touch single
cat >compose.yaml <<'YAML'
name: shop
x-base: &base {image: busybox, command: [httpd, -f, -h, /data], stop_signal: SIGKILL}
services:
  db:
    <<: *base
    volumes: ["db:/data", "./files:/files", "./files/sub:/sub", "./single:/single"]
    healthcheck: {test: "! grep corrupt /data/other", interval: 1s, retries: 2}
    networks: {default: {ipv4_address: "${ADDRESS-}"}}
    x-orlop: {snapshot: {copies: [m1]}}
  cache:
    <<: *base
    depends_on: [db]
    volumes: ["cache:/data", "../outside:/outside"]
    extra_hosts: ["pinned:10.77.0.200"]
    x-orlop: {snapshot: {binds: [../outside]}}
networks: {default: {ipam: {config: [{subnet: 10.77.0.0/24}]}}}
volumes: {db: , cache: }
YAML
o image import "$images/busybox.tar" busybox >/dev/null || fail "import"
ADDRESS=10.77.0.200 expect_code 0 o up --wait
run db 'mkdir /data/a; touch /data/0; ln /data/0 /data/a/word; chown 7:8 /data/a' || fail "write"
write one
expect_code 0 o snapshot create --name plain
expect_absent "the omissions" "the bind mount at /files" echo "$out"
expect_code 0 o snapshot create --binds --name one
expect "bind mounts" "files outside single" "$(o snapshot inspect one | jq -r '.. | objects | select(.kind == "bind mount").of | sub(".*/"; "")' | sort | xargs)"
expect_match "a useless copy" snapshot.copy_same_node "$(o status)"

echo "one path"
write two
expect_code 0 o restore db --from one --no-snapshot --no-binds --yes --path /data/a/ --dry-run
expect_match "the plan" "a in volume shop_db on node m1" "$out"
expect_code 5 o restore db --from one --no-snapshot --no-binds --yes --path /data/none
expect_match "a missing path" 'does not have "none"' "$out"
for path in data /data/../etc /etc/passwd /files/word; do
    ! o restore db --from one --no-snapshot --no-binds --yes --path $path 2>/dev/null || fail "$path was restored"
done
expect_code 5 o restore shop none --from one --no-snapshot --no-binds --yes
expect "nothing has changed" "two two two two two two" "$(words)"
restore db --from one --no-binds --path /data/a
expect "its owner" 7:8 "$(run db 'stat -c %u:%g /data/a')"
restore db --from one --path /sub/word
expect "two paths" "one two two one two two" "$(words)"

echo "one service"
cache=$(o ps -q cache)
restore shop db --from one --no-binds
expect_match "what stays" "host path $PWD/files is left unchanged" "$out"
expect "its volume" "one one two one two two" "$(words)"
restore db --from one
expect "its bind mounts" "one one one one one two" "$(words)"
expect "the other service" "$cache two" "$(o ps -q cache) $(cat ../outside/word)"

echo "the agent is killed during a restore"
is_idle() { o why >"$test_dir/why" && ! grep 'in progress\|being undone' "$test_dir/why" && run db true && run cache true; }
for ((i = 0; i < ${ORLOP_RESTORE_KILLS:-2}; i++)); do
    write two
    expect_code 0 o restore -d db --from one --no-snapshot --yes
    nap "0.0$((RANDOM % 10))"
    kill -9 "$(as 1 holder agent)"
    wait_until 60 is_idle || fail "round $i: $(cat "$test_dir/why")"
    o restore --accept >/dev/null 2>&1
    expect_match "round $i: all or nothing" '^((one ){5}|(two ){5})two$' "$(words)"
done

echo "test restores, and an undo"
write corrupt
expect_code 0 o snapshot create --binds --name bad db
write three
expect_code 1 o snapshot verify
expect_match "the cause" "db did not become healthy" "$out"
expect_match "a problem" snapshot.verify_failed "$(o status)"
expect_code 0 o snapshot verify one
expect_match "the result" "db: healthy" "$out"
! o status | grep verify_failed || fail "the problem stays"
expect "the clones are gone" shop "$(o app ls -q)"
expect_code 6 o restore --from bad --no-snapshot --yes
expect_code 0 o restore --undo
expect "undone" "three three three three three three" "$(words)"
is_tidy() { ! compgen -G '.orlop-*'; }
wait_until 60 is_tidy || fail "work directories stay: $(ls -A)"

echo "clones"
expect_code 0 o clone shop copy --snapshot one
for name in db db.shop tasks.db.shop shop-db-1 pinned db.copy; do
    wait_until 60 o -p copy exec -T cache wget -qO- $name/other || fail "the clone does not reach $name"
    expect "$name" one "$(o -p copy exec -T cache wget -qO- $name/other)"
done
expect "copied bind mounts" "one one" "$(o -p copy exec -T db sh -c 'cat /single /sub/word; echo clone | tee /single >/files/word' | xargs)"
expect "the original" "three three three three three three" "$(words)"
expect_code 0 o clone --binds shop part cache
expect "one service" part-cache-1 "$(o -p part ps --format '{{.Name}}')"
o down -v -p copy 2>/dev/null && o down -v -p part 2>/dev/null || fail "down"

echo "a move with bind mounts"
expect_code 0 o up --wait
expect_match "not requested" "unless you add --binds" "$(o move db m2 2>&1)"
expect_code 0 o move --binds db m2
o restore --accept >/dev/null 2>&1
expect "moved" "three three three three three three" "$(words)"
write four
expect "each node's files" "three four" "$(cat single "$test_dir/host2/shop/single" | xargs)"
expect_code 1 o move --binds db m1
expect_match "no overwriting" "has data already" "$out"
! o status | grep copy_same_node || fail "the problem stays"

echo "a rollback does not undo the move of a service that has only a bind mount"
echo 'services: {a: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, volumes: ["./solo:/solo"]}}' >solo.yaml
for step in up "snapshot create --name solo" "move --binds a m2" "restore --from solo --no-snapshot --no-binds --yes" "down" up; do
    read -ra command <<<"$step"
    expect_code 0 o -p solo -f solo.yaml "${command[@]}"
    o restore solo --accept >/dev/null 2>&1
    [ "$step" != "restore --from solo --no-snapshot --no-binds --yes" ] || expect "after the rollback" m2 "$(o -p solo ps --format '{{.Node}}')"
done
expect "after down and up" m2 "$(o -p solo ps --format '{{.Node}}')"

echo "the database's node is lost"
expect_code 0 o snapshot create --binds --name four
is_copied() { o snapshot inspect four | jq -e '[.. | .missing_copies? // empty] == [[]]'; }
wait_until 60 is_copied || fail "no copy: $(o snapshot ls)"
write five
machine_kill 2
advice() { o why db | sed -n 's/.* old; .orlop \(restore .*\). starts it.*/\1/p' | grep .; }
wait_until 60 advice || fail "no advice: $(o why db)"
read -ra command <<<"$(advice)"
expect_code 0 o "${command[@]}"
expect_match "a second writer" "node m2 is unreachable, but db may still be serving" "$out"
expect "only the database went back" "four four four four four five" "$(words)"
