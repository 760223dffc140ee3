#!/bin/bash
# An incident investigated in headless Chromium: tests/page/incident.mjs. ORLOP_PAGE_SHOTS=DIRECTORY saves screenshots.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/page/needs.sh"
. "$test_root/tests/lib/routes.sh"
names 127.0.0.1 shop.test
node_start >/dev/null
import nginx busybox
expect_code 0 orlop route set --node "$(orlop node ls -q)"
in_browser incident.mjs || fail "the incident"
