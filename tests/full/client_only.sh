#!/bin/bash
# Builds and installs with ORLOP_CLIENT_ONLY as on a host without the node's libraries: pkg-config finds only those of the
# client, and including a header of the others is an error.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/pkgconfig"
for library in libuv libprotobuf-c yaml-0.1 jansson libcrypto libssl; do
    cp "$(pkg-config --variable=pcfiledir $library)/$library.pc" "$work/pkgconfig"
done
for header in raft.h bpf/bpf.h bpf/libbpf.h nftables/libnftables.h seccomp.h; do
    echo '#error not installed' | install -D /dev/stdin "$work/include/$header"
done
PKG_CONFIG_LIBDIR=$work/pkgconfig cmake -G Ninja -S . -B "$work/build" -DORLOP_CLIENT_ONLY=ON -DORLOP_WERROR=ON \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS="-I$work/include" >/dev/null
cmake --build "$work/build" -- --quiet
cmake --install "$work/build" --prefix "$work/usr"
tests/check/client.sh "$work/usr/bin/orlop"
tests/release/client_runs.sh "$work/usr/bin/orlop"
