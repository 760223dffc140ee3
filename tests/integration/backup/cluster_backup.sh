#!/bin/bash
# The recovery drill. Three nodes run Postgres under write load, Redis, a bind mount, a locally built image, a route with
# an ACME certificate and a tenant's app. All are deleted, and two new nodes are restored from S3 alone.
# With ORLOP_FULL=1 the tenant's app is a micro-VM.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/backup.sh"
. "$test_root/tests/lib/ledger.sh"
. "$test_root/tests/lib/s3.sh"
s3_require
isolation=container
if [ -n "${ORLOP_FULL-}" ]; then
    ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || { echo "SKIP: there is no kernel for guests"; exit 77; }
    export ORLOP_MICROVM_KERNEL ORLOP_MICROVM_EMULATION=1 ORLOP_TEST_PATIENCE=5
    isolation=microvm
fi
. "$test_root/tests/lib/routes.sh"
names 192.0.2.254 acme.test
names 192.0.2.1 site.test
cluster_new 3 1
here=1
orlop() { on $here env orlop "$@"; }
s3_start 192.0.2.254
helpers+=("$S3_PID")
backup_s3
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
acme_start 864000
expect_code 0 orlop route set --node m1 --acme "$acme" --acme-root acme.crt
import postgres redis busybox

mkdir -p site/uploads ledger guest
printf 'FROM busybox\nRUN mkdir /www && echo built >/www/index.html\n' >site/Dockerfile
cat >site/compose.yaml <<'YAML'
services:
  web:
    build: .
    command: [httpd, -f, -h, /www]
    stop_signal: SIGKILL
    expose: [80]
    volumes: ["./uploads:/www/uploads"]
    x-orlop: {route: site.test}
YAML
cat >guest/compose.yaml <<'YAML'
services:
  app: {image: busybox, command: [sleep, "9999"], stop_signal: SIGKILL, mem_limit: 128m, volumes: ["data:/data"]}
volumes: {data: }
YAML
expect_code 0 orlop -f site/compose.yaml up
expect_code 0 orlop -p site exec -T web sh -c 'echo uploaded >/www/uploads/file'
expect_code 0 orlop tenant create acme --isolation $isolation
expect_code 0 orlop --tenant acme -f guest/compose.yaml up
guest() { orlop --tenant acme -p guest exec -T app "$@"; }
expect_code 0 guest sh -c 'echo private >/data/file'
get() { curl -sf --cacert "$test_dir/acme-ca.crt" --resolve "site.test:443:$(address $here)" "https://site.test/$1"; }
wait_until 60 get "" || fail "the route does not work: $(orlop route ls)"
serial=$(served_certificate site.test)
cd ledger || exit 1
ledger_write m2 m3
expect_code 0 orlop up
expect_code 0 orlop exec -T web touch /tmp/go
wait_until 60 ledger_is_past 20 || fail "web does not write: $(orlop logs --tail 5)"
acknowledged=$(ledger_acknowledged)
expect_code 0 orlop backup run
echo "$out"
! grep -rF -e "$passphrase" -e "$S3_SECRET_KEY" "$test_dir"/[123]/{run/logs,state/agent} || fail "a secret has leaked"
expect "the catalog, for a holder of a restic key" age-encryption.org/v1 "$(plain_restic dump --no-lock --tag catalog latest catalog.age | head -n 1)"

echo "== a pinned database loses its node"
machine_kill 2
is_down() { orlop node ls | grep '^m2 .* down'; }
wait_until 60 is_down || fail "m2 is not down"
expect_code 0 orlop restore -p ledger db --from latest --no-snapshot --yes
expect_match "its constraint" "constraints that name it now name m1" "$out"

echo "== all nodes are lost"
for m in 1 3; do machine_kill $m; done
cd "$test_dir" && rm -rf 1 2 3 site ledger guest
machine_on 4
machine_on 5
machine_boot 4
here=4
expect_code 0 orlop init --address "$(address 4)"
machine_join 5 node 4
wait_until 60 cluster_is 2 1 4 || fail "no new cluster"
expect_code 1 orlop restore --cluster --yes --node m1=m9 "${repository[@]}"
expect_code 0 orlop restore --cluster --yes --node m1=m4 "${repository[@]}"
echo "$out"

export COMPOSE_PROJECT_NAME=ledger
wait_until 60 orlop exec -T web true || fail "ledger does not start: $(orlop why ledger)"
IFS='|' read -r rows db < <(orlop exec -T web psql -Atc 'select count(*), max(n) from ledger')
queue=$(orlop exec -T queue redis-cli get n)
[ "$rows" = "$db" ] && [ "$queue" -ge "$acknowledged" ] && [ "$queue" -le "$db" ] && [ "$db" -le $((queue + 1)) ] ||
    fail "$acknowledged writes were acknowledged; Postgres has $rows rows up to $db, and Redis has $queue"
wait_until 60 get "" || fail "the route does not work: $(orlop route ls; orlop why site)"
expect "the built image and the bind mount" "built uploaded" "$(get "") $(get uploads/file)"
expect "the certificate" "$serial" "$(served_certificate site.test "$(address 4)")"
wait_until 60 guest true || fail "the tenant's app does not start: $(orlop --tenant acme why guest)"
expect "the tenant's volume" private "$(guest cat /data/file)"
expect "nodes" "m4 m5" "$(orlop node ls -q | xargs)"
expect_code 0 orlop restore --cluster "${repository[@]}"
expect_match "the same command again" "has already finished" "$out"
