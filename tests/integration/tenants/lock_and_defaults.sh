#!/bin/bash
# A tenant's default limits, and the lock that shuts out its users. The user talks to a follower.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 3
cd "$test_dir" || exit 1
export ORLOP_CONFIG_DIR=$test_dir/config
follower=$(($(leader) % 3 + 1))
admin() { on "$follower" orlop --context default "$@" </dev/null; }
acme() { on "$follower" orlop --context acme -p site "$@" </dev/null; }
box='image: busybox, command: [sleep, 1d], stop_signal: SIGKILL'

expect_code 0 admin image import "$images/busybox.tar" busybox
for tenant in acme other; do
    expect_code 0 admin tenant create $tenant --isolation container --cpus 1 --memory 256m
    expect_code 0 admin context create $tenant --host "$(address "$follower")" --token "$(admin token create --tenant $tenant 2>/dev/null)"
done
token=$(admin token create --api --tenant acme 2>hint) && url=$(grep -o 'http://[^/]*' hint) || fail "no API: $(<hint)"
http_status() { on "$follower" curl -sS --noproxy '*' -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" "$url/api/v1/app-list"; }
used() { admin tenant inspect acme | jq -r '.used | "\(.cpu_millis) \(.memory_bytes / 1048576)"'; }

case_defaults_fill_missing_limits() {
    echo "services: {web: {$box}, db: {$box, mem_limit: 32m}}" >compose.yaml
    expect_output 1 "has no cpus limit" acme up
    expect_output 2 "default-memory: invalid size" admin tenant update acme --default-memory much
    expect_output 2 "cpus: invalid number" admin tenant update acme --cpus 0.0001
    expect_output 1 "too low" admin tenant update acme --default-memory 1k
    expect_code 0 admin tenant update acme --default-cpus 0.25 --default-memory 64m
    expect_code 0 acme --dry-run up
    expect_code 0 acme up
    expect "CPU and memory in use" "500 96" "$(used)"
    expect_output 0 '^67108864$' acme exec -T web sh -c 'cd /sys/fs/cgroup; cat memory.max memory/memory.limit_in_bytes 2>/dev/null | head -n 1'
    expect_output 0 "nothing changed" acme up
    expect_code 0 acme run --rm -T web true
    expect_output 1 "quota of cpus" acme scale web=4
}

case_new_default_applies_at_the_next_up() {
    expect_code 0 admin tenant update acme --default-memory 128m
    expect_code 0 acme scale web=2
    expect "CPU and memory in use" "750 160" "$(used)"
    expect_code 0 acme scale web=1
    expect_code 0 acme up
    eventually '^500 160$' used
}

case_lock_ends_sessions_and_rejects_requests() {
    acme exec -T web sh -c 'echo open; exec sleep 1d' >session 2>&1 &
    session=$!
    eventually '^open$' cat session
    expect_code 7 acme tenant lock acme
    expect_code 5 admin tenant lock nobody
    expect_code 0 admin tenant lock acme
    wait $session && fail "the session ended with success"
    expect_match "the session's output" "tenant acme is locked" "$(<session)"
    for command in ps up stop "exec -T web true" logs "tenant unlock acme"; do
        # shellcheck disable=SC2086 # several words
        expect_code 7 acme $command
    done
    expect "the HTTP status" 403 "$(http_status)"
    expect_output 0 '^acme .* locked$' admin tenant ls
    expect_code 0 on 1 orlop --context other app ls
    expect_code 0 admin --tenant acme -p site exec -T web true
}

case_lock_survives_an_update_an_election_and_loss_of_quorum() {
    local old third
    expect_code 0 admin tenant update acme --cpus 2
    old=$((follower % 3 + 1))
    [ "$(leader)" = "$follower" ] || old=$(leader)
    machine_kill "$old"
    eventually "tenant acme is locked" acme ps
    third=$((6 - old - follower))
    machine_kill $third
    eventually "1 of 3 reachable" admin status
    expect_output 7 "tenant acme is locked" acme status
    for m in "$old" $third; do machine_boot "$m"; done
    wait_until 60 cluster_is 3 3 || fail "the schedulers do not return"
}

case_unlock() {
    expect_code 0 admin tenant unlock acme
    eventually '^200$' http_status
    expect_code 0 acme down
    expect "the quota" 2000 "$(admin tenant inspect acme | jq .wanted.cpu_millis)"
}

run_cases "$@"
