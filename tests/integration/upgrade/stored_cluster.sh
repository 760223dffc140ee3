#!/bin/bash
# Today's programs start the cluster that each release since 0.5.0 has stored, and finish what it was doing.
# stored/make_cluster describes the fixtures. ORLOP_FIXTURE selects one file.
if [ -z "${ORLOP_FIXTURE-}" ]; then
    for fixture in "$(realpath "$(dirname "$0")")"/stored/clusters/*.tar.xz; do ORLOP_FIXTURE=$fixture "$0" "$@" || exit; done
    exit 0
fi
# shellcheck source=tests/integration/upgrade/stored/cluster.sh
. "$(dirname "$0")/stored/cluster.sh"
echo "== ${ORLOP_FIXTURE##*/}"
expect_code 0 tar -C "$test_dir" --xattrs --xattrs-include='*' -xJf "$ORLOP_FIXTURE"
start_git_server
expect_code 0 git pull "$project/pushed.bundle" main
expect_code 0 git push origin main
cd "$project" || exit 1
# m3 stays off at first, so that only the stored standby copy has db's data.
for m in 1 2; do machine_on $m; done
each machine_boot || fail "the nodes do not start"
eventually '^m3 .* down ' o node ls

environment() { tiny "$1" web cat /proc/1/environ | tr '\0' '\n'; }
# expect_release APP NUMBER
expect_release() {
    eventually "^RELEASE=$2\$" environment "$1"
    eventually "^token $2\$" tiny "$1" web cat /run/secrets/token
}
services() { o -p "$1" ps --status running --format '{{.Service}}' | sort | xargs; }
# The added replica shows what the scheduler takes for the accepted release.
expect_first_release() {
    expect_release "$1" 1
    expect_code 0 o -p "$1" scale -d web=2
    eventually '^token 1$' o -p "$1" exec -T --index 2 web /tiny cat /run/secrets/token
    eventually 'old web web$' services "$1"
}

case_standby_takes_over() {
    expect_output 0 "from m3 to m2" o -p copied failover --force --yes db
    eventually '^copied$' tiny copied db cat /data/word
}
case_third_node_returns() {
    machine_boot 3
    wait_until 120 cluster_is 3 3 || fail "m3 does not return: $(o node ls)"
    eventually failover o -p copied snapshot ls -q
}
case_rejected_release() { expect_first_release rejected; }
case_failed_migration() { expect_first_release failed; }
case_pending_candidate() {
    expect_release pending 1
    eventually '^migrate old web$' services pending
    tiny pending migrate put /proceed yes # the migration's exit may kill this command
    expect_release pending 2
    eventually '^web$' services pending
}
case_source() {
    eventually '^RELEASE=first$' environment pushed
    cd "$test_dir/pushed" && sed -i s/first/second/ compose.yaml && push second
    expect_code 0 o source sync pushed
    eventually '^RELEASE=second$' environment pushed
    eventually '^PASSWORD="a b" #c$' environment pushed
    eventually '^private$' tiny pushed web cat /run/secrets/key
}
case_paused_sandbox() {
    expect_output 0 paused o sandbox ls
    expect_code 0 o sandbox resume "$(<sandbox)"
    expect_output 0 '^paused$' o sandbox exec -T "$(<sandbox)" /tiny cat /word
}
case_backup() {
    expect_code 0 o backup setup --force "$project/repository" --passphrase-file "$test_dir/passphrase" --schedule "$never"
    expect_code 0 o restore copied --from 1 --yes
    eventually '^saved$' tiny copied db cat /data/word
}
run_cases "$@"
