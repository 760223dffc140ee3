# Sourced by tests of snapshots: an app of three services whose data fit together at every moment, and only then.
#
#   ledger_write [DB-NODE QUEUE-NODE]    compose.yaml; it needs the images postgres and redis
#   ledger_rounds N                      so many snapshots under load; then each is rolled back to, and looked at
#
# web counts in step: a row in db (a named volume), the same number to queue (an anonymous one), a line in its own files.
# shellcheck shell=bash
ledger_write() {
    local db='' queue=''
    [ $# = 0 ] || db="deploy: {placement: {constraints: [node.hostname == $1]}}" queue="deploy: {placement: {constraints: [node.hostname == $2]}}"
    cat >count.sh <<'SH'
trap exit TERM
until [ -e /tmp/go ]; do sleep 0.05; done
psql -qc 'create table if not exists ledger (n int primary key, filler text)'
n=$(psql -Atc 'select coalesce(max(n), 0) from ledger')
cd /tmp && mkfifo a b c d
psql -qAt <a >b &
busybox nc queue 6379 <c >d &
exec 3>a 4<b 5>c 6<d
while [ -e /tmp/go ]; do
    n=$((n + 1))
    echo "insert into ledger values ($n, repeat('$n', 100)) returning n;" >&3 && read -r _ <&4 || exit 1
    echo "SET n $n" >&5 && read -r _ <&6 || exit 1
    echo $n >>/acknowledged
done
sleep infinity &
wait
SH
    cat >compose.yaml <<YAML
name: ledger
x-check: &check {interval: 1h, start_period: 10m, start_interval: 200ms}
services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ["data:/var/lib/postgresql/data"]
    stop_signal: SIGQUIT
    healthcheck: {<<: *check, test: [CMD, pg_isready, -h, 127.0.0.1]}
    $db
  queue:
    image: redis
    # With an fsync each second, it answers before it writes for as long as the disk keeps that waiting.
    command: [redis-server, --appendonly, "yes", --appendfsync, "no", --protected-mode, "no"]
    volumes: [/data]
    healthcheck: {<<: *check, test: [CMD, redis-cli, -e, get, n]} # -e: not while it loads
    $queue
  web:
    image: postgres
    entrypoint: [sh, /count.sh]
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: secret}
    configs: [count.sh]
    tmpfs: [/tmp]
    stop_signal: SIGKILL
    depends_on: {db: {condition: service_healthy}, queue: {condition: service_healthy}}
    $queue
configs: {count.sh: {file: count.sh}}
volumes: {data: }
YAML
}

ledger_acknowledged() { orlop exec -T web tail -n 1 /acknowledged; }
ledger_is_past() { [ "$(ledger_acknowledged)" -gt "$1" ]; }

# ledger_fits WHAT LEAST: while web does not count.
ledger_fits() {
    local rows db queue web
    IFS='|' read -r rows db < <(orlop exec -T web psql -Atc 'select count(*), max(n) from ledger')
    queue=$(orlop exec -T queue redis-cli get n) web=$(ledger_acknowledged)
    [ "$rows" = "$db" ] && [ "$db" -ge "$2" ] || fail "$1: $2 transactions were acknowledged before it, and db has $rows, up to $db"
    [ "$web" -le "$queue" ] && [ "$queue" -le "$db" ] && [ "$db" -le $((web + 1)) ] || fail "$1 does not fit: db $db, queue $queue, web $web"
}

ledger_rounds() {
    local i least=() after=() n=0 still=()
    orlop exec -T web touch /tmp/go || fail "web does not begin"
    for ((i = 1; i <= $1; i++)); do
        wait_until 60 ledger_is_past $((n + 20)) || fail "web does not count: $(orlop logs --tail 5)"
        least[i]=$(ledger_acknowledged)
        expect_code 0 orlop snapshot create --name "round-$i"
        still+=("$(sed -n 's/.*paused for \([0-9]*\) ms.*/\1/p' <<<"$out")")
        n=$(ledger_acknowledged) after[i]=$n
    done
    orlop exec -T web rm /tmp/go || fail "web does not end"
    echo "stood still, in ms: $(printf '%s\n' "${still[@]}" | sort -n | xargs)"
    for ((i = 1; i <= $1; i++)); do
        expect_code 0 orlop restore --from "round-$i" --no-snapshot --yes
        ledger_fits "round $i" "${least[i]}"
        [ "$(ledger_acknowledged)" -le "${after[i]}" ] || fail "round $i has what was written after it"
    done
}
