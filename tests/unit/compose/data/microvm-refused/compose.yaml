services:
  node:
    image: x
    isolation: microvm
    privileged: true
    devices: [/dev/fuse]
    network_mode: host
    pid: host
    ipc: host
    uts: host
    cgroup: host
    volumes: ["/etc:/etc/node"]
    security_opt: ["apparmor=web"]
    mem_swappiness: 5
    deploy: {resources: {limits: {memory: 64m}}}
  other:
    image: x
    runtime: microvm
    pid: service:web
    depends_on: [web]
  both:
    image: x
    runtime: microvm
    isolation: container
  windows:
    image: x
    isolation: hyperv
  web:
    image: x
