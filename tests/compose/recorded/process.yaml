blkio_config:
  case: '60075595'
  changes:
    rates: 1048576 30 2000000 40
capabilities:
  case: d21f0efe
  changes:
    CapBnd: 00000000a00c15fb
    CapEff: 00000000a00c15fb
    add an address: 'yes'
    exec CapBnd: 00000000a00c15fb
    exec CapEff: 00000000a00c15fb
capabilities add all:
  case: 4af674f0
  changes:
    CapBnd: ALL
    CapEff: ALL
    exec CapBnd: ALL
    exec CapEff: ALL
    mount: 'yes'
    unshare: 'yes'
capabilities drop all:
  case: da4e160e
  changes:
    CapBnd: '0000000000000400'
    CapEff: '0000000000000400'
    exec CapBnd: '0000000000000400'
    exec CapEff: '0000000000000400'
cgroup v1 limits:
  case: 3da69ae7
  changes:
    cgroup shares: '512'
    cgroup swap: '100663296'
    cgroup swappiness: '10'
    container peer-1: running
    default swap: '134217728'
    events peer-1: create start die(115) destroy
    oom: oom_kill_disable 1
cgroup=host:
  case: 9ed1da32
  changes:
    cgroup namespace of peer: 'no'
    cgroup namespace of the host: 'yes'
cgroup=private:
  case: bbb1292b
  changes:
    cgroup namespace of peer: 'no'
    cgroup namespace of the host: 'no'
command as a string:
  case: 6cbc1f48
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|entry|a|b c|d"e|$HOME|f g||
    cwd: /data
    env BOTH: image
    env FROM_IMAGE: '1'
    env HOME: /home/app
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /data: rw
command empty:
  case: f5a69b3c
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|entry|cmd|
    cwd: /data
    env BOTH: image
    env FROM_IMAGE: '1'
    env HOME: /home/app
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /data: rw
cpu quota:
  case: de627558
  changes:
    cgroup memory: max
    cgroup period: '50000'
    cgroup pids: max
    cgroup quota: '40000'
default:
  case: ab246662
  facts:
    /etc/hostname: ID
    CapAmb: '0000000000000000'
    CapBnd: 00000000a80425fb
    CapEff: 00000000a80425fb
    CapInh: '0000000000000000'
    Gid: 0 0 0 0
    Groups: 0 10
    NoNewPrivs: '0'
    Seccomp: '2'
    Uid: 0 0 0 0
    Umask: '0022'
    arguments: /bin/sh|/serve|
    container main-1: running
    cwd: /
    default route: 'yes'
    device /dev/fd: lrwxrwxrwx 0:0
    device /dev/full: crw-rw-rw- 1:7
    device /dev/null: crw-rw-rw- 1:3
    device /dev/ptmx: lrwxrwxrwx 0:0
    device /dev/random: crw-rw-rw- 1:8
    device /dev/stderr: lrwxrwxrwx 0:0
    device /dev/stdin: lrwxrwxrwx 0:0
    device /dev/stdout: lrwxrwxrwx 0:0
    device /dev/tty: crw-rw-rw- 5:0
    device /dev/urandom: crw-rw-rw- 1:9
    device /dev/zero: crw-rw-rw- 1:5
    env HOME: /root
    env HOSTNAME: ID
    env PATH: /usr/sbin:/usr/bin
    events main-1: create start die(115) destroy
    exec CapAmb: '0000000000000000'
    exec CapBnd: 00000000a80425fb
    exec CapEff: 00000000a80425fb
    exec CapInh: '0000000000000000'
    exec Gid: 0 0 0 0
    exec Groups: 0 10
    exec HOME: /root
    exec NoNewPrivs: '0'
    exec Seccomp: '2'
    exec Uid: 0 0 0 0
    exec Umask: '0022'
    exec directory: /
    fd/0: /dev/null
    fd/1: pipe
    hostname: ID
    hosts ID: ADDRESS
    hosts ip6-allnodes: ff02::1
    hosts ip6-allrouters: ff02::2
    hosts ip6-localhost: ::1
    hosts ip6-localnet: fe00::0
    hosts ip6-loopback: ::1
    hosts ip6-mcastprefix: ff00::0
    hosts localhost: 127.0.0.1 ::1
    interface eth0: mtu 1500
    interface lo: mtu 65536
    mount /: rw
    mount /dev: tmpfs rw,nosuid size=65536k
    mount /dev/mqueue: mqueue rw,nosuid,nodev,noexec
    mount /dev/pts: devpts rw,nosuid,noexec
    mount /dev/shm: tmpfs rw,nosuid,nodev,noexec size=65536k
    mount /etc/hostname: rw
    mount /etc/hosts: rw
    mount /etc/resolv.conf: rw
    mount /proc: proc rw,nosuid,nodev,noexec
    mount /proc/sys: ro
    mount /sys: sysfs ro,nosuid,nodev,noexec
    pid 1: 'yes'
    sysctl ip_unprivileged_port_start: '0'
    sysctl ping_group_range: 0 2147483647
    up: succeeds
defaults:
  case: 329c06fc
  changes:
    /.dockerenv: 'yes'
    /etc/mtab: 'yes'
    append to /etc/hosts: 'yes'
    cgroup memory: max
    cgroup period: '100000'
    cgroup quota: max
    chroot: 'yes'
    exit code of exec: '9'
    exit code of run: '7'
    file /: 755 0:0
    file /dev/mqueue: 1777 0:0
    file /dev/pts: 755 0:0
    file /dev/shm: 1777 0:0
    hostname -i: ADDRESS
    ipc namespace of peer: 'no'
    ipc namespace of the host: 'no'
    logs: more to stderr to stdout
    mknod: 'yes'
    modes in /etc: 644 644 644
    mount: 'no'
    net namespace of peer: 'no'
    net namespace of the host: 'no'
    open that node: 'yes'
    pid namespace of peer: 'no'
    pid namespace of the host: 'no'
    ping: 'yes'
    raise the priority: 'no'
    reaches its host name: 'yes'
    reaches localhost: 'yes'
    reaches main: 'yes'
    set the host name: 'no'
    unshare: 'no'
    user namespace of peer: 'no'
    user namespace of the host: 'yes'
    uts namespace of peer: 'no'
    uts namespace of the host: 'no'
    write to the main process's stdout: 'yes'
device_cgroup_rules:
  case: fd52bffc
  changes:
    allowed: 'cat: can''t open ''/dev/a'': No such device or address'
    other: 'cat: can''t open ''/dev/b'': Operation not permitted'
    write: 'tee: /dev/a: Operation not permitted'
devices:
  case: '59901940'
  changes:
    device /dev/mine: crw-rw-rw- 1:5
    read: 'yes'
entrypoint:
  case: 901dbc2a
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|other|
    cwd: /data
    env BOTH: image
    env FROM_IMAGE: '1'
    env HOME: /home/app
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /data: rw
entrypoint empty:
  case: '97493871'
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|x y|
    cwd: /data
    env BOTH: image
    env FROM_IMAGE: '1'
    env HOME: /home/app
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /data: rw
env_file:
  case: 32c56e6c
  changes:
    env FIRST: '1'
    env HASH: a#b
    env OVER: service
    env QUOTED: a b 1
    env RAW: '"$FIRST" # kept'
    env SINGLE: $FIRST
    env SPACED: x y
    env YAML: style
environment:
  case: 643b7471
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|entry|cmd|
    cwd: /data
    env BOTH: image
    env DEFAULT: xy$z
    env DOT: dot
    env EMPTY: ''
    env FLAG: 'true'
    env HOME: /elsewhere
    env HOSTNAME: mine
    env LINES: a|b
    env NUMBER: '1.5'
    env PASSED: from the shell
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    env dotted.name: a=b
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /elsewhere
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /data: rw
group_add:
  case: ba8e7e86
  changes:
    CapBnd: 00000000a80435fb
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 44 50 1000 4321
    Uid: 1000 1000 1000 1000
    env HOME: /home/app
    exec CapBnd: 00000000a80435fb
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 44 50 1000 4321
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
hostname:
  case: 46968c33
  changes:
    /etc/hostname: box
    domainname: example.test
    env HOSTNAME: box
    hostname: box
    hostname -f: box.example.test
    hosts ID: null
    hosts box: ADDRESS
    hosts box.example.test: ADDRESS
hostname with dots:
  case: 0e6201f4
  changes:
    /etc/hostname: box.example.test
    env HOSTNAME: box.example.test
    hostname: box.example.test
    hostname -f: box.example.test
    hosts ID: null
    hosts box: ADDRESS
    hosts box.example.test: ADDRESS
    reaches box: 'yes'
image settings:
  case: d31e70d1
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    arguments: /bin/sh|/serve|entry|cmd|
    cwd: /data
    env BOTH: service
    env FROM_IMAGE: '1'
    env HOME: /home/app
    env PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    events main-1: create start die(110) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    file /data: 775 1000:1000
    file /data/seed: 644 1000:1000 seed
    healthy: 'yes'
    label: '1'
    mount /data: rw
    write to /dev/stdout: 'yes'
init:
  case: f6dc4aba
  changes:
    mount /usr/sbin/docker-init: ro
    pid 1: 'no'
ipc=container:named:
  case: f2916cf4
  changes:
    container named: running
    events named: create start die(115) destroy
    ipc namespace of peer: 'yes'
    ipc namespace of the host: 'no'
    mount /dev/mqueue: null
    mount /dev/shm: null
    shares /dev/shm: 'yes'
ipc=host:
  case: ba474162
  changes:
    container named: running
    events named: create start die(115) destroy
    ipc namespace of peer: 'no'
    ipc namespace of the host: 'yes'
    mount /dev/mqueue: null
    mount /dev/shm: null
    shares /dev/shm: 'no'
ipc=private:
  case: 8148ff16
  changes:
    container named: running
    events named: create start die(115) destroy
    ipc namespace of peer: 'no'
    ipc namespace of the host: 'no'
    mount /dev/mqueue: null
    mount /dev/shm: null
    shares /dev/shm: 'no'
ipc=service:peer:
  case: 48b3d3d3
  changes:
    container named: running
    events named: create start die(115) destroy
    ipc namespace of peer: 'yes'
    ipc namespace of the host: 'no'
    mount /dev/mqueue: null
    mount /dev/shm: null
    shares /dev/shm: 'yes'
ipc=shareable:
  case: 6de20463
  changes:
    container named: running
    events named: create start die(115) destroy
    ipc namespace of peer: 'no'
    ipc namespace of the host: 'no'
    mount /dev/mqueue: null
    mount /dev/shm: null
    shares /dev/shm: 'no'
limits:
  case: 252d8f4f
  changes:
    cgroup memory: '67108864'
    cgroup period: '100000'
    cgroup pids: '50'
    cgroup quota: '75000'
    cpuset: 'Cpus_allowed_list: 0'
limits in deploy:
  case: 5e773526
  changes:
    cgroup memory: '50331648'
    cgroup period: '100000'
    cgroup pids: '40'
    cgroup quota: '90000'
memory reservation:
  case: d5918e79
  changes:
    cgroup reservation: '33554432'
memory reservation in deploy:
  case: 1002cada
  changes:
    cgroup reservation: '16777216'
pid=container:named:
  case: 0ab344b2
  changes:
    container named: running
    events named: create start die(115) destroy
    pid 1: 'no'
    pid namespace of peer: 'yes'
    pid namespace of the host: 'no'
pid=host:
  case: ab88c8df
  changes:
    container named: running
    events named: create start die(115) destroy
    pid 1: 'no'
    pid namespace of peer: 'no'
    pid namespace of the host: 'yes'
pid=service:peer:
  case: bd519bbf
  changes:
    container named: running
    events named: create start die(115) destroy
    pid 1: 'no'
    pid namespace of peer: 'yes'
    pid namespace of the host: 'no'
platform of another machine:
  case: 5a07dd3d
  facts:
    up: fails
privileged:
  case: 6698be58
  changes:
    CapBnd: ALL
    CapEff: ALL
    Seccomp: '0'
    device /dev/fd: null
    device /dev/full: null
    device /dev/null: null
    device /dev/ptmx: null
    device /dev/random: null
    device /dev/stderr: null
    device /dev/stdin: null
    device /dev/stdout: null
    device /dev/tty: null
    device /dev/urandom: null
    device /dev/zero: null
    exec CapBnd: ALL
    exec CapEff: ALL
    exec Seccomp: '0'
    mount: 'yes'
    mount /proc/sys: null
    mount /sys: sysfs rw,nosuid,nodev,noexec
    set a sysctl: 'yes'
read_only:
  case: 26ecd313
  changes:
    mount /: ro
    mount /dev/shm: tmpfs rw,nosuid,nodev,noexec size=5120k
    mount /etc/hostname: ro
    mount /etc/hosts: ro
    mount /etc/resolv.conf: ro
    write to /dev/shm: 'yes'
    write to /tmp: 'no'
runtime=io.containerd.runc.v2:
  case: 6ddd75fe
  changes: {}
runtime=runc:
  case: 4b6f00cb
  changes: {}
security_opt=label:disable:
  case: a9638c0e
  changes:
    mkdir: 'yes'
security_opt=no-new-privileges:
  case: 84fc3ce0
  changes:
    NoNewPrivs: '1'
    exec NoNewPrivs: '1'
    mkdir: 'yes'
security_opt=no-new-privileges:false:
  case: cc259754
  changes:
    mkdir: 'yes'
security_opt=seccomp:unconfined:
  case: c6effe16
  changes:
    Seccomp: '0'
    exec Seccomp: '0'
    mkdir: 'yes'
security_opt=seccomp=profile.json:
  case: d3d1c4df
  changes:
    mkdir: 'no'
security_opt=systempaths=unconfined:
  case: 4caeef66
  changes:
    mkdir: 'yes'
    mount /proc/sys: null
stdin_open:
  case: ed08d486
  changes:
    fd/0: pipe
sysctls:
  case: 8ec8c768
  changes:
    sysctl ip_unprivileged_port_start: '70'
    values: 77 99 5 1
tty:
  case: 7c05da77
  changes:
    device /dev/console: crw--w---- 88:0
    env TERM: xterm
    fd/0: /dev/pts/0
    fd/1: /dev/pts/0
    mount /dev/console: rw
ulimits:
  case: 384522fc
  changes:
    exec open files: '200'
    oom: 900 900
    rlimit core file size: 0 0
    rlimit cpu time: unlimited unlimited
    rlimit locked memory: 4096 4096
    rlimit open files: 200 300
user unknown:
  case: b75e3fd8
  facts:
    up: fails
user=1000:
  case: 6107845f
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    env HOME: /home/app
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
user=1234:
  case: 49d1b1e7
  changes:
    CapEff: '0000000000000000'
    Groups: '0'
    Uid: 1234 1234 1234 1234
    env HOME: /
    exec CapEff: '0000000000000000'
    exec Groups: '0'
    exec HOME: /
    exec Uid: 1234 1234 1234 1234
user=1234:44:
  case: 9df07f77
  changes:
    CapEff: '0000000000000000'
    Gid: 44 44 44 44
    Groups: '44'
    Uid: 1234 1234 1234 1234
    env HOME: /
    exec CapEff: '0000000000000000'
    exec Gid: 44 44 44 44
    exec Groups: '44'
    exec HOME: /
    exec Uid: 1234 1234 1234 1234
user=:50:
  case: f649d605
  changes:
    Gid: 50 50 50 50
    Groups: '50'
    exec Gid: 50 50 50 50
    exec Groups: '50'
user=app:
  case: ae77eeb7
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    env HOME: /home/app
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
user=app:video:
  case: f7924a7c
  changes:
    CapEff: '0000000000000000'
    Gid: 44 44 44 44
    Groups: '44'
    Uid: 1000 1000 1000 1000
    env HOME: /home/app
    exec CapEff: '0000000000000000'
    exec Gid: 44 44 44 44
    exec Groups: '44'
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
uts:
  case: c1ae7899
  changes:
    /etc/hostname: null
    env HOSTNAME: null
    hostname: null
    hosts ID: null
    hosts ip6-allnodes: null
    hosts ip6-allrouters: null
    hosts ip6-localhost: null
    hosts ip6-localnet: null
    hosts ip6-loopback: null
    hosts ip6-mcastprefix: null
    hosts localhost: null
    user namespace of peer: 'no'
    user namespace of the host: 'yes'
    uts namespace of peer: 'no'
    uts namespace of the host: 'yes'
working_dir:
  case: d323e2af
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    cwd: /new/directory
    env HOME: /home/app
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /new/directory
    file /new: 755 0:0
    file /new/directory: 755 0:0
