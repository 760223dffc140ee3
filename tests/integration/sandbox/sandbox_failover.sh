#!/bin/bash
# A tenant with --keep-sandboxes on three nodes loses the template's node, the leader, a disk, and then the whole cluster.
# The cases depend on each other.
ORLOP_TEST_PATIENCE=${ORLOP_TEST_PATIENCE:-2}
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
require_guests
export ORLOP_MICROVM_EMULATION=1
cd "$test_dir" || exit 1

# The client is on machine $here.
here=1
case_variables+=(here)
o() { on "$here" orlop "$@"; }
acme() { o --tenant acme "$@"; }
node() { on "$here" node "$@"; }
field() { acme sandbox ls --format "{{if eq .ID \"$1\"}}{{.$2}}{{end}}" | xargs; }
machine_of() { field "$1" Node | tr -d m; }
other_than() { printf '%s\n' "${machines[@]}" | grep -v "[$1]" | head -n 1; }
create() { acme sandbox create --timeout 1h; }
lose() {
    here=$(other_than "$1")
    machine_kill "$1"
    eventually "^m$1 +down" o node ls
}
revive() { machine_boot "$1" && wait_until 60 cluster_is 3 3 "$here" || fail "machine $1 does not return: $(o node ls)"; }
pause_with_copy() {
    expect_code 0 acme sandbox pause "$1"
    eventually '^2$' field "$1" Copies
}

cluster_new 3
backup_local "$test_dir/repository"
expect_code 0 o backup setup "${repository[@]}" --schedule "$never"
expect_code 0 o image import "$images/base.tar" base
expect_code 0 o tenant create acme --keep-sandboxes yes
variables=$(acme sandbox env --role sandboxes) || fail "sandbox env"
eval "$variables"

# The template is built on m2, and has a disk of its own.
for m in m1 m3; do expect_code 0 o node cordon $m; done
sdk 'const {Template} = require("e2b-2.68");
    await Template.build(Template().fromImage("base").runCmd("echo built >word").setStartCmd("cp word /dev/shm", "test -s /dev/shm/word"),
        "base", {cpuCount: 1, memoryMB: 192, requestTimeoutMs: 600000})' || fail "the build"
user=$(create) || fail "sandbox create"
for m in m1 m3; do expect_code 0 o node activate $m; done
keep_counter "$user"
expect_code 0 acme sandbox exec "$user" sh -c 'echo first >file'
eventually '^2$' acme sandbox template ls --format '{{.Copies}}'

case_sandboxes_spread() {
    local ids=()
    for _ in 1 2; do ids+=("$(create)"); done
    expect "their nodes" "m1 m2 m3" "$(acme sandbox ls --format '{{.Node}}' | sort | xargs)"
    expect_code 0 acme sandbox rm "${ids[@]}"
}

case_loss_of_the_templates_node() {
    local id
    pause_with_copy "$user"
    lose 2
    id=$(create) || fail "no sandbox without m2"
    expect "the template's file" built "$(acme sandbox exec "$id" cat /dev/shm/word)"
    expect_code 0 acme sandbox rm "$id"
    expect "the counter" 1 "$(next_count "$user")"
    expect "its file" first "$(acme sandbox exec "$user" cat file)"
    revive 2
}

# The command numbers its lines until the next leader has been elected.
case_a_command_outlives_the_leader() {
    local old id client
    old=$(leader "$here")
    expect_code 0 o node cordon "m$old"
    id=$(create) || fail "sandbox create"
    expect_code 0 o node activate "m$old"
    here=$(machine_of "$id")
    sdk 'const s = await Sandbox.connect(args[0]);
        const result = await s.commands.run("for ((n = 1; ; n++)); do echo $n; [ ! -e stop ] || exit 7; sleep .1; done",
            {timeoutMs: 0, onStdout: () => require("node:fs").writeFileSync("begun", "")}).catch((error) => error);
        assert.equal(result.exitCode, 7, result);
        assert(result.stdout.trim().split("\n").every((line, i) => line == i + 1), result.stdout)' "$id" &
    client=$!
    wait_until 60 test -e begun || fail "the command does not start"
    machine_kill "$old"
    eventually "^m$old +down" o node ls
    expect_code 0 acme sandbox exec "$id" touch stop
    wait $client || fail "the command's output"
    expect_code 0 acme sandbox rm "$id"
    revive "$old"
}

case_a_lost_disk_returns_to_the_last_pause() {
    local home
    eventually '^running$' field "$user" State
    expect_code 0 acme sandbox exec "$user" sh -c 'echo second >file'
    pause_with_copy "$user"
    expect_code 0 acme sandbox resume --timeout 1h "$user"
    expect_code 0 acme sandbox exec "$user" sh -c 'echo third >file'
    home=$(machine_of "$user")
    lose "$home"
    expect_code 0 o node demote "m$home"
    expect_code 0 o node rm --force "m$home"
    eventually '^paused$' field "$user" State
    expect_output 0 'lost its disk' acme sandbox resume --timeout 1h "$user"
    expect "its file" second "$(acme sandbox exec "$user" cat file)"
    sdk 'assert((await Sandbox.getInfo(args[0])).metadata["orlop.files_lost_since"])' "$user" || fail "the caller is not told"
}

case_a_lost_cluster_returns_from_its_backup() {
    local m id
    expect_code 0 acme sandbox exec "$user" sh -c 'echo fourth >file'
    pause_with_copy "$user"
    expect_code 0 o backup run
    for m in "${machines[@]}"; do machine_kill "$m"; done
    rm -rf 1 2 3
    here=4
    machine_boot 4
    expect_code 0 o init --address "$(address 4)"
    expect_code 0 o restore --cluster --yes "${repository[@]}"
    wait_until 120 acme sandbox resume "$user" || fail "it does not resume: $(acme sandbox ls)"
    expect "its file" fourth "$(acme sandbox exec "$user" cat file)"
    id=$(create) || fail "no sandbox from the template"
    expect "the template's file" built "$(acme sandbox exec "$id" cat /dev/shm/word)"
}

run_cases "$@"
