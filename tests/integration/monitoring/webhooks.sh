#!/bin/bash
# Webhooks of a cluster with three schedulers. The receivers are in this test's own namespace.
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config ORLOP_CERTS_DIRS=$test_dir/certs.d
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
receivers=()
test_cleanup() { [ ${#receivers[@]} = 0 ] || { kill "${receivers[@]}" && wait "${receivers[@]}"; }; }
receive() {
    "$test_root/tests/integration/monitoring/webhooks.py" "$(address 254)" "$1" "$PWD" "${@:2}" >"receiver.$1" &
    receivers+=($!)
    wait_until 30 grep -q listens "receiver.$1" || fail "no receiver"
}
at=1 # the machine that is asked
ask() { on $at orlop "$@"; }
add() { ask webhook add "$1" "$url/$1" "${@:2}" >"$1.secret" || fail "webhook add $*"; }
shows() { [[ $(ask webhook ls --filter "name=^$1\$" --format '{{.Delivered}} {{.Waiting}} {{.Dropped}} {{.Result}}') == $2 ]]; }
await() { wait_until 60 shows "$@" || fail "webhook $1 is not '$2': $(ask webhook ls)"; }
network() { ask network create "$1" >/dev/null || fail "network create $1"; }

cluster_new 3
mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
url=http://$(address 254):8000
receive 8000

echo "== what is refused"
for wrong in "ftp${url#http}" "http://" "$url/a b" "${url#http://}"; do expect_code 1 ask webhook add x "$wrong"; done
expect_code 1 ask webhook add "no name" "$url"
expect_code 1 ask webhook add x "$url" --kind node.dwon
expect_match "a kind that there is not" "unknown event kind 'node.dwon'" "$out"
echo "hunter2" >plain && expect_code 2 ask webhook add x "$url" --secret-file plain
echo "whsec_c2hvcnQ=" >short && expect_code 1 ask webhook add x "$url" --secret-file short
expect_code 5 ask webhook rm x
ask tenant create acme >/dev/null 2>&1 || fail "tenant create"
for who in "viewer --role viewer" "acme --tenant acme"; do
    # shellcheck disable=SC2086 # several words
    orlop context create "${who%% *}" --host "$(address 1)" --token "$(ask token create ${who#* } 2>/dev/null)" >/dev/null || fail "context $who"
    expect_code 7 orlop --context "${who%% *}" webhook add x "$url"
    expect_code 7 orlop --context "${who%% *}" webhook ls
done
expect_empty "webhooks" ask webhook ls -q

echo "== filters, and the signature"
echo "whsec_$(head -c 25 /dev/urandom | base64)" >shop.secret
expect_empty "no secret is printed" eval "echo \"\$url/shop/hush\" | ask webhook add shop - --app shop --kind 'app.*' --secret-file shop.secret"
add nets --kind network.created --kind scheduler.leader
expect_code 1 ask webhook add nets "$url"
ask image import "$images/busybox.tar" busybox >/dev/null || fail "import"
echo 'services: {web: {image: busybox, deploy: {replicas: 0}}}' >compose.yaml
expect_code 0 ask -p other up -d
expect_code 0 ask up -d
network one
await shop "1 0 0 HTTP 204"
await nets "1 0 0 HTTP 204"
expect "of an app" "signed app.applied shop" "$(cut -d ' ' -f 3-5 shop.got)"
expect "of a kind" "signed network.created - one" "$(cut -d ' ' -f 3-6 nets.got)"

echo "== a receiver that fails: again, with the same id, and in order; no redirect is followed"
echo 307 >nets.status
network two && network three
await nets "1 2 0 HTTP 307"
rm nets.status
await nets "3 0 0 HTTP 204"
expect "attempts" "204 one 307 two 204 two 204 three" "$(cut -d ' ' -f 1,6 nets.got | uniq | xargs)"
expect "ids" 3 "$(cut -d ' ' -f 2 nets.got | sort -u | wc -l)"
echo 410 >nets.status
network four
await nets "3 0 1 HTTP 410; dropped"

echo "== Slack and Discord; a secret with a BOM and CRLF"
expect_code 2 ask webhook add x "$url" --payload irc
add slack --payload slack --app chat --kind app.applied
add discord --payload discord --app chat --kind app.applied
expect_empty "printed secrets" cat slack.secret discord.secret
cp shop.secret bom.secret
printf '\xef\xbb\xbf%s\r\n' "$(cat bom.secret)" >bom.txt
expect_code 0 ask webhook add bom "$url/bom" --app chat --kind app.applied --secret-file bom.txt
expect_code 0 ask -p chat up -d
for name in slack discord bom; do await $name "1 0 0 HTTP 204"; done
expect_match "Slack's text" "^app.applied chat" "$(jq -r .text slack.chat)"
expect_match "Discord's content" "^app.applied chat" "$(jq -r .content discord.chat)"
echo 429 >limited.status
add limited --payload discord --kind volume.created
expect_code 0 ask volume create burst
await limited "0 1 0 HTTP 429"
rm limited.status
await limited "1 0 0 HTTP 204" # not after 1500 seconds
add quiet --payload slack --app none
expect "the default kinds" "slack problem.* service.update" "$(ask webhook ls --filter name=quiet --format json | jq -r '.[0] | .format, .kinds[]' | xargs)"
add releases --payload slack --app chat --kind service.update
for version in 1 2; do
    echo "services: {web: {image: busybox, command: [sleep, ${version}d], stop_signal: SIGKILL, deploy: {update_config: {monitor: 1ms}}}}" >chat.yaml
    expect_code 0 ask -p chat -f chat.yaml up
done
await releases "1 0 0 HTTP 204"
expect_match "a release" "^service.update chat/web: revision 3 \(image busybox, deployed by .+\): done$" "$(jq -r .text releases.chat)"
expect_code 0 ask app rollback chat
await releases "2 0 0 HTTP 204"
expect_match "a rollback" "^service.update chat/web: revision 4 \(rollback to revision 2 by .+\): done$" "$(jq -r .text releases.chat)"
expect_code 0 ask -p chat down
expect_code 0 ask webhook rm slack discord bom limited quiet releases

echo "== TLS"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=receiver -addext "subjectAltName=IP:$(address 254)" \
    -keyout key.pem -out cert.pem 2>/dev/null || fail "openssl"
receive 8443 cert.pem key.pem
url=https://$(address 254):8443 add tls --kind network.removed
ask network rm one >/dev/null || fail "network rm"
await tls "0 1 0 the certificate of * is not trusted*"
install -D cert.pem "$ORLOP_CERTS_DIRS/$(address 254):8443/ca.crt"
await tls "1 0 0 HTTP 204"
expect "removed" tls "$(ask webhook rm tls)"

echo "== secrets are nowhere"
ask webhook ls --format json >list
expect "the address" "$url" "$(ask webhook ls --filter name=shop --format '{{.Host}}')"
expect_empty "secrets" eval 'cut -c 7- shop.secret nets.secret | grep -rlF -f - -e hush list "$test_dir"/[123]/run/logs'

echo "== a new leader sends what was queued, with the same IDs, and does not repeat the rest"
old=$(leader)
at=$((old % 3 + 1))
echo 503 | tee nets.status volumes.status >team.status
add volumes --kind volume.created
add team --payload slack --app chat
network five
expect_code 0 ask volume create queued # an event without a log entry
for version in 3 4; do
    sed -i "s/sleep, .d/sleep, ${version}d/" chat.yaml
    expect_code 0 ask -p chat -f chat.yaml up
done
echo 'services: {big: {image: busybox, deploy: {placement: {constraints: [node.hostname == none]}}}}' >big.yaml
expect_code 0 ask -p chat -f chat.yaml -f big.yaml up -d big
await team "0 2 0 HTTP 503"
await nets "3 1 1 HTTP 503"
await volumes "0 1 0 HTTP 503"
# The leader replicates its events and its progress together, once a second. A problem takes 5 s to resolve.
echo 'services: {clock: {image: busybox, deploy: {placement: {constraints: [node.hostname == none]}}}}' >clock.yaml
expect_code 0 ask -p clock -f clock.yaml up -d
eventually problem.opened ask -p clock events --no-follow
expect_code 0 ask -p clock -f clock.yaml stop
eventually problem.resolved ask -p clock events --no-follow
add images --kind 'image.*' # the leader may die before it has recorded this one's progress
machine_kill "$old"
ids=$(grep -hE '^503 .* (five|queued) ' nets.got volumes.got | cut -d ' ' -f 2 | uniq)
: >nets.got
rm ./*.status
network six
eventually ' six ' cat nets.got
eventually '^204' cat volumes.got
expect "from the new leader" "network.created five scheduler.leader - network.created six" "$(grep '^204' nets.got | cut -d ' ' -f 4,6 | xargs)"
expect "the IDs" "$ids" "$(grep -hE '^204 .* (five|queued) ' nets.got volumes.got | cut -d ' ' -f 2)"
# The old leader may have had unreplicated events only for these two.
for name in volumes images; do eventually '^204 .* signed events.missed ' cat $name.got; done
expect "the notice comes once, after the queued events" "volume.created events.missed" "$(grep '^204' volumes.got | cut -d ' ' -f 4 | xargs)"
eventually 'service.unschedulable' cat team.chat
eventually 'service.update chat' cat team.chat
expect_empty "needless notices" grep events.missed nets.got shop.got team.chat
expect "events that the old leader had delivered" 1 "$(wc -l <shop.got)"
expect "who sends" "$(address "$(leader $at)")" "$(tail -n 1 nets.got | cut -d ' ' -f 7)"
expect_empty "forged ones" grep FORGED ./*.got
