#!/bin/bash
# Sandboxes on one node: the commands, warm templates, isolation, egress, quotas, crashes and a power cut.
# Arguments select cases. ORLOP_SANDBOX_MIB (default 32) is the size of the large transfers.
export ORLOP_HTTPS='7443,*.sandboxes.test'
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../../lib/microvm_node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
# shellcheck source=tests/lib/internet.sh
. "$test_root/tests/lib/internet.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
mib=${ORLOP_SANDBOX_MIB:-32}

import base
expect_code 0 orlop tenant create acme --cpus 3 --memory 2g --disk 16g --egress public
expect_code 0 orlop tenant create other
acme() { orlop --tenant acme "$@"; }
first_app() { acme sandbox ls --format json | python3 -c 'import json, sys; print(json.load(sys.stdin)[0]["app"])'; }
boot_node() { orlop dev --detach --microvm-emulation >/dev/null || fail "dev --microvm-emulation"; }
expect_code 0 acme sandbox template create base --image base --memory 192m --disk $((mib + 100))m \
    --start 'echo started >>~/log; exec busybox httpd -f -p 8000 -h ~' --ready 'busybox wget -qO- localhost:8000/log'
variables=$(acme sandbox env) || fail "sandbox env"
eval "$variables"
first=$(acme sandbox create --timeout 1h --env WORD=hello) || fail "sandbox create"
second=$(acme sandbox create --timeout 1h) || fail "sandbox create"
keep_counter "$first"
count=0
case_variables+=(count)
expect_memory_kept() { expect "the counter" $((++count)) "$(next_count "$first")"; }

case_commands() {
    # shellcheck disable=SC2016 # for the guest
    expect "exec" "user hello started" "$(acme sandbox exec "$first" sh -c 'echo $(id -un) $WORD $(cat log)')"
    expect "input" "0 text" "$(echo text | acme sandbox exec -u root "$first" sh -c 'id -u; cat' | xargs)"
    expect_code 5 acme sandbox exec "$first" sh -c 'exit 5'
    expect "the templates" base "$(acme sandbox template ls -q)"
    expect_output 5 'no such template' acme sandbox create nothing
    expect_output 5 'no such sandbox' acme sandbox rm nothing
    expect_output 3 'no such image' acme sandbox template create t --image nothing
    expect_output 1 '128' acme sandbox template create t --image base --memory 64m
    expect_output 1 '16 MiB of disk' acme sandbox template create t --image base --disk 1k
    expect_output 2 'one second' acme sandbox create --timeout 0
    expect_output 2 'invalid size' acme sandbox template create t --image base --memory lots
}

case_runs_are_protected() {
    local app
    app=$(first_app)
    expect_empty "apps" acme ls -q
    for verb in down stop kill; do expect_output 7 'orlop sandbox' acme -p "$app" $verb; done
    expect_output 7 'runs a sandbox' acme -p "$app" snapshot create
    expect_output 0 "$app.*vm-disk" acme data ls
    expect_code 1 orlop tenant rm acme
    expect_code 0 acme sandbox pause "$first"
    expect_output 0 "$first" orlop node inspect "$(orlop node ls -q)"
    expect_empty "snapshots" acme snapshot ls -q
    expect_output 0 "${first:0:8} +sandbox .* paused" acme data ls
    expect_absent "another tenant's data" "${first:0:8}" orlop --tenant other data ls
    expect_code 0 orlop image prune --all --force
    expect_output 1 'in use|used by' orlop image rm base
    expect_memory_kept
}

case_tenants_are_separate() {
    expect_empty "another tenant's list" orlop --tenant other sandbox ls -q
    for verb in rm pause resume; do expect_output 5 'no such sandbox' orlop --tenant other sandbox $verb "$first"; done
    expect_output 5 'no such template' orlop --tenant other sandbox create
    local token
    token=$(acme token create --api --role viewer 2>/dev/null) || fail "token create"
    expect "a viewer's list" "${first:0:8}" "$(curl -s -H "X-API-Key: $token" "$E2B_API_URL/v2/sandboxes" | grep -o "${first:0:8}[0-9a-f]*")"
    expect_code 0 orlop tenant lock acme
    expect "a port of a locked tenant" 403 "$(curl -s -o /dev/null -w '%{http_code}' -H "Host: 8000-$first.localhost" "$E2B_API_URL/log")"
    expect_code 0 orlop tenant unlock acme
}

case_sandboxes_cannot_reach_each_other() {
    local address
    address=$(acme sandbox exec "$second" hostname -i) || fail "no address"
    expect_output 0 started acme sandbox exec "$second" busybox wget -qO- "http://$address:8000/log"
    expect_code 28 acme sandbox exec "$first" curl -sS --connect-timeout 2 "$address:8000"
}

case_egress_changes_while_it_runs() {
    fetch() { acme sandbox exec "$first" busybox wget -qO- "http://$1/"; }
    rules() { sdk 'await Sandbox.updateNetwork(args[0], JSON.parse(args[1]))' "$first" "$1" || fail "rules $1"; }
    expect_code 0 fetch api.example.test
    expect_output 1 refused fetch 192.168.77.2
    rules '{"allowInternetAccess": false}'
    expect_output 1 refused fetch 11.0.0.1
    expect_output 1 'bad address' fetch offline.test
    expect_absent "DNS queries" offline.test cat "$queries"
    expect_code 0 acme sandbox exec "$second" busybox wget -qO- http://11.0.0.1/
    rules '{"denyOut": ["0.0.0.0/0"], "allowOut": ["api.example.test"]}'
    expect_code 0 fetch api.example.test
    expect_output 1 'bad address' fetch other.test
    rules '{"denyOut": ["11.0.0.2"]}'
    expect_code 0 fetch api.example.test
    expect_output 1 refused fetch 11.0.0.2
    rules '{"denyOut": ["11.0.0.0/24"], "allowOut": ["11.0.0.1"]}'
    expect_code 0 fetch 11.0.0.1
    expect_output 1 refused fetch 11.0.0.3
    rules '{}'
    expect_code 0 orlop tenant update acme --egress any
    expect_code 0 fetch 11.0.0.1
    expect_output 1 refused fetch 192.168.77.2
    expect_code 0 orlop tenant update acme --egress public
    expect_memory_kept
}

case_a_pause_frees_quota() {
    local third
    expect_code 0 orlop tenant update acme --cpus 2
    sdk 'await assert.rejects(Sandbox.create(), /quota/)' || fail "the SDK's error"
    expect_code 0 acme sandbox pause "$first"
    third=$(acme sandbox create) || fail "the pause has freed nothing"
    expect_output 1 quota acme sandbox resume "$first"
    expect_code 0 acme sandbox rm "$third"
    expect_memory_kept
    expect_code 0 orlop tenant update acme --cpus 3
}

case_a_failed_pause_loses_nothing() {
    local store=$ORLOP_STATE_DIR/snapshots
    mount --bind -o ro "$store" "$store" || fail "cannot make the store read-only"
    trap 'umount -l "$store"' EXIT
    expect_output 1 'cannot pause the sandbox' acme sandbox pause "$first"
    trap - EXIT
    expect_code 0 umount -l "$store"
    expect_output 0 "$first .*running .*the last pause has failed" acme sandbox ls
    expect_memory_kept
    expect_code 0 acme sandbox pause "$first"
    expect_memory_kept
    expect_absent "an old error" failed acme sandbox ls
}

# Its image needs a registry, so the program runs on the host.
case_example_app() {
    local example=$test_root/deploy/examples/code-runner server
    expect_code 0 orlop -f "$example/compose.yaml" config -q
    mkdir modules && ln -s "$NODE_PATH/e2b-2.68" modules/e2b && echo "$E2B_API_KEY" >key
    NODE_PATH=$PWD/modules API_KEY_FILE=key E2B_API_KEY='' node "$example/server.js" &
    server=$!
    # shellcheck disable=SC2064 # the PID is known now
    trap "kill $server" EXIT
    wait_until 60 curl -s 127.0.0.1:8000 || fail "it does not listen"
    expect "the output" 42 "$(curl -fsS -d 'print(6 * 7)' 127.0.0.1:8000)"
    expect "endless output" "limit exceeded" "$(curl -sS -d 'while True: print("x" * 1000)' 127.0.0.1:8000)"
}

case_port_forward_of_a_micro_vm() {
    local app forwarder
    app=$(first_app)
    "$ORLOP_BUILD/cli/orlop" --tenant acme -p "$app" port-forward sandbox 8001:8000 &
    forwarder=$!
    wait_until 60 output_matches started curl -s 127.0.0.1:8001/log
    local reached=$?
    kill $forwarder
    expect "a response" 0 $reached
}

case_wildcard_name_with_tls() {
    local host=8000-$second.sandboxes.test:7443
    expect_code 0 orlop init --address 127.0.0.1
    wait_until 60 curl -ksS --resolve "$host:127.0.0.1" "https://$host/" || fail "nothing listens"
    expect_output 0 started curl -fsS --cacert "$ORLOP_STATE_DIR/cluster/ca.pem" --resolve "$host:127.0.0.1" "https://$host/log"
    expect_output 0 'E2B_API_URL=.?https://api\.sandboxes\.test:7443' acme sandbox env
}

peak_kib() { awk '/^VmHWM:/ {sum += $2} END {print sum}' "/proc/"{"$(holder scheduler)","$(holder agent)","$(gateway_pid)"}/status; }

case_large_transfers_need_little_memory() {
    local before after
    before=$(peak_kib)
    sdk 'const s = await Sandbox.connect(args[0]), piece = new Uint8Array(1 << 20), slow = {requestTimeoutMs: 0};
        let left = Number(args[1]), read = 0;
        await s.files.write("large", new ReadableStream({pull: (c) => (left-- ? c.enqueue(piece) : c.close())}), {useOctetStream: true, ...slow});
        for await (const bytes of await s.files.read("large", {format: "stream", ...slow})) read += bytes.length;
        assert.equal(read, args[1] << 20);
        await s.files.remove("large");
        // Endless output for a client that has stopped reading: the writer must block.
        const frame = Buffer.from("\0\0\0\0\0" + JSON.stringify({process: {cmd: "yes"}}));
        frame.writeUInt32BE(frame.length - 5, 1);
        const request = require("node:http").request(process.env.E2B_API_URL + "/process.Process/Start", {method: "POST",
            headers: {"E2b-Sandbox-Id": args[0], "X-Access-Token": s.envdAccessToken, "Content-Type": "application/connect+json"}});
        await require("node:events").once(request.end(frame), "response");
        const [{pid}] = await s.commands.list();
        for (let written, last; (written = (await s.commands.run(`sudo grep wchar /proc/${pid}/io`)).stdout) !== last;) last = written;
        await s.commands.kill(pid)' "$second" "$mib" || fail "the transfers"
    after=$(peak_kib)
    echo "the daemons' peak memory grew by $((after - before)) KiB"
    [ $((after - before)) -lt 16384 ] || fail "that is too much"
}

case_a_command_survives_crashes() {
    local pid
    for role in gateway agent scheduler keeper; do
        pid=$([ $role = gateway ] && gateway_pid || holder $role)
        kill -9 "$pid" || fail "no $role"
        wait_until 60 sdk 'await (await Sandbox.connect(args[0])).commands.run("true")' "$first" || fail "no command after the $role's crash"
        expect_memory_kept
    done
}

case_power_cut() {
    expect_code 0 acme sandbox exec "$second" sh -c 'echo kept >file && sync'
    expect_code 0 acme sandbox pause "$first"
    power_cut
    boot_node
    wait_until 120 acme sandbox exec "$second" true || fail "the running sandbox does not return: $(acme sandbox ls)"
    expect "its file" kept "$(acme sandbox exec "$second" cat file)"
    sdk 'assert.match((await Sandbox.getInfo(args[0])).metadata["orlop.memory_lost"], /restarted/)' "$second" || fail "the caller is not told"
    expect_memory_kept
}

case_restore_of_the_cluster_state() {
    expect_code 0 acme sandbox pause "$first"
    expect_code 0 orlop backup state --unencrypted saved
    expect_code 0 orlop restore --force saved
    wait_until 120 acme sandbox exec "$second" true || fail "the running sandbox does not return: $(acme sandbox ls)"
    expect_memory_kept
}

case_parallel_creations_fill_the_disk_quota() {
    local pids=() ids id
    small() { orlop --tenant small "$@"; }
    expect_code 0 orlop tenant create small --cpus 3 --memory 2g --disk 320m
    expect_code 0 small sandbox template create base --image base --memory 192m --disk 100m --start true --ready true
    expect_output 1 reserved small sandbox create --metadata orlop.memory_lost=x
    for _ in 1 2 3; do
        small sandbox create >>small.ids &
        pids+=($!)
    done
    wait "${pids[@]}"
    expect "sandboxes within the quota" 3 "$(wc -l <small.ids)"

    # Each saves about 90 MiB, and only its own data counts.
    mapfile -t ids <small.ids
    for id in "${ids[@]}"; do expect_code 0 small sandbox pause "$id"; done
    expect_code 0 small sandbox resume "$id"
    expect_code 0 small sandbox exec "$id" sh -c 'head -c 62914560 /dev/urandom >own'
    expect_code 0 orlop tenant update small --disk 150m
    expect_output 1 'quota' small sandbox pause "$id"
    expect_code 0 small sandbox exec "$id" test -s own
    expect_code 0 small sandbox rm "${ids[@]}"
    expect_code 0 small sandbox template rm base
}

case_named_kernels() {
    local kernels=$ORLOP_STATE_DIR/kernels id
    expect_code 0 acme sandbox template create named --image base --memory 192m --kernel lts
    expect_output 1 'needs the guest kernel lts' acme sandbox create named
    mkdir -p "$kernels/lts/boot" "$kernels/broken/boot"
    cp "$ORLOP_MICROVM_KERNEL" "$kernels/lts/boot/"
    ln -s "${ORLOP_MICROVM_KERNEL%/*}/../lib" "$kernels/lts/lib"
    kill "$(holder agent)"
    wait_until 60 output_matches lts orlop node inspect "$(orlop node ls -q)" || fail "the node does not report the kernel"
    id=$(acme sandbox create named) || fail "no sandbox with the named kernel"
    compgen -G "$ORLOP_STATE_DIR/vm/named/lts/kernel-*" >/dev/null || fail "the kernel was not used"
    expect_code 0 acme sandbox rm "$id"
    expect_code 0 acme sandbox template create named --image base --memory 192m --kernel broken
    expect_output 1 'kernels/broken' acme sandbox create named
    expect_code 0 acme sandbox template rm named
    echo 'services: {vm: {image: busybox, x-orlop: {kernel: lts}}}' >compose.yaml
    expect_output 3 'requires .isolation: microvm' orlop up -d
    echo 'services: {vm: {image: busybox, isolation: microvm, x-orlop: {kernel: ../x}}}' >compose.yaml
    expect_output 3 'lowercase letters' orlop up -d
}

case_host_header_is_masked() {
    sdk 'const s = await Sandbox.create("base", {network: {maskRequestHost: "localhost:${PORT}"}, requestTimeoutMs: 600000});
        await s.files.write("cgi-bin/host", "#!/bin/sh\necho; echo $HTTP_HOST");
        await s.commands.run("chmod +x cgi-bin/host");
        const headers = {"E2b-Sandbox-Id": s.sandboxId, "E2b-Sandbox-Port": "8000"};
        assert.equal(await (await fetch(process.env.E2B_API_URL + "/cgi-bin/host", {headers})).text(), "localhost:8000\n");
        await s.kill()' || fail "the header"
}

case_the_interpreter_needs_the_access_token() {
    sdk 'const s = await Sandbox.connect(args[0]);
        const status = async (path, token) => (await fetch(process.env.E2B_API_URL + path, {method: "POST",
            headers: {"E2b-Sandbox-Id": s.sandboxId, "E2b-Sandbox-Port": "49999", "X-Access-Token": token}})).status;
        for (const path of ["/execute", "/execute?x", "/%65xecute", "/contexts/../execute"]) assert.equal(await status(path, "wrong"), 401, path);
        assert.equal(await status("/execute", s.envdAccessToken), 502)' "$second" || fail "the token"
}

case_a_template_is_kept_if_its_successor_is_never_ready() {
    # The first attempt fails and the second hangs. On a busy machine, even the first can need a longer timeout.
    local seconds
    for seconds in 4 16 64; do
        expect_output 1 "has not succeeded within $seconds s" acme sandbox template create base --image base --memory 192m \
            --start 'exec sleep 1d' --ready 'test -e /tmp/tried && exec sleep 1d; : >/tmp/tried; echo not yet; false' --timeout ${seconds}s
        [[ $out != *"not yet"* ]] || break
    done
    expect_match "the output of the last complete attempt" "not yet" "$out"
    expect_output 0 'base .* warm' acme sandbox template ls
}

case_numbers_are_quotas() {
    expect_code 0 orlop tenant update acme --sandboxes 2 --sandbox-templates 1
    expect_code 0 acme sandbox pause "$first"
    expect_output 1 '--sandboxes' acme sandbox create
    expect_output 1 '--sandbox-templates' acme sandbox template create more --image base
    expect_code 0 orlop tenant update acme --sandboxes 100 --sandbox-templates 100
    expect_memory_kept
}

case_a_failed_build_does_not_keep_its_tenant() {
    expect_code 0 orlop tenant create gone
    expect_output 2 "such as 30d" orlop tenant update gone --paused-ttl 90
    expect_code 0 orlop --tenant gone sandbox template create good --image base --memory 128m --disk 64m
    expect "its templates" 1 "$(orlop tenant inspect gone | jq '.. | .used?.sandbox_templates // empty')"
    expect_output 1 "exit status 4" orlop --tenant gone sandbox template create bad --image base --memory 128m --disk 64m --start 'exit 4' --ready false
    eventually 'template rm good' orlop tenant rm gone
    expect_code 0 orlop --tenant gone sandbox template rm good
    wait_until 120 orlop tenant rm gone || fail "$(orlop tenant rm gone 2>&1)"
}

case_a_paused_sandbox_expires() {
    local id
    id=$(acme sandbox create) || fail "sandbox create"
    expect_code 0 acme sandbox pause "$id"
    expect_output 2 'not a time' orlop tenant update acme --paused-ttl soon
    expect_code 0 orlop tenant update acme --paused-ttl 1s
    wait_until 60 eval "! output_matches $id acme sandbox ls -q" || fail "it stays: $(acme sandbox ls)"
    expect_code 0 orlop tenant update acme --paused-ttl never
    expect_memory_kept
}

# A guest that changes all of its memory affects neither its siblings nor later sandboxes.
case_sandboxes_share_memory() {
    local image
    expect_code 0 orlop tenant update acme --cpus 6
    expect_code 0 acme sandbox template create shared --image base --memory 192m --disk 100m --share-memory \
        --start 'head -c 20971520 /dev/urandom >/dev/shm/data && md5sum /dev/shm/data >sum' --ready 'test -s sum'
    sdk 'const patient = {requestTimeoutMs: 600000, timeoutMs: 3600000};
        const check = async (s) => {
            assert.equal((await s.getInfo()).metadata["orlop.memory_lost"], undefined);
            await s.commands.run("md5sum -c sum", patient);
        };
        const [changed, sibling] = [await Sandbox.create("shared", patient), await Sandbox.create("shared", patient)];
        await changed.commands.run("dd if=/dev/urandom of=/dev/shm/data bs=1M count=20 conv=notrunc && md5sum /dev/shm/data >sum", patient);
        await changed.pause(patient);
        await changed.connect(patient);
        const [fork] = await changed.fork(patient);
        for (const s of [changed, sibling, fork]) await check(s);
        for (const s of [changed, fork]) await s.kill();
        await check(await Sandbox.create("shared", patient))' || fail "the guests"

    # The two that are left map one sealed file.
    for pid in $(pids_of qemu); do find "/proc/$pid/fd" -lname '/memfd:shared-guest*' -print -quit; done >images
    expect "files" "2 1" "$(wc -l <images) $(xargs stat -Lc %i <images | sort -u | wc -l)"
    image=$(head -n 1 images)
    expect_output 1 'not permitted' dd if=/dev/zero of="$image" count=1 conv=notrunc
    # shellcheck disable=SC2046 # several IDs
    expect_code 0 acme sandbox rm $(acme sandbox ls -q | grep -v -e "$first" -e "$second")
    expect_code 0 acme sandbox template rm shared
    expect_code 0 orlop tenant update acme --cpus 3
}

# Last, because the restore discards all snapshots.
case_restore_of_a_backup() {
    backup_local "$test_dir/repository"
    expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
    expect_code 0 acme sandbox exec "$second" sh -c 'echo running >file'
    expect_code 0 acme sandbox exec "$first" sh -c 'echo paused >file'
    expect_code 0 acme sandbox pause "$first" # its tenant has no --keep-sandboxes
    expect_output 0 'running sandboxes: [1-9]' orlop backup run
    expect_code 0 orlop restore --cluster --force --yes "${repository[@]}"
    [[ $out != *"lost: the disk of micro-VM"* ]] || fail "a false warning: $out"
    eventually '^running$' acme sandbox exec "$second" cat file
    expect_code 0 acme sandbox resume "$first"
    expect "the paused sandbox's file" paused "$(acme sandbox exec "$first" cat file)"
    # The template's memory is gone. Its ready command holds after a boot too, and it is warmed again.
    local id
    id=$(acme sandbox create) || fail "sandbox create"
    expect "its server" started "$(acme sandbox exec "$id" busybox wget -qO- localhost:8000/log)"
    expect_code 0 acme sandbox rm "$id"
    eventually 'base .* warm ' acme sandbox template ls
}

run_cases "$@"
expect_code 0 acme sandbox rm "$first" "$second"
expect_code 0 acme sandbox template rm base
wait_until 60 orlop tenant rm acme || fail "something is left: $(orlop tenant rm acme 2>&1)"
expect_empty "QEMU" pids_of qemu
wait_until 60 prints_nothing find "/proc/$(holder agent)/fd" -lname '/memfd:shared-guest*' || fail "the agent keeps shared memory"
