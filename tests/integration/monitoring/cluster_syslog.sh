#!/bin/bash
# `orlop syslog` against rsyslog: fields, certificates, outages of the server and of nodes, and the count of dropped lines.
. "$(dirname "$0")/../../lib/cluster.sh"
command -v rsyslogd >/dev/null || { echo "SKIP: needs rsyslog and rsyslog-openssl"; exit 77; }
mkdir "$test_dir/syslog"
cd "$test_dir/syslog" || exit 1
server=$(address 254) # in the test's own network namespace
received=$PWD/received
touch "$received"
orlop1() { on 1 orlop "$@"; }

certificate() { # NAME [ARGUMENT...]
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null ||
        fail "cannot create the certificate $1"
}
issue() { certificate "$1" -CA "$2.pem" -CAkey "$2.key" -addext basicConstraints=CA:FALSE "${@:3}"; } # NAME CA [ARGUMENT...]
certificate ca
certificate other-ca
issue server ca -addext "subjectAltName=IP:$server"
issue misnamed ca -addext subjectAltName=DNS:logs.example.org
issue client ca
issue stranger other-ca

server_stop() { # [SIGNAL]
    local pid
    pid=$(cat "$test_dir/syslog/server.pid" 2>/dev/null) || return 0
    kill -CONT "$pid"
    kill "-${1-TERM}" "$pid"
    has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$pid/status"; }
    wait_until 30 has_exited || fail "rsyslogd does not exit"
    rm "$test_dir/syslog/server.pid"
}
server_start() { # [CERTIFICATE]
    server_stop
    cat >rsyslog.conf <<CONF
global(workDirectory="$PWD" defaultNetstreamDriverCAFile="$PWD/ca.pem"
       defaultNetstreamDriverCertFile="$PWD/${1-server}.pem" defaultNetstreamDriverKeyFile="$PWD/${1-server}.key")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
module(load="mmpstrucdata")
template(name="fields" type="string" string="%hostname% %app-name% %syslogseverity-text% %\$!rfc5424-sd!orlop@32473!tenant%/%\$!rfc5424-sd!orlop@32473!app%/%\$!rfc5424-sd!orlop@32473!service%/%\$!rfc5424-sd!orlop@32473!revision% %msg%\n")
template(name="byApp" type="string" string="$PWD/%\$!rfc5424-sd!orlop@32473!app:::secpath-replace%.log")
ruleset(name="orlop") {
    action(type="mmpstrucdata")
    action(type="omfile" file="$received" template="fields")
    action(type="omfile" dynaFile="byApp")
}
input(type="imtcp" address="$server" port="6514" ruleset="orlop")
action(type="omfile" file="$PWD/rsyslog.log")
CONF
    rsyslogd -n -f "$PWD/rsyslog.conf" -i NONE >>rsyslog.log 2>&1 &
    echo $! >server.pid
    wait_until 30 output_matches ':6514 ' ss -ltn || fail "rsyslogd does not listen: $(cat rsyslog.log)"
}
stop_server_keeping_exit_code() {
    local code=$?
    server_stop KILL
    return $code
}
trap 'stop_server_keeping_exit_code; cluster_end' EXIT

set_server() { expect_code 0 orlop1 syslog set "$server" --ca ca.pem --cert client.pem --key client.key; }
status_of() { orlop1 syslog status --format json | jq -r ".[] | select(.node == \"$1\") | $2"; } # NODE FILTER
state_is() { eventually "^$2" status_of "$1" '"\(.state) \(.error)"'; }                          # NODE PATTERN
arrives() { wait_until 120 grep -qs -- "$1" "$received" || fail "'$1' does not arrive: $(orlop1 syslog status; tail -n 3 "$received")"; }
distinct() { grep -o " $1=[0-9]*\$" "$received" | sort -u | wc -l; }
has_distinct() { [ "$(distinct "$1")" = "$2" ]; }
# write SERVICE SCRIPT: the script's output goes to the container's log.
write() { orlop1 exec -T "$1" sh -c "{ $2; } >/proc/1/fd/1 2>/proc/1/fd/2" </dev/null || fail "cannot write to the log of $1"; }
numbers() { echo "seq -w $2 $3 | sed 's/^/$1=/'"; } # NAME FIRST LAST

cat >compose.yaml <<'YAML'
name: shop
x-box: &box
  image: busybox
  command: [sh, -c, "trap 'echo last words; exit' TERM; echo before the setting; while :; do sleep 1 & wait; done"]
services:
  web: {<<: *box, deploy: {placement: {constraints: [node.hostname == m1]}}}
  worker: {<<: *box, deploy: {placement: {constraints: [node.hostname == m2]}}}
  noisy:
    <<: *box
    deploy: {placement: {constraints: [node.hostname == m1]}}
    logging: {options: {max-size: 512k, max-file: "3"}}
YAML
cluster_new 2 1
expect_code 0 orlop1 image import "$images/busybox.tar" busybox
expect_code 0 orlop1 up
eventually 'before the setting' orlop1 logs web

case_invalid_settings() {
    expect_output 0 '^Logs are not forwarded' orlop1 syslog status
    expect_output 1 'invalid syslog address' orlop1 syslog set "tcp://$server"
    expect_output 1 'invalid syslog address' orlop1 syslog set "$server:70000"
    expect_output 2 'must be used together' orlop1 syslog set "$server" --cert client.pem
    expect_output 2 'cannot read missing.pem' orlop1 syslog set "$server" --ca missing.pem
    expect_output 2 'not in PEM format' orlop1 syslog set "$server" --ca compose.yaml
    expect_output 1 'must not contain a private key' orlop1 syslog set "$server" --ca ca.key
    sed 3d ca.pem >damaged.pem
    expect_output 1 'damaged PEM block' orlop1 syslog set "$server" --ca damaged.pem
    for _ in {1..40}; do cat ca.pem; done >large.pem
    expect_output 1 'at most 16 KiB' orlop1 syslog set "$server" --ca large.pem
    expect_output 1 'does not match' orlop1 syslog set "$server" --cert client.pem --key stranger.key
    openssl pkey -in client.key -aes128 -passout pass:secret -out encrypted.key
    expect_output 1 'not an unencrypted private key' orlop1 syslog set "$server" --cert client.pem --key encrypted.key
    expect "the status" '[]' "$(orlop1 syslog status --format json)"
}

# The line waits through every wrong setting, and arrives with the right one.
case_certificates() {
    server_start misnamed
    set_server
    write web 'echo waiting'
    state_is m1 'failing cannot verify.*mismatch'
    # The server gets its right certificate only once the node no longer trusts it. Otherwise a retry could deliver that line.
    expect_code 0 orlop1 syslog disable
    expect_code 0 orlop1 syslog set "$server" --ca other-ca.pem --cert client.pem --key client.key
    state_is m1 'failing cannot verify.*(issuer|self-signed)'
    server_start
    write web 'echo held back'
    state_is m1 'failing cannot verify.*(issuer|self-signed)'
    expect_code 0 orlop1 syslog set "$server" --ca ca.pem --cert stranger.pem --key stranger.key
    state_is m1 'failing (TLS error|the server closed)'
    expect_code 0 orlop1 syslog set "$server"
    state_is m1 'failing cannot (verify|load)'
    expect_code 0 orlop1 syslog set "$server" --ca ca.pem
    state_is m1 'failing (TLS error|the server closed)'
    expect "lines sent without a client certificate" 0 "$(status_of m1 .sent_lines)"
    expect_empty "lines with a wrong setting" grep 'held back' "$received"
    set_server
    arrives 'held back$'
    state_is m1 'sending $'
    expect_empty "lines from before the setting" grep -E 'before the setting|waiting' "$received"
    expect_empty "the key in logs" files_containing "$(sed -n 2p client.key)" "$test_dir"/[12]/run/logs
}

case_fields() {
    server_start
    set_server
    write web 'echo to stdout; echo to stderr >&2; printf "%020000d\n" 7'
    write worker 'echo from m2'
    arrives '^m1 shop-web-1 info /shop/web/1 to stdout$'
    arrives '^m1 shop-web-1 err /shop/web/1 to stderr$'
    arrives '^m2 shop-worker-1 info /shop/worker/1 from m2$'
    arrives '07$'
    expect "the parts of a long line" 20000 "$(awk '$2 == "shop-web-1" && $5 ~ /^0+7?$/ {n += length($5)} END {print n}' "$received")"
    wait_until 60 grep -qs 'to stdout$' shop.log || fail "the manual's file per app is missing"
    expect "connections" 2 "$(ss -Htn state established 'sport = :6514' | wc -l)"

    expect_code 0 orlop1 tenant create acme --isolation any
    expect_code 0 orlop1 --tenant acme image import "$images/busybox.tar" busybox
    echo 'services: {job: {image: busybox, init: true, command: [sh, -c, "echo of a tenant; sleep 1000"]}}' >tenant.yaml
    expect_code 0 orlop1 --tenant acme up -p blog -f tenant.yaml
    arrives ' blog-job-1 info acme/blog/job/1 of a tenant$'
    expect_code 0 orlop1 --tenant acme down -p blog -f tenant.yaml
}

case_server_restarts() {
    server_start
    set_server
    state_is m1 sending
    write web "for i in 1 2 3 4 5; do $(numbers restart '${i}0000' '${i}1999'); sleep 0.5; done" &
    local writer=$!
    arrives 'restart=20000$'
    server_start
    wait "$writer"
    wait_until 120 has_distinct restart 10000 || fail "$(distinct restart) of 10000 lines arrived"
}

case_stopped_server() {
    server_start
    expect_code 0 orlop1 syslog disable
    set_server
    state_is m1 sending
    kill -STOP "$(cat server.pid)"
    # Far more than the queue, the socket buffers and the log files hold. Each part is smaller than a log file.
    local part total=0
    for part in {10..29}; do
        write noisy "$(numbers flood "${part}00000" "${part}19999")"
        total=$((total + 20000))
    done
    write web 'echo a quiet neighbor'
    state_is m1 'failing'
    eventually '^[1-9]' status_of m1 .dropped_lines
    kill -CONT "$(cat server.pid)"
    arrives 'a quiet neighbor$'
    arrives 'flood=2919999$'
    adds_up() { [ "$(status_of m1 '.sent_lines + .dropped_lines')" = $((total + 1)) ]; }
    wait_until 120 adds_up || fail "written: $total + 1; $(orlop1 syslog status)"
    local dropped
    dropped=$(status_of m1 .dropped_lines)
    wait_until 60 has_distinct flood $((total - dropped)) || fail "written: $total, dropped: $dropped, received: $(distinct flood)"
    expect "uncounted lines" false "$(status_of m1 .dropped_more)"
    local token
    token=$(orlop1 token create --api 2>hint) || fail "no API token: $(<hint)"
    expect_output 0 "^orlop_syslog_dropped_lines_total.node=.m1.. $dropped\$" \
        on 1 curl -sSk -H @- "$(grep -o 'https\?://[^/]*' hint | head -n 1)/metrics" <<<"Authorization: Bearer $token"
    orlop1 syslog status
}

restart_forwarding() { # with new counters
    expect_code 0 orlop1 syslog disable
    wait_until 60 prints_nothing ss -Htn state established 'dport = :6514 or sport = :6514' || fail "a connection remains"
    set_server
}
counts() { status_of "$1" '"\(.state) \(.sent_lines) \(.dropped_lines) \(.dropped_more)"'; } # NODE
restart_agent() { # MACHINE SIGNAL
    local old
    old=$(as "$1" holder agent)
    kill "-$2" "$old"
    wait_until 60 test ! -e "/proc/$old" || fail "the agent does not exit"
}

# The server's kernel acknowledges a line that the server never reads. m2 has sent nothing, so it has lost nothing.
case_hung_server_killed() {
    server_start
    restart_forwarding
    write web 'echo read by the server'
    eventually '^sending 1 0 false$' counts m1
    server_stop
    eventually '^failing 1 0 false$' counts m1

    server_start
    state_is m1 sending
    kill -STOP "$(cat server.pid)"
    write web 'echo never read'
    eventually '^sending 2 0 false$' counts m1
    kill -KILL "$(cat server.pid)"
    rm server.pid
    eventually '^failing 2 0 true$' counts m1
    eventually '^failing 0 0 false$' counts m2
    expect_output 0 '^m1 .* 0\+ ' orlop1 syslog status
}

# An agent that exits finds out whether the server has read its lines.
case_agent_restarts() {
    server_start
    local more
    for _ in {1..5}; do # on a busy machine, the server can miss the agent's deadline
        restart_forwarding
        write worker 'echo read by the server'
        eventually '^sending 1 0 false$' counts m2
        restart_agent 2 TERM
        eventually '^sending 0 0 ' counts m2
        more=$(status_of m2 .dropped_more)
        [ "$more" = true ] || break
    done
    expect "a possible loss after a clean restart" false "$more"

    kill -STOP "$(cat server.pid)"
    write worker 'echo not read yet'
    eventually '^sending 1 0 false$' counts m2
    restart_agent 2 TERM
    kill -CONT "$(cat server.pid)"
    eventually '^sending 0 0 true$' counts m2
}

# The new agent has only its stored setting and its cursor.
case_agent_killed_without_scheduler() {
    server_start
    set_server
    state_is m2 sending
    write worker "(for i in 1 2 3 4 5 6; do $(numbers kill '${i}0000' '${i}4999'); sleep 1; done) & true"
    arrives 'kill=10000$'
    machines_part 1 2
    kill -KILL "$(as 2 holder agent)"
    arrives 'kill=50000$'
    kill -KILL "$(as 2 holder agent)"
    wait_until 120 has_distinct kill 30000 || fail "$(distinct kill) of 30000 lines arrived"
    state_is m2 unknown
    machine_heal 1
    machine_heal 2
    state_is m2 sending
    expect_code 0 orlop1 up
}

case_outage() {
    server_stop
    set_server
    state_is m1 'failing Connection refused'
    write web 'echo during the outage'
    eventually "node m1 cannot send logs to $server: Connection refused" orlop1 status
    server_start
    arrives 'during the outage$'
    has_no_problem() { ! output_matches 'cannot send logs' orlop1 status; }
    wait_until 60 has_no_problem || fail "the problem stays: $(orlop1 status)"
}

# An outage does not prevent a removal. The last lines are queued or counted as dropped.
case_removal_during_outage() {
    server_stop
    expect_code 0 orlop1 syslog disable
    set_server
    state_is m1 failing
    local part
    for part in {10..15}; do write noisy "$(numbers removed "${part}00000" "${part}19999")"; done
    expect_code 0 orlop1 down
    for part in 1 2; do wait_until 60 prints_nothing ls "$test_dir/$part/state/tasks" || fail "tasks remain on m$part"; done
    eventually '^failing 0 0 false$' counts m2
    restart_agent 2 KILL # its queue has the last words of worker
    eventually '^failing 0 0 true$' counts m2
    kill -KILL "$(as 1 holder scheduler)"
    server_start
    arrives 'removed=1000000$'
    eventually '^120002 false$' status_of m1 '"\(.sent_lines + .dropped_lines) \(.dropped_more)"'
    eventually '^sending 0 0 true$' counts m2
    expect_code 0 orlop1 syslog disable
    wait_until 60 prints_nothing ss -Htn state established 'sport = :6514' || fail "a connection remains"
}

run_cases "$@"
