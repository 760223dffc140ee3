#!/bin/bash
# Each public method of E2B's unmodified SDK (tests/clients/e2b.js), for a tenant, after the manual's three commands.
# ORLOP_E2B_VERSIONS selects the SDK's versions (default 2.68). Arguments are passed to `node`, such as --test-name-pattern.
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"

import base
# The limits of --untrusted, which needs KVM, but with CPUs for the forks.
expect_code 0 orlop tenant create acme --isolation microvm --egress public --cpus 4 --memory 2g --disk 20g \
    --tasks 10 --volumes 10 --ports 10 --bandwidth 10m --disk-rate 50m
export ORLOP_TENANT=acme
expect_code 0 orlop sandbox template create base --image base --memory 256m --disk 200m
variables=$(orlop sandbox env) || fail "sandbox env"
eval "$variables"

for version in ${ORLOP_E2B_VERSIONS:-2.68}; do
    E2B_VERSION=$version node --test-reporter=spec "$@" "$test_root/tests/clients/e2b.js" || fail "SDK $version"
done
expect_empty "sandboxes" orlop sandbox ls -q
expect_code 0 orlop sandbox template rm base
unset ORLOP_TENANT
expect_code 0 orlop tenant rm acme
