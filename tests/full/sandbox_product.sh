#!/bin/bash
# An AI-agent product on the images of deploy/sandboxes: E2B's builder installs a Debian package from a local mirror, and
# @e2b/code-interpreter turns an uploaded CSV file into a chart (tests/clients/e2b_interpreter.js).
[ -n "${SANDBOX_IMAGES-}" ] || SANDBOX_IMAGES=$("$(dirname "$0")/sandbox_images") || exit 1 # before the network is gone
export SANDBOX_IMAGES
# shellcheck source=tests/lib/microvm_node.sh
. "$(dirname "$0")/../lib/microvm_node.sh"
# shellcheck source=tests/lib/sandbox.sh
. "$test_root/tests/lib/sandbox.sh"
# shellcheck source=tests/lib/internet.sh
. "$test_root/tests/lib/internet.sh"

expect_code 0 orlop image import "$SANDBOX_IMAGES/code-interpreter.tar" sandbox-code-interpreter
expect_code 0 orlop image import "$SANDBOX_IMAGES/base.tar" sandbox-base
expect_code 0 orlop tenant create acme --isolation microvm --egress public --cpus 4 --memory 4g --disk 20g
export ORLOP_TENANT=acme
variables=$(orlop sandbox env --role sandboxes) || fail "sandbox env"
eval "$variables"

make_mirror() {
    mkdir -p greeter/DEBIAN greeter/usr/bin mirror
    printf '%s\n' 'Package: greeter' 'Version: 1' 'Architecture: all' 'Maintainer: Orlop' 'Description: a test' >greeter/DEBIAN/control
    printf '#!/bin/sh\necho installed\n' | install /dev/stdin greeter/usr/bin/greeter
    expect_code 0 dpkg-deb --build greeter mirror/greeter.deb
    {
        cat greeter/DEBIAN/control
        printf '%s\n' 'Filename: ./greeter.deb' "Size: $(wc -c <mirror/greeter.deb)" "SHA256: $(sha256sum <mirror/greeter.deb | cut -c -64)"
    } >mirror/Packages
}

case_a_build_installs_a_package() {
    make_mirror
    nsenter --net="$test_dir/outside" busybox httpd -f -p 8080 -h mirror &
    # shellcheck disable=SC2064 # the PID is known now
    trap "kill $!" EXIT
    sdk 'const {Template} = require("e2b-2.68"), patient = {requestTimeoutMs: 600000, timeoutMs: 600000};
        const template = Template().fromImage("sandbox-base")
            .runCmd("rm -f /etc/apt/sources.list.d/*; echo deb [trusted=yes] http://api.example.test:8080 ./ >/etc/apt/sources.list", {user: "root"})
            .aptInstall("greeter");
        await Template.build(template, "base", {cpuCount: 1, memoryMB: 512, onBuildLogs: (entry) => console.log(entry.message)});
        const s = await Sandbox.create(patient);
        await s.files.write("main.c", "int main(void) { return 0; }");
        const {stdout} = await s.commands.run("set -e; cc main.c; ./a.out; pip --version >&2; npm --version >&2; sudo greeter", patient);
        assert.equal(stdout, "installed\n");
        await s.kill()' || fail "the build"
    expect_code 0 orlop sandbox template rm base
}

case_interpreter() {
    expect_code 0 orlop sandbox template create code-interpreter-v1 --image sandbox-code-interpreter --memory 1g \
        --start start-interpreter --ready 'curl -f localhost:49999/health' --timeout 20m
    node --test-force-exit --test-reporter=spec "$test_root/tests/clients/e2b_interpreter.js" || fail "the client's calls"
    expect_code 0 orlop sandbox template rm code-interpreter-v1
}

run_cases "$@"
