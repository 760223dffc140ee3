# Sourced instead of tests/lib/cluster.sh by make_cluster and stored_cluster.sh: what the fixtures in clusters/ need around them.
# shellcheck shell=bash
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib/cluster.sh"
# shellcheck source=tests/lib/gitea.sh
. "$test_root/tests/lib/gitea.sh"
# shellcheck source=tests/lib/backup.sh
. "$test_root/tests/lib/backup.sh"
# shellcheck source=tests/integration/upgrade/stored/since.sh
. "$test_root/tests/integration/upgrade/stored/since.sh"
sops=$("$test_root/tests/lib/conda_install" --path sops)
[ -x "$sops" ] || { echo "SKIP: needs tests/lib/conda_install sops, which needs micromamba"; exit 77; }
ORLOP_MICROVM_KERNEL=$("$test_root/tests/vm/kernel") || fail "there is no kernel for guests"
export PATH=${sops%/*}:$PATH SOPS_DISABLE_VERSION_CHECK=1 ORLOP_MICROVM_KERNEL
boot_options=(--microvm-emulation)
# shellcheck disable=SC2034 # the maximum, for the scripts that source this file
preview_days=365

# The state has the path of the backup repository, so it is the same in every run. The mount is private to the test.
project=/var/opt
mkdir "$test_dir/project" && mount --bind "$test_dir/project" $project && cd $project || fail "cannot mount $project"
test_cleanup() {
    gitea_stop
    umount "$project"
}
machine_stop() { on "$1" orlop dev --stop >/dev/null && on "$1" umount --lazy "$project"; }
o() { on 1 orlop "$@" </dev/null; }
# tiny APP SERVICE ARGUMENT...
tiny() { o -p "$1" exec -T "$2" /tiny "${@:3}"; }

# Serves an empty repository with the keys in $project, and changes into its clone.
start_git_server() {
    install -D -m 600 "$project/host_key" "$test_dir/gitea/host_key" && lan_make || fail "cannot prepare the Git server"
    gitea_start "$(address 254)"
    repository pushed
    gitea_api POST repos/team/pushed/keys "$(jq -n --rawfile key "$project/deploy_key.pub" '{title: "deploy", key: $key}')" >/dev/null
}
