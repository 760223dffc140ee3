#!/bin/bash
# Backup and restore in a guest with SELinux, with restic 0.18. The policy is minimal and permissive, which is enough for
# the kernel to label each new file and to refuse the label's removal. Downloads Debian's secilc.
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
restic=$root/build/s3/bin/restic

boot_guest() {
    local build=${ORLOP_BUILD:-$root/build/release} files status=0
    [ -x "$restic" ] || { echo "SKIP: needs restic 0.18 from conda-forge; run tests/lib/s3_install"; exit 77; }
    work=$(mktemp -d /var/tmp/orlop-selinux-XXXXXX)
    trap 'rm -rf "$work"' EXIT
    cd "$work"
    mkdir job
    cat >policy.cil <<'CIL'
(handleunknown allow)
(class process (transition dyntransition)) (classorder (process))
(sensitivity s0) (sensitivityorder (s0))
(user u) (role r) (role object_r) (type t) (userrole u r) (roletype r t)
(userlevel u (s0)) (userrange u ((s0) (s0))) (context any (u r t ((s0) (s0))))
(sid kernel) (sid security) (sid unlabeled) (sid fs) (sid file) (sidorder (kernel security unlabeled fs file))
(sidcontext kernel any) (sidcontext security any) (sidcontext unlabeled any) (sidcontext file any)
(allow t t (process (all)))
(fsuse xattr ext4 any) (fsuse xattr overlay any) (fsuse trans tmpfs any) (genfscon fuse "/" any)
CIL
    apt-get -qq -o APT::Sandbox::User=root download secilc
    dpkg -x secilc_*.deb secilc
    secilc/usr/bin/secilc -c 33 -o job/policy -f contexts policy.cil
    cat >job/main <<SH
#!/bin/sh -e
modprobe -a nf_tables nf_conntrack nf_conntrack_netlink nft_ct veth bridge overlay fuse
mountpoint -q /sys/fs/selinux || mount -t selinuxfs none /sys/fs/selinux
dd if=/job/policy of=/sys/fs/selinux/load bs=1M status=none
ln -s $restic /usr/bin/restic
ORLOP_IN_GUEST=1 ORLOP_TEST_PATIENCE=5 ORLOP_BUILD=$build $root/tests/vm/backup_selinux.sh
SH
    chmod +x job/main
    mapfile -t files < <(find "$build"/{cli,runtime} -type f -perm -u+x -name 'orlop*' ! -name orlop-sim ! -name orlop-client)
    files+=("$root"/tests/{check,lib,vm} "$root/deploy/images/out/busybox.tar" "$restic")
    tar -cf job.tar job -C / "${files[@]#/}"
    ORLOP_VM_OPTIONS="security=selinux enforcing=0" "$root/tests/vm/boot" disk job.tar results 3000 || status=$?
    cat results/main.out
    exit $status
}
if [ -z "${ORLOP_IN_GUEST-}" ]; then
    set -e
    boot_guest
fi

# shellcheck source=tests/lib/node.sh
. "$root/tests/lib/node.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
cd "$test_dir" || exit 1
restic version
repository=("$test_dir/repository" --passphrase-file passphrase)
node_start >/dev/null
notes_up
notes_write precious
expect_output 0 '^u:object_r:t' stat -c %C "$ORLOP_STATE_DIR/volumes/notes_data/_data/word"
expect_code 0 orlop backup setup "${repository[@]}" --schedule "$never"
expect_code 0 orlop backup run

case_one_path() {
    notes_write changed
    expect_code 0 orlop restore --yes notes db --from latest --path /data/word
    expect "the restored data" precious "$(notes_read)"
}

case_empty_node() {
    node_stop >/dev/null
    rm -rf "$ORLOP_STATE_DIR" "$ORLOP_RUN_DIR"
    node_start >/dev/null
    expect_code 0 orlop restore --cluster --yes "${repository[@]}"
    expect "the restored data" precious "$(notes_read)"
}

run_cases "$@"
