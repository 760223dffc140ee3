#!/bin/bash
# `route set`, `backup setup`, builds and `doctor` name a program that the node lacks. lego receives its variables in a form that the
# provider reads, and its arguments in the form of its version.
# shellcheck disable=SC2154 # variables of tests/lib
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/routes.sh"
[ -x /usr/bin/lego ] || { echo "SKIP: needs lego"; exit 77; }
bin=/usr/local/sbin # lego's user cannot see the test's directory
mount -t tmpfs -o mode=1777 mocks $bin || fail "mount"
PATH=$bin:$PATH
names 127.0.0.1 acme.test
acme_start 3600
node_start
node=$(orlop node ls -q)
mock() { printf '#!/bin/sh\n%s\n' "$2" | install /dev/stdin "$bin/$1"; }
old_version() { mock "$1" "[ \$# = 1 ] && echo '$1 version $2'"; }

case_routes() {
    old_version haproxy 2.2.9
    expect_output 0 "node $node: haproxy 2.2.9 is too old: routes need version 2.6 or later" orlop route set --node "$node"
    expect_match doctor "haproxy 2.2.9 is too old" "$(orlop doctor)"
    rm $bin/haproxy
    expect_code 0 orlop route set --node "$node"
    expect "warnings after the upgrade" "" "$out"
}

case_backups() {
    local restic
    restic=$(command -v restic)
    echo "a long test passphrase" >passphrase
    mount --bind passphrase "$restic"
    expect_output 1 "node $node: restic is not installed: backups need version 0.14 or later; to fix it: apt-get install restic" \
        orlop backup setup --passphrase-file passphrase "$test_dir/repository"
    umount "$restic"
}

case_builds() {
    old_version buildah 1.23.1
    mkdir image && printf 'FROM scratch\nCOPY Dockerfile /\n' >image/Dockerfile
    expect_output 1 "this node: buildah 1.23.1 is too old: builds need version 1.28" orlop build -t app image
    rm $bin/buildah
}

case_dns_provider() {
    expect_output 0 "node $node: lego lacks the DNS provider cloudflare" orlop route set --dns cloudflare # Debian has removed it
    for provider in rfc2136 domainnameshop; do
        expect_code 0 orlop route set --dns $provider
        expect "warnings about $provider" "" "$out"
    done
}

# In the mode RAW, the hook's last argument ends with the thumbprint of the account key.
await_hook() { wait_until 60 test -s $bin/calls || fail "the hook did not run: $(orlop route ls)"; }
case_dns_variables_and_lego_5() {
    mock hook "[ \$1 != present ] || echo \"\$# \$MY_TOKEN \$(cat \"\$MY_TOKEN_FILE\") \${5#*.}\" >>$bin/calls; exit 1"
    printf '%s\n' EXEC_PATH=$bin/hook EXEC_MODE=RAW MY_TOKEN=test-token LEGO_DISABLE_CNAME_SUPPORT=true >dns.env
    expect_code 0 orlop route set --node "$node" --acme "$acme" --acme-root acme.crt --dns exec --dns-credentials dns.env --dns-resolver 127.0.0.1
    expect_code 0 orlop image import "$images/busybox.tar" busybox
    echo 'services: {web: {image: busybox, command: [httpd, -f], init: true, x-orlop: {route: [{host: "*.shop.test", port: 80}]}}}' >compose.yaml
    expect_code 0 orlop -p shop up
    await_hook
    local first
    first=$(head -n 1 $bin/calls)
    expect_match "the hook's arguments and variables" '^5 test-token test-token [-_[:alnum:]]{43}$' "$first"
    wait_until 60 output_matches "lego failed" orlop route ls || fail "$(orlop route ls)"

    install "$test_root/tests/lib/lego5" $bin/lego
    rm $bin/calls
    expect_code 0 orlop route retry
    await_hook
    expect "the same with lego 5" "$first" "$(head -n 1 $bin/calls)"
}

(run_cases "$@")
code=$?
umount -l $bin
exit $code
