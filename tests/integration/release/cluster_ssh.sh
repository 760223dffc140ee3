#!/bin/bash
# From three hosts with only sshd to a running app, by a user who is not root: the installer, `node add`, `up --build` and
# `node upgrade`, with errors and broken connections on the way; SSH contexts. tests/bench/setup measures the plain path.
. "$(dirname "$0")/../../lib/cluster.sh"
. "$test_root/tests/lib/hosts.sh"

laptop_new
for m in 1 2 3; do host_new $m; done
release_new
expect_code 0 laptop sh install.sh orlop-client-*.tar.gz
archive=$(echo orlop-[0-9]*.tar.gz)
refused() { # CODE PATTERN COMMAND...
    expect_code "$1" "${@:3}"
    expect_match "${*:3}" "$2" "$out"
}
# An empty gzip member gives the same content another checksum.
mkdir next && cp install.sh SHA256SUMS "$archive" next && gzip </dev/null >>"next/$archive"

echo "== errors"
refused 4 "orlop node add" laptop orlop app ls
refused 7 "host key is unknown" on_unknown_host laptop orlop node add ann@192.0.2.1
refused 7 "sudo without a password" laptop orlop node add bob@192.0.2.1
refused 7 "cannot log in" laptop orlop node add eve@192.0.2.1
refused 1 "wrong checksum" laptop orlop node add --release next ann@192.0.2.1
for key in builder other; do expect_code 0 laptop ssh-keygen -q -t ed25519 -N '' -f $key; done
sign() { rm -f "$1/SHA256SUMS.sig" && expect_code 0 ssh-keygen -Y sign -f builder -n orlop-release "$1/SHA256SUMS"; }
refused 1 "cannot read the signature" laptop orlop node add --public-key builder.pub ann@192.0.2.1
sign . && sign next
refused 1 "wrong signature" laptop orlop node add --public-key other.pub ann@192.0.2.1
refused 1 "contains no SSH public key" laptop orlop node add --public-key builder ann@192.0.2.1
refused 1 "wrong checksum" laptop orlop node add --public-key builder.pub --release next ann@192.0.2.1
# Makes getconf on host N report an old glibc, for one command.
with_old_glibc() { # N COMMAND...
    local code=0
    printf '#!/bin/sh\necho glibc 2.9\n' | on "$1" install -D /dev/stdin /usr/local/bin/getconf
    "${@:2}" || code=$?
    on "$1" rm /usr/local/bin/getconf
    return $code
}
refused 1 "192.0.2.1 has glibc 2.9, but this release needs 2.[0-9]+ or later" with_old_glibc 1 laptop orlop node add ann@192.0.2.1
refused 4 "not installed there" laptop orlop context create x --host ssh://ann@192.0.2.1
refused 4 "same command again" cut_after 500000 laptop orlop node add ann@192.0.2.1
expect_empty "installed files" on 1 find /usr/local -type f
expect "contexts" default "$(laptop orlop context ls -q)"

echo "== node add"
expect_code 0 laptop orlop node add --public-key builder.pub ann@192.0.2.1
[[ $out != *"not checked"* ]] || fail "a checked signature is reported as unchecked: $out"
sshd_stop 1
refused 4 "to start a new one" laptop orlop node add ann@192.0.2.2
sshd_start 1
laptop orlop node add root@192.0.2.2 >"$test_dir/cut" 2>&1 &
wait_until 120 test -e "$test_dir/2/state/cluster/node.pem" || fail "no certificate: $(<"$test_dir/cut")"
cut_connections_of $!
wait $!
expect_code 0 laptop orlop node add root@192.0.2.2
expect_output 0 "signature was not checked.*--public-key" laptop orlop node add ssh://ann@192.0.2.3:22
ip link add wg-there type wireguard 2>/dev/null || expect_match "the warning" "is not encrypted" "$out"
wait_until 60 cluster_is 3 3 || fail "$(laptop orlop node ls)"
agent=$(as 1 holder agent)
expect_code 0 laptop orlop node add --release none ann@192.0.2.1
expect "the agent after a second run" "$agent" "$(as 1 holder agent)"

echo "== --microvm adds the guest kernel to a node; a missing program is named"
add_kernel() { # RELEASE-DIRECTORY VERSION
    echo "$2" | install -D /dev/stdin "kernel$2/usr/lib/orlop/kernel/boot/vmlinuz-$2"
    tar -C "kernel$2" -czf "$1/orlop-kernel_$2_amd64.tar.gz" usr/lib/orlop/kernel
    (cd "$1" && sha256sum orlop-kernel_* >>SHA256SUMS)
}
expect_kernel() { [ "$(uname -m)" != x86_64 ] || expect "guest kernels" "vmlinuz-$1" "$(on 3 ls /usr/local/lib/orlop/kernel/boot)"; }
if [ "$(uname -m)" = x86_64 ]; then
    refused 1 "lists no guest kernel" laptop orlop node add --microvm ann@192.0.2.3
    add_kernel . 1
    expect_code 0 laptop orlop node add --microvm ann@192.0.2.3
    wait_until 60 cluster_is 3 3 || fail "$(laptop orlop node ls)"
fi
expect_kernel 1
on 1 chmod -x /usr/bin/buildah
expect_output 0 "node m1: buildah is not installed.*apt-get install buildah" laptop orlop node add ann@192.0.2.1
mkdir empty && echo 'FROM scratch' >empty/Dockerfile
refused 1 "node m1: buildah is not installed" laptop orlop build -t empty empty
on 1 chmod +x /usr/bin/buildah

echo "== up --build"
site_new
expect_code 0 laptop orlop -f site/compose.yaml up --build
for m in 1 2 3; do wait_until 60 site_responds $m || fail "no response from m$m"; done

echo "== contexts"
expect_code 0 laptop orlop context create group --host ssh://gil@192.0.2.3
expect_code 0 laptop orlop context create sudo --host ssh://ann@192.0.2.3
for context in sudo group; do expect_code 0 laptop orlop --context $context token create; done
expect_match "the users in the audit log" "^local ann@m[1-3],local gil@m[1-3]$" "$(laptop orlop audit --format json | jq -r '.[-2:] | map(.user) | join(",")')"
refused 4 "in the group orlop" laptop orlop context create x --host ssh://bob@192.0.2.3
sshd_stop 1
expect_code 0 laptop orlop app ls # through another scheduler
expect_code 0 laptop orlop app ls
[[ $out != *192.0.2.1* ]] || fail "the unreachable host is tried first again: $out"
sshd_start 1

echo "== the dashboard's tunnel"
sed -i 's/^DisableForwarding yes/PermitOpen 127.0.0.1:*/' "$test_dir/3/sshd_config"
sshd_stop 3 && sshd_start 3
laptop orlop --context sudo dashboard --tunnel >"$test_dir/link" 2>"$test_dir/tunnel" &
wait_until 60 grep -q '#login=' "$test_dir/link" || fail "no link: $(<"$test_dir/tunnel")"
link=$(<"$test_dir/link")
log_in() { laptop curl -sS -H 'Content-Type: application/json' -d "{\"link\": \"${link#*=}\"}" "${link%/#*}/api/v1/login"; }
expect_output 0 '"token"' log_in
kill "$(descendants $! orlop)"
wait $!
eventually "Couldn't connect" log_in

echo "== node upgrade"
agents() { for m in 1 2 3; do as $m holder agent; done; }
containers() { for m in 1 2 3; do as $m node_processes | xargs ps -o pid=,comm= -p | grep httpd; done; }
agents=$(agents) containers=$(containers)
[ -n "$containers" ] || fail "no containers"
(cd next && sha256sum install.sh "$archive" | sed 's/$/\r/' >SHA256SUMS)
add_kernel next 2
refused 1 "wrong signature" laptop orlop node upgrade --public-key builder.pub --release next
sign next
refused 1 "has glibc 2.9" with_old_glibc "$(leader)" laptop orlop node upgrade --release next # the leader's turn is last
on 2 mount -o remount,ro,bind /usr/local
refused 1 "stopped at node m2" laptop orlop node upgrade --release next m2 m"$(leader)"
on 2 mount -o remount,rw,bind /usr/local
expect "agents after the failure" "$agents" "$(agents)"

# The installer waits for this lock, so the connection breaks in the middle of the step.
exec {lock}<"/proc/${holder_of[3]}/root/usr/local" && flock "$lock"
laptop orlop node upgrade --release next >"$test_dir/cut" 2>&1 &
wait_until 120 on 3 test -e /run/orlop-restart.pending || fail "m3 is not upgraded: $(<"$test_dir/cut")"
cut_connections_of $!
wait $!
code=$?
exec {lock}<&-
expect "the exit code" 4 $code
expect_code 0 laptop orlop node upgrade --public-key builder.pub --release next
expect_match "the interrupted step" "m3 already runs" "$out"
expect_kernel 2
expect_empty "agents that were not restarted" eval 'agents | grep -Fx "$agents"'
expect "containers" "$containers" "$(containers)"
wait_until 60 cluster_is 3 3 || fail "$(laptop orlop node ls)"

echo "== a release in which only the guest kernel is new"
sed -i /orlop-kernel_/d next/SHA256SUMS && rm next/orlop-kernel_*
add_kernel next 3
refused 1 "wrong signature.*the key that .* was installed with" laptop orlop node upgrade --release next
sign next
expect_output 0 "m1 already runs" laptop orlop node upgrade --release next
expect_kernel 3
wait_until 60 cluster_is 3 3 || fail "$(laptop orlop node ls)"

echo "== a host loses its state, and runs another Orlop"
urls=$laptop_home/.config/orlop/contexts/cluster/ssh
wipe_m3() { on 3 orlop dev --stop >/dev/null && rm -rf "$test_dir/3/state" || fail "cannot wipe m3"; }
wipe_m3
for command in "dev --detach" init; do # a standalone node, then another cluster
    expect_code 0 laptop ssh root@192.0.2.3 orlop "$command"
    refused 4 "not in this context's cluster" laptop orlop --context sudo app ls
    laptop sort -t @ -k 2 -r -o "$urls" "$urls" # m3 comes first
    expect_code 0 laptop orlop app ls -q
    expect_match "the fallback" "skipping ssh://ann@192.0.2.3.* site$" "${out//$'\n'/ }"
done
expect_code 0 laptop orlop node demote m3
expect_code 0 laptop orlop node rm --force m3
! grep 192.0.2.3 "$urls" || fail "the context keeps a removed node"
[ -n "${ORLOP_FULL-}" ] || exit 0
wipe_m3
expect_code 0 laptop orlop node add ann@192.0.2.3
wait_until 60 cluster_is 3 3 || fail "$(laptop orlop node ls)"

echo "== a slow login; a login script that prints; Ctrl-C"
expect_code 0 with_ssh_option 'Match exec "sleep 12"' laptop orlop app ls
on 3 sh -c 'echo "echo Welcome" >/etc/ssh/sshrc'
refused 4 "login scripts" laptop orlop context create x --host ssh://ann@192.0.2.3
on 3 rm /etc/ssh/sshrc
laptop env --default-signal=INT setsid orlop -f site/compose.yaml run --rm -T web \
    sh -c 'trap "exit 42" INT; echo started; sleep 1d & wait' >"$test_dir/run.out" 2>&1 </dev/null &
wait_until 60 grep -qx started "$test_dir/run.out" || fail "run: $(<"$test_dir/run.out")"
kill -INT -- "-$(descendants $! orlop)"
wait $!
expect "the container's exit code" 42 $?

echo "== a worker node; another cluster"
host_new 4 && host_new 5
expect_code 0 laptop orlop node add --release next ann@192.0.2.4
expect_match "the fourth node" "worker node m4 is up" "$out"
refused 4 "scheduler" laptop orlop context create x --host ssh://ann@192.0.2.4
expect_code 0 laptop orlop --context second node add ann@192.0.2.5
expect_match "a second cluster" "default context is unchanged" "$out"
refused 1 "another cluster" laptop orlop node add ann@192.0.2.5
expect_code 0 laptop orlop --context second node upgrade --release next # restarts the context's only host

echo "== a worker node builds if no scheduler has its architecture"
on 4 orlop dev --stop --keep >/dev/null && laptop ssh root@192.0.2.4 linux32 orlop dev --detach >/dev/null || fail "restart m4"
differs() { laptop orlop node inspect m4 | grep -q "\"$(linux32 uname -m)\""; }
wait_until 60 differs || fail "m4 reports its real architecture"
refused 1 "could run on both" laptop orlop build -t x site
# linux32 does not change the architecture that Buildah writes into an image.
on 4 sh -c 'cat >/usr/local/bin/buildah && chmod +x /usr/local/bin/buildah' <<'END'
#!/bin/sh
for word; do
    shift
    set -- "$@" "$word"
    [ "$word" != build ] || set -- "$@" --arch 386
done
exec /usr/bin/buildah "$@"
END
mkdir static && cp /bin/busybox static && printf 'FROM scratch\nCOPY busybox /\n' >static/Dockerfile
echo 'services: {a: {build: static, volumes: ["./site:/site:ro"], deploy: {placement: {constraints: [node.hostname == m4]}}}}' >m4.yaml
expect_code 0 laptop orlop -f m4.yaml run --rm -T a /busybox cat /site/index.html </dev/null
expect_match "the node, and files sent through another architecture" "building on m4.*hello" "${out//$'\n'/ }"

echo "== a scheduler is down"
on 3 orlop dev --stop --keep >/dev/null
wait_until 60 cluster_is 3 2 || fail "$(laptop orlop node ls)"
sign .
refused 1 "m3 is not ready" laptop orlop node upgrade --wait-timeout 1 m2
expect_code 0 laptop orlop node add ann@192.0.2.3
expect_match "the repair" "restarting" "$out"
