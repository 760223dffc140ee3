bind mounts:
  case: 6afe09f1
  changes:
    file /also: 755 0:0
    file /data/seed: 644 0:0 one
    file /etc/single: 644 0:0 one
    file /outer: 755 0:0
    file /outer/inner/file: 644 0:0 host
    mount /also: rw
    mount /data/seed: ro
    mount /etc/single: rw
    mount /outer: rw
    mount /outer/inner: ro
    mount /run/linked: rw
bind propagation:
  case: 876cf3a2
  changes:
    mount /m/private: tmpfs rw size=1024k
    mount /m/rprivate: tmpfs rw size=1024k
    mount /m/rshared: tmpfs rw size=1024k
    mount /m/rslave: tmpfs rw size=1024k
    mount /m/shared: tmpfs rw size=1024k
    mount /m/slave: tmpfs rw size=1024k
    see a later mount: /m/rshared/later/x /m/rslave/later/x /m/shared/later/x /m/slave/later/x
    shared: /m/rshared /m/shared
bind recursive:
  case: 3f51058a
  changes:
    mount /disabled: ro
    mount /enabled: ro
    mount /enabled/sub: tmpfs ro size=1024k
    mount /readonly: ro
    mount /readonly/sub: tmpfs ro size=1024k
    mount /writable: ro
    mount /writable/sub: tmpfs rw size=1024k
bind source missing:
  case: 35d35d68
  facts:
    up: fails
config that is changed:
  case: c193fd68
  changes:
    edit the inline config: 'yes'
    mount /script: ro
    run the script: 'yes'
empty volume options:
  case: 809b4770
  changes:
    mount /named: rw
external volume:
  case: 0bbe2183
  changes:
    file /data/seed: 644 1000:1000 seed
    mount /data: rw
    volume is kept: 'yes'
secrets and configs:
  case: bc66d539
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
    file /etc/absolute: 644 0:0 from a file|
    file /etc/deep/config: 440 1000:1000 from the shell
    file /file: 644 0:0 from a file|
    file /inline: 444 0:0 inline from the shell
    file /run/secrets: 755 0:0
    file /run/secrets/file: 644 0:0 from a file|
    file /run/secrets/renamed: 444 1000:1000 from the shell
    file /run/secrets/variable: 444 0:0 from the shell
    mount /etc/absolute: ro
    mount /file: ro
    mount /run/secrets/file: ro
tmpfs:
  case: abda5e40
  changes:
    file /empty: 750 0:0
    file /long: 700 0:0
    file /new: 1777 0:0
    file /options: 750 5:6
    file /run: 755 0:0
    file /tmp: 1777 0:0
    mount /dev/shm: tmpfs rw,nosuid,nodev,noexec size=3072k
    mount /empty: tmpfs rw,nosuid,nodev,noexec
    mount /long: tmpfs rw,nosuid,nodev,noexec size=1024k
    mount /new: tmpfs rw,nosuid,nodev,noexec
    mount /options: tmpfs rw,nosuid,nodev size=2048k
    mount /run: tmpfs rw,nosuid,nodev,noexec
    mount /tmp: tmpfs rw,nosuid,nodev,noexec
volume options:
  case: 26c92497
  changes:
    file /bound/file: 644 0:0 host
    file /memory: 700 7:0
    mount /bound: rw
    mount /memory: tmpfs rw size=3072k
volume subpath:
  case: faf8f02f
  changes:
    container peer-1: running
    events peer-1: create start die(115) destroy
    file /part/deep: 644 1000:1000 deep
    mount /part: ro
volumes:
  case: 30236cb6
  changes:
    file /anonymous: 755 0:0
    file /data: 775 1000:1000
    file /data/seed: 644 1000:1000 seed
    file /empty: 750 1000:1000
    file /new/path: 755 0:0
    label: b
    mount /anonymous: rw
    mount /data: rw
    mount /empty: rw
    mount /new/path: ro
    mount /usr/share: rw
    nocopy: ''
volumes_from:
  case: d15ab9b5
  changes:
    container peer-1: running
    events peer-1: create start die(110) destroy
    mount /anonymous: rw
    mount /bound: rw
    mount /data: rw
    mount /named: rw
