# Sourced after cluster.sh: the app `shop`, whose service `db` has a standby. Commands run on machine 1.
# shellcheck shell=bash
mkdir "${test_dir:?}/shop" && cd "$test_dir/shop" || exit 1
o() { on 1 orlop "$@" </dev/null; }

# write_shop POLICY [KEYS]: each start of db appends its node to /data/starts.
write_shop() {
    cat >compose.yaml <<YAML
services:
  db:
    image: busybox
    command: [sh, -c, "hostname >>/data/starts; sync /data/starts; exec sleep 1d"]
    hostname: "{{.Node.Hostname}}"
    stop_signal: SIGKILL
    restart: always
    volumes: ["data:/data", "wal:/wal"]
    deploy: {placement: {constraints: [node.hostname != m1]}}
    x-orlop: {standby: $1}
    ${2-}
volumes: {data: , wal: }
YAML
}
# standby FILTER: jq on db's row of `orlop status`.
standby() { o status --format json | jq -r ".standbys[] | select(.app == \"shop\") | $1"; }
problems() { o status --format json | jq -r '.problems[].code'; }
failovers() { o events --no-follow --since 1h | grep 'failover of db from'; }
db_node() { o ps --status running --format '{{.Node}}' db; }
put() { expect_code 0 o exec -T db sh -c "echo $1 | tee /data/word >/wal/word && sync /data/word /data /wal/word /wal"; }
# expect_db MACHINE WORD
expect_db() {
    eventually "^m$1\$" o exec -T db hostname
    expect "db's data on m$1" "$2 $2" "$(o exec -T db cat /data/word /wal/word | xargs)"
}
# await_standby [UNIX_MS]: waits for a copy that began after that time. Sets `primary` and `second` to machine numbers.
await_standby() {
    wait_until 120 output_matches '^true$' standby "(.state | IN(\"ready\", \"no quorum\")) and .copy_unix_ms > ${1-0}" || fail "no standby: $(o status)"
    # shellcheck disable=SC2034 # for the caller
    read -r primary second < <(standby '.primary[1:] + " " + .node[1:]')
}
await_copy() { await_standby "$(date +%s%3N)"; }
received_kib() { on "$1" ip -json -statistics link show eth0 | jq '.[0].stats64.rx.bytes / 1024 | floor'; }
# change_each_chunk: changes one byte in each 64 KiB of a file of 8 MiB. Sets `copy_kib` to what the standby receives for that.
change_each_chunk() {
    local before
    expect_code 0 o exec -T db dd if=/dev/urandom of=/data/pages bs=1M count=8
    await_copy
    before=$(received_kib "$second")
    # shellcheck disable=SC2016 # for the container's shell
    expect_code 0 o exec -T db sh -c 'for i in $(seq 0 127); do echo | dd of=/data/pages bs=64k seek=$i conv=notrunc; done'
    await_copy
    # shellcheck disable=SC2034 # for the caller
    copy_kib=$(($(received_kib "$second") - before))
}
await_down() { eventually "^m$1 .* down " o node ls; }
# Sets `salvage` to the names of the snapshots that keep the data of returned nodes.
await_salvage() {
    eventually failover o snapshot ls -q
    # shellcheck disable=SC2034 # for the caller
    salvage=$(o snapshot ls -q | grep failover)
}
