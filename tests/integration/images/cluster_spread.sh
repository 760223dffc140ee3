#!/bin/bash
# An image goes from node to node: the machine that leads carries nothing of it, unless two that need each other do not
# reach each other.
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "$0")/../../lib/cluster.sh"
cluster_new 5
cd "$test_dir" || exit 1
size=$((48 << 20))

image() { # NAME, on a machine that does not lead
    head -c $size /dev/urandom >"$1.data"
    skopeo copy -q --insecure-policy "oci-archive:$images/busybox.tar" "oci:$1:1" && umoci insert --image "$1:1" "$1.data" /data ||
        fail "an image of its own"
    on "$owner" orlop image import "$1" "$1" >/dev/null || fail "import $1"
}
runs_everywhere() { # IMAGE
    cat >compose.yaml <<YAML
name: $1
services:
  everywhere: {image: $1, pull_policy: never, command: [sleep, "100000"], stop_grace_period: 0s, deploy: {mode: global}}
YAML
    on "$owner" orlop up --wait >out 2>&1 || fail "up: $(cat out); $(on "$owner" orlop ps)"
    expect "machines with $1" 4 "$(on "$owner" orlop ps -q | wc -l)"
}
# What has passed the cable of the machine that leads, to it and from it.
carried() { ip -s -j link show "m$leader" | jq '.[0].stats64 | .rx.bytes + .tx.bytes'; }

leader=$(leader)
owner=$((leader % 3 + 1))
on "$owner" orlop node cordon "m$leader" >/dev/null || fail "cordon" # it needs no image itself
image direct
before=$(carried)
runs_everywhere direct
[ $(($(carried) - before)) -lt $((size / 4)) ] || fail "$(($(carried) - before)) bytes have passed the machine that leads"

# A new layer is all that is sent to the nodes that have the others. One that has none still gets the whole image.
all_sent() { for m in "${machines[@]}"; do ip -s -j link show "m$m"; done | jq -s 'map(.[0].stats64.tx.bytes) | add'; }
add_layer() {
    head -c 1M /dev/urandom >"$1.data"
    umoci insert --image direct:1 "$1.data" "/$1" && on "$owner" orlop image import direct direct >/dev/null || fail "import $1"
}
add_layer second
before=$(all_sent)
runs_everywhere direct
sent=$(($(all_sent) - before))
[ $sent -lt $((3 * (2 << 20))) ] || fail "three nodes received $sent bytes for a layer of 1 MiB"

on "$owner" orlop node activate "m$leader" >/dev/null || fail "activate"
add_layer third
expect_code 0 on "$owner" orlop up --wait
sum=$(cat direct.data second.data third.data | md5sum)
expect "replicas" 5 "$(on "$owner" orlop ps -q | wc -l)"
for id in $(on "$owner" orlop ps -q); do
    expect "the files of $id" "$sum" "$(on "$owner" orlop exec -T "$id" sh -c 'cat /data /second /third | md5sum' </dev/null)"
done
expect_code 0 on "$owner" orlop down
on "$owner" orlop node cordon "m$leader" >/dev/null || fail "cordon"

# A firewall is in the way.
for m in "${machines[@]}"; do
    on "$m" nft "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in tcp dport 7671 reject" ||
        fail "a firewall"
done
image relayed
before=$(carried)
runs_everywhere relayed
[ $(($(carried) - before)) -gt $size ] || fail "$(($(carried) - before)) bytes have passed the machine that leads: how did it get there?"
expect "the machine that leads" "$leader" "$(leader)"
for m in "${machines[@]}"; do on "$m" nft delete table inet wall || fail "no firewall"; done

# What a plain node alone has is proven by its manifest, and saved by a scheduler's node.
token=$(on "$owner" orlop token create --api --role admin 2>/dev/null) || fail "a token"
on "$owner" curl -fsS --noproxy '*' -H "Authorization: Bearer $token" --data-binary "@$images/busybox.tar" \
    'http://127.0.0.1:738/api/v1/image-import?name=small&node=m4' >/dev/null || fail "import on a plain node"
expect_match "its config" '"rootfs"' "$(on "$owner" orlop image inspect small 2>&1)"
on "$owner" orlop image save -o small.tar small >out 2>&1 || fail "save: $(cat out)"
expect_match "its name in the archive" 'small:latest' "$(tar -xOf small.tar index.json)"
expect "nodes that have it" 2 "$(on "$owner" orlop image ls --format json | jq '.[] | select(.names | index("small:latest")) | .nodes | length')"
expect "the plain node's copy in system df" 1 "$(on "$owner" orlop system df -v | grep -c '^small:latest .* m4$')"
