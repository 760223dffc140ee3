// SPDX-License-Identifier: Apache-2.0
/* Each case is a sound app with one thing broken: the code and the sentence must say what. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/model/defaults.h"
#include "proto/model/settings.h"
#include "proto/validate/check.h"

struct sound {
    Orlop__App app;
    Orlop__Service web, db;
    Orlop__Service *services[2];
    Orlop__Network net, other_net; /* the other one counts when n_networks is 2 */
    Orlop__Network *networks[2];
    Orlop__Volume volume;
    Orlop__Volume *volumes[1];
    Orlop__Content secret;
    Orlop__Content *secrets[1];
    Orlop__ServiceNetwork join, other_join;
    Orlop__ServiceNetwork *joins[2];
    Orlop__Port port;
    Orlop__Port *ports[1];
    Orlop__Mount mount;
    Orlop__Mount *mounts[1];
    Orlop__Dependency needs, back;
    Orlop__Dependency *need_list[1], *back_list[1];
    Orlop__ContentUse use;
    Orlop__ContentUse *uses[1];
    Orlop__Healthcheck health;
    const char *test[2];
    Orlop__Resources resources;
    Orlop__RestartPolicy restart;
    Orlop__KeyValue env;
    Orlop__KeyValue *envs[1];
    Orlop__Logging logging;
};

static void logs_to(struct sound *s, const char *driver) {
    orlop__logging__init(&s->logging);
    s->logging.driver = (char *) (uintptr_t) driver;
    s->db.logging = &s->logging;
}

static void make_web(struct sound *s) {
    orlop__service__init(&s->web);
    s->web.name = "web";
    s->web.image = "image:1";
    s->web.replicas = 2;
    orlop__service_network__init(&s->join);
    s->join.network = "default";
    orlop__service_network__init(&s->other_join);
    s->other_join.network = "back";
    s->joins[0] = &s->join;
    s->joins[1] = &s->other_join;
    s->web.networks = s->joins;
    s->web.n_networks = 1;
    orlop__port__init(&s->port);
    s->port.protocol = ORLOP__PORT__PROTOCOL__TCP;
    s->port.target = 80;
    s->port.published = 8080;
    s->port.host_ip = "127.0.0.1";
    s->ports[0] = &s->port;
    s->web.ports = s->ports;
    s->web.n_ports = 1;
    orlop__mount__init(&s->mount);
    s->mount.kind = ORLOP__MOUNT__KIND__VOLUME;
    s->mount.source = "data";
    s->mount.target = "/data";
    s->mounts[0] = &s->mount;
    s->web.mounts = s->mounts;
    s->web.n_mounts = 1;
    orlop__dependency__init(&s->needs);
    s->needs.service = "db";
    s->needs.condition = ORLOP__DEPENDENCY__CONDITION__HEALTHY;
    s->need_list[0] = &s->needs;
    s->web.depends_on = s->need_list;
    s->web.n_depends_on = 1;
}

static void make_db(struct sound *s) {
    orlop__service__init(&s->db);
    s->db.name = "db";
    s->db.image = "image:1";
    s->db.replicas = 1;
    orlop__content_use__init(&s->use);
    s->use.source = "key";
    s->use.target = "/run/secrets/key";
    s->uses[0] = &s->use;
    s->db.secrets = s->uses;
    s->db.n_secrets = 1;
    orlop__healthcheck__init(&s->health);
    s->test[0] = "CMD-SHELL";
    s->test[1] = "true";
    s->health.test = s->test;
    s->health.n_test = 2;
    s->db.healthcheck = &s->health;
    orlop__resources__init(&s->resources);
    s->db.resources = &s->resources;
    orlop__restart_policy__init(&s->restart);
    s->db.restart = &s->restart;
    orlop__key_value__init(&s->env);
    s->env.key = "A";
    s->envs[0] = &s->env;
    s->db.environment = s->envs;
    s->db.n_environment = 1;
    orlop__dependency__init(&s->back);
    s->back.service = "web";
    s->back.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    s->back_list[0] = &s->back;
    s->db.depends_on = s->back_list; /* n_depends_on stays 0 */
}

static void make(struct sound *s) {
    *s = (struct sound){.app = ORLOP__APP__INIT};
    make_web(s);
    make_db(s);
    orlop__network__init(&s->net);
    s->net.key = "default";
    s->net.name = "a_default";
    orlop__network__init(&s->other_net);
    s->other_net.key = "back";
    s->other_net.name = "a_back";
    orlop__volume__init(&s->volume);
    s->volume.key = "data";
    s->volume.name = "a_data";
    orlop__content__init(&s->secret);
    s->secret.name = "key";
    s->services[0] = &s->web;
    s->services[1] = &s->db;
    s->networks[0] = &s->net;
    s->networks[1] = &s->other_net;
    s->volumes[0] = &s->volume;
    s->secrets[0] = &s->secret;
    s->app.name = "a";
    s->app.services = s->services;
    s->app.n_services = 2;
    s->app.networks = s->networks;
    s->app.n_networks = 1;
    s->app.volumes = s->volumes;
    s->app.n_volumes = 1;
    s->app.secrets = s->secrets;
    s->app.n_secrets = 1;
}

static void test_check_app_accepts_a_sound_one(void **state) {
    (void) state;
    struct sound s;
    struct err err = {0};
    make(&s);
    int r = check_app(&s.app, &err);
    if (r < 0) print_error("%s\n", err.text);
    assert_int_equal(r, 0);
}

static char long_text[(96 << 10) + 1];
static Orlop__Hook *hooks[] = {&(Orlop__Hook) ORLOP__HOOK__INIT};
static const char *two_aux[] = {(char[]){"10.0.0.9"}, (char[]){"10.0.1.9"}};
static const char *bad_names[] = {(char[]){"a b"}}, *tracing[] = {(char[]){"cap_sys_ptrace"}};
#define PAIR(k, v)                                                                                 \
    &(Orlop__KeyValue) {                                                                           \
        PROTOBUF_C_MESSAGE_INIT(&orlop__key_value__descriptor), (char[]){k}, (char[]) {            \
            v                                                                                      \
        }                                                                                          \
    }
static Orlop__KeyValue *ext4 = PAIR("type", "ext4"),
                       *in_memory[] = {PAIR("type", "tmpfs"), PAIR("device", "tmpfs")},
                       *nfs[] = {PAIR("type", "nfs"), PAIR("device", ":/files"),
                                 PAIR("o", "soft,addr=files.example")};

/* One statement that breaks S, and how the sentence begins. */
static Orlop__Port eight = {.base = PROTOBUF_C_MESSAGE_INIT(&orlop__port__descriptor),
                            .protocol = ORLOP__PORT__PROTOCOL__TCP,
                            .target = 80,
                            .host_ip = ""};
static Orlop__Port *many_ports[] = {&eight, &eight, &eight, &eight, &eight, &eight, &eight};
#define BREAK(name, statement)                                                                     \
    static void name(struct sound *s) {                                                            \
        statement;                                                                                 \
    }
BREAK(app_name, s->app.name = "Big")
BREAK(no_services, s->app.n_services = 0)
BREAK(twice, s->db.name = "web")
BREAK(container_twice, (s->web.replicas = 1, s->db.container_name = s->web.container_name = "one"))
BREAK(service_name, s->db.name = "-db")
BREAK(no_image, s->db.image = "")
BREAK(digest, s->db.image_digest = "sha256:12")
BREAK(replicas, s->db.replicas = 10001)
BREAK(all_replicas, (s->db.replicas = 6000, s->web.replicas = 6000))
BREAK(targets,
      (s->web.ports = many_ports, s->web.n_ports = array_len(many_ports), s->web.replicas = 9999))
BREAK(port_range, s->port.target = 70000)
BREAK(own_port, s->port.published = DEFAULT_PORT)
BREAK(own_datagrams,
      (s->port.published = DEFAULT_WIREGUARD_PORT, s->port.protocol = ORLOP__PORT__PROTOCOL__UDP))
BREAK(own_range, (s->port.slot = 1, s->port.first = DEFAULT_OVERLAY_PORT,
                  s->port.last = DEFAULT_WIREGUARD_PORT, s->web.replicas = 1))
BREAK(port_protocol, s->port.protocol = 9)
BREAK(host_ip, s->port.host_ip = "example.org")
BREAK(internal, s->net.internal = true)
BREAK(no_network, s->join.network = "x")
BREAK(static_replicas, s->join.ipv4_address = "10.0.0.2")
BREAK(mac, s->join.mac_address = "02:42:ac:11:00")
BREAK(mac_of_a_group, s->join.mac_address = "01:00:5e:00:00:01")
BREAK(interface, s->join.interface_name = "../eth0")
BREAK(interface_lo, s->join.interface_name = "lo")
BREAK(interface_all, s->join.interface_name = "all")
BREAK(interface_twice, (s->app.n_networks = s->web.n_networks = 2, s->join.interface_name = "eth1"))
BREAK(subnet, s->net.subnet = "10.0.0.1/24")
BREAK(subnet_loopback, s->net.subnet = "127.3.0.0/16")
BREAK(subnet_link_local, s->net.subnet = "169.254.0.0/24")
BREAK(subnet_multicast, s->net.subnet = "239.0.0.0/8")
BREAK(range_of_nothing, s->net.ip_range = "10.0.0.0/25")
BREAK(range_outside, (s->net.subnet = "10.0.0.0/24", s->net.ip_range = "10.0.1.0/25"))
BREAK(range_wider, (s->net.subnet = "10.0.0.0/24", s->net.ip_range = "10.0.0.0/23"))
BREAK(aux,
      (s->net.subnet = "10.0.0.0/24", s->net.aux_addresses = two_aux, s->net.n_aux_addresses = 2))
BREAK(aux_asked, (s->net.subnet = "10.0.0.0/24", s->net.aux_addresses = two_aux,
                  s->net.n_aux_addresses = s->web.replicas = 1, s->join.ipv4_address = "10.0.0.9"))
BREAK(gateway, (s->net.subnet = "10.0.0.0/24", s->net.gateway = "10.0.1.1"))
BREAK(no_volume, s->mount.source = "x")
BREAK(relative, s->mount.target = "data")
BREAK(dots, s->mount.target = "/data/../etc")
BREAK(subpath, s->mount.subpath = "../x")
BREAK(bind_source, (s->mount.kind = ORLOP__MOUNT__KIND__BIND, s->mount.source = "./x"))
#define IMAGE_MOUNT(image) (s->mount.kind = ORLOP__MOUNT__KIND__IMAGE, s->mount.source = (image))
BREAK(no_mounted_image, IMAGE_MOUNT(""))
BREAK(mounted_image, IMAGE_MOUNT("a b"))
BREAK(mounted_digest, (IMAGE_MOUNT("x"), s->mount.image_digest = "sha256:../../x"))
BREAK(mount_kind, s->mount.kind = 77)
BREAK(no_dependency, s->needs.service = "x")
BREAK(itself, s->needs.service = "web")
BREAK(condition, s->needs.condition = 0)
BREAK(circle, s->db.n_depends_on = 1)
BREAK(no_secret, s->use.source = "x")
static void use_often(struct sound *s) { /* one is within its limit, and so is the app */
    static uint8_t data[CHECK_CONTENT_BYTES];
    static Orlop__ContentUse uses[20], *list[20];
    static char targets[20][8];
    s->secret.data = (ProtobufCBinaryData){sizeof data, data};
    for (size_t i = 0; i < array_len(uses); i++) {
        snprintf(targets[i], sizeof targets[i], "/s%zu", i);
        uses[i] = s->use;
        uses[i].target = targets[i];
        list[i] = &uses[i];
    }
    s->db.secrets = list;
    s->db.n_secrets = array_len(list);
}
BREAK(secrets_large, use_often(s))
BREAK(tenant_secrets, (use_often(s), s->db.n_secrets = 5, s->app.tenant = "t"))
BREAK(secret_mode, s->use.mode = 010000)
BREAK(secret_size, s->secret.data.len = 1 << 20)
BREAK(health_test, s->test[0] = "SHELL")
BREAK(health_time, s->health.interval_ms = UINT64_MAX)
BREAK(reservation,
      (s->resources.memory_limit_bytes = 2 << 20, s->resources.memory_reservation_bytes = 3 << 20))
BREAK(memory_limit, s->resources.memory_limit_bytes = (1 << 20) - 1)
BREAK(memory, s->resources.memory_reservation_bytes = UINT64_MAX)
BREAK(cpu, s->resources.cpu_limit_millis = UINT64_MAX / 100000 + 1)
BREAK(pids, s->resources.pids_limit = UINT64_C(1) << 32)
BREAK(policy, s->restart.condition = 99)
BREAK(env_name, s->env.key = "A=B")
BREAK(working_dir, s->db.working_dir = "x")
BREAK(hostname, s->db.hostname = "a\n10.0.0.1 b")
BREAK(volume_name, s->volume.name = "../x")
BREAK(image, s->db.image = "No/Upper")
BREAK(user, s->db.user = "a b")
BREAK(stop_signal, s->db.stop_signal = "SIGFOO")
BREAK(secret_over_mount,
      (s->db.mounts = s->web.mounts, s->db.n_mounts = 1, s->use.target = s->mount.target))
BREAK(long_command, s->env.value = long_text)
static void ask_for(struct sound *s, const char *kind, const char *name) {
    static Orlop__DeviceRequest d, *list[] = {&d};
    orlop__device_request__init(&d);
    d.kind = kind;
    d.name = name;
    s->db.device_requests = list;
    s->db.n_device_requests = 1;
}
BREAK(device_kind, ask_for(s, "../gpu", "0"))
BREAK(device_name, ask_for(s, "vendor.com/gpu", "0=1"))
BREAK(device_nameless, ask_for(s, "", ""))
BREAK(tenant_device, (s->app.tenant = "t", ask_for(s, "", "all")))
BREAK(tenant_privileged, (s->app.tenant = "t", s->db.privileged = true))
BREAK(tenant_bind,
      (s->app.tenant = "t", s->mount.kind = ORLOP__MOUNT__KIND__BIND, s->mount.source = "/"))
BREAK(tenant_pid, (s->app.tenant = "t", s->db.pid_mode = "host"))
BREAK(tenant_ipc, (s->app.tenant = "t", s->db.ipc_mode = "host"))
BREAK(tenant_filter, (s->app.tenant = "t", s->db.seccomp_unconfined = true))
BREAK(oom_range, s->db.oom_score_adj = 1001)
BREAK(domain_start, s->db.domainname = "-a.org")
BREAK(domain_line, s->db.domainname = "a.org\n")
BREAK(domain_long,
      s->db.domainname = "a123456789.123456789.123456789.123456789.123456789.123456789.org")
BREAK(tenant_oom, (s->app.tenant = "t", s->db.oom_score_adj = -1))
static void tenant_ulimit(struct sound *s, const char *name) {
    static Orlop__Ulimit limit, *list[] = {&limit};
    orlop__ulimit__init(&limit);
    limit.name = name;
    limit.hard = 1;
    s->app.tenant = "t";
    s->db.ulimits = list;
    s->db.n_ulimits = 1;
}
BREAK(tenant_real_time, tenant_ulimit(s, "rtprio"))
BREAK(tenant_signals, tenant_ulimit(s, "sigpending"))
BREAK(tenant_queues, tenant_ulimit(s, "msgqueue"))
BREAK(tenant_pids, (s->app.tenant = "t", s->resources.pids_limit = LIMIT_TENANT_PIDS + 1))
BREAK(tenant_swap, (s->app.tenant = "t", s->resources.memory_limit_bytes = 2 << 20,
                    s->resources.memory_swap_bytes = -1))
BREAK(tenant_more_swap, (s->app.tenant = "t", s->resources.memory_limit_bytes = 2 << 20,
                         s->resources.memory_swap_bytes = 5 << 20))
static void traced_start(struct sound *s) {
    s->web.pid_of = "db";
    s->web.replicas = 1;
    s->db.cap_add = tracing;
    s->db.n_cap_add = 1;
}
/* Five services with as many ports as one may have. */
static void ports_of_all(struct sound *s) {
    static Orlop__Service many[5], *list[5];
    static Orlop__Port *ports[LIMIT_LIST];
    static char names[5][2] = {"a", "b", "c", "d", "e"};
    for (size_t i = 0; i < array_len(ports); i++) ports[i] = &s->port;
    for (size_t i = 0; i < array_len(many); i++) {
        list[i] = &many[i];
        many[i] = s->db;
        many[i].name = names[i];
        many[i].ports = ports;
        many[i].n_ports = array_len(ports);
    }
    s->app.services = list;
    s->app.n_services = array_len(list);
}
BREAK(log_driver, logs_to(s, "gelf"))
BREAK(log_address, (logs_to(s, "syslog"), s->logging.address = "tcp://a b"))
BREAK(log_facility, (logs_to(s, "syslog"), s->logging.facility = "24"))
BREAK(log_format, (logs_to(s, "syslog"), s->logging.format = "rfc1"))
BREAK(log_tag, (logs_to(s, "journald"), s->logging.tag = "a\nb"))
BREAK(log_option, (logs_to(s, "journald"), s->logging.address = "udp://a"))
BREAK(log_own_tag, (logs_to(s, "local"), s->logging.tag = "a"))
BREAK(tenant_log, (s->app.tenant = "t", logs_to(s, "syslog")))
BREAK(tenant_logs, (s->app.tenant = "t", logs_to(s, "local"), s->logging.max_files = 1000))
BREAK(swap, s->resources.memory_swap_bytes = 5)
BREAK(cpuset, s->resources.cpuset = "all")
BREAK(io_weight, s->resources.io_weight = 5)
BREAK(no_hook_command, (s->db.post_start = hooks, s->db.n_post_start = 1))
BREAK(group_name, (s->db.group_names = bad_names, s->db.n_group_names = 1))
BREAK(external_name, s->secret.external = "../x")
BREAK(volume_type, (s->volume.options = &ext4, s->volume.n_options = 1))
BREAK(nfs_nowhere, (s->volume.options = nfs, s->volume.n_options = 2))
BREAK(nfs_by_name, (s->volume.options = nfs, s->volume.n_options = 3))
BREAK(volume_shared, (s->volume.options = in_memory, s->volume.n_options = 2))
BREAK(tenant_volume, (s->app.tenant = "t", s->web.replicas = 1, volume_shared(s)))
BREAK(isolation, s->db.isolation = "hyperv")
BREAK(microvm_host_uts, (s->db.isolation = "microvm", s->db.host_uts = true))
BREAK(microvm_folder, (s->web.isolation = "microvm", s->web.replicas = 1,
                       s->db.mounts = s->web.mounts, s->db.n_mounts = 1))
BREAK(microvm_elsewhere, (s->web.isolation = "microvm", s->web.replicas = 1,
                          s->volume.options = in_memory, s->volume.n_options = 2))
BREAK(microvm_joined, (s->web.pid_of = "db", s->web.replicas = 1, s->db.isolation = "microvm"))
#undef BREAK

static void test_check_app_refuses_with_a_sentence(void **state) {
    (void) state;
    static const struct {
        void (*broken)(struct sound *s);
        const char *says;
    } cases[] = {
        {app_name, "app name \"Big\""},
        {swap, "service db: memswap_limit is memory plus swap"},
        {cpuset, "service db: cpuset: invalid CPU set \"all\""},
        {io_weight, "service db: blkio_config: weight 5"},
        {no_hook_command, "service db: post_start hook 1: it has no command"},
        {group_name, "service db: "},
        {external_name, "secret: "},
        {volume_type, "volume data: volumes of type ext4 are not supported"},
        {nfs_nowhere, "volume data: a volume of type nfs requires the server's IP address"},
        {nfs_by_name, "volume data: o: addr \"files.example\" must be the IP address"},
        {volume_shared, "volume data: a tmpfs volume cannot be shared, but 2 replicas use it"},
        {tenant_volume, "service web: tenant t must not have driver_opts of a volume"},
        {no_services, "0 services"},
        {twice, "service web is defined twice"},
        {container_twice, "service db: container_name one is defined twice"},
        {service_name, "service name \"-db\""},
        {no_image, "service db: no image is specified"},
        {digest, "service db: \"sha256:12\" is not a valid digest"},
        {replicas, "service db: 10001 replicas"},
        {all_replicas, "12000 replicas in total"},
        {targets, "the app has 79992 network targets"},
        {port_range, "service web: port 70000 is not"},
        {own_port, "service web: port 7670 cannot be published: ports 7670 to 7672 are reserved"},
        {own_datagrams, "service web: port 7672 cannot be published"},
        {own_range, "service web: port 7671 cannot be published"},
        {port_protocol, "service web: port 80: unknown protocol"},
        {host_ip, "service web: port 80: \"example.org\" is not an IP address"},
        {internal, "service web: it publishes ports, but"},
        {no_network, "service web: network x is not defined"},
        {static_replicas, "service web: ipv4_address allows only one replica"},
        {mac, "service web: mac_address: \"02:42:ac:11:00\" is not a unicast MAC address"},
        {mac_of_a_group,
         "service web: mac_address: \"01:00:5e:00:00:01\" is not a unicast MAC address"},
        {interface, "service web: interface_name: invalid interface name \"../eth0\""},
        {interface_lo, "service web: interface_name: invalid interface name \"lo\""},
        {interface_all, "service web: interface_name: invalid interface name \"all\""},
        {interface_twice,
         "service web: interface eth1 is assigned to both networks default and back"},
        {range_of_nothing, "network default: ip_range and aux_addresses require a subnet"},
        {range_outside, "network default: ip_range \"10.0.1.0/25\" is not within 10.0.0.0/24"},
        {range_wider, "network default: ip_range \"10.0.0.0/23\" is not within 10.0.0.0/24"},
        {aux, "network default: aux address \"10.0.1.9\" is not in 10.0.0.0/24"},
        {aux_asked, "service web: ipv4_address 10.0.0.9 is one of the aux_addresses of default"},
        {subnet_loopback, "network default: subnet 127.3.0.0/16 overlaps loopback"},
        {subnet_link_local, "network default: subnet 169.254.0.0/24 overlaps link-local addresses"},
        {subnet_multicast, "network default: subnet 239.0.0.0/8 overlaps multicast"},
        {subnet, "network default: subnet \"10.0.0.1/24\""},
        {gateway, "network default: gateway 10.0.1.1 is not in"},
        {no_volume, "service web: volume x is not defined"},
        {relative, "service web: mount target: \"data\""},
        {dots, "service web: mount target: \"/data/../etc\""},
        {subpath, "service web: mount /data: subpath \"../x\""},
        {no_mounted_image, "service web: mount /data: no image is specified"},
        {mounted_image, "service web: mount /data: \"a b\" is not a valid image name"},
        {mounted_digest, "service web: mount /data: "},
        {bind_source, "service web: bind source \"./x\""},
        {mount_kind, "service web: mount /data: unknown kind 77"},
        {no_dependency, "service web: it depends on service x, which is not"},
        {itself, "service web: it depends on itself"},
        {condition, "service web: depends_on db: unknown condition"},
        {circle, "dependency cycle: service db depends on web, which depends on it"},
        {no_secret, "service db: secret x is not defined"},
        {secret_mode, "service db: secret key: invalid mode 10000"},
        {secret_size, "secret key has 1048576 bytes"},
        {health_test, "service db: healthcheck: test must be"},
        {health_time, "service db: healthcheck: a duration exceeds one day"},
        {reservation, "service db: the memory reservation is above"},
        {memory_limit, "service db: a memory limit of 1048575 bytes is too low: starting a "
                       "container needs up to 1 MiB"},
        {memory, "service db: memory reservation 18446744073709551615; at most"},
        {cpu, "service db: CPU limit in millicores 184467440737096; at most 1000000000"},
        {pids, "service db: process limit 4294967296; at most 4194304"},
        {policy, "service db: restart policy"},
        {env_name, "service db: environment: invalid variable name \"A=B\""},
        {working_dir, "service db: working_dir: \"x\""},
        {hostname, "service db: hostname \"a\n10.0.0.1 b\""},
        {image, "service db: \"No/Upper\" is not a valid image name"},
        {user, "service db: user \"a b\" is not NAME, UID"},
        {stop_signal, "service db: unknown signal \"SIGFOO\""},
        {secrets_large, "service db: its secrets and configs have more than 8 MiB"},
        {tenant_secrets, "service db: its secrets and configs have more than 2 MiB"},
        {secret_over_mount, "service db: /data is mounted twice"},
        {long_command, "service db: command and environment have more than 96 KiB"},
        {volume_name, "volume data: name \"../x\""},
        {log_driver, "service db: logging driver \"gelf\" is not known"},
        {log_address, "service db: logging: \"a b\" is not a valid host[:port]"},
        {log_facility, "service db: logging: invalid syslog facility \"24\""},
        {log_format, "service db: logging: invalid syslog format \"rfc1\""},
        {log_tag, "service db: logging: a tag must be printable ASCII"},
        {log_option, "service db: logging: syslog options require the syslog driver"},
        {log_own_tag, "service db: logging: a tag requires the syslog or journald"},
        {tenant_log, "service db: tenant t must not have the syslog or journald logging driver"},
        {tenant_logs, "service db: logging: tenant t is limited to 1024 MiB"},
        {device_kind, "service db: invalid device kind \"../gpu\""},
        {device_name, "service db: device name \"0=1\""},
        {device_nameless, "service db: device name \"\""},
        {tenant_device, "service db: tenant t must not have devices"},
        {tenant_privileged, "service db: tenant t must not have privileged"},
        {tenant_bind, "service web: tenant t must not have a bind mount"},
        {tenant_pid, "service db: tenant t must not have the host's PID namespace"},
        {tenant_ipc, "service db: tenant t must not have the host's IPC namespace"},
        {ports_of_all, "5120 published ports in total; at most 4096"},
        {oom_range, "service db: oom_score_adj 1001 is not between -1000 and 1000"},
        {domain_start, "service db: domain name \"-a.org\" is not valid"},
        {domain_line, "service db: domain name \"a.org"},
        {domain_long, "service db: domain name \"a123"},
        {tenant_oom, "service db: tenant t must not have an oom_score_adj below 0"},
        {tenant_real_time, "service db: tenant t must not have real-time priority"},
        {tenant_signals, "service db: tenant t must not have sigpending: the resource is shared"},
        {tenant_queues, "service db: tenant t must not have msgqueue: the resource is shared"},
        {tenant_pids, "service db: tenant t must not have a pids_limit above 4096"},
        {tenant_swap, "service db: tenant t must not have more swap than memory"},
        {tenant_more_swap, "service db: tenant t must not have more swap than memory"},
        {traced_start, "service web: db has SYS_PTRACE in the shared PID namespace"},
        {tenant_filter, "service db: tenant t must not have another seccomp profile"},
        {isolation, "service db: invalid isolation \"hyperv\": use container or microvm"},
        {microvm_host_uts, "service db: `uts` is not possible in a micro-VM"},
        {microvm_folder, "service web: volume data cannot be used both by a micro-VM and by"},
        {microvm_elsewhere, "service web: volume data has driver_opts, "},
        {microvm_joined, "service web: it shares the PID namespace of db, which is in a micro-VM"},
    };
    memset(long_text, 'x', sizeof long_text - 1);
    for (size_t i = 0; i < array_len(cases); i++) {
        struct sound s;
        struct err err = {0};
        make(&s);
        cases[i].broken(&s);
        assert_int_equal(check_app(&s.app, &err), -EINVAL);
        if (!str_starts(err.text, cases[i].says))
            fail_msg("wanted \"%s\", got \"%s\"", cases[i].says, err.text);
    }
}

static void test_check_app_kept_knows_no_rules_of_who_may_have_what(void **state) {
    (void) state;
    void (*const once_fine[])(struct sound * s) = {traced_start, tenant_log, ports_of_all,
                                                   own_port};
    struct sound s;
    for (size_t i = 0; i < array_len(once_fine); i++) {
        make(&s);
        once_fine[i](&s);
        assert_int_equal(check_app(&s.app, NULL), -EINVAL);
        assert_int_equal(check_app_kept(&s.app, NULL), 0);
    }
    make(&s);
    no_network(&s);
    assert_int_equal(check_app_kept(&s.app, NULL), -EINVAL);
}

/* Schedulers read it for each service that has it. */
static void test_a_tenants_secrets_count_for_each_service(void **state) {
    enum { USES = CHECK_TENANT_USES / CHECK_CONTENT_BYTES };
    (void) state;
    struct sound s;
    struct err err;
    static Orlop__Service all[USES + 1], *list[USES + 1];
    static char names[USES + 1][32];
    make(&s);
    auto_free uint8_t *data = mem_zalloc(CHECK_CONTENT_BYTES);
    s.secret.data.data = data;
    s.secret.data.len = CHECK_CONTENT_BYTES;
    for (size_t i = 0; i < array_len(all); i++) {
        orlop__service__init(list[i] = &all[i]);
        snprintf(names[i], sizeof names[i], "s%zu", i);
        all[i].name = names[i];
        all[i].image = "image:1";
        all[i].networks = s.joins;
        all[i].secrets = s.uses;
        all[i].n_networks = all[i].n_secrets = 1;
    }
    s.app.services = list;
    s.app.n_services = USES + 1;
    assert_int_equal(check_app(&s.app, &err), 0);
    s.app.tenant = "acme";
    assert_int_equal(check_app(&s.app, &err), -EINVAL);
    assert_non_null(strstr(err.text, "for every service that has it"));
    s.app.n_services = USES;
    if (check_app(&s.app, &err) < 0) fail_msg("%s", err.text);
}

static void refused_to_tenants(struct sound *s, const char *why) {
    struct err err;
    s->app.tenant = "acme";
    assert_int_equal(check_app(&s->app, &err), -EINVAL);
    if (!strstr(err.text, why)) fail_msg("%s", err.text);
    if (check_app_kept(&s->app, &err) < 0) fail_msg("%s", err.text); /* an older log is read */
    s->app.tenant = "";
    if (check_app(&s->app, &err) < 0) fail_msg("%s", err.text);
}

/* Schedulers hash a volume's definition for each mount of it. */
static void test_a_tenants_definitions_count_for_each_mention(void **state) {
    enum { MOUNTS = 100, SERVICES = CHECK_TENANT_MENTIONS / MOUNTS + 1 };
    static Orlop__Service all[SERVICES], *list[SERVICES];
    static Orlop__Mount mounts[MOUNTS], *each[MOUNTS];
    static char names[SERVICES][16], targets[MOUNTS][16], text[CHECK_TENANT_DEFINITION + 1];
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels[] = {&label};
    struct sound s;
    (void) state;
    make(&s);
    memset(text, 'x', CHECK_TENANT_DEFINITION);
    label.key = "note";
    label.value = text;
    s.volume.labels = labels;
    s.volume.n_labels = 1;
    refused_to_tenants(&s, "must not have a definition of 16 KiB");
    for (size_t i = 0; i < MOUNTS; i++) {
        *(each[i] = &mounts[i]) = s.mount;
        mounts[i].target = targets[i];
        snprintf(targets[i], sizeof targets[i], "/m%zu", i);
    }
    for (size_t i = 0; i < SERVICES; i++) {
        orlop__service__init(list[i] = &all[i]);
        all[i].name = names[i];
        snprintf(names[i], sizeof names[i], "s%zu", i);
        all[i].image = "image:1";
        all[i].networks = s.joins;
        all[i].n_networks = 1;
        all[i].mounts = each;
        all[i].n_mounts = MOUNTS;
    }
    text[CHECK_TENANT_DEFINITION - 1024] = 0;
    s.app.services = list;
    s.app.n_services = SERVICES;
    refused_to_tenants(&s, "networks, mounts, secrets and configs of services in one app");
    s.app.n_services = SERVICES - 2;
    refused_to_tenants(&s, "each counted for every service that has it");
}

/* Schedulers look these names up again and again, also those that no service has. */
static void test_a_tenant_names_no_service_by_a_longer_name_than_one_has(void **state) {
    char name[CHECK_NAME_MAX + 2] = "";
    Orlop__Dependency absent = ORLOP__DEPENDENCY__INIT, *needs[] = {&absent};
    struct sound s;
    struct err err;
    (void) state;
    make(&s);
    absent.service = memset(name, 'x', CHECK_NAME_MAX + 1);
    absent.condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    absent.optional = true;
    s.db.depends_on = needs;
    s.db.n_depends_on = 1;
    refused_to_tenants(&s, "service name: a name has at most 63");
    absent.service = name + 1;
    s.mount.of_service = name;
    refused_to_tenants(&s, "service name: a name has at most 63");
    s.mount.of_service = name + 1;
    s.app.tenant = "acme";
    if (check_app(&s.app, &err) < 0) fail_msg("%s", err.text);
    s.db.ipc_of = name;
    assert_int_equal(check_app(&s.app, &err), -EINVAL);
    assert_non_null(strstr(err.text, "service name: a name has at most 63"));
}

static void test_check_words(void **state) {
    (void) state;
    assert_true(check_is_task_id("1.23.4"));
    static const char *const no_ids[] = {"", "1.2", "1..2", ".1.2.3", "1.2.3.", "1.2.x", "1.2.3.4"};
    for (size_t i = 0; i < array_len(no_ids); i++) assert_false(check_is_task_id(no_ids[i]));
    assert_true(check_is_abs_path("/"));
    assert_true(check_is_abs_path("/a/b/"));
    static const char *const no_paths[] = {"", "a", "//", "/a//b", "/./a", "/a/..", "/.."};
    for (size_t i = 0; i < array_len(no_paths); i++) assert_false(check_is_abs_path(no_paths[i]));
    assert_true(check_is_name("A.b-c_d", 63));
    assert_false(check_is_name("a/b", 63));
    assert_false(check_is_name("..", 63));
    assert_false(check_is_name("abcd", 3));
}

static void test_check_statuses_refuses_what_is_out_of_range(void **state) {
    (void) state;
    Orlop__TaskStatus st = ORLOP__TASK_STATUS__INIT, *list[] = {&st};
    struct err err = {0};
    st.task = "1.2.3";
    st.state = ORLOP__TASK_STATE__RUNNING;
    assert_int_equal(check_statuses(list, 1, &err), 0);
    st.state = 99;
    assert_int_equal(check_statuses(list, 1, &err), -EINVAL);
    st.state = ORLOP__TASK_STATE__RUNNING;
    st.health = (Orlop__Health) -1;
    assert_int_equal(check_statuses(list, 1, &err), -EINVAL);
    st.health = 0;
    uint32_t ports[LIMIT_STATUS_PORTS + 1] = {80, 1, 2, 3, 4, 5, 6, 7, 8};
    st.silent_ports = st.heard_ports = ports;
    st.n_silent_ports = st.n_heard_ports = LIMIT_STATUS_PORTS;
    assert_int_equal(check_statuses(list, 1, &err), 0);
    st.n_heard_ports++;
    assert_int_equal(check_statuses(list, 1, &err), -EINVAL);
    assert_string_equal(err.text, "task 1.2.3: 9 ports; at most 8");
    st.n_heard_ports = 0;
    ports[7] = 65536;
    assert_int_equal(check_statuses(list, 1, &err), -EINVAL);
    assert_string_equal(err.text, "task 1.2.3: invalid port 65536");
    st.n_silent_ports = 0;
    st.task = "../x";
    assert_int_equal(check_statuses(list, 1, &err), -EINVAL);
    assert_int_equal(check_statuses(list, CHECK_REPORT_TASKS_MAX + 1, &err), -EINVAL);
}

/* protobuf-c reads it and writes it so that it cannot read it any more. */
static void test_unpack_refuses_a_field_of_number_0(void **state) {
    (void) state;
    static const uint8_t sound[] = {0xf8, 0x7f, 0x01}, zero[] = {0x80, 0x00, 0x01};
    struct arena a;
    arena_init(&a, 4096);
    assert_non_null(arena_unpack(&a, &orlop__app__descriptor, sound, sizeof sound));
    assert_null(arena_unpack(&a, &orlop__app__descriptor, zero, sizeof zero));
    arena_fini(&a);
}

static void test_monitor_of_a_microvm_has_only_its_own_settings(void **state) {
    (void) state;
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__SandboxSpec guest = ORLOP__SANDBOX_SPEC__INIT, monitor = guest;
    s.tty = s.stdin_open = s.privileged = s.init = s.read_only = true;
    s.oom_score_adj = -1000;
    s.shm_size_bytes = 1 << 20;
    s.domainname = "a_1.example-2.org";
    settings_copy(&s, &guest);
    assert_int_equal(settings_check(&guest, NULL), 0);
    assert_true(guest.privileged && guest.init && guest.read_only && guest.shm_bytes == 1 << 20);
    assert_string_equal(guest.domainname, s.domainname);
    settings_copy_to_monitor(&guest, &monitor);
    assert_true(monitor.tty && monitor.stdin_open && monitor.oom_score_adj == -1000);
    assert_false(monitor.privileged || monitor.init || monitor.read_only || monitor.shm_bytes ||
                 *monitor.domainname);
}

static void test_a_tenants_container_has_few_sysctls(void **state) {
    static const char *const refused[] = {"net.ipv4.ipfrag_high_thresh", "net.core.optmem_max",
                                          "net.netfilter.nf_hooks_lwtunnel",
                                          "net.core.somaxconn.x"},
                             *const taken[] = {"net.core.somaxconn", "kernel.shmmax",
                                               "fs.mqueue.msg_max"};
    Orlop__KeyValue one = ORLOP__KEY_VALUE__INIT, *list[] = {&one};
    struct sound s;
    (void) state;
    make(&s);
    s.db.sysctls = list;
    s.db.n_sysctls = 1;
    for (size_t i = 0; i < array_len(refused); i++) {
        one.key = refused[i];
        refused_to_tenants(&s, refused[i]);
    }
    s.app.tenant = "acme";
    for (size_t i = 0; i < array_len(taken); i++) {
        one.key = taken[i];
        assert_int_equal(check_app(&s.app, NULL), 0);
    }
    one.key = refused[0];
    s.db.isolation = s.web.isolation = "microvm"; /* that kernel is its own */
    assert_int_equal(check_app(&s.app, NULL), 0);
}

static void test_a_tenant_is_privileged_only_in_a_microvm(void **state) {
    struct sound s;
    (void) state;
    make(&s);
    s.db.privileged = true;
    refused_to_tenants(&s, "must not have privileged");
    s.app.tenant = "t";
    s.db.isolation = "microvm";
    assert_int_equal(check_app(&s.app, NULL), 0);
}

static void test_a_tenant_shares_no_pid_namespace(void **state) {
    struct sound s;
    (void) state;
    make(&s);
    s.web.pid_of = "db";
    s.web.replicas = 1;
    refused_to_tenants(&s, "must not have a shared PID namespace");
}

static void test_a_tenant_adds_only_capabilities_that_it_has_by_default(void **state) {
    static const char *const allowed[] = {"NET_BIND_SERVICE", "cap_chown", "CAP_SETUID",
                                          "audit_write"};
    static const char *const refused[] = {"ALL", "all", "NET_ADMIN", "cap_sys_admin",
                                          "DAC_READ_SEARCH"};
    const char *add[] = {"KILL", NULL, "KILL"};
    struct sound s;
    (void) state;
    make(&s);
    s.db.cap_drop = (const char *[]){"ALL"};
    s.db.n_cap_drop = 1;
    s.db.cap_add = add;
    s.db.n_cap_add = array_len(add);
    s.app.tenant = "acme";
    for (size_t i = 0; i < array_len(allowed); i++) {
        add[1] = allowed[i];
        assert_int_equal(check_app(&s.app, NULL), 0);
    }
    for (size_t i = 0; i < array_len(refused); i++) {
        add[1] = refused[i];
        refused_to_tenants(&s, "must not have cap_add beyond the default");
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tenant_is_privileged_only_in_a_microvm),
        cmocka_unit_test(test_monitor_of_a_microvm_has_only_its_own_settings),
        cmocka_unit_test(test_unpack_refuses_a_field_of_number_0),
        cmocka_unit_test(test_check_app_accepts_a_sound_one),
        cmocka_unit_test(test_check_app_refuses_with_a_sentence),
        cmocka_unit_test(test_check_app_kept_knows_no_rules_of_who_may_have_what),
        cmocka_unit_test(test_a_tenants_secrets_count_for_each_service),
        cmocka_unit_test(test_a_tenants_definitions_count_for_each_mention),
        cmocka_unit_test(test_a_tenant_names_no_service_by_a_longer_name_than_one_has),
        cmocka_unit_test(test_a_tenants_container_has_few_sysctls),
        cmocka_unit_test(test_a_tenant_shares_no_pid_namespace),
        cmocka_unit_test(test_a_tenant_adds_only_capabilities_that_it_has_by_default),
        cmocka_unit_test(test_check_words),
        cmocka_unit_test(test_check_statuses_refuses_what_is_out_of_range),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
