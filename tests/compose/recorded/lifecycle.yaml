attach:
  case: ca7c0831
  facts:
    container main-1: exited 0
    container peer-1: exited 0
    output: from peer
    up: succeeds
depends_on:
  case: d6ff0ca4
  changes:
    container healthy-1: running
    container job-1: exited 0
    env PWD: /
    env SHLVL: '1'
    events healthy-1: create start die(115) destroy
    file /seen: 644 0:0 healthy|job|
    mount /v: rw
depends_on failure:
  case: 66e2d50b
  facts:
    up: fails
depends_on restart:
  case: bbd171d2
  changes:
    container peer-1: running
    env PWD: /
    env SHLVL: '1'
    events main-1: create start die(115) start die(115) destroy
    events peer-1: create start die(115) start die(115) destroy
    main restarts: 'yes'
    reaches peer: 'yes'
extends and include:
  case: fdf2fbd1
  changes:
    container peer-1: running
    env A: base
    env B: main
    events peer-1: create start die(115) destroy
    file /file: 644 0:0 V=included
    mount /file: rw
    peer: included deep
healthcheck:
  case: dc8f90ce
  changes:
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    an unhealthy container resolves: 'yes'
    container disabled-1: running
    container none-1: running
    container slow-1: running
    cwd: /data
    disabled: 'null'
    env HOME: /home/app
    events disabled-1: create start die(110) destroy
    events none-1: create start die(110) destroy
    events slow-1: create start die(115) destroy
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    healthy: 'yes'
    none: 'null'
    unhealthy: 'yes'
hooks:
  case: 05a54127
  changes:
    mount /out: rw
    post_start: '1000 /data CapBnd: ALL'
    pre_stop: '7 /tmp CapBnd: 00000000a80425fb'
labels:
  case: ae63b588
  changes:
    annotations: '{"note":"x"}'
    labels: '["1","2","",null]'
logging none:
  case: f4e3045a
  changes:
    logs: 'no'
logging syslog:
  case: d1f34dda
  changes:
    syslog <139> mine: to stderr
    syslog <142> mine: to stdout
logging=json-file:
  case: 0adb0173
  changes:
    logs: 'yes'
logging=local:
  case: acdc3009
  changes:
    logs: 'yes'
pre_start:
  case: d141ea64
  changes:
    container peer-1: running
    env A: service
    env B: service
    events peer-1: create start die(115) destroy
    mount /named: rw
    mount /out: rw
    steps: 'first 1000 /data service step CapBnd: ALL seed'
    steps after another up: '2'
pre_start fails:
  case: 0b9d214f
  facts:
    up: fails
pre_start inherits:
  case: f897f714
  changes:
    CapBnd: 00000000a80425fa
    CapEff: '0000000000000000'
    Gid: 1000 1000 1000 1000
    Groups: 50 1000
    Uid: 1000 1000 1000 1000
    cwd: /data
    env HOME: /home/app
    exec CapBnd: 00000000a80425fa
    exec CapEff: '0000000000000000'
    exec Gid: 1000 1000 1000 1000
    exec Groups: 50 1000
    exec HOME: /home/app
    exec Uid: 1000 1000 1000 1000
    exec directory: /data
    mount /: ro
    mount /etc/hostname: ro
    mount /etc/hosts: ro
    mount /etc/resolv.conf: ro
    mount /out: rw
    step: 0 0 /
pull by age:
  case: bcc5d194
  facts:
    absent daily: pulled
    absent every_1h: pulled
    absent if_not_present: pulled
    absent refresh: pulled
    absent weekly: pulled
    aged every_1s: pulled
    aged refresh 1s: pulled
    present daily: kept
    present every_1h: kept
    present if_not_present: kept
    present refresh: pulled
    present weekly: kept
    up: succeeds
pull_policy=always:
  case: 3add51b3
  facts:
    up: fails
pull_policy=daily:
  case: 572f355c
  facts:
    up: fails
pull_policy=if_not_present:
  case: 8b189af3
  changes: {}
pull_policy=missing:
  case: 91dda551
  changes: {}
pull_policy=never:
  case: 3aea9cfb
  changes: {}
restart:
  case: 39a50e3f
  facts:
    container limited-1: exited 1
    container main-1: running
    container never-1: exited 3
    container success-1: exited 0
    container unless-1: running
    limited stops after two restarts: 'yes'
    main restarts with its files: 'yes'
    unless restarts with its files: 'yes'
    up: succeeds
restart events:
  case: cb9085c3
  changes:
    env PWD: /
    env SHLVL: '1'
    events main-1: create start die(2) start die(0) start die(137) destroy
    pid 1: 'no'
restart_policy:
  case: bba7d73f
  facts:
    always restarts: 'yes'
    container always-1: running
    container limited-1: exited 1
    container main-1: running
    container never-1: exited 1
    container success-1: exited 0
    container unless-1: running
    limited stops after two restarts: 'yes'
    main restarts: 'yes'
    unless restarts: 'yes'
    up: succeeds
scale and profiles:
  case: dcf6c469
  changes:
    container main-2: running
    events main-2: create start die(115) destroy
stop_signal:
  case: c0c7c371
  changes:
    container ignored-1: running
    container number-1: running
    events ignored-1: create start die(137) destroy
    events main-1: create start die(101) destroy
    events number-1: create start die(110) destroy
    reaches ignored: 'yes'
    reaches number: 'yes'
use_api_socket:
  case: 8effee71
  changes:
    env DOCKER_CONFIG: /run/secrets/docker
    mount /run/docker.sock: rw
    socket: 'yes'
