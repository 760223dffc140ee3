# The source of deploy/manual/reference/differences.md. A rule is CASE | FACT | DOCKER | ORLOP, as a failure prints it, with
# a regular expression in each place. A rule that explains nothing fails the test.
differences:
  - subject: setuid programs
    docker: work
    orlop: "need `security_opt: [no-new-privileges:false]`"
    reason: A safer default
    rules: ['(?!security_opt=no-new-privileges:false).* | (exec )?NoNewPrivs | 0 | 1']
  - subject: a capability in both `cap_add` and `cap_drop`
    docker: is granted
    orlop: is dropped
    reason: A safer default
    rules: ['capabilities | (exec )?Cap(Bnd|Eff) | 0+a00c15fb | 0+a00c15fa']
  - subject: default host name
    docker: the container's ID
    orlop: "`APP-SERVICE-N`, also in `/etc/hosts` without a network"
    reason: It stays the same when the container is replaced
    rules:
      - '.* | hostname|/etc/hostname|env HOSTNAME | ID | PROJECT-main-1'
      - '.* | hosts ID | .* | \(absent\)'
      - '.* | hosts PROJECT-main-1 | \(absent\) | .*'
  - subject: "host name with `network_mode: service:X`"
    docker: that of X
    orlop: the container's own
    reason: Only the network namespace is shared
    rules: ['network_mode=.*:.* | hostname|/etc/hostname|env HOSTNAME | box | PROJECT-main-1']
  - subject: a service's name
    docker: resolves to its containers
    orlop: "resolves to a virtual IP, unless `endpoint_mode` is `dnsrr`"
    reason: As in Swarm. Clients keep working through updates
    rules: ['endpoint_mode=vip | addresses of peer | 2 | 1', 'ipam | main resolves to | 172.30.0.9 | ADDRESS']
  - subject: a container that is unhealthy, or has not passed its first health check
    docker: receives connections
    orlop: receives none through its service's name or published ports; `start --wait` waits for that
    reason: As in Swarm
    rules: ['healthcheck | an unhealthy container resolves | yes | no']
  - subject: "`com.docker.network.bridge.name`"
    docker: names the bridge
    orlop: is ignored, with a warning
    reason: Networks are routed, not bridged
    rules: ['network options | the host has the bridge | yes | no']
  - subject: "network `driver: default`"
    docker: fails
    orlop: works
    reason: There is only one driver
    rules: ['network driver=default | up | fails | succeeds']
  - subject: "`command: []`"
    docker: keeps the image's command
    orlop: removes it
    reason: The Compose specification says so
    rules: ['command empty | arguments | .*entry.cmd. | .*entry.']
  - subject: secrets and configs
    docker: files keep their mode; others can be edited, and belong to `user`
    orlop: all are read-only mounts, with the given `uid`, `gid` and `mode`
    reason: As in Swarm. They are sent to other nodes, and kept in memory
    rules:
      - 'secrets and configs | file .* | 644 0:0 from a file. | 444 0:0 from a file.'
      - 'secrets and configs | file .* | 44. 1000:1000 from the shell | (444 5:6|440 1000:8) from the shell'
      - '.*config.* | mount /(inline|etc/deep/config|run/secrets/.*) | \(absent\) | ro'
      - 'config that is changed | edit the inline config | yes | no'
  - subject: "`tmpfs` without options"
    docker: "`noexec`, with the mode of the image's directory"
    orlop: allows programs, and has mode 1777
    reason: Deployed apps may rely on it. Add `noexec` and `mode=` to restrict it
    rules:
      - 'tmpfs | file /(empty|run) | 75. 0:0 | 1777 0:0'
      - 'tmpfs | mount .* | tmpfs rw,nosuid,nodev,noexec( size=\d+k)? | tmpfs rw,nosuid,nodev( size=\d+k)?'
  - subject: "a volume of `type: tmpfs`"
    docker: allows devices and setuid programs
    orlop: is mounted `nosuid,nodev`
    reason: A safer default
    rules: ['volume options | mount /memory | tmpfs rw size=3072k | tmpfs rw,nosuid,nodev size=3072k']
  - subject: "`cpu_period`"
    docker: is applied
    orlop: "`cpu_quota` is scaled to a period of 100 ms"
    reason: The scheduler counts in CPUs
    rules: ['cpu quota | cgroup period | 50000 | 100000', 'cpu quota | cgroup quota | 40000 | 80000']
  - subject: "`pids_limit: -1`"
    docker: shows as `max`
    orlop: shows as the kernel's maximum
    reason: The effect is the same
    rules: ['cpu quota | cgroup pids | max | 4194304']
  - subject: "`init`"
    docker: mounts `/sbin/docker-init`
    orlop: mounts nothing
    reason: The init process is built in
    rules: ['init | mount /usr/sbin/docker-init | ro | \(absent\)']
  - subject: "`devices`"
    docker: are new device nodes
    orlop: are bind mounts
    reason: Access is the same
    rules: ['devices.* | mount /dev/.* | \(absent\) | rw']
  - subject: "`pull_policy: daily` and a newly imported image"
    docker: pulls it
    orlop: uses it
    reason: An import counts as a pull
    rules: ['pull_policy=daily | up | fails | succeeds']
  - subject: "`pull_policy: refresh` with `pull_refresh_after`"
    docker: pulls every time
    orlop: pulls once that time has passed
    reason: The Compose specification's schema says so
    rules: ['pull by age | present refresh | pulled | kept']
  - subject: "`watch` without `initial_sync`"
    docker: syncs later changes only
    orlop: first syncs the files that are newer than the image
    reason: Edits made before `watch` started are not lost
    rules: ['watch=sync | files | yes.txt | first.txt yes.txt']
  - subject: "`build.shm_size`"
    docker: is ignored by Compose 2.26
    orlop: is applied
    reason: The Compose specification says so
    rules: ['build | file /built | .* size=65536 1. | 644 0:0 1 from the shell more 172.31.0.7 elsewhere 200 300 size=5120 1.']
  - subject: "`volumes_from: [X:ro]`"
    docker: mounts them writable
    orlop: mounts them read-only
    reason: The Compose specification says so
    rules: ['volumes_from | mount /(anonymous|bound|data|named) | rw | ro']
  - subject: "`use_api_socket`"
    docker: also copies your registry credentials into the container
    orlop: only mounts the socket, as a link into a read-only directory
    reason: They would be stored with the app. Pass them as a secret
    rules: ['use_api_socket | env DOCKER_CONFIG | /run/secrets/docker | \(absent\)', 'use_api_socket | mount /(.orlop-docker|run/docker.sock) | .* | ro']
  - subject: a container with only macvlan networks
    docker: has no other interface
    orlop: "also has `orlop-dns`"
    reason: Its DNS server runs on the node
    rules: ['macvlan=.* | interface orlop-dns | \(absent\) | mtu 1500']

# Supported keys and values without a case. An entry includes the keys below it.
not compared:
  - keys: [deploy.mode=global, deploy.mode=replicated-job, deploy.mode=global-job, deploy.update_config, deploy.rollback_config, deploy.placement,
           deploy.restart_policy.window, deploy.resources.reservations.generic_resources,
           networks.*.driver=overlay, secrets.*.external, secrets.*.template_driver, configs.*.external, configs.*.template_driver]
    reason: Only Swarm implements them
  - keys: [networks.*.interface_name, networks.*.gw_priority, networks.*.use_service_name_alias, volumes.type=image, volumes.image, build.no_cache_filter]
    reason: They need a newer Docker
  - keys: [gpus, runtime=nvidia, deploy.resources.reservations.devices, blkio_config.weight, blkio_config.weight_device, storage_opt, logging.driver=journald]
    reason: Docker needs a GPU, BFQ, project quotas or journald
  - keys: [isolation=container, isolation=microvm, runtime=microvm, userns_mode=auto]
    reason: Docker does not have them
  - keys: [volumes.type=cluster, volumes.type=npipe]
    reason: Orlop rejects them
  - keys: [build.ssh, build.privileged, build.platforms, build.secrets.uid, build.secrets.gid, build.secrets.mode, develop.watch.action=rebuild]
    reason: There is no case yet
