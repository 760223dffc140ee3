#!/bin/bash
# deploy/install-packages and install.sh wait for each of apt's locks, and say so. The real apt and dpkg run in a root
# directory of the test, with a repository of one empty package.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT
mkdir -p "$test_dir"/{deploy/packages,package/DEBIAN,repository}
cp -r deploy/{install-packages,install.sh,packaging,programs} "$test_dir/deploy"
cd "$test_dir" || exit 1
root=$test_dir/root
export APT_CONFIG=$test_dir/apt.conf DPKG_ADMINDIR=$root/var/lib/dpkg
cat >apt.conf <<END
Dir "$root";
Dir::State::status "$DPKG_ADMINDIR/status";
DPkg::Options { "--root=$root"; "--log=/dev/null"; };
APT::Sandbox::User root;
END
printf '%s\n' "Package: sample" "Version: 1" "Architecture: all" "Maintainer: none" "Description: empty" >package/DEBIAN/control
expect_code 0 dpkg-deb --build package repository/sample.deb
(cd repository && dpkg-scanpackages . >Packages 2>/dev/null) || fail "dpkg-scanpackages"
echo sample >deploy/packages/sample
echo missing >deploy/packages/missing

new_root() {
    rm -rf "$root"
    mkdir -p "$root"/{etc/apt/{apt.conf,preferences}.d,var/{lib/{dpkg,apt/lists},cache/apt/archives,log/apt}}
    touch "$DPKG_ADMINDIR/status"
    echo "deb [trusted=yes] copy:$test_dir/repository ./" >"$root/etc/apt/sources.list"
}
# install_while_locked LOCK COMMAND...
install_while_locked() {
    local installer
    new_root
    coproc { exec python3 -c 'import fcntl, sys; lock = open(sys.argv[1], "w"); fcntl.lockf(lock, fcntl.LOCK_EX); print(flush=True); input()' "$root/$1"; }
    read -r <&"${COPROC[0]}" || fail "cannot lock $1"
    "${@:2}" >output 2>&1 &
    installer=$!
    eventually "^waiting .*$1. It is held by process $COPROC_PID" cat output
    echo >&"${COPROC[1]}"
    wait $installer || fail "the installation failed: $(cat output)"
    expect "the package" "install ok installed" "$(dpkg-query -W -f '${Status}' sample)"
}
# Only the installer's functions for packages, because the rest would install Orlop.
release_installer() { manager=apt-get sh -euc "$(sed -n '/^\(apt_get_wait\|install_packages\)() {$/,/^}$/p' deploy/install.sh); install_packages -y sample"; }

case_lists() { install_while_locked var/lib/apt/lists/lock deploy/install-packages sample; }
case_dpkg() { install_while_locked var/lib/dpkg/lock-frontend deploy/install-packages sample; }
case_downloads() { install_while_locked var/cache/apt/archives/lock deploy/install-packages sample; }
case_release_installer() { install_while_locked var/lib/apt/lists/lock release_installer; }
case_other_errors_are_reported() {
    new_root
    expect_output 100 "Unable to locate package missing" deploy/install-packages missing
}
run_cases "$@"
