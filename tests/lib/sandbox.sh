# Sourced by tests of sandboxes, after microvm_node.sh or cluster.sh.
# shellcheck shell=bash disable=SC2154 # test_root is set by those
NODE_PATH=$("$test_root/tests/clients/install" --path)/node_modules
export NODE_PATH
if [ ! -d "$NODE_PATH/e2b-2.52" ] || [ "$(node -p 'parseInt(process.versions.node)')" -lt 20 ]; then
    [ "${CI-}" != true ] || fail "E2B's SDK needs tests/clients/install, and Node.js 20"
    echo "SKIP: E2B's SDK needs tests/clients/install, and Node.js 20"
    exit 77
fi

# sdk PROGRAM [ARG...]: runs the body of an async function. It sees Sandbox, assert and args.
sdk() {
    node -e 'const {Sandbox} = require("e2b-2.52"), assert = require("node:assert/strict"), args = process.argv.slice(1);
        (async () => {'"$1"'})().then(() => process.exit(0), (e) => { console.error(e); process.exit(1); })' "${@:2}"
}
