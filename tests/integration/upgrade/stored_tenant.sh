#!/bin/bash
# The tokens, apps and tenants that release 0.3.0 has stored: a token keeps working without an owner, an app can get a deploy token,
# and a tenant's volume can be used in a user namespace. stored/make_tenant describes the fixture.
export ORLOP_NODE=first
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_HTTP=7380
cd "$test_dir" || exit 1
expect_code 0 tar --xattrs --xattrs-include='*' -xJf "$test_root/tests/integration/upgrade/stored/special/tenant-0.3.0.tar.xz"
node_start >/dev/null

status() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $(<token)" "http://127.0.0.1:$ORLOP_HTTP/api/v1/app-list"; }
case_token_without_owner() {
    if ((EPOCHSECONDS > $(<token-expiry))); then
        echo "the stored token has expired, so it must be refused"
        eventually 401 status
        return 0
    fi
    eventually 200 status
    eventually '^\(no owner\) +API token' orlop user ls
    eventually '^orlop-' orlop token create --role admin --user ann
    expect_output 0 "Tokens without an owner: [1-9]" orlop user revoke ann
    expect "the token without an owner" 200 "$(status)"
}

deploy_with_capability() {
    orlop --context ci -f - up <<<"{name: shop, services: {web: {image: tiny, command: /tiny, stop_signal: SIGKILL, cap_add: [$1],
        deploy: {update_config: {monitor: 1ms}}}}}"
}
case_deploy_token() {
    eventually '^orlop-' orlop token create --app shop --user ci
    expect_code 0 orlop context create ci --host 127.0.0.1 --token "$(orlop token create --app shop --user ci 2>/dev/null)"
    expect_code 0 deploy_with_capability SYS_NICE
    expect_output 7 "only an administrator" deploy_with_capability SYS_ADMIN
}

notes() { orlop --tenant acme -f notes.yaml "$@" </dev/null; }
case_user_namespace() {
    expect_code 0 notes up --force-recreate
    expect_output 0 ' 4294967295$' notes exec -T db /tiny cat /proc/self/uid_map
    expect_code 0 orlop tenant update acme --userns auto
    expect_code 0 notes up
    expect_output 0 ' 65536$' notes exec -T db /tiny cat /proc/self/uid_map
    expect_output 0 '^kept$' notes exec -T db /tiny cat /data/word
    expect_code 0 notes exec -T --user 70:71 db /tiny put /data/word changed
    expect "the owner on disk" 70:71 "$(stat -c %u:%g "$ORLOP_STATE_DIR"/volumes/*/_data/word)"
}
run_cases "$@"
