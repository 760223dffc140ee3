#!/bin/bash
# Two tenants and the administrator deploy the same file side by side: each sees its own app and nothing of the others,
# and what leads to the node, or beyond a quota, is refused with its reason.
# Seen to fail when api/scope.c gives tenants any method (A4), and without their part of message queues in prepare_task.c
# (A5).
. "$(dirname "$0")/../../lib/cluster.sh"
export ORLOP_CONFIG_DIR=$test_dir/config
machine_on 1
on 1 orlop dev --detach >/dev/null || fail "start"
on 1 orlop image import "$images/busybox.tar" busybox >/dev/null || fail "import"
on 1 orlop init >/dev/null || fail "init"
up() { on 1 orlop node ls | grep -q ' up '; }
wait_until 30 up || fail "the node is not up after init: $(on 1 orlop node ls)"
as_tenant() { on 1 orlop --context "$1" "${@:2}"; }
says() { # says TEXT EXIT-CODE COMMAND...: it fails with that, and says why
    local out code
    out=$("${@:3}" 2>&1)
    code=$?
    [ $code = "$2" ] && [[ $out == *"$1"* ]] || fail "${*:3}: exit code $code, wanted $2 and '$1': $out"
}
on 1 orlop tenant create acme --isolation any --cpus 2 --memory 256m --tasks 4 --volumes 2 --ports 1 >/dev/null || fail "tenant create"
on 1 orlop tenant create globex --isolation any >/dev/null || fail "tenant create"
says "microvm, container or any" 1 on 1 orlop tenant create z --isolation foo
says "tenant acme already exists" 1 on 1 orlop tenant create acme
for t in acme globex; do
    token=$(on 1 orlop token create --tenant $t 2>/dev/null) || fail "token for $t"
    on 1 orlop context create $t --host "$(address 1)" --token "$token" >/dev/null || fail "context of $t"
done
token=$(on 1 orlop token create --tenant acme --role viewer 2>/dev/null)
on 1 orlop context create reader --host "$(address 1)" --token "$token" >/dev/null || fail "context of a viewer"

mkdir "$test_dir/shop" && cd "$test_dir/shop" || exit 1
cat >compose.yaml <<'YAML'
services:
  web:
    image: busybox
    command: [sh, -c, 'trap "exit 0" TERM; while [ ! -e /data/name ]; do sleep 0.1; done; httpd -h /data; echo serves; sleep 100000 & wait']
    volumes: ["data:/data"]
    secrets: [key]
    stop_grace_period: 1s
    deploy: {resources: {limits: {cpus: "0.5", memory: 32m}}}
volumes: {data: }
secrets: {key: {external: true}}
YAML

# The same names three times.
for t in default acme globex; do
    echo "secret of $t" | as_tenant $t secret create key >/dev/null || fail "secret of $t"
    as_tenant $t up -d >out 2>&1 || fail "up of $t: $(cat out)"
    named() { as_tenant $t exec -T web sh -c "echo $t >/data/name"; }
    wait_until 30 named || fail "exec of $t: $(as_tenant $t why web)"
done
served() { [ "$(as_tenant "$1" exec -T web wget -qO- http://web.shop/name 2>/dev/null)" = "$1" ]; }
for t in default acme globex; do
    wait_until 30 served $t || fail "$t does not find its own web: $(as_tenant $t why web)"
    expect "secret of $t" "secret of $t" "$(as_tenant $t exec -T web cat /run/secrets/key)"
    expect "containers of $t" "shop-web-1" "$(as_tenant $t ps -a --format json | sed -n 's/.*"name": *"\([^"]*\)".*/\1/p' | xargs)"
    expect "apps of $t" "shop" "$(as_tenant $t app ls | awk 'NR > 1 {print $1}' | xargs)"
    said() { [ "$(as_tenant $t logs web | grep -c serves)" = 1 ]; } # it serves before it says so
    wait_until 20 said || fail "logs of $t: $(as_tenant $t logs web)"
    expect "stats of $t" "shop-web-1" "$(as_tenant $t stats --no-stream --format '{{.Name}}')"
    expect "volumes of $t" 1 "$(as_tenant $t volume ls -q | grep -cx shop_data)"
    as_tenant $t events --no-follow >events || fail "events of $t"
    expect "apps in the events of $t" 1 "$(grep -c app.applied events)"
done
expect "as the administrator for acme" "acme" "$(on 1 orlop --tenant acme exec -T web cat /data/name)"
grep -q 'node\.\|globex' events && fail "a tenant sees what is not its own: $(cat events)"

expect_code 0 on 1 orlop tenant update globex --isolation microvm
expect_match "what runs already" "containers of app shop keep sharing their node's kernel" "$out"
expect_code 0 on 1 orlop tenant update globex --isolation any
expect "nothing to say" globex "$out"

# The kernel counts message queues by user, and root of all containers is one.
as_tenant acme exec -T web sh -c 'i=0; while touch /dev/mqueue/$i; do i=$((i + 1)); done 2>/dev/null; [ $i -gt 0 ]' || fail "acme has no queue"
on 1 orlop exec -T web touch /dev/mqueue/own || fail "a tenant has taken all message queues"
as_tenant acme exec -T web sh -c 'rm /dev/mqueue/*'
: >queue
as_tenant acme cp queue web:/dev/mqueue/ 2>/dev/null && fail "the agent has made a queue for a tenant"
# The modes of these files are the machine's.
expect_match "a tenant's /proc/meminfo" "not permitted" "$(as_tenant acme exec -T web chmod 444 /proc/meminfo 2>&1)"
expect_match "its output is a relay's pipe, not the keeper's FIFO" '^pipe:' "$(as_tenant acme exec -T web readlink /proc/1/fd/1)"
on 1 "$ORLOP_BUILD/tests/lib/ptyrun" 24 80 "$ORLOP_BUILD/cli/orlop" --context acme exec -it web \
    sh -c 'trap "stty size" WINCH; trap "exit 0" INT; stty size; while :; do sleep 0.1; done' <<'PTY' || fail "a terminal behind a relay: $?"
expect 24 80
size 30 100
expect 30 100
send \x03
eof
PTY

# What ended containers leave with another one counts on. The kernel must kill the writer: without `holds`, the next one waits.
cat >left.yaml <<'YAML'
name: left
services:
  holds: {image: busybox, command: [sleep, "100000"], ipc: shareable, mem_limit: 8m, memswap_limit: 8m}
  writes: {image: busybox, profiles: [run], ipc: "service:holds", oom_score_adj: 1000, mem_limit: 16m, memswap_limit: 16m}
YAML
on 1 orlop tenant create initech --isolation any --memory 24m >/dev/null || fail "tenant create"
left() { on 1 orlop --tenant initech -f left.yaml "$@"; }
leaves() { left run --rm -T --no-deps writes dd if=/dev/zero of="/dev/shm/$1" bs=1M count=12 >out 2>&1; }
left up -d >out 2>&1 && leaves 1 || fail "memory that is left within the limits: $(cat out)"
expect "what an ended container has left" 12582912 "$(left exec -T holds stat -c %s /dev/shm/1)"
leaves 2 && leaves 3 && fail "a tenant holds 36 MiB with a quota of 24"
left down -t 0 >out 2>&1 || fail "down of left: $(cat out)"

# What is another's is not there: the same words as for what nobody has.
id() { as_tenant "$1" task inspect shop-web-1 | sed -n 's/.*"task": *"\([0-9.]*\)".*/\1/p' | head -n 1; }
other=$(id globex)
[ -n "$other" ] && [ "$other" != "$(id acme)" ] || fail "no ids"
asks() { # asks ID: what acme is told of it
    as_tenant acme task inspect "$1"
    as_tenant acme why "$1"
    as_tenant acme logs "$1"
    as_tenant acme exec -T "$1" true
    as_tenant acme attach "$1"
    as_tenant acme cp "$1:/data/name" .
}
there=$(asks "$other" 2>&1)
expect "another's container" "$(asks 9.9.9 2>&1 | sed 's/9\.9\.9/X/g')" "${there//$other/X}"
expect_match "another's container" "no such" "$there"
as_tenant globex network create own >/dev/null || fail "network create"
says "network own not found" 5 as_tenant acme network inspect own
says "no such tenant: globex" 5 as_tenant acme --tenant globex ps
says "no such tenant: nobody" 5 as_tenant acme --tenant nobody ps
expect "its own quota" acme "$(as_tenant acme tenant ls -q)"
says "no such tenant: globex" 5 as_tenant acme tenant inspect globex
for verb in "node ls" "tenant rm acme" "image prune -f" "token create" "ca ls" "backup state --unencrypted x" "volume create x"; do
    # shellcheck disable=SC2086
    says "for the cluster's administrators" 7 as_tenant acme $verb
done

# An administrator sees a tenant's app only with --tenant, so it is told whose is in the way.
printf 'name: held\nservices: {a: {image: busybox, scale: 0, ports: ["127.0.0.1:8003:80"]}}\n' >held.yaml
as_tenant globex -f held.yaml up -d >out 2>&1 || fail "up of held: $(cat out)"
says "by service a of app held of tenant globex" 1 on 1 orlop -f held.yaml up -d
as_tenant globex -f held.yaml down >out 2>&1 || fail "down of held: $(cat out)"
says '`orlop --tenant acme move -p shop web NODE`' 1 on 1 orlop node drain m1
on 1 orlop node activate m1 || fail "activate"

# By hand, within its own things.
as_tenant acme cp web:/data/name copy || fail "cp"
expect "a file of its own" acme "$(cat copy)"
says "is on a kernel pseudo file system" 1 as_tenant acme cp web:/sys/devices/system/cpu/online . # with the node's rights
expect "run" "secret of acme" "$(as_tenant acme run --rm -T --quiet web sh -c 'cat /run/secrets/key; cat >/data/ran' <<<ran)"
expect "its own volume" ran "$(as_tenant acme exec -T web cat /data/ran)"
expect "run without a checkout" "secret of acme ran" "$(as_tenant acme --project-directory / -p shop run --rm -T web sh -c 'echo $(cat /run/secrets/key /data/ran)' </dev/null)"
says "must not have a bind mount" 1 as_tenant acme run --rm -T -v /etc:/mnt web true
says "must not have cap_add" 1 as_tenant acme run --rm -T --cap-add NET_ADMIN web true
# What it adds again is no more than it had, and nothing of it is ambient.
expect "capabilities that are added again" "0 400 400 400 0" \
    "$(as_tenant acme run --rm -T --quiet --cap-drop ALL --cap-add cap_net_bind_service web sed -n 's/^Cap.*:.0*\(.\)/\1/p' /proc/self/status | xargs)"
printf 'name: files\nservices: {a: {image: busybox, ulimits: {nofile: 2147483647}}}\n' >files.yaml
expect_match "a limit that no node gives" "the node's own limit is [0-9]" "$(as_tenant globex -f files.yaml run --rm -T a true 2>&1)"
# The kernel would count the processes of a user over all containers.
as_tenant acme exec -T -u 4242 web sh -c 'for i in 1 2 3 4; do sleep 600 >/dev/null 2>&1 & done' || fail "processes of a user"
printf 'name: files\nservices: {a: {image: busybox, user: "4242", ulimits: {nproc: 3}}}\n' >files.yaml
expect "nproc counts its own processes" 3 \
    "$(as_tenant globex -f files.yaml run --rm -T --quiet a find /sys/fs/cgroup -name pids.max -exec cat {} + 2>&1)"
as_tenant globex -f files.yaml down >out 2>&1 || fail "down of files: $(cat out)"
says "quota of ports" 1 as_tenant acme run --rm -T -p 127.0.0.1:8001:80 -p 127.0.0.1:8002:80 web true
expect "what is left" "shop-web-1" "$(as_tenant acme ps -a --format json | sed -n 's/.*"name": *"\([^"]*\)".*/\1/p' | xargs)"
says "no such tenant: nobody" 5 on 1 orlop --tenant nobody up -d
says "this needs tenant" 7 as_tenant reader down
says "this needs admin" 7 as_tenant reader node cordon m1
as_tenant reader ps >/dev/null || fail "ps of a viewer"

# Who may only look sees which variables there are, and nothing that may be a password.
token=$(on 1 orlop token create --role viewer 2>/dev/null)
on 1 orlop context create onlooker --host "$(address 1)" --token "$token" >/dev/null || fail "context of a viewer of the cluster"
printf 'name: keys\nservices: {a: {image: busybox, environment: {KEY: hidden1}, command: [sleep, inf, hidden2], init: true,
  healthcheck: {test: [CMD, test, hidden3, "!=", x]}, deploy: {resources: {limits: {cpus: "0.1", memory: 8m}}}}}\n' >keys.yaml
for t in acme default; do
    as_tenant $t -f keys.yaml up -d >out 2>&1 && wait_until 30 as_tenant $t -p keys exec -T a true || fail "up of keys for $t: $(cat out)"
    viewer=$([ $t = acme ] && echo reader || echo onlooker)
    sees() { as_tenant "$1" task inspect keys-a-1 && as_tenant "$1" inspect keys-a-1 && as_tenant "$1" ps -a --no-trunc && as_tenant "$1" -p keys top; }
    expect "values that $t sees" "hidden1 hidden2 hidden3" "$(sees $t | grep -o 'hidden[0-9]' | sort -u | xargs)"
    sees $viewer >seen || fail "inspect of $viewer"
    grep -q hidden seen && fail "$viewer sees values: $(grep hidden seen)"
    grep -q KEY seen && grep -q sleep seen || fail "$viewer does not see which variables and program there are: $(cat seen)"
    as_tenant $t -f keys.yaml down >/dev/null 2>&1 || fail "down of keys for $t"
done
says "this needs admin" 7 as_tenant onlooker image save busybox -o saved.tar
as_tenant onlooker image ls >/dev/null || fail "image ls of a viewer"

limits='cpus: "0.1", memory: 8m' code=3 # what is wrong is the file
# forbidden REASON KEYS [REST]: a service with these keys, in a file with the rest, is refused.
forbidden() {
    printf 'name: x\nservices: {a: {image: busybox, deploy: {resources: {limits: {%s}}}, %s}}\n%s\n' "$limits" "$2" "${3-}" >x.yaml
    says "$1" $code as_tenant acme -f x.yaml up -d
}
forbidden "x.yaml:2:12: service a: tenant acme must not have privileged" 'privileged: true'
forbidden "the host's PID namespace" 'pid: host'
forbidden "the host's IPC namespace" 'ipc: host'
forbidden "the host's network" 'network_mode: host'
forbidden "the host's cgroup namespace" 'cgroup: host'
forbidden "the host's UTS namespace" 'uts: host'
forbidden "a bind mount" 'volumes: ["/etc:/mnt"]'
forbidden "devices" 'devices: ["/dev/null:/dev/x"]'
forbidden "cap_add" 'cap_add: [NET_ADMIN]'
forbidden "another seccomp profile" 'security_opt: ["seccomp:unconfined"]'
forbidden "an AppArmor profile" 'security_opt: ["apparmor:mine"]'
forbidden "a port below 1024" 'ports: ["127.0.0.1:80:80"]'
forbidden "driver_opts of a volume" 'volumes: ["vol:/v"]' 'volumes: {vol: {driver_opts: {type: none, o: bind, device: /etc}}}'
forbidden "a subnet outside" 'networks: [n]' 'networks: {n: {ipam: {config: [{subnet: 8.8.8.0/24}]}}}'
code=1
forbidden "quota of ports" 'ports: ["127.0.0.1:8001:80", "127.0.0.1:8002:80"]'
forbidden "quota of volumes" 'volumes: ["/a", "/b"]'
forbidden "quota of tasks" 'scale: 4'
limits='cpus: "1.6", memory: 8m' forbidden "quota of cpus" 'init: true' # beside the 0.5 that run
limits='cpus: "0.1", memory: 250m' forbidden "quota of memory" 'init: true'
limits='cpus: "0.1"' forbidden "no memory limit" 'init: true'
says "quota of cpus of tenant acme: 2.5 of 2" 1 as_tenant acme scale web=5
as_tenant acme up -d --force-recreate >out 2>&1 || fail "a tenant that rolls within its quota: $(cat out)"
on 1 orlop tenant update acme --tasks 1 >/dev/null && says "quota of tasks" 1 as_tenant acme scale web=2

# What it may take of links, processors and the disk is for containers that start from now on.
rates=(--bandwidth 64m)
disk=$(stat -c %Hd:%Ld "$test_dir")
[ ! -d "/sys/dev/block/$disk" ] || rates+=(--disk-rate 32m)
says "invalid cpuset" 1 on 1 orlop tenant update acme --cpuset 1-0
says "CPUs 1023 are missing on m1" 0 on 1 orlop tenant update acme --cpuset 1023
cpu=$(sed -n 's/^Cpus_allowed_list:.*[^0-9]//p' /proc/self/status)
on 1 orlop tenant update acme "${rates[@]}" --cpuset "$cpu" >/dev/null && as_tenant acme up --wait --force-recreate >out 2>&1 || fail "up with rates: $(cat out)"
limited() { [ -n "$(as 1 node_cgroups \( -name io.max -o -name 'blkio.throttle.*_bps_device' \) -exec grep -l 33554432 {} +)" ]; }
[ ${#rates[@]} = 2 ] || wait_until 30 limited || fail "no limit of the disk: $(as_tenant acme why web)"
pinned() { [ "$(as_tenant acme exec -T web taskset ffffffff sed -n 's/^Cpus_allowed_list:\t//p' /proc/self/status)" = "$cpu" ]; }
wait_until 30 pinned || fail "the container is not limited to CPU $cpu: $(as_tenant acme why web)"
on 1 orlop tenant update acme --cpuset all >/dev/null || fail "all processors again"
expect "rates" "67108864" "$(on 1 orlop tenant inspect acme | tr -d ' ' | sed -n 's/^"link_bytes":"*\([0-9]*\).*/\1/p' | head -n 1)"

# With all that it may have it updates, one change after the other.
for i in 1 2 3; do
    sed -i "s/echo serves[0-9]*/echo serves$i/" compose.yaml
    as_tenant acme up -d >out 2>&1 || fail "update $i at the limit: $(cat out)"
done
# What is told to end and does not keeps its place.
cat >deaf.yaml <<'YAML'
name: deaf
services:
  a:
    image: busybox
    command: [sh, -c, 'trap "" TERM; echo deaf; while :; do sleep 1; done']
    stop_grace_period: 1h
    deploy: {resources: {limits: {cpus: "0.1", memory: 8m}}}
YAML
as_tenant acme up --wait >out 2>&1 && on 1 orlop tenant update acme --tasks 2 >/dev/null && as_tenant acme -f deaf.yaml up -d >out 2>&1 || fail "up of deaf: $(cat out)"
is_deaf() { as_tenant acme -f deaf.yaml logs a 2>/dev/null | grep -q deaf; }
wait_until 30 is_deaf || fail "deaf does not run"
as_tenant acme -f deaf.yaml down -d >/dev/null 2>&1 || fail "down of deaf"
says "quota of tasks of tenant acme: 3 of 2; 2 in use, including deaf-a-1, still being removed" 1 as_tenant acme scale web=2
expect "tasks that are there" 2/2 "$(as_tenant acme tenant ls --format '{{.Tasks}}')"
as_tenant acme -f deaf.yaml down -t 0 >out 2>&1 || fail "down again, with less patience: $(cat out)"
as_tenant acme scale web=2 --allow second-writer:web >out 2>&1 || fail "scale when there is room again: $(cat out)"

# It goes, and the others stay.
says "tenant acme has apps: \`orlop --tenant acme down -p shop\`" 1 on 1 orlop tenant rm acme
as_tenant acme down >/dev/null 2>&1 && as_tenant acme secret rm key >/dev/null || fail "down of acme"
expect "volumes that \`down\` leaves" 1/2 "$(as_tenant acme tenant ls --format '{{.Volumes}}')"
cat >two.yaml <<'YAML'
name: two
services: {a: {image: busybox, volumes: ["one:/a", "two:/b"], deploy: {resources: {limits: {cpus: "0.1", memory: 8m}}}}}
volumes: {one: , two: }
YAML
says "quota of volumes of tenant acme: 3 of 2; 1 in use, including volume shop_data, which no app uses" 1 as_tenant acme -f two.yaml up
as_tenant acme volume rm shop_data >/dev/null || fail "volume rm"
expect "volumes when it is removed" 0/2 "$(as_tenant acme tenant ls --format '{{.Volumes}}')"
cat >each.yaml <<'YAML'
name: each
services: {a: {image: busybox, command: ["true"], volumes: ["own:/a"], deploy: {mode: global-job, resources: {limits: {cpus: "0.1", memory: 32m}}}}}
volumes: {own: }
YAML
for copies in made "never made"; do # as when `down` comes before the start
    as_tenant acme -f each.yaml up >out 2>&1 && as_tenant acme -f each.yaml down >>out 2>&1 || fail "a global job: $(cat out)"
    [ "$copies" = made ] || rm -r "$test_dir"/*/state/volumes/acme@each_own || fail "no copy"
    says "orlop --tenant acme volume rm each_own\`" 1 on 1 orlop tenant rm acme
    as_tenant acme volume rm each_own >/dev/null || fail "volume rm of a node's copy that was $copies"
done
expect "globex goes on" "globex" "$(as_tenant globex exec -T web cat /data/name)"
on 1 orlop tenant rm acme >/dev/null || fail "tenant rm"
says "was removed from this cluster" 7 as_tenant acme ps

# Its output would go nowhere.
relay=$(pgrep -P "$(as 1 holder anchor)" -x orlop-relay) && kill -KILL "$relay" || fail "globex has no relay"
explained() { [[ $(as_tenant globex why web 2>&1) == *"its orlop-relay process exited"* ]]; }
wait_until 30 explained || fail "why, without a relay: $(as_tenant globex why web 2>&1)"
