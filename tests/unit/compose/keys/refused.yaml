# Keys of which some values are done (the code of the manifest looks): these are refused, each for its own key.
services: {a: {image: x, platform: windows/amd64}}
---
services: {a: {image: x, pre_start: [{command: [x], per_replica: true}]}}
---
services: {a: {image: x, volumes_from: ["container:b"]}, b: {image: x, scale: 2, ports: [{target: 80, mode: host}]}}
---
services: {a: {image: x, logging: {options: {other: x}}}}
---
services: {a: {image: x, storage_opt: {inodes: 5}}}
---
services: {a: {image: x, security_opt: ["mask=/proc/mine"], sysctls: {kernel.hostname: x}, devices: [{source: vendor.com/gpu=0, target: /dev/x}], uts: host, hostname: x}}
---
services: {a: {image: x, volumes: [{type: cluster, source: x, target: /x}]}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {ipam: {config: [{subnet: 10.89.0.0/24}, {subnet: 10.88.0.0/24}]}}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {enable_ipv4: false}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {enable_ipv6: true, ipam: {config: [{subnet: "fd00:1::/64"}, {subnet: "fd00:2::/64"}]}}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {driver_opts: {com.docker.network.bridge.enable_icc: "false"}}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {driver_opts: {com.docker.network.driver.mtu: 12}}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {driver_opts: {com.docker.network.bridge.host_binding_ipv4: nowhere}}}
---
services: {a: {image: x, networks: [n]}}
networks: {n: {driver_opts: {encrypted: ""}}}
---
services: {a: {image: x, env_file: [{path: a.env, format: other}]}}
---
services: {a: {image: x, models: [m]}}
models: {m: {model: y}}
---
services: {a: {image: x, gpus: [{driver: other}, {capabilities: [tpu]}]}}
---
services: {a: {image: x, deploy: {resources: {reservations: {devices: [{driver: other, capabilities: [gpu]}, {capabilities: [tpu]}]}}}}}
---
services: {a: {build: {context: "https://example.org/x.tar"}}}
---
services: {a: {build: {context: ., entitlements: [security.insecure]}}}
---
services: {a: {build: {context: ., platforms: [linux/s390x]}}}
