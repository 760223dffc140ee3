#!/bin/bash
# storage_opt: size, on file systems with project quotas: what a task may write into its own root, also after a restart.
# With the argument "short": ext4 only, and no tenants.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
form=${1-long}
cat >compose.yaml <<'YAML'
name: q
x-box: &box {image: busybox, command: ["sleep", "inf"], init: true, restart: always}
services:
  small: {<<: *box, storage_opt: {size: 8M}}
  large: {<<: *box, storage_opt: {size: 20M}}
  free: {<<: *box, volumes: ["kept:/kept"]}
volumes:
  kept: {name: kept, driver_opts: {size: 20M}}
YAML
cat >acme.yaml <<'YAML'
name: acme
services:
  box:
    image: busybox
    command: [sleep, inf]
    init: true
    volumes: ["data:/data", /more]
    logging: {options: {max-size: 1m, max-file: "1"}}
    #storage_opt: {size: 20M}
volumes:
  data:
    #driver_opts: {size: 20M}
YAML
mkdir "$ORLOP_STATE_DIR"
attach() { mount -o "loop$1" disk "$ORLOP_STATE_DIR" && chmod 700 "$ORLOP_STATE_DIR"; }
test_cleanup() { [ -z "${holder-}" ] || { kill "$holder"; wait "$holder"; }; umount "$ORLOP_STATE_DIR" 2>/dev/null; }
in_() { orlop exec "$@" 2>&1; }
write() { in_ "$1" dd if=/dev/zero of="$2" bs=1M count="$3"; }
started() { in_ small awk '{print $22}' /proc/1/stat; }
again() { now=$(started) && [ "$now" != "$before" ]; }

imported() { orlop image import "$images/busybox.tar" busybox >said 2>&1; } # a slow guest misses heartbeats

on() { # MKFS...: of an empty disk
    rm -f disk
    truncate -s 400M disk && "$@" disk || fail "$1"
    out=$(attach "" 2>&1) && umount "$ORLOP_STATE_DIR" && out=$(attach ,prjquota 2>&1) || return
    umount "$ORLOP_STATE_DIR" && attach "" || fail "mount without prjquota"

    # Without the mount option ext4 counts, and takes limits, but enforces none.
    node_start
    wait_until 30 imported || fail "import: $(cat said)"
    expect_code 6 orlop up
    expect_match "limits that nobody enforces" "mounted with prjquota" "$out"
    orlop down >/dev/null 2>&1 || fail down
    node_stop
    umount "$ORLOP_STATE_DIR" && attach ,prjquota || fail "mount with prjquota"

    # What a removed directory with the same inode has left in its project.
    mkdir -p "$ORLOP_STATE_DIR/volumes/kept/_data" && head -c 12M /dev/zero >"$ORLOP_STATE_DIR/left"
    chattr -p $(($(stat -c %i "$ORLOP_STATE_DIR/volumes/kept/_data") | 1 << 31)) "$ORLOP_STATE_DIR/left" || fail chattr

    node_start
    orlop up >/dev/null 2>&1 || fail "up: $(orlop why)"
    expect_match "a volume has all its room" "12\+0 records out" "$(write free /kept/f 12)"
    expect_match "and no more" "quota exceeded|No space left" "$(write free /kept/g 12)"
    expect "a file of the image is changed" x "$(in_ small sh -c 'echo x >>/etc/passwd; tail -n 1 /etc/passwd')"
    expect_match "more than the limit" "quota exceeded|No space left" "$(write small /f 12)"
    expect "what df says" 8192 "$(in_ small df -k / | awk 'END {print $2}')"
    expect_match "another task's limit" "12\+0 records out" "$(write large /f 12)"
    expect_match "no limit" "30\+0 records out" "$(write free /f 30)"
    before=$(started)
    pid=$(orlop inspect --format '{{.State.Pid}}' "$(orlop ps -q small)")
    [ "$pid" -gt 1 ] && kill -9 "$pid" || fail "cannot kill small, whose process is '$pid'"
    wait_until 30 again || fail "after a restart: $(orlop why small)"
    [ "$(in_ small stat -c %s /f)" -gt 4000000 ] || fail "what was written is gone"
    expect_match "the limit after a restart" "quota exceeded|No space left" "$(write small /g 12)"
    in_ small rm -f /f /g
    expect_match "room again" "6\+0 records out" "$(write small /f 6)"
    orlop down >/dev/null 2>&1 || fail down
    [ "$form" != short ] || exit 0

    # A tenant with a quota of disk: a limit for each root with its anonymous volumes, and for each volume, until it is removed.
    orlop tenant create acme --isolation any --disk 100m >/dev/null 2>said || fail "tenant create: $(cat said)"
    grep -q "cannot enforce disk quotas" said && fail "the node can limit what is written: $(cat said)"
    file=acme.yaml
    of_acme() { orlop --tenant acme -f $file "$@" 2>&1; }
    of_acme up -d | grep -q "quota of disk of tenant acme: .* of 100 MiB" || fail "a root has 1 GiB unless its file says less"
    file=sized.yaml
    sed 's/#//' acme.yaml >$file
    old=$ORLOP_STATE_DIR/volumes/acme@acme_data/_data/old # of before the quota, and more than its size
    mkdir -p "$old" && fallocate -l 25M "$old/f" || fail "an old volume"
    out=$(of_acme create) || fail "create of acme: $out"
    head -c 30M /dev/zero >large
    expect_match "files that are sent to one that has never run" "quota exceeded|No space left" "$(of_acme cp large box:/)"
    of_acme rm -f >/dev/null
    out=$(of_acme up -d) || fail "up of acme: $out"
    acme_runs() { of_acme exec -T box true >/dev/null; }
    wait_until 60 acme_runs || fail "acme does not run: $(of_acme why box)"
    fills() { of_acme exec -T box dd if=/dev/zero of="$1" bs=1M count="$2" "${@:3}"; }
    expect_match "an old file grows by the size" "12\+0 records out" "$(fills /data/old/f 12 seek=25)"
    expect_match "and no more" "quota exceeded|No space left" "$(fills /data/old/g 12)"
    of_acme exec -T box sh -c 'rm /data/old/g; truncate -s 25M /data/old/f' >/dev/null
    expect_match "a tenant's volume" "quota exceeded|No space left" "$(fills /data/f 30)"
    of_acme exec -T box rm /data/f >/dev/null
    expect_match "files that are sent to it" "quota exceeded|No space left" "$(of_acme cp large box:/data/)"
    expect_match "its root beside that" "12\+0 records out" "$(fills /f 12)"
    expect_match "an anonymous volume has the room of the root" "quota exceeded|No space left" "$(fills /more/f 12)"
    expect_match "its root to the brim" "quota exceeded|No space left" "$(of_acme exec -T box dd if=/dev/zero of=/g bs=4k count=2000)"
    out=$(of_acme restart -t 0) || fail "restart with a full root: $out"
    wait_until 60 acme_runs || fail "acme does not run with a full root: $(of_acme why box)"
    expect_match "a full root after a restart" "quota exceeded|No space left" "$(fills /h 2)"
    expect "its limit then" 20480 "$(of_acme exec -T box df -k / | awk 'END {print $2}')"
    out=$(of_acme exec -T box rm -f /f /g /h /more/f) || fail "a full root cannot be emptied: $out"
    expect_match "room there again" "12\+0 records out" "$(fills /more/f 12)"
    out=$(of_acme up -d --force-recreate) || fail "another root for acme: $out"
    inherits() { of_acme exec -T box test -s /more/f >/dev/null && [ "$(of_acme ps -q | wc -l)" = 1 ]; }
    wait_until 60 inherits || fail "acme has lost its anonymous volume: $(of_acme why box)"
    expect_match "it has the room of the next root, too" "quota exceeded|No space left" "$(fills /f 12)"
    of_acme down >/dev/null || fail "down of acme"
    expect "what its volume takes" "20.0 MiB/100 MiB" "$(orlop tenant ls --format '{{.Disk}}')"
    of_acme down -v >/dev/null; of_acme volume rm acme_data >/dev/null
    expect "with nothing left" "0 B/100 MiB" "$(orlop tenant ls --format '{{.Disk}}')"

    # A folder without a limit, as a micro-VM has one before its disk is made.
    file=loose.yaml
    sed 's/driver_opts.*/external: true/' sized.yaml >$file
    mkdir -p "$ORLOP_STATE_DIR/volumes/acme@data/_data"
    of_acme up -d >/dev/null
    unlimited() { of_acme why box | grep -q "has no disk quota yet"; }
    wait_until 60 unlimited || fail "a volume that no quota counts: $(of_acme why box)"
    of_acme down >/dev/null || fail "down of acme"

    # What stays open of a removed root counts: here for more than the quota is then.
    file=held.yaml
    sed '/^volumes:/,$d; /volumes:/d' sized.yaml >$file
    out=$(of_acme up -d) || fail "up of acme: $out"
    wait_until 60 acme_runs || fail "acme does not run: $(of_acme why box)"
    expect_match "a file to be kept open" "16\+0 records out" "$(fills /held 16)"
    held=$(echo "$ORLOP_STATE_DIR"/tasks/*/upper/held)
    { sleep inf & } 8<"$held" # open before we go on
    holder=$!
    of_acme down >/dev/null || fail "down of acme"
    wait_until 60 test ! -e "$held" || fail "its root stays"
    orlop tenant update acme --disk 10m >/dev/null || fail "tenant update"
    sed -i s/20M/4M/ $file
    of_acme up -d >/dev/null
    refused() { of_acme why box | grep -q "still take 16 MiB"; }
    wait_until 60 refused || fail "a start beside removed files: $(of_acme why box)"
    kill $holder; wait $holder; holder=
    wait_until 120 acme_runs || fail "acme does not run when they are closed: $(of_acme why box)"
    of_acme down >/dev/null || fail "down of acme"
    orlop tenant rm acme >/dev/null || fail "tenant rm"
    node_stop
    umount "$ORLOP_STATE_DIR" || fail umount
}

on mke2fs -q -t ext4 -O quota,project || { echo "SKIP: no ext4 with project quotas here (CONFIG_QFMT_V2): $out"; exit 77; }
if command -v mkfs.xfs >/dev/null; then
    on mkfs.xfs -q || skip_case "no xfs with project quotas here (CONFIG_XFS_QUOTA): $out"
else
    skip_case "XFS: needs mkfs.xfs"
fi
