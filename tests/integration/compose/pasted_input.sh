#!/bin/bash
# Input copied from templates and other tools: device directories, schedules and tokens.
. "$(dirname "$0")/../../lib/node.sh"
cd "$test_dir" || exit 1
node_start >/dev/null
import busybox

service() { printf 'name: p\nservices: {a: {image: busybox, stop_signal: SIGKILL, %s}}\n' "$1" >compose.yaml; }
fails_with() {
    orlop up >out 2>&1 && fail "up succeeded, expected: $1"
    grep -qF -- "$1" out || fail "expected '$1': $(<out)"
}

mkdir -p dri/sub empty many
mknod dri/card0 c 1 5 && mknod dri/sub/card1 c 1 5 && ln -s card0 dri/link && touch dri/file || fail "mknod"
service "command: [sleep, inf], devices: ['$PWD/dri/:/dev/dri/', '/dev/zero:/dev/single']"
expect_code 0 orlop up
expect "devices" "/dev/dri/card0 /dev/dri/sub/card1" "$(orlop exec -T a find /dev/dri ! -type d </dev/null | sort | xargs)"
expect_code 0 orlop exec -T a head -c 0 /dev/dri/sub/card1 /dev/single </dev/null
expect_code 0 orlop down
service "command: [sleep, inf], devices: ['$PWD/empty:/dev/dri']"
fails_with "contains no devices"
for i in {0..128}; do mknod "many/$i" c 1 5; done
service "command: [sleep, inf], devices: ['$PWD/many:/dev/dri']"
fails_with "more than 128 devices"
expect_code 0 orlop down

service "command: [sh, -c, 'echo sudo: The \\\"no new privileges\\\" flag is set; exit 1']"
orlop up >out 2>&1
has_hint() { [[ $(orlop why a 2>&1) == *no-new-privileges:false* ]]; }
wait_until 20 has_hint || fail "no hint for sudo: $(orlop why a 2>&1)"
expect_code 0 orlop down

for schedule in '0 3 * * *\n' '@daily ' '0 3 ? * mon' '@every 1d'; do
    service "x-orlop: {schedule: \"$schedule\", timezone: utc}"
    expect_code 0 orlop up
    service "x-orlop: {snapshot: {schedule: \"$schedule\", verify: \"$schedule\", timezone: utc}}"
    expect_code 0 orlop -p snapshots up --dry-run
done
service 'x-orlop: {schedule: "CRON_TZ=UTC 0 3 * * *"}'
fails_with "move the time zone"

service "mac_address: '00:00:00:00:00:00', command: ['true']"
expect_code 0 orlop -p mac up
for visible in null "'0, 1'" GPU-abc; do
    service "runtime: nvidia, environment: {NVIDIA_VISIBLE_DEVICES: $visible}"
    expect_code 1 orlop -p gpu up --dry-run
    expect_match "GPUs $visible" "Waiting.*nvidia.com/gpu" "$out"
done
service "runtime: nvidia, environment: {NVIDIA_VISIBLE_DEVICES: void}, command: ['true']"
expect_code 0 orlop -p gpu up

service "stop_grace_period: 5s, deploy: {resources: {limits: {memory: 64m}}}"
orlop config --format json >printed.json
expect "the printed JSON, loaded again" "$(<printed.json)" "$(orlop -f printed.json config --format json)"
sed -i s/5000000000/5/ printed.json
expect_code 3 orlop -f printed.json config

token=$(orlop token create --api 2>hint) && url=$(grep -o 'http://[^/]*' hint) || fail "no API: $(<hint)"
status() { curl -s --noproxy '*' -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $1" "$url/metrics"; }
expect "blanks around a token" 200 "$(status " $token ")"
expect "text after a token" 401 "$(status "$token x")"
printf '\xef\xbb\xbfwhsec_%s\r\n' "$(head -c 25 /dev/urandom | base64)" >secret
expect_code 0 orlop webhook add bom "$url/hook" --secret-file secret
