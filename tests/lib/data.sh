# Sourced after cluster.sh and backup.sh: the app "shop" has a service for each kind of data, which keeps one word.
# shellcheck shell=bash disable=SC2154 # variables are shared with the test
declare -A data_settings=(
    [volume]='volumes: ["data:/data"]'
    [anonymous]='volumes: [/data]'
    [bind]='volumes: ["./files:/data"]'
    [mount]='volumes: ["./media:/data"]'
    [vm-disk]='mem_limit: 128m, isolation: microvm, x-orlop: {suspend_after: 5s}'
)
project=$test_dir/home/shop
o() { on 1 orlop -p shop "$@"; }
up() { o -f "$project/compose.yaml" up "$@"; }
word_file() { case $1 in mount) echo /data/disk/word ;; vm-disk) echo /word ;; *) echo /data/word ;; esac }
write_word() { expect_code 0 o exec -T "$1" sh -c "echo $2 >$(word_file "$1") && sync $(word_file "$1")"; }
read_word() { wait_until 60 o exec -T "$1" true && o exec -T "$1" sh -c "cat $(word_file "$1") 2>/dev/null || echo nothing"; }
# entry KIND FILTER: applies the jq FILTER to that kind's entries in the inventory
entry() { on 1 orlop data ls --format json | jq -r ".[] | select(.kind == \"$1\" and (.name | endswith(\"/media\") | not)) | $2"; }

# data_cluster KIND...: two machines, each with a home directory of its own. The app runs on m1.
data_cluster() {
    local kind n
    [ "${ORLOP_DATA_LAYOUT-}" != own-disk ] || volume_disks_mount 1 2
    cluster_new 2 1
    if [[ $* == *vm-disk* ]]; then
        ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || fail "there is no kernel for guests"
        export ORLOP_MICROVM_KERNEL
        for n in 1 2; do
            expect_code 0 machine_stop $n
            expect_code 0 on $n orlop dev --detach --microvm-emulation
        done
        wait_until 60 cluster_is 2 1 || fail "the nodes do not return"
    fi
    mkdir "$test_dir/home"
    for n in 1 2; do
        mkdir -p "$test_dir/home$n/shop" || fail "mkdir"
        expect_code 0 on $n mount --bind "$test_dir/home$n" "$test_dir/home"
    done
    expect_code 0 on 1 sh -c "mkdir -p $project/media/disk && mount -t tmpfs disk $project/media/disk"
    echo UNUSED=1 >"$test_dir/home1/shop/.env"
    {
        printf 'volumes: {data: {}}\nservices:\n'
        for kind; do echo "  $kind: {image: busybox, command: [sleep, 1d], stop_signal: SIGKILL, environment: {V: '1'}, ${data_settings[$kind]}}"; done
    } >"$test_dir/home1/shop/compose.yaml"
    expect_code 0 o image import "$images/busybox.tar" busybox
    backup_local "$test_dir/repository"
    expect_code 0 o backup setup "${repository[@]}" "${keep_one[@]}"
    expect_code 0 o node cordon m2
    expect_code 0 up
    expect_code 0 o node activate m2
}
# Before cluster_end, which rejects remaining mounts. It keeps the exit code.
unmount_homes() {
    local code=$? n
    for n in 1 2; do on $n umount -Rlq "$test_dir/home"; done
    return $code
}
trap 'unmount_homes; cluster_end' EXIT
