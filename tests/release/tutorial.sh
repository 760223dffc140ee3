#!/bin/bash
# tests/release/tutorial.sh bookworm|trixie: all commands of the manual's tutorial, from a laptop with the release files and a
# minimal Debian guest with systemd. The guest reaches only this test's network.
#
# ORLOP_RELEASE names a directory of deploy/release; the default is to package the build.
# shellcheck disable=SC2154,SC2034 # variables of tests/lib
if [ "${NODE_INSIDE-}" != 1 ]; then # this step needs the network, so it precedes the namespaces
    [[ ${1-} =~ ^(bookworm|trixie)$ ]] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2 && exit 2; }
    [ "$(uname -m)" = x86_64 ] || { echo "SKIP: the guest is made for x86_64" && exit 77; }
    ORLOP_VM_IMAGE=$("$(dirname "$0")/../vm/image" --server "$1") || exit 1
    export ORLOP_VM_IMAGE
fi
. "$(dirname "$0")/../lib/cluster.sh"
export ORLOP_TEST_PATIENCE=10
release=${ORLOP_RELEASE:+$(realpath "$ORLOP_RELEASE")}
. "$test_root/tests/lib/hosts.sh"
. "$test_root/tests/lib/server.sh"
. "$test_root/tests/lib/tutorial.sh"
checkout=$PWD
test_cleanup() {
    server_stop
    routes_cleanup
}

as_root() { laptop ssh -o ConnectTimeout=120 -o ServerAliveInterval=40 root@shop.test "$@"; }

prepare_laptop() {
    laptop_new
    on 9 sh -c "echo $(address 1) shop.test >>/etc/hosts"
    if [ -n "$release" ]; then cp "$release"/{install.sh,SHA256SUMS,*amd64.tar.gz} .; else release_new; fi
    server_trust
}

# What a reader's server has anyway: a login for root, name resolution, and a way to Docker Hub.
prepare_server() {
    expect_code 0 on_server sudo install -D -m 600 .ssh/authorized_keys /root/.ssh/authorized_keys
    as_root 'cat >>/etc/hosts' <"$test_dir.hosts" || fail "cannot write the guest's names"
    as_root install -D -m 644 /dev/stdin /etc/orlop/registries.json <"$ORLOP_REGISTRIES" || fail "cannot write the registry mirror"
    tar -C "$test_dir" -c acme.crt token s3.env passphrase | as_root "umask 077 && tar -x" || fail "cannot copy the reader's files"
}

# type_command MACHINE COMMAND: on the server (1), in the directory of the release files (9), or in the reader's checkout.
type_command() {
    local start=$SECONDS
    case $1 in
    1) as_root "$2" </dev/null >"$test_dir/page.out" 2>&1; page_code=$? ;;
    9) (cd "$laptop_home" && laptop sh -c "$2") </dev/null >"$test_dir/page.out" 2>&1; page_code=$? ;;
    *) page_type "$@" ;;
    esac
    echo "$((SECONDS - start)) s: $2"
    typed_commands=$((typed_commands + 1))
}

prepare_laptop
server_start "$test_dir"
prepare_server

cd "$checkout" || exit 1
typed_commands=0 page_shell=type_command
# The block of the installation has no prompts, because it continues in the shell that `ssh` opens.
# shellcheck disable=SC2016 # for sed
(
    run_page tutorial -e 's/^```sh$/```console/; s/^\(scp\|ssh\) /m9$ &/; s/^sh install\.sh/m1$ &/' -e "s,$test_dir/,,g"
    expect "the commands that have run" "$commands" "$typed_commands"
    wait_until 60 as_root -n orlop status || fail "$(as_root -n orlop status 2>&1)"
    expect_empty "failed units" as_root -n systemctl --failed --no-legend
) || fail "the guest's journal: $(as_root -n journalctl -n 100)"
