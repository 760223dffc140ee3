# Sourced by tests of sandboxes, after microvm_node.sh or cluster.sh.
# shellcheck shell=bash disable=SC2154 # test_root is set by those
NODE_PATH=$("$test_root/tests/clients/install" --path)/node_modules
export NODE_PATH
if [ ! -d "$NODE_PATH/e2b-2.68" ]; then
    [ "${CI-}" != true ] || fail "E2B's SDK needs tests/clients/install"
    echo "SKIP: E2B's SDK needs tests/clients/install"
    exit 77
fi

# For tests of clusters; microvm_node.sh does this itself.
require_guests() {
    if [ ! -x /usr/bin/qemu-system-x86_64 ] || ! ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel"); then
        echo "SKIP: there is no qemu-system-x86_64, or no kernel for guests"
        exit 77
    fi
    export ORLOP_MICROVM_KERNEL
}

# sdk PROGRAM [ARG...]: runs the body of an async function. It sees Sandbox, assert and args.
sdk() {
    node -e 'const {Sandbox} = require("e2b-2.68"), assert = require("node:assert/strict"), args = process.argv.slice(1);
        (async () => {'"$1"'})().then(() => process.exit(0), (e) => { console.error(e); process.exit(1); })' "${@:2}"
}

e2b_cli() { HOME=$test_dir NO_UPDATE_NOTIFIER=1 NO_COLOR=1 "$NODE_PATH/.bin/e2b" "$@"; }

# keep_counter ID: starts a command that answers each line on a FIFO with the next number, which only its memory holds.
keep_counter() {
    sdk 'const s = await Sandbox.connect(args[0]);
        await s.commands.run("mkfifo ask answer");
        await s.commands.run("n=0; while read <ask; do echo $((++n)) >answer; done", {background: true, timeoutMs: 0})' "$1" ||
        fail "cannot start the counter in $1"
}
# next_count ID: prints that number. It resumes the sandbox.
next_count() {
    sdk 'const s = await Sandbox.connect(args[0], {timeoutMs: 3600000, requestTimeoutMs: 600000});
        assert.equal((await s.getInfo()).metadata["orlop.memory_lost"], undefined);
        process.stdout.write((await s.commands.run("echo >ask; cat answer")).stdout)' "$1"
}

# The process that serves HTTP.
gateway_pid() { pgrep -P "$(pgrep -d , -P "$(holder scheduler)" orlop-http)" orlop-http | head -n 1; }
