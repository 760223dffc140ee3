volumes:
  main:
    volumes: ["filled:/data", "/anonymous", "owned:/empty", "fresh:/new/path:ro", {type: volume, source: bare, target: /usr/share, volume: {nocopy: true}}]
  volumes: {filled: {name: custom, driver: local, labels: {a: b}}, owned: {}, fresh: {}, bare: {}}
  inside: file /data /data/seed /anonymous /empty /new/path; fact nocopy ls /usr/share
  after: fact label jq -r .Labels.a <(api /volumes/custom)
volume subpath:
  main: {volumes: [{type: volume, source: vol, target: /part, read_only: true, volume: {subpath: sub}}], depends_on: [peer]}
  services: {peer: {volumes: ["vol:/data"]}}
  volumes: {vol: {}}
  inside: file /part/deep
volume options:
  files: {kept/file: host}
  main: {volumes: ["bound:/bound", "memory:/memory"]}
  volumes:
    bound: {driver_opts: {type: none, o: bind, device: $PWD/kept}}
    memory: {driver_opts: {type: tmpfs, device: tmpfs, o: "size=3m,uid=7,mode=700"}}
  inside: file /bound/file /memory
external volume:
  before: engine volume create outside >&2
  main: {volumes: ["outside:/data"]}
  volumes: {outside: {external: {name: outside}}}
  inside: file /data/seed
  finally: can "volume is kept" engine volume rm outside
volumes_from:
  main: {volumes_from: ["peer:ro"]}
  services: {peer: {image: configured, volumes: ["vol:/named", "/anonymous", "./dir:/bound"], tmpfs: /memory}}
  volumes: {vol: {}}
bind mounts:
  files: {dir/file: host, single: one}
  main:
    volumes: ["./dir:/outer/inner:ro", "./created:/outer", "./single:/etc/single", "./single:/data/seed:ro", "./dir:/var/run/linked/",
              {type: bind, source: ./also, target: /also, bind: {create_host_path: true}}]
  inside: file /outer /outer/inner/file /etc/single /data/seed /also
bind source missing:
  main: {volumes: [{type: bind, source: ./missing, target: /x, bind: {create_host_path: false}}]}
  up: [--wait]
bind propagation:
  before: mkdir m && on_host mount -t tmpfs -o size=1m --make-shared m m
  main:
    volumes:
      - {type: bind, source: ./m, target: /m/private, bind: {propagation: private}}
      - {type: bind, source: ./m, target: /m/rprivate, bind: {propagation: rprivate}}
      - {type: bind, source: ./m, target: /m/slave, bind: {propagation: slave}}
      - {type: bind, source: ./m, target: /m/rslave, bind: {propagation: rslave}}
      - {type: bind, source: ./m, target: /m/shared, bind: {propagation: shared}}
      - {type: bind, source: ./m, target: /m/rshared, bind: {propagation: rshared}}
  inside: fact shared sh -c 'grep " /m/.* shared:" /proc/self/mountinfo | cut -d " " -f 5 | sort'
  after: on_host sh -c 'mkdir m/later && mount -t tmpfs later m/later && touch m/later/x'; fact "see a later mount" inside main sh -c 'echo /m/*/later/x'
  finally: on_host umount -R m
bind recursive:
  before: mkdir -p m/sub && on_host mount -t tmpfs -o size=1m sub m/sub
  main:
    volumes:
      - {type: bind, source: ./m, target: /enabled, read_only: true, bind: {recursive: enabled}}
      - {type: bind, source: ./m, target: /disabled, read_only: true, bind: {recursive: disabled}}
      - {type: bind, source: ./m, target: /writable, read_only: true, bind: {recursive: writable}}
      - {type: bind, source: ./m, target: /readonly, read_only: true, bind: {recursive: readonly, propagation: rprivate}}
  finally: on_host umount m/sub
tmpfs:
  main:
    tmpfs: [/run, /tmp, /new, /empty, "/options:exec,size=2m,mode=750,uid=5,gid=6"]
    volumes: [{type: tmpfs, target: /long, tmpfs: {size: 1m, mode: 448}}, {type: tmpfs, target: /dev/shm, tmpfs: {size: 3m}}]
  inside: file /run /tmp /new /empty /options /long
secrets and configs:
  env: {TOKEN: from the shell}
  files: {file: "from a file\n"}
  main:
    user: app
    secrets: [file, variable, {source: variable, target: renamed, uid: "5", gid: "6", mode: 292}, {source: file, target: /etc/absolute}]
    configs: [file, inline, {source: variable, target: /etc/deep/config, uid: "1000", gid: "8", mode: 288}]
  secrets: {file: {file: file, name: other}, variable: {environment: TOKEN}}
  configs: {file: {file: file, name: other}, variable: {environment: TOKEN}, inline: {content: "inline $TOKEN"}}
  inside: file /run/secrets /run/secrets/* /etc/absolute /file /inline /etc/deep/config
config that is changed:
  main: {configs: [inline, script]}
  files: {script: "#!/bin/sh\n"}
  before: chmod 755 script
  configs: {inline: {content: a}, script: {file: script}}
  inside: can "edit the inline config" sed -i s/a/b/ /inline; can "run the script" /script
empty volume options:
  main: {volumes: ["vol:/named"]}
  volumes: {vol: {driver_opts: {type: "", o: "", device: ""}}}
