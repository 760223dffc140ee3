#!/bin/bash
# What becomes of a service that serves when it is updated to something that does not: a table, a row for each
# combination of the update's order, `restart`, a health check, failure_action, the number of replicas and what is
# wrong with the new program. A client asks each service all the time.
#
#   failed   requests that had no answer       up, code  what `up` said of the service, and its exit code
#   serves   replicas that answer at the end   ps, why   what these say then
#
# A request may fail only where no second replica can stand beside the first (`alone`: both write one volume). Nothing may
# be called ready that does not answer.
#
# The long form: ORLOP_UPDATES=all, every combination; rows otherwise in which each pair of values comes up at least once.
. "$(dirname "$0")/../../lib/node.sh"
table=$test_dir/table
mkdir -p "$test_dir/root/bin" "$test_dir/apps"
cp "$ORLOP_BUILD/tests/lib/load" "$ORLOP_BUILD/tests/lib/loadserver" "$test_dir/root" || exit 1
busybox=$(command -v busybox) && cp "$busybox" "$test_dir/root/bin/busybox" || { echo "SKIP: needs busybox"; exit 77; }
for name in sh sleep true; do ln -s busybox "$test_dir/root/bin/$name"; done
node_start
orlop image import "$test_dir/root" load >/dev/null || fail import

# PROGRAM -> the new command, or another key that goes with it
program() {
    case $1 in
    ends0) echo 'command: ["sh", "-c", "exit 0"]' ;;
    ends1) echo 'command: ["sh", "-c", "echo no such database; exit 1"]' ;;
    hangs) echo 'command: ["sleep", "inf"]' ;;
    ill) echo 'command: ["sh", "-c", "touch /ill; exec /loadserver 8000"]' ;;
    deaf) echo 'command: ["sh", "-c", "trap : TERM; /loadserver 8000 & while :; do wait; done"]' ;; # a good one, that ignores SIGTERM
    huge) echo 'command: ["/loadserver", "8000"], deploy: {replicas: REPLICAS, resources: {reservations: {memory: 900g}}, UPDATE}' ;;
    gone) echo 'command: ["/no/such/program"]' ;;
    esac
}
# file NAME ORDER RESTART HEALTH ACTION REPLICAS ALONE COMMAND
file() {
    local update="update_config: {order: $2, failure_action: $5, monitor: 500ms}" health="" volumes="" keys=$8
    update=${update/order: default, /}
    [ "$4" = no ] || health='healthcheck: {test: ["CMD-SHELL", "test ! -e /ill && /load --count 1 --clients 1 127.0.0.1:8000"], interval: 300ms, timeout: 5s, retries: 2, start_period: 0s}'
    [ "$7" = no ] || volumes='volumes: ["data:/data"]'
    [[ $keys == *deploy:* ]] || keys="$keys, deploy: {replicas: REPLICAS, UPDATE}"
    keys=${keys//REPLICAS/$6}
    echo "name: $1"
    echo "services:"
    echo "  web: {image: load, stop_grace_period: 2s, restart: \"$3\", ports: [\"$port:8000\"], ${keys//UPDATE/$update}${health:+, $health}${volumes:+, $volumes}}"
    [ "$7" = no ] || echo "volumes: {data: {}}"
}
answers() { "$ORLOP_BUILD/tests/lib/load" --count 30 --clients 1 --timeout-ms 2000 "127.0.0.1:$1" 2>/dev/null | sed -n 's/.*servers=\([0-9]*\).*/\1/p'; }
# row NAME PORT PROGRAM ORDER RESTART HEALTH ACTION REPLICAS ALONE: a line of the table
row() {
    local name=$1 port=$2 what=$3 dir=$test_dir/apps/$1 code=0 failed serves said state why
    mkdir "$dir" && cd "$dir" || return
    file "$name" "${@:4:6}" 'command: ["/loadserver", "8000"]' >compose.yaml
    orlop up >first 2>&1 || { echo "$name: the good one does not start: $(tail -n 3 first)" >>"$test_dir/wrong"; return; }
    "$ORLOP_BUILD/tests/lib/load" --rate 20 --timeout-ms 5000 "127.0.0.1:$port" >client 2>client.err &
    local client=$!
    file "$name" "${@:4:6}" "$(program "$what")" >compose.yaml
    orlop up >second 2>&1 || code=$?
    [ "$what" != ends1 ] || grep -q '| no such database$' second || echo "$name: \`up\` does not show what it printed" >>"$test_dir/wrong"
    [ "$what$6$9" != hangsnono ] || grep -q 'listens on port 8000 of the new replica yet; the update fails if this lasts for 60 s' second ||
        echo "$name: \`up\` does not say what it waits for" >>"$test_dir/wrong"
    local alone=$9
    if [ "$4" = stop-first ]; then
        alone=yes
        grep -q 'web is unavailable .* stop-first' second || echo "$name: \`up\` does not announce the downtime" >>"$test_dir/wrong"
    fi
    serves=$(answers "$port")
    state=$(orlop ps --format '{{.Name}} {{.Status}}' | sed "s/^$name-//" | cut -d ' ' -f 1-2 | sort | paste -sd ,)
    why=$(orlop why web 2>&1 | tail -n 1)
    kill -TERM "$client"
    wait "$client"
    failed=$(sed -n 's/.* failed=\([0-9]*\).*/\1/p' client)
    said=$(grep -a 'service web of' second | head -n 1 | sed 's/.*service web of [^:]*: //' | cut -c 1-110)
    printf '%-6s %-11s %-14s %-3s %-8s %s %-3s | %4s %2s %s | %s | %s | %s\n' "$what" "$4" "$5" "$6" "$7" "$8" "$9" "$failed" "${serves:-0}" \
        "$code" "${said:-ready}" "$state" "$why" >>"$table"
    judge "$name" "$what" "$8" "$alone" "$failed" "${serves:-0}" "$code" "$why"
    orlop down -v >/dev/null 2>&1
}
# What must be so in every row.
judge() {
    local name=$1 what=$2 replicas=$3 alone=$4 failed=$5 serves=$6 code=$7 why=$8 good=no
    [ "$what" != deaf ] || good=yes
    wrong() { echo "$name: $*" >>"$test_dir/wrong"; }
    [ "$alone" = yes ] || [ "$failed" = 0 ] || wrong "$failed requests failed: $(head -n 2 "$test_dir/apps/$name/client.err")"
    [ "$alone" = yes ] || [ "$serves" = "$replicas" ] || wrong "$serves of $replicas answer at the end"
    [ $good = yes ] || [ "$code" = 6 ] || wrong "up has exit code $code though the new program does not serve: $(tail -n 2 "$test_dir/apps/$name/second")"
    [ $good = no ] || [ "$code" = 0 ] || wrong "up has exit code $code though the new program serves: $(tail -n 2 "$test_dir/apps/$name/second")"
    [[ $why != *"$replicas of $replicas replicas are ready"* ]] || [ "$serves" = "$replicas" ] ||
        wrong "why says '$why', and $serves answer"
}

rows() {
    if [ "${ORLOP_UPDATES-}" = all ]; then
        for what in ends0 ends1 hangs ill deaf huge gone; do for order in default start-first; do for restart in no unless-stopped; do
            for health in no yes; do for action in pause continue rollback; do for replicas in 1 3; do
                [ "$what$health" = illno ] || echo "$what $order $restart $health $action $replicas no"
            done; done; done; done; done; done
        return
    fi
    cat <<'ROWS'
ends0 start-first no yes rollback 3 no
ends0 default no no pause 1 no
ends0 default unless-stopped yes pause 3 no
ends1 default no yes rollback 1 no
ends1 start-first unless-stopped no pause 3 no
hangs start-first no yes pause 1 no
hangs default unless-stopped no rollback 1 no
ill default unless-stopped yes rollback 3 no
ill start-first no yes pause 1 no
deaf default no no pause 1 no
deaf start-first unless-stopped yes rollback 3 no
huge default no yes pause 1 no
huge start-first unless-stopped no rollback 3 no
gone default no no rollback 3 no
gone start-first unless-stopped yes pause 1 no
ends1 default no no rollback 1 yes
ends1 stop-first no no rollback 1 no
deaf start-first no yes pause 1 yes
ROWS
}
touch "$test_dir/wrong"
n=0
while read -r line; do
    while [ "$(jobs -rp | wc -l)" -ge 6 ]; do wait -n; done
    n=$((n + 1))
    # shellcheck disable=SC2086 # seven words
    row "u$n" $((9000 + n)) $line &
done < <(rows)
wait
echo "program order       restart        health action   replicas alone | failed serves code | up | ps | why"
sort "$table"
expect "rows" "$n" "$(wc -l <"$table")"
[ ! -s "$test_dir/wrong" ] || fail "$(cat "$test_dir/wrong")"
echo PASSED
