#!/bin/bash
# Images from registries: Debian's docker-registry with TLS and a password, each refusal with its real cause, and pulls that
# are killed anywhere. By `puller`, which pulls as the agent does, into a store of its own. ORLOP_PULL_KILLS: how often.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
. "$test_root/tests/lib/registry.sh"
buffers=$(cat /proc/sys/net/ipv4/tcp_{r,w}mem)
test_cleanup() { # the namespace goes, too, but not before it is looked at
    registry_stop_all
    umount "$test_dir/memory" "$test_dir/small" 2>/dev/null
    ip addr del 10.77.0.1/32 dev lo 2>/dev/null
    head -n 1 <<<"$buffers" >/proc/sys/net/ipv4/tcp_rmem
    tail -n 1 <<<"$buffers" >/proc/sys/net/ipv4/tcp_wmem
}
export ORLOP_TEST_PAUSE_MS=1
store=$test_dir/store
pull() { "$ORLOP_BUILD/tests/puller" "$store" "$@" 2>&1 | tail -n 1; }
# refused PATTERN IMAGE [LOGIN]: and nothing is left of it
refused() {
    local want=$1
    shift
    expect_match "pull $*" "^failed [0-9]+ .*$want" "$(pull "$@")"
    expect_empty "left by $1" ls "$store/tmp" "$store/layers"
}
ls() { command ls -A "$@" | grep -v -e ':$' -e '^$'; }
login() { printf '%s\n%s\n' "$registry_user" "$1" >"$test_dir/login"; }

# --- TLS and a password, not on loopback, where anything goes
private=10.77.0.1:5001
ip addr add 10.77.0.1/32 dev lo
registry_address=10.77.0.1 registry_start private 5001 tls login
skopeo copy -q --insecure-policy --dest-tls-verify=false --dest-creds "$registry_user:$registry_password" \
    "oci-archive:$images/nginx.tar" "docker://$private/web/nginx:1" || fail "skopeo cannot push"
export ORLOP_CERTS_DIRS=$test_dir/certs.d
refused "certificate of $private is not trusted .*certs.d/$private/ca.crt" $private/web/nginx:1
mkdir -p "$ORLOP_CERTS_DIRS/$private"
cp "$test_dir/certs/ca.crt" "$ORLOP_CERTS_DIRS/$private/"
refused "orlop login $private" $private/web/nginx:1
login wrong
refused "rejected the credentials for web/nginx" $private/web/nginx:1 "$test_dir/login"
login "$registry_password"
refused "$private has no web/nginx:2" $private/web/nginx:2 "$test_dir/login"
mkdir "$test_dir/small"
mount -t tmpfs -o size=260m small "$test_dir/small"
store=$test_dir/small/store refused "its layers need 7 MiB, and the disk .* has room for [0-4];" $private/web/nginx:1 "$test_dir/login"
umount "$test_dir/small"
digest=$(skopeo inspect --tls-verify=false --creds "$registry_user:$registry_password" --format '{{.Digest}}' docker://$private/web/nginx:1)
expect "pull" "image $digest $private/web/nginx:1" "$(pull $private/web/nginx:1 "$test_dir/login")"
sent=$(registry_bytes private)
expect "pull by digest" "image $digest $private/web/nginx:1" "$(pull "$private/web/nginx@$digest" "$test_dir/login")"
expect "bytes of an image that is there" "$sent" "$(registry_bytes private)"
grep -rqF "$registry_password" "$store" && fail "the password is on the disk"
registry_stop private
rm -r "$store"
refused "$private does not respond: Connection refused" $private/web/nginx:1
registry_address=10.77.0.1 registry_start bare 5002
refused "TLS handshake with .* failed.* insecure-registries" 10.77.0.1:5002/web/nginx:1
registry_stop bare
refused "cannot resolve host registry.invalid" registry.invalid/x

# --- killed at any moment: the next pull goes on. Small buffers, so that what is lost on the way is little.
echo "4096 16384 65536" | tee /proc/sys/net/ipv4/tcp_rmem >/proc/sys/net/ipv4/tcp_wmem
umoci init --layout "$test_dir/image" && umoci new --image "$test_dir/image:1" || fail "umoci"
for i in 1 2 3; do
    head -c 5000000 /dev/urandom >"$test_dir/data"
    umoci insert --image "$test_dir/image:1" "$test_dir/data" "/file$i" || fail "umoci"
done
mkdir "$test_dir/memory"
mount -t tmpfs memory "$test_dir/memory" # nothing waits for the disk
store=$test_dir/memory/store
registry_start plain 5000
registry_put plain 5000 "oci:$test_dir/image:1" large:1
begin=${EPOCHREALTIME/./}
expect_match "pull" '^image ' "$(pull localhost:5000/large:1)"
took=$((${EPOCHREALTIME/./} - begin))
total=$(registry_bytes plain)
blobs=$(ls "$store/blobs/sha256")
# verify: every blob is what its name says, and nothing else is there
verify() {
    expect_empty "left in tmp" ls "$store/tmp"
    expect "blobs" "$blobs" "$(ls "$store/blobs/sha256")"
    (cd "$store/blobs/sha256" && for b in *; do echo "$b  $b"; done | sha256sum --quiet -c) || fail "a blob is damaged"
}
verify
# As after a kill between the image's arrival and the removal of its parts.
source=$(printf ' localhost:5000' | sha256sum | cut -c -16)
layer=$(ls -S "$store/blobs/sha256" | head -n 1)
mkdir "$store/tmp/parts" && ln "$store/blobs/sha256/$layer" "$store/tmp/parts/$layer.$source" || fail "ln"
expect_match "pull of what is here" '^image ' "$(pull localhost:5000/large:1)"
verify
rm -r "$store"
kills=0 whole=1
while [ $kills -lt "${ORLOP_PULL_KILLS:-8}" ]; do
    "$ORLOP_BUILD/tests/puller" "$store" localhost:5000/large:1 >"$test_dir/said" 2>&1 &
    pid=$!
    after=$((RANDOM * took / 32768))
    printf -v after '%d.%06d' $((after / 1000000)) $((after % 1000000))
    nap "$after"
    who=$pid
    [ $((kills % 2)) = 0 ] || who=$(pgrep -P $pid -x orlop-fetch) # its child, which does the work, dies with it
    if [ -n "$who" ] && kill -9 $who 2>/dev/null; then kills=$((kills + 1)); fi
    wait $pid 2>/dev/null && verify && rm -r "$store" && whole=$((whole + 1))
done
expect_match "pull after $kills kills" '^image ' "$(pull localhost:5000/large:1)"
verify
umount "$test_dir/memory"
sent=$(registry_bytes plain)
most=$(((whole + 1) * total + kills * 2000000))
[ "$sent" -le $most ] || fail "$((sent / 1000000)) MB were asked for, $((most / 1000000)) are enough for $((whole + 1)) pulls and $kills kills"
echo "pull: ok ($((sent / 1000000)) of at most $((most / 1000000)) MB)"
