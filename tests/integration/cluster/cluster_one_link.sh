#!/bin/bash
# A scheduler that has lost only its link to the leader reports the cluster's status through the third scheduler.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_HTTP=7380
cluster_new 3
expect_code 0 on 1 orlop tenant create acme --isolation container
token=$(on 1 orlop token create --api --role viewer --tenant acme 2>/dev/null) || fail "token create"
get() { on "$1" curl -sf -m 20 -H "Authorization: Bearer $token" "http://127.0.0.1:$ORLOP_HTTP/api/v1/$2"; }
for m in 1 2 3; do wait_until 60 get $m whoami || fail "no HTTP API on m$m"; done

# On a busy machine an election can make the third scheduler the leader. The cut then moves to one of its links.
cut_off='' leading=''
without_link() {
    local now
    now=$(leader $((${cut_off:-0} % 3 + 1)))
    [ -n "$now" ] || return 1
    if [ "$now" != "$leading" ]; then
        [ -z "$cut_off" ] || machine_heal "$cut_off"
        leading=$now cut_off=$((now % 3 + 1))
        machines_part "$leading" "$cut_off"
    fi
    "$@"
}
case_variables=(cut_off leading)

reports_link() {
    out=$(on "$cut_off" orlop status 2>&1)
    [[ $out == *"leader m$leading"*"scheduler.down  m$cut_off"* && $out != *no?leader* ]]
}
case_status() { wait_until 120 without_link reports_link || fail "$out"; }

lists_nodes() { [ "$(leader "$cut_off")" = "$leading" ]; }
case_node_ls() { wait_until 120 without_link lists_nodes || fail "$(on "$cut_off" orlop node ls 2>&1)"; }

tenant_status() { out=$(get "$cut_off" cluster-status) && jq -e .has_leader <<<"$out"; }
case_tenant_keeps_its_scope() {
    wait_until 120 without_link tenant_status || fail "no status for the tenant: $out"
    expect "nodes and problems" "0 0" "$(jq -r '"\(.nodes) \(.problems | length)"' <<<"$out")"
}

names_leader() { output_matches "cannot reach the scheduler on m$leading" on "$cut_off" orlop app ls; }
case_other_commands_name_the_link() { wait_until 120 without_link names_leader || fail "$(on "$cut_off" orlop app ls 2>&1)"; }
run_cases "$@"
machine_heal "$cut_off"
