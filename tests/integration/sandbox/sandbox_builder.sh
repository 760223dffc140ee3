#!/bin/bash
# E2B's template builder (tests/clients/e2b_builder.js) and its CLI, for a tenant whose key can use only sandboxes.
# ORLOP_E2B_VERSIONS selects the SDK's versions (default 2.68). Arguments select cases.
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"

import base
expect_code 0 orlop tenant create acme --isolation microvm --egress public --cpus 4 --memory 2g --disk 20g
export ORLOP_TENANT=acme
variables=$(orlop sandbox env --role sandboxes) || fail "sandbox env"
eval "$variables"

case_sdk() {
    for version in ${ORLOP_E2B_VERSIONS:-2.68}; do
        E2B_VERSION=$version node --test-reporter=spec "$test_root/tests/clients/e2b_builder.js" || fail "SDK $version"
        expect_code 0 orlop sandbox template rm built
    done
}

case_cli() {
    local id
    echo copied >word
    printf '%s\r\n' 'FROM base' 'COPY word /etc/' 'RUN echo ran >>/etc/word' >e2b.Dockerfile
    expect_code 0 e2b_cli template create made --cpu-count 1 --memory-mb 192 --cmd 'touch /tmp/up' --ready-cmd 'test -e /tmp/up'
    expect_output 0 made e2b_cli template list
    expect_output 0 'made .* warm' orlop sandbox template ls
    expect_code 0 e2b_cli sandbox create --detach made
    id=$(orlop sandbox ls -q)
    expect "its files" "copied ran" "$(e2b_cli sandbox exec "$id" cat /etc/word </dev/null | xargs)"
    expect_output 0 "$id" e2b_cli sandbox list
    expect_output 0 'cat /etc/word' e2b_cli sandbox logs "$id"
    for verb in metrics pause resume kill; do expect_code 0 e2b_cli sandbox $verb "$id"; done
    expect_code 0 e2b_cli template delete --yes made
    expect_empty "templates" orlop sandbox template ls -q
}

case_the_key_can_use_nothing_else() {
    local method token
    token=$(orlop token create --api --role sandboxes 2>/dev/null) || fail "token create"
    expect_code 0 curl -fsS -H "Authorization: Bearer $token" "$E2B_API_URL/api/v1/sandbox-list"
    for method in app-list token-list volume-list image-list; do
        expect "$method" 403 "$(curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" --json '{}' "$E2B_API_URL/api/v1/$method")"
    done
}

run_cases "$@"
unset ORLOP_TENANT
wait_until 60 orlop tenant rm acme || fail "something is left: $(orlop tenant rm acme 2>&1)"
