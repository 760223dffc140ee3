#!/bin/bash
# Devices by name: a CDI file of the test's, and what a container sees of it.
. "$(dirname "$0")/../../lib/node.sh"
export ORLOP_CDI_DIRS=$test_dir/cdi-etc:$test_dir/cdi-run
mkdir -p "$test_dir"/{app,cdi-etc,cdi-run,lib}
cd "$test_dir/app" || exit 1
echo "a driver's library" >"$test_dir/lib/libx.so.5"
# The hook does what drivers' hooks do: it reads from the state where the bundle is, from there where the root is.
cat >"$test_dir/lib/hook" <<'SH'
#!/bin/sh
bundle=$(sed 's/.*"bundle":"\([^"]*\)".*/\1/')
root=$bundle/$(sed 's/.*"path":"\([^"]*\)".*/\1/' "$bundle/config.json")
case $1 in
links) grep -q '"DRIVER=5"' "$bundle/config.json" || exit 1
    ln -s libx.so.5 "$root/usr/lib/libx.so" && echo "$FROM" >"$root/usr/lib/from" ;;
fail) echo "the driver is too old" >&2; exit 4 ;;
esac
SH
chmod +x "$test_dir/lib/hook"
cat >"$test_dir/cdi-etc/vendor.json" <<JSON
{
  "cdiVersion": "0.7.0",
  "kind": "vendor.com/class",
  "containerEdits": {
    "env": ["DRIVER=5", "SERVICE=device"],
    "additionalGids": [4321],
    "mounts": [{"hostPath": "$test_dir/lib/libx.so.5", "containerPath": "/usr/lib/libx.so.5", "options": ["ro", "nosuid", "nodev", "noexec", "bind"]}],
    "hooks": [{"hookName": "createContainer", "path": "$test_dir/lib/hook", "args": ["hook", "links"], "env": ["FROM=hook"]}]
  },
  "devices": [
    {"name": "zero", "containerEdits": {"deviceNodes": [{"path": "/dev/vendor/0", "hostPath": "/dev/zero"}]}},
    {"name": "log", "containerEdits": {"deviceNodes": [{"path": "/dev/vendor/log", "type": "c", "major": 1, "minor": 11, "permissions": "r"}]}},
    {"name": "old", "containerEdits": {"hooks": [{"hookName": "createContainer", "path": "$test_dir/lib/hook", "args": ["hook", "fail"]}]}},
    {"name": "late", "containerEdits": {"hooks": [{"hookName": "poststart", "path": "/bin/late"}]}}
  ]
}
JSON
cat >"$test_dir/cdi-run/nvidia.yaml" <<'YAML'
cdiVersion: 0.5.0
kind: nvidia.com/gpu
devices:
- name: "0"
  containerEdits: {env: [GPU0=yes], deviceNodes: [{path: /dev/nvidia0, hostPath: /dev/full}]}
- name: all
  containerEdits: {env: [GPUS=all]}
containerEdits:
  env: [NVIDIA_VISIBLE_DEVICES=void]
YAML
node_start
import busybox

cat >compose.yaml <<'YAML'
name: d
x-box: &box {image: busybox, command: ["sleep", "inf"], stop_signal: KILL}
services:
  device:
    <<: *box
    user: "1000"
    read_only: true
    group_add: [2000]
    environment: {SERVICE: service, OWN: own}
    devices: ["vendor.com/class=zero"]
  all: {<<: *box, gpus: all}
  first:
    <<: *box
    deploy: {resources: {reservations: {devices: [{capabilities: [gpu], count: 1}, {driver: cdi, device_ids: [vendor.com/class=log], capabilities: [cdi]}]}}}
    cap_add: [SYSLOG]
YAML
expect_code 0 orlop up
env_of() { orlop exec "$1" cat /proc/1/environ | tr '\0' '\n'; }
inside() { orlop exec device sh -c "$1" 2>&1; }
e=$(env_of device)
expect_match "a variable of the file" "^DRIVER=5$" "$e"
expect_match "a device's variable wins" "^SERVICE=device$" "$e"
expect_match "the service's own stays" "^OWN=own$" "$e"
expect "its node" "character special file 1:5 666" "$(inside 'stat -c "%F %t:%T %a" /dev/vendor/0')"
expect "it can be read" 4 "$(inside 'head -c 4 /dev/vendor/0 | wc -c')"
expect "what it mounts, by the hook's link" "a driver's library" "$(inside 'cat /usr/lib/libx.so')"
expect "the hook's environment" hook "$(inside 'cat /usr/lib/from')"
expect_match "the mount's options" " ro,nosuid,nodev,noexec" "$(inside 'grep libx.so /proc/self/mountinfo')"
expect_match "its groups" "^Groups:.0 2000 4321 *$" "$(inside 'grep Groups: /proc/1/status')"
expect "nothing of the host's way to the root" 0 "$(inside 'grep -c rootfs /proc/self/mountinfo')"
expect_match "gpus: all" "^GPUS=all$" "$(env_of all)"
expect_match "the file's own edits" "^NVIDIA_VISIBLE_DEVICES=void$" "$(env_of all)"
expect_match "the first GPU" "^GPU0=yes$" "$(env_of first)"
expect_absent "another device is not there" nvidia orlop exec device ls /dev
expect "numbers of the file" 1 "$(orlop exec first sh -c 'head -c 1 /dev/vendor/log | wc -c' 2>&1)"
expect_match "not more than its permissions" "Operation not permitted" "$(orlop exec first sh -c 'echo x >/dev/vendor/log' 2>&1)"
orlop down >/dev/null 2>&1 || fail down

# Who asks for what is not there, or cannot be had in full, is told.
refused() { # DEVICE PATTERN
    printf 'name: r\nservices: {a: {image: busybox, command: ["sleep", "inf"], devices: ["%s"]}}\n' "$1" >refused.yaml
    expect_code 6 orlop -f refused.yaml up
    expect_match "why not $1" "$2" "$(orlop -f refused.yaml why a)"
    orlop -f refused.yaml down >/dev/null 2>&1 || fail "down after $1"
}
refused vendor.com/class=none "no device vendor.com/class=none; available: vendor.com/class=zero, vendor.com/class=log"
refused vendor.com/class=old "hook: [^ ]*/lib/hook fail: exit code 4: the driver is too old"
refused vendor.com/class=late "hook /bin/late: stage .poststart. is not supported, only createContainer"
node_stop
