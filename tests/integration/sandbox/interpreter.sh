#!/bin/bash
# The server of deploy/sandboxes with the real @e2b/code-interpreter, on this host. tests/full/sandbox_product.sh runs it in a guest.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"

cd "$test_dir" || exit 1
HOME=$test_dir TMPDIR=$test_dir PYTHONDONTWRITEBYTECODE=1 PYDEVD_DISABLE_FILE_VALIDATION=1 \
    python3 "$test_root/deploy/sandboxes/interpreter/server.py" &
server=$!
test_cleanup() {
    pkill -KILL -P $server
    kill $server
    wait $server
}
wait_until 120 curl -fs 127.0.0.1:49999/health || fail "the server does not start"
# The client does not cancel its timers after an error.
E2B_DEBUG=true E2B_API_KEY=e2b_0 node --test-force-exit --test-reporter=spec "$test_root/tests/clients/e2b_interpreter.js" || fail "the client's calls"
