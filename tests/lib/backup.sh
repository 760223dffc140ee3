# Sourced after node.sh or cluster.sh by the tests of backups.
#
#   backup_local DIRECTORY, backup_s3    create a repository (the latter after s3_start), and set "${repository[@]}"
#                                        to the arguments that name it
#   backup_copy DIRECTORY                fills a new repository with `restic copy` from that one, and names it instead
#   plain_restic ARGS...                 restic on that repository
# shellcheck shell=bash disable=SC2034,SC2154 # variables are shared with the test
command -v restic >/dev/null || { echo "SKIP: needs restic"; exit 77; }
[ -c /dev/fuse ] || { echo "SKIP: needs /dev/fuse"; exit 77; }
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
passphrase='correct horse, "battery" & staple'
echo "$passphrase" >"$test_dir/passphrase"
# No test runs for the half year until this schedule is due.
never="0 0 1 $(date -u -d '+6 months' +%-m) *"

backup_local() {
    python3 "$test_root/tests/lib/restic_repository.py" "$1" "$passphrase" || fail "cannot create a repository"
    repository=("$1" --passphrase-file "$test_dir/passphrase")
}
backup_copy() {
    local from=${repository[0]}
    python3 "$test_root/tests/lib/restic_repository.py" "$1" "$passphrase" --no-node-key || fail "cannot create a repository"
    repository=("$1" --passphrase-file "$test_dir/passphrase")
    expect_code 0 plain_restic copy --no-lock --from-repo "$from" --from-password-file "$test_dir/passphrase"
}
backup_s3() {
    local file
    backup_local "$test_dir/empty"
    for file in "$test_dir/empty/config" "$test_dir"/empty/keys/*; do
        s3_curl "$S3_BUCKET/cluster/${file#"$test_dir/empty/"}" -T "$file" >/dev/null || fail "cannot upload $file"
    done
    printf 'AWS_ACCESS_KEY_ID=%s\r\nAWS_SECRET_ACCESS_KEY=%s\r\n' "$S3_ACCESS_KEY" "$S3_SECRET_KEY" >"$test_dir/s3.env"
    repository=("s3:$S3_ENDPOINT/$S3_BUCKET/cluster" "${repository[@]:1}" --credentials-file "$test_dir/s3.env")
}
# The keys are always set, so restic never asks a metadata service for them.
plain_restic() {
    AWS_ACCESS_KEY_ID=${S3_ACCESS_KEY:-unused} AWS_SECRET_ACCESS_KEY=${S3_SECRET_KEY:-unused} \
        restic --no-cache -r "${repository[0]}" -p "$test_dir/passphrase" "$@"
}
# backup_field NAME: of `orlop backup status`
backup_field() { orlop backup status --format json | jq -r ".$1"; }
backup_is_idle() {
    local status
    status=$(orlop backup status) && ! grep -q ^Running <<<"$status"
}
has_problem() { orlop status 2>&1 | grep -q "$1"; }
lacks_problem() { ! has_problem "$1"; }
keep_one=(--schedule "$never" --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0)
backup_numbers() { orlop backup ls -q | xargs; }

# The app "notes" keeps one word in a volume.
notes_up() {
    import busybox
    expect_code 0 orlop -p notes -f - up <<<'{volumes: {data: {}},
        services: {db: {image: busybox, command: [sleep, inf], stop_signal: SIGKILL, volumes: ["data:/data"]}}}'
}
notes_exec() { wait_until 60 orlop -p notes exec -T db true && orlop -p notes exec -T db "$@"; }
notes_write() { expect_code 0 notes_exec sh -c "echo $1 >/data/word"; }
notes_read() { notes_exec cat /data/word; }

# restic_intercept PROGRAM: call it before the nodes start. Then `restic_hook PATTERN CODE` makes the next restic whose
# arguments match the glob PATTERN run the shell CODE first.
restic_intercept() {
    mkdir "$test_dir/intercept"
    cat >"$test_dir/intercept/restic" <<SH
#!/bin/sh
restic=$(command -v "$1")
[ ! -e $test_dir/hook ] || . $test_dir/hook
exec \$restic "\$@"
SH
    chmod +x "$test_dir/intercept/restic"
    PATH=$test_dir/intercept:$PATH
}
restic_hook() { echo "case \"\$*\" in $1) rm $test_dir/hook; $2 ;; esac" >"$test_dir/hook"; }
