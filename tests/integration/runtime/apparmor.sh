#!/bin/bash
# security_opt: apparmor=PROFILE, for the service's own process and for an exec. A node that has no AppArmor, or not this
# profile, says so. Other containers get the default profile, which keeps the host's profiles from attaching.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
expect_code 0 orlop dev --detach --docker-api
import busybox
cat >compose.yaml <<'YAML'
name: a
services:
  confined: {image: busybox, command: ["sleep", "inf"], init: true, security_opt: ["apparmor=orlop-test"]}
YAML
# A mock of AppArmor, in the test's mount namespace, whose parser fails until the file `fixed` exists.
check_doctor_reports_a_failed_load() {
    [ -d /sys/kernel/security ] || return 0 # a kernel without securityfs has no mount point
    mount -t tmpfs none /sys/kernel/security || fail "mount the mock"
    mkdir /sys/kernel/security/apparmor bin
    : >/sys/kernel/security/apparmor/profiles
    printf '#!/bin/sh\ncat >/dev/null\n[ -e %s/fixed ] || ! echo "syntax error"\n' "$test_dir" >bin/apparmor_parser
    chmod +x bin/apparmor_parser
    echo 'services: {once: {image: busybox}}' >once.yaml
    restart_and_diagnose() {
        expect_code 0 orlop dev --stop
        PATH=$test_dir/bin:$PATH expect_code 0 orlop dev --detach
        expect_code 0 orlop -p once -f once.yaml run -T --rm once true </dev/null
        out=$(orlop doctor)
    }
    restart_and_diagnose
    expect_match "doctor" "note +apparmor .*did not load .apparmor_parser: syntax error" "$out"
    touch fixed
    restart_and_diagnose
    [[ $out = *kernel* && $out != *"did not load"* ]] || fail "doctor after the fix: $out"
    umount /sys/kernel/security
}
if [ "$(cat /sys/module/apparmor/parameters/enabled 2>/dev/null)" != Y ]; then
    expect_code 6 orlop up
    expect_match "a node without AppArmor" "this node has no AppArmor" "$out"
    expect_code 0 orlop down
    check_doctor_reports_a_failed_load
    node_stop
    exit
fi
test_cleanup() { apparmor_parser --remove "$test_dir/profile"; }
cat >profile <<'END'
profile orlop-test flags=(attach_disconnected,mediate_deleted) {
  file,
  capability,
  network,
  signal,
  ptrace,
  deny /etc/secret r,
}
profile orlop-test-host /orlop-test/cat flags=(attach_disconnected) {
  file,
}
END
expect_code 6 orlop up
expect_match "a profile that is not there" "this node has not loaded the profile orlop-test" "$out"
apparmor_parser --add profile || fail "load the profile"
orlop up >out 2>&1 || fail "up: $(cat out)"
expect "of an exec" "orlop-test (enforce)" "$(orlop exec confined cat /proc/self/attr/current)"
# Behind its init, which has none: it began as the keeper.
expect "of the service" "orlop-test (enforce)" "$(orlop exec confined sh -c 'cat /proc/$(pidof sleep)/attr/current')"
orlop exec confined sh -c 'echo x >/etc/secret' || fail "write what only must not be read"
expect_code 1 orlop exec confined cat /etc/secret

profile_of() { # SETTINGS
    echo "services: {once: {image: busybox, ${1-}}}" >once.yaml
    orlop -p once -f once.yaml run -T --rm once sh -c 'mkdir /orlop-test; cp /bin/busybox /orlop-test/cat; /orlop-test/cat /proc/self/attr/current' </dev/null
}
expect "the default" "orlop-default (enforce)" "$(profile_of)"
expect "unconfined" "orlop-test-host (enforce)" "$(profile_of 'security_opt: [apparmor=unconfined]')"
expect_code 0 orlop tenant create acme --isolation any
expect "a tenant's" "orlop-default (enforce)" "$(ORLOP_TENANT=acme profile_of 'security_opt: [apparmor=unconfined]')"
echo '  plain: {image: busybox, command: [sleep, inf], init: true, cap_add: [SYS_ADMIN]}' >>compose.yaml
expect_code 0 orlop up
docker_profile() { curl -fsS --unix-socket "$ORLOP_RUN_DIR/docker.sock" "http://docker/containers/$1/json" | jq -r .AppArmorProfile; }
expect "Docker's inspect" "orlop-default orlop-test" "$(docker_profile a-plain-1) $(docker_profile a-confined-1)"
expect_code 1 orlop exec plain sh -c 'cat /proc/self/attr/current; umount /sys/firmware && ls /sys/firmware/memmap'
expect_match "of an exec" "^orlop-default .enforce" "$out"
expect_match "behind a removed mask" "memmap.*Permission denied" "$out"
node_stop
