#!/bin/bash
# The dashboard in headless Chromium: tests/page/tour.mjs. ORLOP_PAGE_SHOTS=FOLDER leaves pictures of it there.
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/page/needs.sh"
export ORLOP_TEST_HISTORY_MS=500 # charts have something to show soon
node_start >/dev/null
import nginx redis shop-api
in_browser tour.mjs || fail "the tour"
