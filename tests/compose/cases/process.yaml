default:
  inside: ""
defaults:
  varies: events once # Orlop can merge the reports of a short run
  inside: |
    limits
    file / /dev/shm /dev/pts /dev/mqueue
    fact "modes in /etc" stat -c %a /etc/hosts /etc/hostname /etc/resolv.conf
    can "/.dockerenv" test -e /.dockerenv
    can "/etc/mtab" grep -q proc /etc/mtab
    can "append to /etc/hosts" sh -c 'echo >>/etc/hosts'
    can "write to the main process's stdout" sh -c 'echo more >/proc/1/fd/1'
    can "ping" ping -c 1 127.0.0.1
    can "mknod" mknod /tmp/null c 1 3
    can "open that node" cat /tmp/null
    can "chroot" chroot / true
    can "mount" mount -t tmpfs x /tmp
    can "unshare" unshare -U true
    can "set the host name" hostname other
    can "raise the priority" renice -n -5 -p $$
    fact "hostname -i" hostname -i
    reaches localhost main; can "reaches its host name" get "$(hostname)"
  after: |
    for kind in ipc net pid user uts; do namespace $kind; done
    logged() { compose logs main | grep more; }
    await logged
    fact logs sort <(compose logs --no-log-prefix main 2>&1)
    compose run --rm -T --name "$PROJECT-once" main sh -c 'exit 7' >&2; echo "exit code of run: $?"
    inside main sh -c 'exit 9'; echo "exit code of exec: $?"
image settings:
  main: {image: configured, environment: {BOTH: service}}
  inside: file /data /data/seed; can "write to /dev/stdout" sh -c 'echo >/proc/1/fd/1'
  after: |
    can healthy await inspect main '.State.Health.Status == "healthy"'
    fact label inspect main '.Config.Labels["from.image"]'
command as a string:
  main: {image: configured, command: "a 'b c' \"d\\\"e\" $$HOME f\\ g ''"}
command empty:
  main: {image: configured, command: []}
entrypoint:
  main: {image: configured, entrypoint: /serve other}
entrypoint empty:
  main: {image: configured, entrypoint: [], command: [/serve, "x y"]}
environment:
  env: {PASSED: from the shell}
  main:
    image: configured
    environment: {NUMBER: 1.50, FLAG: true, EMPTY: "", PASSED: null, FROM_IMAGE: null, LINES: "a\nb", dotted.name: "a=b", HOME: /elsewhere,
                  HOSTNAME: mine, DEFAULT: "${UNSET:-x}${PASSED:+y}$$z", DOT: $FROM_DOT}
  files: {.env: "FROM_DOT=dot\n"}
env_file:
  main:
    env_file: [a.env, {path: missing.env, required: false}, {path: raw.env, format: raw}]
    environment: [OVER=service]
  files:
    a.env: "\uFEFFFIRST=1\r\nOVER=file\nexport QUOTED=\"a\\tb $FIRST\" # comment\nSINGLE='$FIRST'\nSPACED = x y  \nHASH=a#b\nYAML: style\n"
    raw.env: "RAW=\"$FIRST\" # kept\n"
user:
  each: [app, "1000", "1234", "1234:44", "app:video", ":50"]
  main: {user: VALUE}
user unknown:
  main: {user: nobody}
  up: [--wait]
group_add:
  main: {user: app, group_add: [video, 4321], cap_add: [NET_ADMIN]}
working_dir:
  main: {working_dir: /new/directory, user: app}
  inside: file /new /new/directory
hostname:
  main: {hostname: box, domainname: example.test}
  inside: fact "hostname -f" hostname -f; fact domainname cat /proc/sys/kernel/domainname
hostname with dots:
  main: {hostname: box.example.test}
  inside: fact "hostname -f" hostname -f; tries box
init:
  main: {init: true}
tty:
  main: {tty: true, stdin_open: true}
stdin_open:
  main: {stdin_open: true}
read_only:
  main: {read_only: true, shm_size: 5m}
  inside: can "write to /tmp" touch /tmp/x; can "write to /dev/shm" touch /dev/shm/x
capabilities:
  main: {cap_add: [net_admin, CAP_SYS_PTRACE, CHOWN], cap_drop: [MKNOD, CHOWN, NET_RAW]}
  inside: can "add an address" ip address add 172.31.0.1/32 dev eth0
capabilities drop all:
  main: {cap_add: [NET_BIND_SERVICE], cap_drop: [ALL]}
capabilities add all:
  main: {cap_add: [ALL], security_opt: ["apparmor=unconfined"]}
  inside: can mount mount -t tmpfs x /tmp; can unshare unshare -m true
privileged:
  main: {privileged: true}
  inside: can mount mount -t tmpfs x /tmp; can "set a sysctl" sysctl -w net.ipv4.ip_default_ttl=50
  varies: device
security_opt:
  each: ["no-new-privileges", "no-new-privileges:false", "seccomp:unconfined", "label:disable", "seccomp=profile.json", "systempaths=unconfined"]
  main: {security_opt: [VALUE]}
  files: {profile.json: '{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]}'}
  inside: can mkdir mkdir /tmp/x
sysctls:
  main: {sysctls: {net.core.somaxconn: 77, kernel.shmmni: 99, fs.mqueue.msg_max: 5, net.ipv4.ip_unprivileged_port_start: 70, net.ipv4.conf.all.src_valid_mark: 1}}
  inside: fact values sysctl -n net.core.somaxconn kernel.shmmni fs.mqueue.msg_max net.ipv4.conf.all.src_valid_mark
ulimits:
  main: {ulimits: {nofile: {soft: 200, hard: 300}, core: 0, cpu: -1, memlock: 4096}, oom_score_adj: 900}
  inside: rlimit "open files" "core file size" "cpu time" "locked memory"; fact "exec open files" ulimit -n; fact oom cat $main/oom_score_adj /proc/self/oom_score_adj
limits:
  main: {mem_limit: 64m, mem_reservation: 32m, cpus: 0.75, cpuset: "0", pids_limit: 50}
  inside: &limits limits; cgroup pids pids.max pids.max
  after: fact cpuset inside main grep Cpus_allowed_list /proc/1/status
limits in deploy:
  main: {deploy: {resources: {limits: {cpus: "0.9", memory: 48M, pids: 40}, reservations: {cpus: "0.1", memory: 16M}}}}
  inside: *limits
memory reservation:
  needs: stores_memory_reservation
  main: {mem_reservation: 32m}
  inside: &reservation cgroup reservation memory.soft_limit_in_bytes memory.low
memory reservation in deploy:
  needs: stores_memory_reservation
  main: {deploy: {resources: {reservations: {memory: 16M}}}}
  inside: *reservation
cpu quota:
  main: {cpu_period: 50000, cpu_quota: 40000, pids_limit: -1}
  inside: limits; cgroup pids pids.max pids.max
cgroup v1 limits:
  needs: test -e /sys/fs/cgroup/memory/memory.memsw.limit_in_bytes
  main: {cpu_shares: 512, mem_limit: 64m, memswap_limit: 96m, mem_swappiness: 10, oom_kill_disable: true}
  services: {peer: {mem_limit: 64m}}
  inside: |
    cgroup shares cpu.shares; cgroup swap memory.memsw.limit_in_bytes; cgroup swappiness memory.swappiness
    fact oom grep disable /sys/fs/cgroup/memory/memory.oom_control
  after: fact "default swap" inside peer cat /sys/fs/cgroup/memory/memory.memsw.limit_in_bytes
blkio_config:
  needs: test -e /sys/fs/cgroup/blkio/blkio.throttle.read_bps_device -a -e /dev/loop-control
  before: truncate -s 1M image && losetup --find --show image >loop && cp -a "$(<loop)" disk
  main:
    blkio_config:
      device_read_bps: [{path: $PWD/disk, rate: 1mb}]
      device_write_bps: [{path: $PWD/disk, rate: 2000000}]
      device_read_iops: [{path: $PWD/disk, rate: 30}]
      device_write_iops: [{path: $PWD/disk, rate: 40}]
  inside: fact rates cut -d ' ' -f 2 /sys/fs/cgroup/blkio/blkio.throttle.*_device
  finally: losetup --detach "$(<loop)"
devices:
  main:
    devices: ["/dev/zero:/dev/mine", {source: /dev/full, target: /dev/nested/full, permissions: r}]
  inside: can read head -c 1 /dev/mine /dev/nested/full
device_cgroup_rules:
  main: {device_cgroup_rules: ["c 60:* r"]} # a major number for local use, without a driver
  inside: mknod /dev/a c 60 1; mknod /dev/b c 61 1; fact allowed cat /dev/a; fact other cat /dev/b; fact write tee /dev/a
ipc:
  each: [private, shareable, host, "service:peer", "container:named"]
  main: {ipc: VALUE, depends_on: [peer]}
  services: {peer: {ipc: shareable, container_name: named}}
  after: namespace ipc; inside peer touch "/dev/shm/$PROJECT"; can "shares /dev/shm" inside main test -e "/dev/shm/$PROJECT"
  varies: mount /dev/(shm|mqueue)
pid:
  each: [host, "service:peer", "container:named"]
  main: {pid: VALUE, depends_on: [peer]}
  services: {peer: {container_name: named}}
  after: namespace pid
uts:
  main: {uts: host, userns_mode: host}
  after: namespace uts; namespace user
  varies: hosts|hostname|/etc/hostname|env HOSTNAME
cgroup:
  each: [host, private]
  main: {cgroup: VALUE}
  after: namespace cgroup
runtime:
  each: [runc, io.containerd.runc.v2]
  main: {runtime: VALUE, isolation: default, platform: linux}
platform of another machine:
  main: {platform: linux/s390x, pull_policy: never}
  up: [--wait]
