#!/bin/bash
# Postgres, MariaDB and SQLite with a standby, under write load, while their node is killed or partitioned. After each round
# every database passes its own integrity check, has lost writes only within a reported interval, and never had two writers.
# The writers run inside the containers and report to a recorder on their own machine, so they continue during a partition.
#
# ORLOP_STANDBY_ROUNDS (50), ORLOP_STANDBY_SEED (1), ORLOP_STANDBY_WRITE_MS (20: the pause between two writes).
# Arguments choose among the scenarios, which are the functions scenario_NAME.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../lib/cluster.sh"
rounds=${ORLOP_STANDBY_ROUNDS:-50} seed=${ORLOP_STANDBY_SEED:-1} write_ms=${ORLOP_STANDBY_WRITE_MS:-20} after_ms=10000
databases=(postgres mariadb sqlite) scenarios=("$@")
[ $# != 0 ] || scenarios=(any_time copy standby_crash leader_change planned_failover leader_lost_in_failover standby_lost_in_failover early_return)
cd "$test_dir" || exit 1
o() { on 1 orlop "$@" </dev/null; }

# ---- the databases ----

declare -A directory=([postgres]=/var/lib/postgresql/data [mariadb]=/var/lib/mysql [sqlite]=/data)
declare -A server=(
    [postgres]="postgres-entrypoint -c shared_buffers=1MB -c checkpoint_timeout=30s"
    [mariadb]="mariadb-entrypoint --innodb-log-file-size=4M --innodb-buffer-pool-size=8M"
    [sqlite]="sleep 1d"
)
declare -A client=(
    [postgres]="psql -h 127.0.0.1 -U postgres -qAt -F ' ' -v ON_ERROR_STOP=1"
    [mariadb]="mariadb --batch --unbuffered --skip-column-names --skip-reconnect test"
    [sqlite]="sqlite3 -bail -separator ' ' -cmd '.timeout 60000' /data/db"
)
declare -A now_ms=(
    [postgres]="ceil(extract(epoch from clock_timestamp()) * 1000)"
    [mariadb]="ceil(unix_timestamp(now(6)) * 1000)"
    [sqlite]="cast((julianday('now') - 2440587.5) * 86400000 + 1 as integer)"
)
sql() { on 1 orlop -p "$1" exec -T db sh -c "${client[$1]}" <<<"$2"; }
check_postgres() { expect_code 0 o -p postgres exec -T db pg_amcheck -U postgres --install-missing --heapallindexed --parent-check postgres; }
check_mariadb() { expect_output 0 'status.OK$' sql mariadb 'check table writes extended;'; }
check_sqlite() { expect_output 0 '^ok$' sql sqlite 'pragma integrity_check;'; }

# The client exits at the first error, so its `select` acknowledges the commit before it.
write_app() {
    mkdir "$1"
    cat >"$1/start" <<SH
statements() {
    read -r session </proc/sys/kernel/random/uuid
    number=0
    while echo "begin; insert into writes values ('\$session', \$number, \$RANDOM);
        update writes set value = \$RANDOM where session = '\$session' and number = \$((RANDOM % (number + 1))); commit;
        select '$1', '\$HOSTNAME', '\$session', \$number, ${now_ms[$1]};"; do
        number=\$((number + 1))
        usleep ${write_ms}000
    done
}
while sleep 0.5; do statements | ${client[$1]}; done | nc "192.0.2.\${HOSTNAME#m}" 7000 &
exec ${server[$1]}
SH
    cat >"$1/compose.yaml" <<YAML
services:
  db:
    image: $1
    entrypoint: [sh, /start]
    init: true
    configs: [start]
    hostname: "{{.Node.Hostname}}"
    environment: {POSTGRES_HOST_AUTH_METHOD: trust, MARIADB_ALLOW_EMPTY_ROOT_PASSWORD: "1", MARIADB_DATABASE: test}
    restart: always
    volumes: ["data:${directory[$1]}"]
    deploy: {placement: {constraints: [node.hostname != m1, node.hostname != m2]}}
    x-orlop: {standby: {every: 3s, max_loss: 1h, after: ${after_ms}ms}}
volumes: {data: }
configs: {start: {file: start}}
YAML
}

# ---- observations ----

declare -A recorder
start_recorder() {
    nsenter --target "${holder_of[$1]}" --net "$test_root/tests/full/standby_writes.py" record "$(address "$1")" &
    recorder[$1]=$!
    eventually :7000 on "$1" ss -ltn
}
stop_recorder() {
    kill "${recorder[$1]}"
    wait "${recorder[$1]}"
    unset "recorder[$1]"
}
test_cleanup() { for m in "${!recorder[@]}"; do stop_recorder "$m"; done; }

fail_with_status() { fail "$1: $(o status 2>&1; for db in "${databases[@]}"; do o -p "$db" ps -a; o -p "$db" logs --tail 8; done 2>&1)"; }
# has_written DATABASE NODE-PATTERN UNIX_MS
has_written() { tail -n 1 "$1.acks" | awk -v node="$2" -v since="$3" '$2 ~ node && $5 > since {ok = 1} END {exit !ok}'; }
await_writes() {
    local db since
    since=$(date +%s%3N)
    for db in "${databases[@]}"; do wait_until 120 has_written "$db" "$1" "$since" || fail_with_status "$db accepts no writes on $1"; done
}
have_copies() { o status --format json | jq -e "[.standbys[] | select(.automatic and .copy_unix_ms > $1)] | length == ${#databases[@]}"; }
await_copies() { wait_until 120 have_copies "$(date +%s%3N)" || fail_with_status "no new standby copies"; }
primary_of() { o status --format json | jq -r ".standbys[] | select(.app == \"$1\") | .primary[1:]"; }
# follow_logs FILE..., then await_log PATTERN: returns as soon as a line that was written in between matches.
follow_logs() {
    exec {log}< <(exec timeout 120 tail -q -n 0 -F "$@" 2>/dev/null)
    follower=$!
}
await_log() {
    local code=0
    grep -qE "$1" <&"$log" || code=1
    kill "$follower" 2>/dev/null
    exec {log}<&-
    [ $code = 0 ] || fail_with_status "no log has $1"
}

check_database() {
    "check_$1"
    cp "$1.acks" acks # before the query, which must then return all of them
    sql "$1" 'select session, number from writes;' >rows || fail "cannot read $1"
    o -p "$1" events --no-follow --since 1h >>"$1.events" || fail "cannot read the events"
    expect_code 0 "$test_root/tests/full/standby_writes.py" check acks rows "$1.events"
    echo "  $1: $out"
}

# ---- faults ----

# delay MIN_MS MAX_MS
delay() {
    local ms=$(($1 + RANDOM % ($2 - $1)))
    nap "$((ms / 1000)).$(printf %03d $((ms % 1000)))"
}
break_machine() {
    "machine_$fault" "$1"
    [ "$fault" != kill ] || stop_recorder "$1"
}
repair_machine() {
    machine_heal "$1"
    has_power "$1" || { machine_on "$1" && start_recorder "$1" && machine_boot "$1"; }
}
# It remains stopped for longer than an election timeout, and is then restarted by its supervisor.
stop_leader() {
    eventually '^[0-9]' leader
    stopped_leader=$(as "$(leader)" holder scheduler)
    kill -STOP "$stopped_leader" || fail "cannot stop the leader"
}
restart_leader() {
    delay 1500 3000
    kill -KILL "$stopped_leader" 2>/dev/null
}
break_primary_until_failover_starts() {
    follow_logs [123]/run/logs/scheduler.log
    break_machine "$primary"
    await_log 'ev=standby.failover '
}

# A directory of the standby is called `part` while it changes.
is_applying() { compgen -G "$second/state/swaps/*/volume-*/part" >/dev/null; }
stop_while_applying() { # PID
    local deadline=$((SECONDS + 120))
    while [ $SECONDS -lt $deadline ]; do
        is_applying && kill -STOP "$1" || continue
        ! is_applying || return 0
        kill -CONT "$1"
    done
    return 1
}

scenario_any_time() {
    delay 0 3000
    break_machine "$primary"
    await_writes "m$second"
}
scenario_copy() {
    follow_logs "$primary/run/logs/agent.log"
    await_log 'ev=snapshot.(ready|frozen|sealed) '
    break_machine "$primary"
    await_writes "m$second"
}
# The standby loses power once it has received a difference, and is applying it. When it returns, it has the only copy.
# Once the leader has heard of the reboot, that copy's age is unknown, and the failover needs a command. If `after` has passed
# before that, it is automatic.
fail_over_unless_done() { [ "$(primary_of "$1")" = "$second" ] || o -p "$1" failover --yes db; }
scenario_standby_crash() {
    local agent
    agent=$(as "$second" holder agent)
    stop_while_applying "$agent" || fail_with_status "m$second applies no difference"
    fault="kill" break_machine "$second"
    break_machine "$primary"
    repair_machine "$second"
    eventually "^m$primary .* down " o node ls
    for db in "${databases[@]}"; do wait_until 120 fail_over_unless_done "$db" || fail_with_status "$db does not fail over"; done
    await_writes "m$second"
}
scenario_leader_change() {
    stop_leader
    delay 0 1500
    break_machine "$primary"
    restart_leader
    await_writes "m$second"
}
scenario_planned_failover() {
    for db in "${databases[@]}"; do expect_code 0 o -p "$db" failover --detach db; done
    delay 0 1500
    break_machine "$primary"
    await_writes "m$second"
}
scenario_leader_lost_in_failover() {
    break_primary_until_failover_starts
    stop_leader
    restart_leader
    await_writes "m$second"
}
# In the last two, the databases may end up on either node.
scenario_standby_lost_in_failover() {
    break_primary_until_failover_starts
    break_machine "$second"
    delay 0 5000
}
scenario_early_return() {
    break_machine "$primary"
    delay $((after_ms - 3000)) $((after_ms + 1000))
}

# Moves all databases to one node, so that a fault hits each of them.
gather_databases() {
    primary=$(primary_of postgres)
    second=$((7 - primary))
    for db in "${databases[@]}"; do
        [ "$(primary_of "$db")" != "$primary" ] || continue
        expect_code 0 o -p "$db" failover db
        await_copies
    done
    await_writes "m$primary"
}

# The databases alternate between m3, a scheduler, and m4, a worker.
cluster_new 4
for m in 3 4; do start_recorder $m; done
for db in "${databases[@]}"; do
    write_app "$db"
    expect_code 0 o image import "$images/$db.tar" "$db"
    expect_code 0 o -f "$db/compose.yaml" up
done
for db in "${databases[@]}"; do
    wait_until 120 sql "$db" 'select 1;' || fail_with_status "$db does not start"
    expect_code 0 sql "$db" 'create table writes (session char(36), number int, value int, primary key (session, number));
        create index by_value on writes (value);'
done
await_writes m
await_copies

RANDOM=$seed
faults=(kill kill kill cut cut mute)
for ((round = 1; round <= rounds; round++)); do
    gather_databases
    scenario=${scenarios[(round - 1) % ${#scenarios[@]}]} fault=${faults[RANDOM % ${#faults[@]}]}
    echo "seed $seed, round $round at $(date +%T): $fault m$primary, $scenario"
    "scenario_$scenario"
    for m in 3 4; do repair_machine $m; done
    await_copies
    await_writes m
    for db in "${databases[@]}"; do check_database "$db"; done
done
