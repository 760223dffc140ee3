#!/bin/bash
# Debian's Docker runs in a tenant's privileged micro-VM with the packaged kernel: overlay2, limits, a bridge, a published
# port and masquerading. Emulated where there is no KVM. Needs the network for its image.
set -u
if [ -z "${fixtures-}" ]; then
    fixtures=$(mktemp -d /var/tmp/orlop-docker-XXXXXX)
    export fixtures
    trap 'rm -rf --one-file-system "$fixtures"' EXIT
    dpkg -x "$("$(dirname "$0")/kernel-package")" "$fixtures" || exit 1
    mapfile -t sources < <(find /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources -size +0 2>/dev/null)
    PATH=/usr/sbin:/usr/bin:/sbin:/bin mmdebstrap --quiet --variant=extract --include=docker.io,busybox-static \
        "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$fixtures/docker.tar" "${sources[@]}" || exit 1
    "$0"
    exit
fi
ORLOP_TEST_PATIENCE=5
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../lib/node.sh"
ORLOP_MICROVM_KERNEL=$(echo "$fixtures"/usr/lib/orlop/kernel/boot/vmlinuz-*)
export ORLOP_MICROVM_KERNEL
cd "$test_dir" || exit 1
cat >compose.yaml <<'YAML'
name: t
services:
  peer: {image: busybox, init: true, command: httpd -f -h /etc}
  docker:
    image: docker
    isolation: microvm
    privileged: true
    mem_limit: 768m
    volumes: [/var/lib/docker]
    ports: ["8080:80"]
    stop_signal: SIGKILL
    command: # the cgroup steps are those of the docker:dind image
      - /bin/busybox
      - sh
      - -ec
      - |
        mkdir -p /tmp /run /var/run /sys/fs/cgroup/init
        echo 1 >/sys/fs/cgroup/init/cgroup.procs
        echo +cpu +memory +pids >/sys/fs/cgroup/cgroup.subtree_control
        ln -sf iptables-nft /usr/sbin/iptables
        exec dockerd --userland-proxy=false
YAML
expect_code 0 orlop dev --detach --microvm-emulation
import busybox
expect_code 0 orlop image import "$fixtures/docker.tar" docker
expect_code 0 orlop tenant create acme --isolation any
acme() { orlop --tenant acme "$@"; }
docker() { acme exec -T docker docker "$@"; }
expect_code 0 acme up --wait
has_started() { acme logs docker | grep -q 'API listen\|failed to start daemon'; }
wait_until 120 has_started
docker version || fail "dockerd: $(acme logs docker)"
expect_code 0 acme exec -T docker busybox sh -c 'tar -c -C / bin/busybox | docker import - inner'
expect_code 0 docker run -d --name web --hostname inner -m 32m -p 80:80 inner busybox httpd -f -h /etc
expect "the storage driver" overlay2 "$(docker inspect -f '{{.Driver}}' web)"
serves() { [ "$(curl -fsS -m 30 http://127.0.0.1:8080/hostname)" = inner ]; }
wait_until 60 serves || fail "the inner container's port"
expect "its limit, and a peer through NAT" "$((32 << 20)) t-peer-1" \
    "$(docker exec web busybox sh -c 'cat /sys/fs/cgroup/memory.max; wget -qO- http://peer/hostname' | xargs)"
expect_code 0 acme down -v
node_stop
