#!/bin/bash
# install.sh --public-key installs only what that key's owner has signed, and only if the host's glibc is new enough.
# The archive is a minimal one, to keep this fast.
# cluster_ssh.sh covers `node add` and `node upgrade`.
# shellcheck disable=SC2154 # variables of tests/lib
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit
archive=release/orlop-client-1.0.0.tar.gz
for key in builder other; do expect_code 0 ssh-keygen -q -t ed25519 -N '' -C "two words" -f $key; done
echo '#!/bin/sh' | install -D /dev/stdin tree/bin/orlop
printf 'machine=%s\nversion=1.0.0\nglibc=2.17\n' "$(uname -m)" | install -D /dev/stdin tree/share/orlop/release

write_checksums() { (cd release && sha256sum orlop-* >SHA256SUMS); }
new_release() { # [NAMESPACE]
    rm -rf release prefix && mkdir release && tar -czf $archive tree && write_checksums
    expect_code 0 ssh-keygen -Y sign -f builder -n "${1-orlop-release}" release/SHA256SUMS
}
installer() { sh "$test_root/deploy/install.sh" --prefix "$test_dir/prefix" "$@"; }
refuses() { # CODE PATTERN KEY [OPTION...]
    expect_output "$1" "$2" installer --public-key "${@:3}" $archive
    expect_empty "installed files" ls -A prefix
}

case_valid_signature() {
    new_release
    expect_output 0 "signature is valid" installer --public-key builder.pub $archive
    expect_code 0 prefix/bin/orlop
    cut -d ' ' -f 1,2 other.pub builder.pub | sed 's/$/\r/' >both.pub
    expect_output 0 "signature is valid" installer --public-key both.pub $archive
    expect_absent "with a key" "not checked" installer --public-key builder.pub $archive
}

case_upgrades_need_the_key_of_the_installation() {
    new_release
    expect_code 0 installer --public-key builder.pub $archive
    expect_output 0 "signature is valid" installer $archive
    rm release/SHA256SUMS.sig
    expect_output 3 "cannot read the signature.*installed.pub" installer $archive
    expect_code 0 ssh-keygen -Y sign -f other -n orlop-release release/SHA256SUMS
    expect_output 3 "wrong signature" installer $archive
    expect_output 3 "wrong signature" installer --sha256 "$(sha256sum $archive | cut -d ' ' -f 1)" $archive

    expect_code 0 installer --public-key other.pub $archive
    expect_output 0 "signature is valid" installer $archive
    expect_code 0 installer --remove
    expect_empty "files after the removal" find prefix -type f
}

case_notes_without_a_key() {
    new_release
    expect_absent "without a key" "signature is valid" installer $archive
    expect_output 0 "signature was not checked.*--public-key FILE" installer $archive
    expect "notes on bundled libraries" 1 "$(grep -c 'upgrade Orlop to update them' <<<"$out")"
}

case_glibc() {
    local present needed
    present=$(getconf GNU_LIBC_VERSION | cut -d ' ' -f 2)
    for needed in 2.100 3.0 2.9 "$present"; do
        sed -i "s/^glibc=.*/glibc=$needed/" tree/share/orlop/release
        new_release
        case $needed in
        2.100 | 3.0) refuses 4 "needs glibc $needed or later, but this host has $present" builder.pub ;;
        *) expect_code 0 installer $archive ;;
        esac
    done
}

case_wrong_key() {
    new_release
    refuses 3 "wrong signature" other.pub
    refuses 2 "contains no SSH public key" builder
    refuses 2 "cannot read the public key" missing.pub
    refuses 2 "needs a value" ""
}

case_missing_or_unrelated_signature() {
    new_release git
    refuses 3 "wrong signature" builder.pub
    : >release/SHA256SUMS.sig
    refuses 3 "wrong signature" builder.pub
    rm release/SHA256SUMS.sig
    refuses 3 "cannot read the signature" builder.pub
}

case_changed_files() {
    new_release
    refuses 3 "wrong checksum" builder.pub --sha256 00
    gzip </dev/null >>$archive
    refuses 3 "wrong checksum" builder.pub
    refuses 3 "wrong checksum" builder.pub --sha256 "$(sha256sum $archive | cut -d ' ' -f 1)"
    write_checksums
    refuses 3 "wrong signature" builder.pub
}

case_verification_by_hand() {
    local commands
    commands=$(grep -B 1 '^ssh-keygen -Y verify' "$test_root/deploy/manual/install.md")
    new_release
    cp builder.pub release.pub
    expect_output 0 "tar.gz: OK" env -C release HOME="$test_dir" sh -c "$commands"
    cp other.pub release.pub
    expect_code 255 env -C release HOME="$test_dir" sh -c "$commands"
}

run_cases "$@"
