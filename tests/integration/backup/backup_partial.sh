#!/bin/bash
# One app from a cluster backup: as a test restore without egress, as a clone, and in place.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
mkdir -p "$test_dir"/project/{files,deploy} && cd "$test_dir/project" || exit 1
ip address add 192.0.2.1/32 dev lo || fail "address"
python3 -m http.server --bind 192.0.2.1 8000 >/dev/null 2>"$test_dir/requests" &
server=$!
test_cleanup() {
    kill $server
    ip address delete 192.0.2.1/32 dev lo
    umount -q "$test_dir/project/files"
}
wait_until 60 curl -sf --noproxy '*' http://192.0.2.1:8000 || fail "no server"
node_start >/dev/null
import busybox
cat >deploy/compose.yaml <<'YAML'
name: shop
services:
  db:
    image: busybox
    command: [sh, -c, "wget -q 192.0.2.1:8000/started & exec sleep infinity"]
    stop_signal: SIGKILL
    volumes: ["data:/data", "./files:/files"]
  cache:
    image: busybox
    command: [sleep, infinity]
    stop_signal: SIGKILL
    volumes: [/data]
    x-orlop: {backup: false}
volumes: {data: }
YAML
write() { orlop -p shop exec -T db sh -c "echo $1 | tee /data/word >/files/word" && orlop -p shop exec -T cache sh -c "echo $1 >/data/word"; }
words() { orlop -p "$1" exec -T db cat /data/word /files/word | xargs; }
expect_code 0 orlop -f deploy/compose.yaml --project-directory . up
wait_until 60 grep started "$test_dir/requests" || fail "the original has no egress"
write one || fail "write"
expect_code 5 orlop backup verify shop
backup_local "$test_dir/repository"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
wait_until 60 backup_is_idle || fail "the backup does not end"
expect_code 0 orlop backup run
write two || fail "write"

expect_code 0 orlop backup verify shop
expect_match "the result" "db: started; it has no health check" "$out"
expect "requests from the original alone" 1 "$(grep -c 'GET /started' "$test_dir/requests")"
expect_code 0 orlop clone shop old db --backup latest
expect "the clone and the original" "one one, two two" "$(words old), $(words shop)"
expect_code 2 orlop restore shop db --from backup:yesterday --no-snapshot --no-binds --yes
expect_code 5 orlop restore shop cache --from latest --no-snapshot --no-binds --yes

mount --bind files files || fail "mount"
expect_code 0 orlop restore shop --from latest --no-snapshot --yes
expect "all but the excluded service" "one one two" "$(words shop) $(orlop -p shop exec -T cache cat /data/word)"
expect_empty "temporary snapshots" orlop snapshot ls -q
