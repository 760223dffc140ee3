#!/bin/bash
# Scheduled snapshots with copies on a real S3 server: failures are visible, retention keeps the last good copy, and the
# state backup decrypts the copies on a new node. tests/lib/bucket.py injects S3's documented faults.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/s3.sh
. "$test_root/tests/lib/s3.sh"
s3_require
export ORLOP_TEST_PAUSE_MS=5 ORLOP_HTTP=7380
cd "$test_dir" && mkdir faulty || exit 1
"$test_root/tests/lib/bucket.py" 9001 faulty 127.0.0.1 2>faulty.log &
faulty=$!
test_cleanup() {
    kill $faulty
    s3_kill
}
s3_start 127.0.0.1
node_start >/dev/null
import busybox
write_app() { # SNAPSHOT-KEYS
    cat >compose.yaml <<YAML
name: t
services:
  db:
    image: busybox
    command: [sleep, infinity]
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    x-orlop: {snapshot: {$1}}
volumes: {data: }
YAML
}
has_problem() { orlop status --format json | jq -e --arg code "$1" 'any(.problems[]; .code == $code)'; }
copied() { orlop snapshot ls --format '{{.Name}} {{.Copies}}' | sed -n 's/ s3:offsite$//p' | grep .; }
token=$(orlop token create --api --role viewer 2>/dev/null)
has_time() { curl -sf --noproxy '*' -H "Authorization: Bearer $token" http://127.0.0.1:7380/metrics | grep "^$1{.*} [1-9]"; }

echo "a missing secret, and a failing hook"
write_app 'schedule: "@every 2s", keep: 1, before: [cat, /data/word], copies: ["s3:offsite"]'
expect_code 0 orlop up
expect_match "up warns" "cannot copy snapshots to s3:offsite: no such secret" "$out"
wait_until 60 has_problem snapshot.failed || fail "no problem: $(orlop status)"
expect_match "why" "db: the scheduled snapshot failed" "$(orlop why)"
orlop backup state --unencrypted state.backup >/dev/null || fail "backup"
printf '\xef\xbb\xbfurl = %s \r\n \t\r\nregion="us-east-1"\r\naccess_key=%s\t\r\nsecret_key='"'%s'"' \r\n' \
    "$S3_ENDPOINT/$S3_BUCKET" "$S3_ACCESS_KEY" "$S3_SECRET_KEY" | orlop secret create offsite - >/dev/null || fail "secret"
orlop exec -T db sh -c 'echo saved >/data/new && mv /data/new /data/word' || fail "write"
has_recovered() { copied && ! has_problem snapshot.failed && ! has_problem snapshot.copy_failed; }
wait_until 60 has_recovered || fail "no copy: $(orlop status)"
for metric in snapshot snapshot_copy; do
    has_time "orlop_${metric}_last_success_timestamp_seconds" >/dev/null || fail "no time for $metric"
done

echo "the store is down"
s3_kill
wait_until 60 has_problem snapshot.copy_failed || fail "no problem: $(orlop status)"
newest=$(orlop snapshot ls -q | tail -n 1)
has_expired() { ! orlop snapshot inspect "$newest"; }
wait_until 60 has_expired || fail "$newest does not expire"
good=$(copied) || fail "the last good copy has expired: $(orlop snapshot ls)"
expect_match "the list" 's3:offsite \(missing\)' "$(orlop snapshot ls)"

echo "a scheduled test restore, and S3's faults"
write_app 'verify: "@every 3s"'
expect_code 0 orlop up
listens() { ss -Hltn "sport = 9001" | grep .; }
wait_until 60 listens || fail "no store: $(cat faulty.log)"
for bucket in flaky busy moved; do
    printf 'url=http://127.0.0.1:9001/%s\nregion=here\naccess_key=tester\nsecret_key=open-sesame\n' $bucket |
        orlop secret create $bucket - >/dev/null || fail "secret"
done
expect_code 0 orlop snapshot copy "$good" s3:flaky
expect_code 1 orlop snapshot copy "$good" s3:moved
expect_match "the wrong region" "use region eu-west-1" "$out"
"$ORLOP_BUILD/cli/orlop" snapshot copy "$good" s3:busy &
wait_until 60 grep 'PUT /busy' faulty.log || fail "no upload"
kill $!
wait_until 60 grep 'DELETE /busy' faulty.log || fail "the cancelled upload was not aborted"
wait_until 60 has_time orlop_verify_last_success_timestamp_seconds || fail "no test restore: $(orlop status)"

echo "the scheduler dies during a test restore"
find_clone() { clone=$(orlop app ls -q | grep orlop-verify) && orlop -p "$clone" exec -T db true; }
wait_until 60 find_clone || fail "no clone"
write_app ''
expect_code 0 orlop up
kill -9 "$(holder scheduler)"
is_tidy() { [ "$(orlop app ls -q) $(orlop volume ls -q)" = "t t_data" ]; }
wait_until 60 is_tidy || fail "the clone stays: $(orlop app ls)"

echo "a new node, with a state backup from before the first snapshot"
node_stop >/dev/null
rm -rf "$ORLOP_STATE_DIR"
node_start >/dev/null
import busybox
s3_start 127.0.0.1
s3_curl "$S3_BUCKET/$(basename "$S3_DIR/$S3_BUCKET/$good".*.snapshot)" -o object || fail "download"
expect_match "without the keys" "restore that cluster's state backup" "$(orlop snapshot import object 2>&1)"
expect_code 0 orlop restore state.backup
wait_until 60 orlop snapshot import --foreign --name back object || fail "import: $(orlop snapshot import object 2>&1)"
expect_code 0 orlop restore --from back --no-snapshot --yes
wait_until 60 orlop exec -T db grep -x saved /data/word || fail "the data is not back" # scheduled snapshots pause it
