#!/bin/bash
# Purging the Debian package keeps the data of apps, and the state of an installation from the archive.
# shellcheck source=tests/lib/node.sh
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" && mkdir bin || exit 1
for program in deb-systemd-helper delgroup; do ln -s /bin/true bin/$program; done

# purge FILE...: prints which of the files remain. The script sees directories of its own in place of the machine's.
purge() {
    # shellcheck disable=SC2016 # for the inner shell
    PATH=$PWD/bin:$PATH unshare --mount sh -ec '
        for dir in /var/lib /run /etc; do mount -t tmpfs purge $dir; done
        for file; do install -D /dev/null "$file"; done
        sh "$0" purge >&2
        for file; do [ ! -e "$file" ] || echo "$file"; done' "$test_root/deploy/debian/postrm" "$@" | xargs
}
state=/var/lib/orlop

case_state_without_data_is_deleted() {
    expect "remaining files" /etc/other "$(purge /etc/other $state/scheduler/log $state/volumes/empty/meta $state/tasks/1/log)"
}

case_data_is_kept() {
    for data in volumes/db/_data/table volumes/vm/disk tasks/1/anon/0f/_data/table snapshots/_/chunks/1; do
        expect "remaining files" "$state/scheduler/log $state/$data" "$(purge $state/scheduler/log "$state/$data")"
    done
}

case_installation_from_the_archive_is_kept() {
    local files=(/etc/systemd/system/orlop.service /run/orlop/api.sock "$state/scheduler/log")
    expect "remaining files" "${files[*]}" "$(purge "${files[@]}")"
}
run_cases "$@"
