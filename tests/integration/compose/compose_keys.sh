#!/bin/bash
# Keys of a Compose file as a container sees them: each is asked of the running task itself.
. "$(dirname "$0")/../../lib/node.sh"
app=$test_dir/k
mkdir "$app"
cd "$app" || exit 1
node_start
import busybox
export LEFT=$((1000000 + $$)) # seconds that no other process sleeps
cat >seccomp.json <<'JSON'
{
  "defaultAction": "SCMP_ACT_ALLOW",
  "archMap": [{"architecture": "SCMP_ARCH_X86_64", "subArchitectures": ["SCMP_ARCH_X86"]}],
  "syscalls": [
    {"names": ["mkdir", "mkdirat", "no_such_call"], "action": "SCMP_ACT_ERRNO", "errnoRet": 28},
    {"names": ["rmdir", "unlinkat"], "action": "SCMP_ACT_ERRNO", "excludes": {"caps": ["CAP_CHOWN"]}},
    {"name": "socket", "action": "SCMP_ACT_ERRNO", "args": [{"index": 0, "value": 16, "op": "SCMP_CMP_EQ"}]}
  ]
}
JSON
printf pass-1 | orlop secret create db_password >/dev/null || fail "secret create"
echo "listen 80" >site.conf
expect_code 0 orlop secret create --config --label tier=web site site.conf
echo '{{.Task.Name}}@{{.Node.Hostname}} {{env "FROM"}} {{secret "pw"}} {{config "/etc/site"}}{{"{{"}}' >made.conf
cat >compose.yaml <<'YAML'
name: k
x-box: &box {image: busybox, command: ["sleep", "inf"], init: true, stop_grace_period: 1s}
services:
  open: {<<: *box, command: ["cat"], stdin_open: true}
  shut: {<<: *box, command: ["cat"]}
  term: {<<: *box, tty: true, user: "1000", command: ["sh", "-c", "tty; echo err >&2; read x; sleep inf"]}
  all:
    <<: *box
    user: "1000"
    group_add: [2000, "3000"]
    shm_size: 5m
    oom_score_adj: 321
    sysctls: {net.core.somaxconn: 77, kernel.shmmni: 99, net.ipv4.ip_forward: "1"}
    hostname: "box{{.Task.Slot}}"
    domainname: example.org
    dns_search: [one.example, two.example]
    dns_opt: ["ndots:3", rotate]
  plain: {<<: *box, user: nobody, secrets: [{source: pw, mode: 0400}], volumes: ["./docker.sock:/run/docker.sock"]}
  kept: {<<: *box, secrets: [{source: pw, mode: 0400}], configs: [{source: site, target: /etc/site}, pw, made], environment: {FROM: env}}
  hooked:
    <<: *box
    environment: {FROM: service}
    post_start:
      - {command: ["sh", "-c", "echo $$FROM $$WHO $$PWD $$(id -u) >/tmp/said; chmod 666 /tmp/said"], environment: {WHO: hook}, working_dir: /var}
      - {command: ["sh", "-c", "id -u >>/tmp/said"], user: "7"}
      - {command: ["sh", "-c", "sed -n 's/^NoNewPrivs:.//p' /proc/self/status >>/tmp/said"], privileged: true}
    pre_stop: [{command: ["sh", "-c", "echo bye >/out/said"]}]
    volumes: ["./out:/out"]
  luckless: {<<: *box, post_start: [{command: ["sh", "-c", "echo no luck; exit 3"]}]}
  limited: {<<: *box, mem_limit: 40m, memswap_limit: 50m, cpu_shares: 300, cpuset: "0", group_add: [nogroup], annotations: {a: b}}
  asks: {<<: *box, dns: 127.0.0.1, dns_search: ""}
  host-asks: {<<: *box, network_mode: host, dns: [192.0.2.1, 192.0.2.2]}
  device: {<<: *box, cap_add: [SYSLOG], devices: ["/dev/kmsg:/dev/messages:r"]}
  rule: {<<: *box, cap_add: [SYSLOG], device_cgroup_rules: ["c 1:11 r"]}
  norule: {<<: *box, cap_add: [SYSLOG], device_cgroup_rules: ["a 1:3 r"]}
  free: {<<: *box, security_opt: ["no-new-privileges:false", "seccomp:unconfined"]}
  filtered: {<<: *box, security_opt: ["seccomp=seccomp.json"], healthcheck: {test: mkdir /m && exit 5; true, interval: 1s}}
  all-of-it: {<<: *box, privileged: true, cap_drop: [SYS_BOOT]}
  pids: {<<: *box, pid: host, ipc: host, command: ["sh", "-c", "sleep $LEFT & exec sleep inf"]}
  none: {<<: *box, network_mode: none}
  host: {<<: *box, network_mode: host, uts: host, cgroup: host, runtime: runc}
  vpn: {<<: *box, hostname: gate, dns_search: [vpn.example], extra_hosts: {peer: 10.9.8.7}, ports: ["127.0.0.1:8099:80"],
        restart: always, command: ["sh", "-c", "echo $$RANDOM >/dev/shm/mark; exec sleep inf"]}
  beside: {<<: *box, network_mode: "service:vpn", command: ["sh", "-c", "echo answer >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]}
  inside: {<<: *box, network_mode: "container:k-beside-1", pid: "service:vpn", ipc: "container:k-vpn-1", restart: always}
  first: {<<: *box, mac_address: "02:42:ac:11:00:02", networks: {default: {interface_name: lan, mac_address: 02-42-ac-11-00-03}, other: {gw_priority: 1}}}
  many: {<<: *box, mac_address: "02:42:ac:11:00:07", deploy: {endpoint_mode: dnsrr, replicas: 2}}
  named:
    <<: *box
    container_name: my-box
    labels: {tier: back}
    deploy: {mode: global, labels: ["team=a"], placement: {constraints: ["node.role == manager", "node.labels.gpu != true"]}}
  own-port: {<<: *box, ports: [{target: 80, published: 8098, mode: host}], deploy: {replicas: 2}}
  each:
    <<: *box
    hostname: "each{{.Task.Slot}}"
    command: ["sh", "-c", "hostname >/tmp/index.html; exec httpd -f -p 80 -h /tmp"]
    ports: ["127.0.0.1:8300-8302:80"]
    deploy: {replicas: 2}
  owner: {<<: *box, volumes: [/anon]}
  borrower: {<<: *box, volumes_from: ["owner:ro"]}
  between: {<<: *box, ports: ["127.0.0.1:8301:80"]}
  tool: {<<: *box, profiles: [tools]}
  job: {image: busybox, command: ["sh", "-c", "echo done"], deploy: {mode: replicated-job, replicas: 2}}
secrets: {pw: {external: true, name: db_password}}
configs: {site: {external: true}, pw: {content: no secret}, made: {file: made.conf, template_driver: golang}}
networks:
  other: {ipam: {config: [{subnet: 10.91.7.0/24}]}}
YAML
orlop up -d >/dev/null 2>"$test_dir/up" || fail "up: $(cat "$test_dir/up")"
running() { orlop ps "$1" | grep -q " Up "; }
for s in open term all kept hooked limited plain device rule norule free filtered all-of-it pids none host named; do wait_until 30 running $s || fail "$s: $(orlop why $s)"; done
in_() { orlop exec "$@"; }

# stdin_open: cat waits for ever; without it, it is at its end at once.
ended() { orlop ps -a shut | grep -q "Exited (0)"; }
wait_until 30 ended || fail "stdin of shut: $(orlop ps -a shut)"
running open || fail "stdin_open: $(orlop why open)"


# tty: a terminal of the container's own, whose output is the log; it stays when the keeper is killed.
says() { orlop logs --no-log-prefix term | tr -d '\r' | tr '\n' ' ' | grep -q "^$1 \$"; }
wait_until 30 says "/dev/pts/0 err" || fail "tty: $(orlop logs term | od -c | head)"
kill -9 "$(holder keeper)"
alive() { orlop exec term sh -c 'echo more >/dev/pts/0'; }
wait_until 30 alive || fail "exec after the keeper's death"
wait_until 30 says "/dev/pts/0 err more" || fail "a terminal after the keeper's death: $(orlop logs term)"
running term || fail "tty: $(orlop why term)"

# Secrets and configs of the scheduler's store: delivered like any, shown to nobody, kept while in use.
expect "an external secret" "pass-1" "$(in_ kept cat /run/secrets/pw)"
expect "its mode" 400 "$(in_ kept stat -c %a /run/secrets/pw)"
expect "one of who the service runs as" "pass-1" "$(in_ plain cat /run/secrets/pw)"
expect "the socket of an engine that is not there" "no no" \
  "$(test -e docker.sock && echo yes || echo no) $(in_ plain sh -c 'test -e /run/docker.sock && echo yes || echo no')"
expect "a config with a secret's name" "no secret" "$(in_ kept cat /pw)"
expect "a template" "k-kept-1@$(hostname) env pass-1 listen 80 {{" "$(in_ kept cat /made | tr '\n' ' ' | sed 's/ $//')"
expect "an external config" "listen 80" "$(in_ kept cat /etc/site)"
expect_code 1 orlop secret rm db_password
expect_match "a secret in use" "in use by app k" "$out"
expect_match "secret ls" "site +config +10 B +k" "$(orlop secret ls)"
expect_match "secret inspect" '"apps": \[' "$(orlop secret inspect db_password)"
! orlop secret inspect db_password | grep -q "pass-1" || fail "inspect shows the secret"
! grep -rq "pass-1" "$ORLOP_RUN_DIR/logs" || fail "a log has the secret"
expect_code 1 orlop secret create db_password site.conf
expect_match "a name that is taken" "already" "$out"
expect "who may read the store" 700 "$(stat -c %a "$ORLOP_STATE_DIR/raft")"

# Hooks run beside the service's command, in order; one that fails ends the task.
said() { in_ hooked cat /tmp/said 2>/dev/null | tr '\n' ' ' | grep -qx "service hook /var 0 7 0 "; }
wait_until 30 said || fail "post_start: $(in_ hooked cat /tmp/said)"
unlucky() { orlop why luckless | grep -q "post_start hook sh failed: no luck"; }
wait_until 30 unlucky || fail "a failing post_start: $(orlop why luckless)"
orlop scale hooked=0 >/dev/null 2>&1 || fail "scale hooked=0"
bye() { [ "$(cat out/said 2>/dev/null)" = bye ]; }
wait_until 30 bye || fail "pre_stop: $(ls out)"

expect cpuset 0 "$(in_ limited sed -n 's/^Cpus_allowed_list:\t//p' /proc/1/status)"
expect_match "group_add by name" "nogroup" "$(in_ limited id -Gn)"
expect_match annotations '"a"' "$(orlop task inspect k-limited-1)"

expect groups "2000 3000" "$(in_ all id -G | tr ' ' '\n' | grep -v '^0$' | sort -n | tr '\n' ' ' | sed 's/ $//')"
expect "shm_size" "5120" "$(in_ all df -k /dev/shm | awk 'END {print $2}')"
expect "shm_size, default" "65536" "$(in_ plain df -k /dev/shm | awk 'END {print $2}')"
expect "oom_score_adj" 321 "$(in_ all cat /proc/1/oom_score_adj)"
expect "sysctl of the network" 77 "$(in_ all cat /proc/sys/net/core/somaxconn)"
expect "sysctl of IPC" 99 "$(in_ all cat /proc/sys/kernel/shmmni)"
expect "sysctl, ip_forward" 1 "$(in_ all cat /proc/sys/net/ipv4/ip_forward)"
expect "sysctl of the others" 0 "$(in_ plain cat /proc/sys/net/ipv4/ip_forward)"
expect "domainname" example.org "$(in_ all cat /proc/sys/kernel/domainname)"
expect_match "domainname in hosts" $'\tbox1.example.org box1$' "$(in_ all cat /etc/hosts)"
expect_match "dns_search" "^search one.example two.example$" "$(in_ all cat /etc/resolv.conf)"
expect "an empty dns_search" "search ." "$(in_ asks grep search /etc/resolv.conf)"
expect_match "dns_opt" "^options ndots:3 rotate$" "$(in_ all cat /etc/resolv.conf)"

asked() { [ "$(in_ "$1" awk '/^Udp: [0-9]/ {print $3}' /proc/net/snmp)" != 0 ]; } # at its port 53, where nobody is
wait_until 30 running asks || fail "asks: $(orlop why asks)"
for s in asks plain; do in_ $s nslookup somewhere.example >/dev/null 2>&1; done
asked asks && ! asked plain || fail "dns: 127.0.0.1 is not the task's own"
wait_until 30 running host-asks || fail "host-asks: $(orlop why host-asks)"
expect "dns in the host's network" "192.0.2.1 192.0.2.2" "$(in_ host-asks sed -n 's/^nameserver //p' /etc/resolv.conf | tr '\n' ' ' | sed 's/ $//')"

# A device may be opened as its permissions say, and nowhere else; a chmod of it is the task's own.
before=$(stat -c %a:%u:%g /dev/kmsg)
expect_code 0 in_ device dd if=/dev/messages of=/dev/null bs=8192 count=1
expect_code 1 in_ device sh -c ': >/dev/messages'
expect_match "a device to be read, written" "Operation not permitted" "$out"
expect_code 0 in_ device sh -c 'chmod 777 /dev/messages; chown 7:7 /dev/messages'
expect "the node's own device" "$before" "$(stat -c %a:%u:%g /dev/kmsg)"
reads='mknod /tmp/m c 1 11 && dd if=/tmp/m of=/dev/null bs=8192 count=1'
expect_code 0 in_ rule sh -c "$reads"
expect_code 1 in_ norule sh -c "$reads"
expect_match "a device without a rule" "Operation not permitted" "$out"

status() { in_ "$1" sed -n "s/^$2:\t//p" /proc/1/status; }
expect "new privileges, default" 1 "$(status plain NoNewPrivs)"
expect "no-new-privileges:false" 0 "$(status free NoNewPrivs)"
expect "seccomp, default" 2 "$(status plain Seccomp)"
expect "seccomp:unconfined" 0 "$(status free Seccomp)"
expect "exec is as its service" "0 0" "$(in_ free sh -c "echo \$(sed -n 's/^NoNewPrivs:\t//p;s/^Seccomp:\t//p' /proc/self/status)")"

# A profile of one's own: its errors, and what it says of capabilities; execs and health checks obey it.
expect "seccomp: a file" 2 "$(status filtered Seccomp)"
expect_code 1 in_ filtered mkdir /x
expect_match "its errno" "No space left" "$out"
expect_code 0 in_ filtered rmdir /var/tmp
expect_code 1 in_ plain rmdir /nowhere
expect_match "a call of a capability that is there" "No such file" "$out"
expect_code 2 in_ filtered ip link
expect_match "an argument" "Operation not permitted" "$out"
healthy() { orlop ps filtered | grep -q "(healthy)"; }
wait_until 30 healthy || fail "a health check under the profile: $(orlop ps filtered)"

# privileged: what the node itself may, and all of its devices; nothing of /proc and /sys is hidden.
node_caps=$(sed -n 's/^CapBnd:\t//p' /proc/self/status)
expect "privileged, capabilities" "$(printf %016x $((0x$node_caps & ~(1 << 22))))" "$(status all-of-it CapEff)"
expect "privileged, seccomp" 0 "$(status all-of-it Seccomp)"
expect "privileged, no_new_privs" 0 "$(status all-of-it NoNewPrivs)"
devices='find /dev -xdev -type c -o -xdev -type b | grep -v console | sort'
expect "privileged, devices" "$(sh -c "$devices")" "$(in_ all-of-it sh -c "$devices" | grep -v '^/dev/tty$\|^/dev/ptmx$' | cat - <(sh -c "$devices" | grep '^/dev/tty$\|^/dev/ptmx$') | sort)"
expect_code 0 in_ all-of-it dd if=/dev/kmsg of=/dev/null bs=8192 count=1
sys() { in_ "$1" awk '$2 == "/sys" {print substr($4, 1, 2)}' /proc/mounts; }
expect "privileged, /sys" rw "$(sys all-of-it)"
expect "/sys" ro "$(sys plain)"
expect_match "privileged, /proc/interrupts" "^-" "$(in_ all-of-it ls -l /proc/interrupts)"
expect_match "/proc/interrupts" "^c" "$(in_ plain ls -l /proc/interrupts)"

# pid, ipc: host. What the task leaves in the node's namespace ends with it.
expect "pid: host" "$(readlink /proc/self/ns/pid)" "$(in_ pids readlink /proc/self/ns/pid)"
expect "ipc: host" "$(readlink /proc/self/ns/ipc)" "$(in_ pids readlink /proc/self/ns/ipc)"
expect "ipc: host, /dev/shm" "$(stat -c %d /dev/shm)" "$(in_ pids stat -c %d /dev/shm)"
left() { grep -zqs "^$LEFT\$" /proc/[0-9]*/cmdline; }
left || fail "the task's second process is not to be seen"
orlop scale pids=0 >/dev/null 2>&1 || fail "scale pids=0"
gone() { ! left; }
wait_until 30 gone || fail "a process of a task in the node's PID namespace runs on"

expect "network_mode: none" "lo" "$(in_ none ls /sys/class/net | tr '\n' ' ' | sed 's/ $//')"
expect "network_mode: host" "$(readlink /proc/self/ns/net)" "$(in_ host readlink /proc/self/ns/net)"
expect "uts: host" "$(hostname)" "$(in_ host hostname)"
expect "cgroup: host" "$(readlink /proc/self/ns/cgroup)" "$(in_ host readlink /proc/self/ns/cgroup)"
[ "$(in_ plain readlink /proc/self/ns/cgroup)" != "$(readlink /proc/self/ns/cgroup)" ] || fail "plain is in the cgroup namespace of the node"
expect "uts: host, the file" "$(hostname)" "$(in_ host cat /etc/hostname)"
expect "network_mode: host, names" "$(cat /etc/resolv.conf)" "$(in_ host cat /etc/resolv.conf)"
[ "$(in_ plain readlink /proc/self/ns/net)" != "$(readlink /proc/self/ns/net)" ] || fail "plain is in the network of the node"

# Namespaces of another service: its addresses, loopback, names and published ports; and again when it has started again.
ns() { in_ "$1" readlink "/proc/self/ns/$2"; }
wait_until 30 running beside || fail "beside: $(orlop why beside)"
wait_until 30 running inside || fail "inside: $(orlop why inside)"
shares() { [ "$(ns vpn net)" = "$(ns beside net)" ] && [ "$(ns vpn net)" = "$(ns inside net)" ]; }
shares || fail "network_mode: service"
expect "pid: service" "$(ns vpn pid)" "$(ns inside pid)"
expect "ipc: container" "$(ns vpn ipc) $(in_ vpn cat /dev/shm/mark)" "$(ns inside ipc) $(in_ inside cat /dev/shm/mark)"
[ "$(ns vpn ipc)$(ns vpn pid)" != "$(ns beside ipc)$(ns beside pid)" ] || fail "what is not shared is"
answers() { [ "$(curl -s http://127.0.0.1:8099/)" = answer ]; }
wait_until 30 answers || fail "its published port: $(curl -s http://127.0.0.1:8099/)"
expect "its loopback" answer "$(in_ inside wget -qO- http://127.0.0.1/)"
expect "its name for others" answer "$(in_ plain wget -qO- http://vpn/)"
expect_match "its names" "gate" "$(in_ beside cat /etc/hosts)"
expect_match "its extra_hosts" "10.9.8.7.peer" "$(in_ beside cat /etc/hosts)"
expect_match "its search domain" "search vpn.example" "$(in_ beside cat /etc/resolv.conf)"
expect "names are found" answer "$(in_ beside wget -qO- http://vpn/)"
pid() { orlop inspect --format '{{.State.Pid}}' k-vpn-1; } # a new namespace may get the number of the old one
before=$(pid)
[ "$before" -gt 1 ] && kill -9 "$before" || fail "cannot kill vpn, whose process is '$before'"
again() { now=$(pid) && [ "$now" -gt 0 ] && [ "$now" != "$before" ] && shares 2>/dev/null; }
wait_until 30 again || fail "after a restart of vpn: $before, $(pid); $(ns vpn net), $(ns beside net), $(ns inside net): $(orlop why)"
wait_until 30 answers || fail "the published port after a restart"
expect_code 1 orlop scale beside=2
expect_match "replica by replica" "shares the network of vpn" "$out"
# Beside a debugger that stays, `run` is refused, and does not wait for its end.
cat >traced.yaml <<'YAML'
name: traced
services:
  app: &box {image: busybox, command: [sleep, inf], stop_signal: SIGKILL}
  debugger: {<<: *box, pid: "service:app", cap_add: [SYS_PTRACE]}
YAML
expect_code 0 orlop -f traced.yaml up
expect_code 125 timeout 60 "$ORLOP_BUILD/cli/orlop" -f traced.yaml run --rm debugger true
expect_match "beside a debugger" "debugger has SYS_PTRACE" "$out"
expect_code 0 orlop -f traced.yaml down

wait_until 30 running first || fail "first: $(orlop why first)"
expect_match "gw_priority" "default via 10.91.7.1 dev eth0" "$(in_ first ip route)"
expect "mac_address" 02:42:ac:11:00:02 "$(in_ first cat /sys/class/net/eth0/address)"
expect "mac_address and interface_name of one network" 02:42:ac:11:00:03 "$(in_ first cat /sys/class/net/lan/address)"
expect "its interfaces" "eth0 lan lo " "$(in_ first ls /sys/class/net | tr '\n' ' ')"

# Apps find each other in a network that both are in.
cat >far.yaml <<'YAML'
services: {a: {image: busybox, command: ["sleep", "inf"], init: true, networks: [there], external_links: ["first:chief"]}}
networks: {there: {external: true, name: k_other}}
YAML
expect_code 0 orlop -f far.yaml -p far up
expect_match "another app's service" "^Name:.*first" "$(orlop -p far exec a nslookup first 2>&1)"
address() { orlop -p far exec a nslookup "$1" 2>&1 | sed -n 's/^Address.*: \(10\.[0-9.]*\)$/\1/p' | tail -n 1; }
expect_match "external_links" "^10\." "$(address chief)"
expect "external_links" "$(address first)" "$(address chief)"
orlop -p far down >/dev/null 2>&1 || fail "down of far"

# Names of a service without a virtual address: those of its tasks.
addresses() { in_ plain nslookup "$1" 2>&1 | sed -n 's/^Address.*: \(10\.[0-9.]*\)$/\1/p' | sort -u; }
both_names() { [ "$(addresses many | wc -l)" = 2 ] && [ "$(addresses many)" = "$(addresses tasks.many)" ]; }
wait_until 30 both_names || fail "endpoint_mode: dnsrr: $(addresses many), $(addresses tasks.many)"
expect "the default" 1 "$(addresses named | wc -l)"
for i in 1 2; do # two tasks with one MAC address, and both have a network
    expect "mac_address of replica $i" 02:42:ac:11:00:07 "$(orlop exec --index $i many cat /sys/class/net/eth0/address)"
    expect_match "names of replica $i" "^Address.*: 10\." "$(orlop exec --index $i many nslookup plain 2>&1)"
done

# A port of the node is one task's; the other one waits, and is told for whom.
one_waits() { [ "$(orlop ps own-port | grep -c ' Up ')" = 1 ] && orlop why own-port | grep -q "port 8098 of node .* is taken by k-own-port-[12]"; }
wait_until 30 one_waits || fail "mode: host: $(orlop ps -a own-port; orlop why own-port)"

# An anonymous volume, seen from another service; also when the one who has it has been replaced.
for s in owner borrower; do wait_until 30 running $s || fail "volumes_from: $(orlop why $s)"; done
in_ owner sh -c 'echo one >/anon/said' || fail "write to an anonymous volume"
expect "an anonymous volume of another service" one "$(in_ borrower cat /anon/said)"
expect_match "read-only" "Read-only" "$(in_ borrower touch /anon/x 2>&1)"
expect_code 0 orlop up --force-recreate owner
expect_code 0 orlop up --force-recreate --no-deps borrower
in_ owner sh -c 'echo two >>/anon/said'
expect "with both replaced" "one two" "$(in_ borrower cat /anon/said | xargs)"

# Of a range of ports each replica has a free one.
each_answers() { [ "$(for port in 8300 8302; do curl -s "http://127.0.0.1:$port/"; done | xargs)" = "$1" ]; }
wait_until 30 each_answers "each1 each2" || fail "a range of ports: $(orlop ps each; orlop why each)"
expect "each replica's host name resolves" "each1 each2" "$(in_ each wget -qO- http://each1/ http://each2/ | xargs)"
expect_match "its own alone" "^k-each-2 .*127.0.0.1:8302->80/tcp$" "$(orlop ps each | sed 's/ *$//')"
expect_code 1 orlop scale each=3
expect_match "one too many" "no port of 8300 to 8302 is free" "$out"
expect_code 1 orlop scale each=4
expect_match "more than the range has" "has ports for 3 replicas, not for 4" "$out"
expect_code 0 orlop scale each=1
wait_until 30 each_answers each1 || fail "a port without a replica: $(orlop ps each)"
expect_code 0 orlop scale each=0
listens() { ss -Hltn "sport = 8302" | grep -q .; }
wait_until 30 eval '! listens' || fail "a port without a replica is held"
exec {sock}> >(exec nc -l 127.0.0.1 8302 >/dev/null 2>&1)
nc=$!
wait_until 30 listens || fail "another program's port"
expect_code 0 orlop up -d each
one_answers() { [ "$(curl -s http://127.0.0.1:8300/)" = each1 ] && orlop why each | grep -q "each-2: rejected: port 127.0.0.1:8302/tcp is taken by nc"; }
wait_until 30 one_answers || fail "a port that another program has: $(orlop why each)"
kill $nc
exec {sock}>&-
wait_until 30 each_answers "each1 each2" || fail "a port that is free again: $(orlop why each)"

expect "container_name" my-box "$(orlop ps --format json named | sed -n 's/.*"name": "\(.*\)".*/\1/p')"
expect_match "its name in the network" "^[0-9.]+ +my-box" "$(in_ plain nslookup my-box 2>&1 | sed -n 's/^Address.*: \([0-9.]*\)$/\1  my-box/p' | tail -n 1)"
expect_match "labels" '"tier": "back"' "$(orlop ps --format json named)"
expect_match "deploy.labels" '"team": "a"' "$(orlop ps --format json named)"
expect_code 0 orlop why my-box
expect_code 1 orlop scale named=2
expect_match "a global service has no number" "global" "$out"
both() { [ "$(orlop ps -a job | grep -c 'Exited (0)')" = 2 ]; }
wait_until 30 both || fail "job: $(orlop ps -a job)"

# Who is named runs, whatever its profiles; the others stay as they are.
expect_code 5 orlop ps -q tool
expect_code 0 orlop up tool
running tool || fail "tool: $(orlop why tool)"
running plain || fail "plain beside tool: $(orlop why plain)"

# What the others lack does not matter, and with --no-deps not even what it depends on.
cat >part.yaml <<'YAML'
services:
  late: {image: not-here, env_file: not-yet.env, cgroup_parent: x}
  a: {image: busybox, command: ["sleep", "inf"], init: true, stop_grace_period: 1s}
  b: {image: busybox, command: ["sleep", "inf"], init: true, stop_grace_period: 1s, depends_on: [late]}
YAML
expect_code 3 orlop -f part.yaml -p part up
expect_code 0 orlop -f part.yaml -p part up a
expect_code 3 orlop -f part.yaml -p part up b
expect_match "a file that is not there" "services.late.env_file.*not-yet.env not found" "$out"
sed -i 's/, cgroup_parent: x//' part.yaml
expect_code 0 orlop -f part.yaml -p part up --no-deps b
expect "named one after the other" "part-a-1 part-b-1" "$(orlop -p part ps | awk '/ Up / {print $1}' | sort | xargs)"
orlop -p part down >/dev/null 2>&1 || fail "down of part"

cat >without.yaml <<'YAML'
services: {a: {image: busybox, secrets: [none]}}
secrets: {none: {external: true}}
YAML
expect_code 5 orlop -f without.yaml -p without up -d
expect_match "a secret that nobody has made" "there is no secret none: create it with .orlop secret create." "$out"

# A template of the scheduler's store is read where it is filled in.
printf '{{if true}}' | orlop secret create --config odd >/dev/null || fail "secret create --config"
cat >odd.yaml <<'YAML'
services: {a: {image: busybox, configs: [odd]}}
configs: {odd: {external: true, template_driver: golang}}
YAML
expect_code 3 orlop -f odd.yaml -p odd up
expect_match "an action that is not done" "config odd: line 1, column 3: if is not supported in templates" "$out"
expect_code 0 orlop secret rm --config odd

cat >nowhere.yaml <<'YAML'
name: nowhere
services:
  a: {image: busybox, command: ["sleep", "inf"], deploy: {placement: {constraints: ["node.labels.gpu == true"]}}}
YAML
expect_code 6 orlop -f nowhere.yaml up
expect_match "why it is nowhere" "a requires a node with node.labels.gpu == true; node .* does not match" "$(orlop -f nowhere.yaml why a)"
orlop -f nowhere.yaml down >/dev/null 2>&1 || fail "down of nowhere"

# What is the node's cannot be had, by the file or by its name.
cat >bad.yaml <<'YAML'
services:
  a: {image: busybox, sysctls: {kernel.hostname: x, net.core.somaxconn: 1}, network_mode: host}
YAML
expect_code 0 orlop -f bad.yaml config -q
expect_code 3 orlop -f bad.yaml up -d
expect_match "a sysctl of the node" "bad.yaml:2:[0-9]+: services.a.sysctls.kernel.hostname: .* outside the container's namespaces" "$out"
expect_match "a sysctl of the host's network" "sysctl .net.core.somaxconn. is not supported" "$out"
echo 'services: {a: {image: busybox, command: [sleep, "9"], sysctls: {net.core.somaxconn: many}}}' >bad.yaml
expect_code 6 orlop -p odd -f bad.yaml up
expect_match "a sysctl's value" "sysctl net.core.somaxconn: the kernel rejected the value many" "$out"
orlop -p odd down >/dev/null 2>&1 || fail "down of odd"

orlop down >/dev/null 2>&1 || fail down
expect_code 0 orlop secret rm db_password
expect_code 0 orlop secret rm --config site
node_stop
