#!/bin/bash
# tests/release/server.sh bookworm|trixie [CASE...]: a minimal Debian guest with systemd, prepared only by `orlop node add`, builds an
# image, serves an HTTPS route, restores a backup and runs a micro-VM under KVM, and does so again after a reboot.
# The guest reaches only this test's network, which serves the packages of deploy/programs.
#
# ORLOP_RELEASE names a directory of deploy/release; the default is to package the build and the guest kernel.
# ORLOP_VM_WORK names a directory that keeps the guest's disk and console, to continue with `node_add build` and later cases.
# shellcheck disable=SC2154 # variables of tests/lib
if [ "${NODE_INSIDE-}" != 1 ]; then # these steps need the network, so they precede the namespaces
    [[ ${1-} =~ ^(bookworm|trixie)$ ]] || { sed -n '2,7s/^# \{0,1\}//p' "$0" >&2 && exit 2; }
    [ "$(uname -m)" = x86_64 ] || { echo "SKIP: the guest is made for x86_64" && exit 77; }
    ORLOP_VM_IMAGE=$("$(dirname "$0")/../vm/image" --server "$1") || exit 1
    [ -n "${ORLOP_RELEASE-}" ] || kernel_package=$("$(dirname "$0")/../vm/kernel-package") || exit 1
    export ORLOP_VM_IMAGE kernel_package
fi
. "$(dirname "$0")/../lib/cluster.sh"
. "$test_root/tests/lib/hosts.sh"
. "$test_root/tests/lib/server.sh"
export ORLOP_TEST_PATIENCE=10 ORLOP_VM_NESTED=1
server=ann@192.0.2.1 work=$(realpath "${ORLOP_VM_WORK:-$test_dir}") release=${ORLOP_RELEASE:+$(realpath "$ORLOP_RELEASE")}

ok() { expect_code 0 laptop orlop "$@" </dev/null; }

prepare_laptop() {
    laptop_new
    if [ -n "$release" ]; then cp "$release"/{install.sh,SHA256SUMS,*amd64.tar.gz} .; else cp "${kernel_package%.deb}.tar.gz" . && release_new; fi
    expect_code 0 laptop sh install.sh orlop-client-*.tar.gz
    server_trust
    laptop mkdir site vm
    laptop sh -c 'umask 077 && echo "a long test passphrase" >passphrase'
    # Before the boot: the guest's clock falls behind, and a later certificate would not be valid yet.
    expect_code 0 laptop openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site.test -addext subjectAltName=DNS:site.test \
        -keyout site/key -out site/crt
    cp /bin/busybox site
    cat >site/Dockerfile <<'END'
FROM scratch
COPY busybox version /bin/
RUN ["busybox", "sh", "-ec", "busybox --install -s /bin; wget -qO /dev/null http://192.0.2.254:3142/Packages; cp /bin/version /built"]
CMD ["httpd", "-f", "-h", "/data"]
END
    cat >site/compose.yaml <<'END'
services:
  web:
    build: .
    image: site
    init: true
    restart: unless-stopped
    volumes: [data:/data]
    x-orlop: {route: [{host: site.test, port: 80, certificate: crt, key: key}]}
volumes: {data: }
secrets: {crt: {file: crt}, key: {file: key}}
END
    cat >vm/compose.yaml <<'END'
services:
  web:
    image: site
    isolation: microvm
    mem_limit: 160m
    init: true
    restart: unless-stopped
    volumes: [data:/data]
    ports: ["8080:80"]
volumes: {data: }
END
}

test_cleanup() { server_stop; }

write_page() { ok -p "$1" exec -T web sh -c "echo $2 >/data/index.html"; } # APP TEXT
get_site() { laptop curl -fsSm 60 --cacert site/crt --resolve site.test:443:192.0.2.1 https://site.test; }
get_vm() { laptop curl -fsSm 60 http://192.0.2.1:8080; }
await_page() { eventually "^$2$" "get_$1"; } # APP TEXT

add_node() { # OPTION...
    ok node add "$@" $server
    expect_empty "warnings of node add" grep -E '^(orlop|install.sh): warning' <<<"$out"
}
build_and_deploy() { # VERSION
    echo "$1" >site/version
    ok -f site/compose.yaml up --build
    ok -p site exec -T web cat /built
    expect "the file that RUN wrote" "$1" "$out"
}
restore_page() { # APP TEXT-IN-THE-BACKUP
    write_page "$1" overwritten
    await_page "$1" overwritten
    ok restore "$1" --from latest --yes
    await_page "$1" "$2"
}
expect_microvm() {
    ok -p vm exec -T web cat /proc/version /sys/devices/system/clocksource/clocksource0/available_clocksource
    expect_match "the release's kernel" '^Linux version [0-9.]+-orlop ' "$out"
    expect_match KVM kvm-clock "$out"
}

case_minimal_system() {
    local installed
    installed=$(on_server "dpkg-query -Wf '\${Package}\n'") || fail "cannot list the packages"
    # sshd depends on the first, and Debian 12's base system has the others.
    expect_absent "Orlop's dependencies" . comm -12 <(grep -vxE 'openssh-client|e2fsprogs|tzdata' <<<"$installed" | sort) \
        <("$test_root/deploy/packaging/programs" packages apt-get required default microvm | sort)
}

case_node_add() {
    add_node
    expect_output 0 '^ok +packages' on_server sudo orlop doctor
    expect_output 3 '^inactive$' on_server systemctl is-active haproxy
}

case_build() { build_and_deploy 1; }

case_https_route() {
    ok route set --node guest
    write_page site first
    await_page site first
}

case_backup_and_restore() {
    ok backup setup --passphrase-file passphrase /srv/backups
    ok backup run
    restore_page site first
}

# Only now, so that QEMU's dependencies cannot hide a package that the earlier cases need.
case_microvm() {
    add_node --microvm
    ok -f vm/compose.yaml up
    expect_microvm
    write_page vm first
    await_page vm first
}

read_boot_id() { on_server cat /proc/sys/kernel/random/boot_id; }
has_rebooted() { read_boot_id | grep -vx "$1"; } # PREVIOUS-BOOT-ID
case_reboot() {
    local previous
    previous=$(read_boot_id) || fail "cannot read the boot ID"
    # The agent can start before udev loads KVM. With this rule, udev never does.
    on_server "echo 'SUBSYSTEM==\"cpu\", ENV{MODALIAS}=\"\"' | sudo tee /etc/udev/rules.d/10-no-cpu-modules.rules" >/dev/null ||
        fail "cannot write the udev rule"
    on_server sudo systemctl reboot # may lose its connection
    wait_until 120 has_rebooted "$previous" || fail "the guest does not reboot: $(tail "$work"/console-*.log)"
    await_page site first
    await_page vm first
    expect_microvm
    expect_output 3 '^inactive$' on_server systemctl is-active haproxy
}

case_restore_after_reboot() { restore_page site first; }

case_build_after_reboot() { build_and_deploy 2; }

case_backup_after_reboot() {
    write_page vm second
    ok backup run
    restore_page vm second
}

case_healthy() {
    wait_until 120 laptop orlop status || fail "$(laptop orlop status 2>&1)"
    expect_empty "failed units" on_server systemctl --failed --no-legend
}

rm -f "$work"/console-*.log
prepare_laptop
server_start "$work"
(run_cases "${@:2}") || fail "the guest's journal: $(on_server 'sync; sudo journalctl -n 100')"
on_server sync
