#!/bin/bash
# Opens and closes ORLOP_PULL_REQUESTS pull requests while leaders are killed, and the forge fails and pages its list.
# Exactly the open ones have previews, and the original's data is unchanged.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/forge.sh
. "$test_root/tests/lib/forge.sh"
count=${ORLOP_PULL_REQUESTS:-5} per_round=5
test_cleanup() { forge_stop; }
cluster_new 3
forge_start "$(address 254)"
at=1
ask() { on "$at" orlop "$@"; }
expect_code 0 ask image import "$images/busybox.tar" busybox

# Each preview appends its number to its copy of the data.
compose() {
    cat >compose.yaml <<YAML
services:
  web:
    image: busybox
    command: [sh, -c, "grep -qx $1 /data/rows || echo $1 >>/data/rows; sync /data/rows; exec sleep 1d"]
    stop_signal: SIGKILL
    restart: always
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1ms}}
volumes: {data: {}}
YAML
}
rows() { ask -p "$1" exec -T web cat /data/rows </dev/null | xargs; }
forge_repository shop && compose original && forge_push refs/heads/main
expect_code 3 ask source add shop "$url" --every 5s --status github --status-token "$forge/token"
expect_code 0 ask source sync shop --approve "$commit" --wait
eventually '^original$' rows shop
expect_code 0 ask preview enable shop --domain preview.test --pull-requests --max "$count"

open=()
declare -A created
expected() { printf 'shop-pr-%s\n' "${open[@]}" | grep -v -- '-$' | sort | xargs; }
# named COMMAND...: the previews that its output names
named() { ask "$@" >"$test_dir/list" && { grep -oE 'shop-pr-[0-9]+' "$test_dir/list" | sort -u | xargs; }; }
creation_of() { ask preview ls --format json 2>/dev/null | jq -r ".[] | select(.name == \"pr-$1\") | .created_unix_ms"; }

check_previews() {
    local n list
    for list in 'preview ls --format json' 'source ls' 'app ls' 'volume ls'; do
        eventually "^\\[$(expected)\\]\$" eval "echo \"[\$(named $list 2>/dev/null || echo failed)]\""
    done
    for n in "${open[@]}"; do
        eventually "^original $n\$" rows "shop-pr-$n"
        : "${created[$n]:=$(creation_of "$n")}"
        expect "the creation time of preview $n" "${created[$n]}" "$(creation_of "$n")"
    done
    eventually '^original$' rows shop
}

# kill_leader_after COMMAND...
kill_leader_after() {
    local victim
    victim=$(leader "$at")
    at=$((victim % 3 + 1))
    wait_until 120 "$@" || fail "no progress: $(ask preview ls 2>&1)"
    machine_kill "$victim"
    machine_boot "$victim"
    wait_until 120 cluster_is 3 3 "$at" || fail "m$victim does not return"
}
has_preview() { [ -n "$(creation_of "$1")" ]; }

# A round opens five, and one from a fork. It closes the earlier ones, except for the newest and every tenth.
echo 14 >"$forge/flaky" # more than a listing needs, so that the backoff does not grow
for ((first = 1; first <= count; first += per_round)); do
    echo "== pull requests from $first"
    kept=()
    for n in "${open[@]}"; do
        if ((n == first - 1 || n % 10 == 1)); then kept+=("$n"); else forge_pull "$n" "closed branch Change $n"; fi
    done
    open=("${kept[@]}")
    forge_pull $((1000 + first)) "open fork Foreign"
    for ((n = first; n < first + per_round && n <= count; n++)); do
        compose "$n" && forge_push "refs/pull/$n/head" && forge_pull "$n" "open branch Change $n"
        open+=("$n")
    done

    # The leader dies while it copies data, and in every other round while it deploys. One request is closed meanwhile.
    if ((first / per_round % 2)); then
        kill_leader_after output_matches "shop-pr-$first " ask source ls
    else
        kill_leader_after has_preview "$first"
    fi
    if ((n - first > 2)); then
        forge_pull $((n - 2)) "closed branch Change" && unset 'open[-2]' && open=("${open[@]}")
    fi
    check_previews
    forge_pull $((1000 + first)) "closed fork Foreign"
done

echo "== all are closed while the forge is down"
echo 1 >"$forge/flaky"
eventually "cannot list the pull requests" ask preview ls
for n in "${open[@]}"; do forge_pull "$n" "closed branch Change $n"; done
kill_leader_after true
eventually "cannot list the pull requests" ask preview ls
check_previews
rm "$forge/flaky"
open=()
expect_code 0 ask source sync shop
check_previews
expect_absent "snapshots and variables" 'shop' eval 'ask snapshot ls; ask env ls'
