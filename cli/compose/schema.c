// SPDX-License-Identifier: Apache-2.0
/* The schema tables. schema.h describes the fields. */
#include <string.h>

#include "proto/model/limits.h"
#include "proto/model/settings.h"
#include "proto/model/value.h"
#include "schema_types.h"

/* Reasons that several rows share. */
#define TEMPLATES "Swarm's placeholders, env, secret and config; no other actions"
#define OWN_CACHE "builds use only the local cache"
#define BY_CDI "defined by the node's CDI files"
#define WINDOWS "it is for Windows containers"
#define CGROUP_V1 "it exists only in cgroup v1"
#define NEEDS_V1 "needs cgroup v1; ignored on cgroup v2, as in Docker"

static const struct cf_key i_option = {
    "", .type = &(const struct cf_type){K(CF_STR) | NUMBER | K(CF_NULL), .canon = cf_canon_text}};

/* ---- ports, volumes, secrets and configs of a service ---- */

static const struct cf_key port_keys[] = {
    {"name", TEXT, HARMLESS("port names are only documentation")},
    {"mode", TEXT,
     ONLY("host needs `published`, and allows one container per node; others stay pending",
          "ingress", "host")},
    {"host_ip", TEXT, DOES},
    {"target", .type = &t_int, .max = 65535, .min = 1, DOES},
    {"published", .type = &t_text_int, DOES,
     .why = "with a range, each container gets a port that no service publishes, and waits if a "
            "host process uses it"},
    {"protocol", TEXT, ONLY("other protocols are not forwarded", "tcp", "udp")},
    {"app_protocol", TEXT, HARMLESS("Orlop does not use this hint")},
};
static const struct cf_table port_table = {KEYS(port_keys), .finish = cf_finish_port};
static const struct cf_key i_port = {"", .type = &t_port, .table = &port_table};

static const struct cf_key bind_keys[] = {
    {"propagation", TEXT,
     ALL("unknown value", "private", "rprivate", "slave", "rslave", "shared", "rshared")},
    {"create_host_path", FLAG, .flags = CF_KEEP, DOES},
    {"recursive", TEXT, .words = WORDS("enabled", "disabled", "writable", "readonly"), DOES},
    {"selinux", TEXT, .words = WORDS("z", "Z"),
     HARMLESS("containers have no SELinux label, so files need none")},
};
static const struct cf_table bind_table = {KEYS(bind_keys)};
static const struct cf_key mount_volume_keys[] = {
    {"labels", KEYVALUE, REFUSES("labels of anonymous volumes are not kept")},
    {"nocopy", FLAG, DOES},
    {"subpath", TEXT, DOES},
};
static const struct cf_table mount_volume_table = {KEYS(mount_volume_keys)};
static const struct cf_key tmpfs_keys[] = {
    {"size", .type = &t_size_int, DOES},
    {"mode", .type = &t_mode, DOES},
};
static const struct cf_table tmpfs_table = {KEYS(tmpfs_keys)};
static const struct cf_key mount_image_keys[] = {{"subpath", TEXT, DOES}};
static const struct cf_table mount_image_table = {KEYS(mount_image_keys)};
static const struct cf_key volume_keys[] = {
    {"type", TEXT, .flags = CF_NEED, PARTLY("only volume, bind, tmpfs and image"),
     .words = WORDS("bind", "volume", "tmpfs", "cluster", "npipe", "image")},
    {"source", TEXT, DOES},
    {"target", TEXT, DOES},
    {"read_only", FLAG, DOES},
    {"consistency", TEXT, HARMLESS("it is a hint for other systems")},
    {"bind", OBJECT(bind_table), DOES},
    {"volume", OBJECT(mount_volume_table), DOES},
    {"tmpfs", OBJECT(tmpfs_table), DOES},
    {"image", OBJECT(mount_image_table), DOES},
    {"x-orlop", OBJECT(cf_orlop_mount_table), DOES},
};
static const struct cf_table volume_table = {KEYS(volume_keys)};
static const struct cf_key i_volume = {"", .type = &t_text_object, .table = &volume_table};

static const struct cf_key use_keys[] = {
    {"source", TEXT, DOES}, {"target", TEXT, DOES},          {"uid", TEXT, DOES},
    {"gid", TEXT, DOES},    {"mode", .type = &t_mode, DOES},
};
static const struct cf_table use_table = {KEYS(use_keys)};
static const struct cf_key i_use = {"", .type = &t_text_object, .table = &use_table};

/* ---- build ---- */

static const struct cf_key ulimit_keys[] = {
    {"soft", INT, .flags = CF_NEED | CF_KEEP, DOES},
    {"hard", INT, .flags = CF_NEED | CF_KEEP, DOES},
};
static const struct cf_table ulimit_table = {KEYS(ulimit_keys)};
static const struct cf_key i_ulimit = {"", .type = &t_ulimit, .table = &ulimit_table};
static const struct cf_key i_host = {"", .type = &t_host, .item = &i_text};

static const struct cf_key build_keys[] = {
    {"context", TEXT, .flags = CF_CONTEXT, PARTLY("a directory or a Git URL, not an archive")},
    {"dockerfile", TEXT, DOES},
    {"dockerfile_inline", TEXT, DOES},
    {"entitlements", LIST, PARTLY("network.host is always allowed")},
    {"args", .type = &t_args, .item = &i_text, .value = &i_scalar, DOES},
    {"ssh", KEYVALUE, DOES},
    {"labels", KEYVALUE, DOES},
    {"cache_from", LIST, WARNS(OWN_CACHE)},
    {"cache_to", LIST, WARNS(OWN_CACHE)},
    {"no_cache", FLAG, DOES},
    {"no_cache_filter", TEXTS, DOES, .why = "disables the cache for all stages"},
    {"additional_contexts", .type = &t_contexts, .item = &i_text, .value = &i_scalar, DOES},
    {"network", TEXT,
     ONLY("by default, build steps cannot reach containers or the host's loopback", "default",
          "host", "none")},
    {"provenance", .type = &t_text_bool, WARNS("attestations are not generated")},
    {"sbom", .type = &t_text_bool, WARNS("attestations are not generated")},
    {"pull", FLAG, DOES},
    {"target", TEXT, DOES},
    {"shm_size", .type = &t_size_int, DOES},
    {"extra_hosts", .type = &t_hosts, .item = &i_text, .value = &i_host, DOES},
    {"isolation", TEXT, ONLY(WINDOWS, "default")},
    {"privileged", FLAG, DOES},
    {"secrets", .type = &t_uses, .item = &i_use, .identity = cf_id_secret,
     .fallback = "/run/secrets/", DOES},
    {"tags", LIST, .identity = cf_id_text, DOES},
    {"ulimits", .type = &t_ulimits, .value = &i_ulimit, DOES},
    {"platforms", LIST, PARTLY("one architecture, which a node must have")},
};
static const struct cf_table build_table = {KEYS(build_keys), .finish = cf_finish_build};

/* ---- deploy ---- */

static const struct cf_key update_keys[] = {
    {"parallelism", INT, .flags = CF_KEEP, .max = INT32_MAX, DOES},
    {"delay", DURATION, DOES, .why = "measured from the start of the last replacement"},
    {"failure_action", TEXT, ALL("unknown value", "pause", "continue", "rollback")},
    {"monitor", DURATION, DOES,
     .why = "default 5 s. Without this section: 10 s for the first of several replicas, 5 s for a "
            "single replica with no health check, otherwise 1 s"},
    {"max_failure_ratio", NUM, DOES},
    {"order", TEXT, .words = WORDS("start-first", "stop-first"), DOES,
     .why = "default start-first, unless both containers need the same volume, device or address"},
};
static const struct cf_table update_table = {KEYS(update_keys)};

#define GPU_CAN "gpu, nvidia or amd; the device's whole CDI definition is applied"
#define GPU_COUNT "selects the least used devices"
#define GPU_DRIVER "nvidia, amd, or cdi with names such as vendor.com/class=name"
static const struct cf_key gpu_keys[] = {
    {"capabilities", LIST, .flags = CF_UNIQUE | CF_NEED, PARTLY(GPU_CAN)},
    {"count", .type = &t_count, .flags = CF_KEEP, DOES, .why = GPU_COUNT},
    {"device_ids", LIST, .flags = CF_UNIQUE, DOES},
    {"driver", TEXT, PARTLY(GPU_DRIVER)},
    {"options", KEYVALUE, REFUSES("CDI devices have no options")},
};
static const struct cf_table gpu_table = {KEYS(gpu_keys), .finish = cf_finish_gpu};
static const struct cf_key i_gpu_device = {"", OBJECT(gpu_table)};
static const struct cf_key gpus_keys[] = {
    {"capabilities", LIST, .flags = CF_UNIQUE, PARTLY(GPU_CAN)},
    {"count", .type = &t_count, .flags = CF_KEEP, DOES, .why = GPU_COUNT},
    {"device_ids", LIST, .flags = CF_UNIQUE, DOES},
    {"driver", TEXT, PARTLY(GPU_DRIVER)},
    {"options", KEYVALUE, REFUSES("CDI devices have no options")},
};
static const struct cf_table gpus_table = {KEYS(gpus_keys), .finish = cf_finish_gpu};
static const struct cf_key i_gpu = {"", OBJECT(gpus_table)};

static const struct cf_key discrete_keys[] = {{"kind", TEXT, DOES},
                                              {"value", .type = &t_int_number, DOES}};
static const struct cf_table discrete_table = {KEYS(discrete_keys)};
static const struct cf_key generic_keys[] = {
    {"discrete_resource_spec", OBJECT(discrete_table), DOES}};
static const struct cf_table generic_table = {KEYS(generic_keys)};
static const struct cf_key i_generic = {"", OBJECT(generic_table)};

static const struct cf_key limit_keys[] = {
    {"cpus", NUM, DOES},
    {"memory", .type = &t_size_text, DOES},
    {"pids", INT, DOES},
};
static const struct cf_table limit_table = {KEYS(limit_keys)};
static const struct cf_key reservation_keys[] = {
    {"cpus", NUM, DOES},
    {"memory", .type = &t_size_text, DOES},
    {"generic_resources", OBJECTS(i_generic), DOES,
     .why = "GPUs, CDI devices, or counts from the node label resource.KIND"},
    {"devices", OBJECTS(i_gpu_device), DOES, .why = "shared, not reserved; " BY_CDI},
};
static const struct cf_table reservation_table = {KEYS(reservation_keys)};
static const struct cf_key resources_keys[] = {
    {"limits", OBJECT(limit_table), DOES},
    {"reservations", OBJECT(reservation_table), DOES},
};
static const struct cf_table resources_table = {KEYS(resources_keys)};

static const struct cf_key restart_keys[] = {
    {"condition", TEXT,
     ALL("unknown restart condition", "none", "on-failure", "any", "no", "always",
         "unless-stopped")},
    {"delay", DURATION, DOES},
    {"max_attempts", INT, .flags = CF_KEEP, .max = INT32_MAX, DOES},
    {"window", DURATION, DOES},
};
static const struct cf_table restart_table = {KEYS(restart_keys)};

static const struct cf_key preference_keys[] = {
    {"spread", TEXT, DOES, .why = "only the first two preferences count"}};
static const struct cf_table preference_table = {KEYS(preference_keys)};
static const struct cf_key i_preference = {"", OBJECT(preference_table)};
static const struct cf_key placement_keys[] = {
    {"constraints", LIST, DOES},
    {"preferences", OBJECTS(i_preference), DOES},
    {"max_replicas_per_node", INT, .max = INT32_MAX, DOES},
};
static const struct cf_table placement_table = {KEYS(placement_keys)};

static const struct cf_key deploy_keys[] = {
    {"mode", TEXT,
     ALL("there are no other modes", "replicated", "global", "replicated-job", "global-job")},
    {"endpoint_mode", TEXT, ONLY("dnsrr resolves to container IPs", "vip", "dnsrr")},
    {"replicas", INT, .flags = CF_KEEP, .max = INT32_MAX, DOES},
    {"labels", KEYVALUE, DOES},
    {"update_config", OBJECT(update_table), DOES, .why = "`failure_action` defaults to `rollback`"},
    {"rollback_config", OBJECT(update_table), DOES, .why = "defaults to `update_config`"},
    {"resources", OBJECT(resources_table), DOES},
    {"restart_policy", OBJECT(restart_table), DOES},
    {"placement", OBJECT(placement_table), DOES},
};
static const struct cf_table deploy_table = {KEYS(deploy_keys)};

/* ---- the smaller mappings of a service ---- */

static const struct cf_key rate_keys[] = {
    {"path", TEXT, DOES, .fine = value_path},
    {"rate", .type = &t_size_int, DOES},
};
static const struct cf_table rate_table = {KEYS(rate_keys), .closed = true};
static const struct cf_key i_rate = {"", OBJECT(rate_table)};
static const struct cf_key weight_keys[] = {{"path", TEXT, DOES, .fine = value_path},
                                            {"weight", INT, DOES}};
static const struct cf_table weight_table = {KEYS(weight_keys), .closed = true};
static const struct cf_key i_weight = {"", OBJECT(weight_table)};
static const struct cf_key blkio_keys[] = {
    {"device_read_bps", OBJECTS(i_rate), .identity = cf_id_path, DOES},
    {"device_read_iops", OBJECTS(i_rate), .identity = cf_id_path, DOES},
    {"device_write_bps", OBJECTS(i_rate), .identity = cf_id_path, DOES},
    {"device_write_iops", OBJECTS(i_rate), .identity = cf_id_path, DOES},
    {"weight", INT, DOES},
    {"weight_device", OBJECTS(i_weight), .identity = cf_id_path, DOES},
};
static const struct cf_table blkio_table = {KEYS(blkio_keys), .closed = true};

static const struct cf_key credential_keys[] = {
    {"config", TEXT}, {"file", TEXT}, {"registry", TEXT}};
static const struct cf_table credential_table = {KEYS(credential_keys)};

static const struct cf_key dependency_keys[] = {
    {"condition", TEXT, .flags = CF_NEED, DOES,
     .words = WORDS("service_started", "service_healthy", "service_completed_successfully")},
    {"required", BOOL, .flags = CF_KEEP, DOES},
    {"restart", FLAG, DOES},
};
static const struct cf_table dependency_table = {KEYS(dependency_keys)};
static const struct cf_key i_dependency = {"", OBJECT(dependency_table)};

static const struct cf_key device_keys[] = {
    {"source", TEXT, .flags = CF_NEED, DOES},
    {"target", TEXT, DOES},
    {"permissions", TEXT, DOES},
};
static const struct cf_table device_table = {KEYS(device_keys)};
static const struct cf_key i_device = {"", .type = &t_text_object, .table = &device_table};

static const struct cf_key env_file_keys[] = {
    {"path", TEXT, .flags = CF_NEED | CF_HOSTPATH, DOES},
    {"format", TEXT, PARTLY("only `raw` is supported")},
    {"required", FLAG, .flags = CF_KEEP, DOES},
};
static const struct cf_table env_file_table = {KEYS(env_file_keys), .closed = true};
static const struct cf_key i_env_file = {"", .type = &t_text_object, .table = &env_file_table};

static const struct cf_key extends_keys[] = {{"service", TEXT, .flags = CF_NEED, DOES},
                                             {"file", TEXT, DOES}};
static const struct cf_table extends_table = {KEYS(extends_keys), .closed = true};

static const struct cf_key health_keys[] = {
    {"disable", FLAG, DOES},
    {"interval", DURATION, DOES},
    {"retries", .type = &t_int_number, .flags = CF_KEEP, .max = INT32_MAX, DOES},
    {"test", .type = &t_test, .item = &i_text, DOES},
    {"timeout", DURATION, DOES},
    {"start_period", DURATION, DOES},
    {"start_interval", DURATION, DOES},
};
static const struct cf_table health_table = {KEYS(health_keys)};

static const struct cf_key hook_keys[] = {
    {"command", .type = &t_command, .item = &i_text, .flags = CF_NEED, DOES},
    {"user", TEXT, DOES, .fine = value_user},
    {"privileged", FLAG, DOES},
    {"working_dir", TEXT, DOES, .fine = value_path},
    {"environment", .type = &t_env, .item = &i_text, .value = &i_scalar, DOES,
     .fine = value_variable},
};
static const struct cf_table hook_table = {KEYS(hook_keys)};
static const struct cf_key i_hook = {"", OBJECT(hook_table)};
static const struct cf_key pre_start_keys[] = {
    {"command", .type = &t_command, .item = &i_text, DOES},
    {"image", TEXT, DOES, .fine = value_image},
    {"user", TEXT, DOES, .fine = value_user},
    {"privileged", FLAG, DOES},
    {"working_dir", TEXT, DOES, .fine = value_path},
    {"environment", .type = &t_env, .item = &i_text, .value = &i_scalar, DOES,
     .fine = value_variable},
    {"per_replica", .type = &t_per_replica, REFUSES("a step runs once for all replicas")},
};
static const struct cf_table pre_start_table = {KEYS(pre_start_keys)};
static const struct cf_key i_pre_start = {"", OBJECT(pre_start_table)};

static const struct cf_key watch_keys[] = {
    {"ignore", TEXTS, DOES},
    {"include", TEXTS, DOES},
    {"path", TEXT, .flags = CF_NEED | CF_HOSTPATH, DOES},
    {"action", TEXT, .flags = CF_NEED,
     .words = WORDS("rebuild", "sync", "restart", "sync+restart", "sync+exec"), DOES},
    {"target", TEXT, DOES},
    {"exec", OBJECT(hook_table), DOES},
    {"initial_sync", BOOL, DOES, .why = "if unset, files newer than the image are synced"},
};
static const struct cf_table watch_table = {KEYS(watch_keys)};
static const struct cf_key i_watch = {"", OBJECT(watch_table)};
static const struct cf_key develop_keys[] = {{"watch", OBJECTS(i_watch), DOES}};
static const struct cf_table develop_table = {KEYS(develop_keys)};

static const struct cf_key logging_keys[] = {
    {"driver", TEXT,
     ONLY("json-file and local use Orlop's own log; syslog and journald receive a copy",
          "json-file", "local", "none", "syslog", "journald")},
    {"options", .type = &t_options, .value = &i_option,
     PARTLY("all drivers: max-size, max-file, mode: non-blocking; syslog and journald: tag; "
            "syslog: syslog-address (without TLS), syslog-facility, syslog-format")},
};
static const struct cf_table logging_table = {KEYS(logging_keys)};

static const struct cf_key model_use_keys[] = {{"endpoint_var", TEXT}, {"model_var", TEXT}};
static const struct cf_table model_use_table = {KEYS(model_use_keys)};
static const struct cf_key i_model_use = {"", .type = &t_object_null, .table = &model_use_table};

static const struct cf_key network_use_keys[] = {
    {"aliases", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES, .fine = value_alias},
    {"interface_name", TEXT, DOES, .fine = value_interface},
    {"ipv4_address", TEXT, DOES, .fine = value_ipv4},
    {"ipv6_address", TEXT, DOES},
    {"link_local_ips", LIST, .flags = CF_UNIQUE, .identity = cf_id_text,
     REFUSES("containers cannot reach 169.254.0.0/16")},
    {"mac_address", TEXT, DOES, .fine = value_mac_or_zero,
     .why = "need not be unique, because each container has its own link"},
    {"driver_opts", OPTIONS, REFUSES("use `sysctls` or `interface_name`")},
    {"priority", .type = &t_int_number, DOES},
    {"gw_priority", .type = &t_int_number, DOES},
    {"use_service_name_alias", FLAG, .flags = CF_KEEP, DOES,
     .why = "if false, only the service's other names resolve in this network"},
};
static const struct cf_table network_use_table = {KEYS(network_use_keys)};
static const struct cf_key i_network_use = {"", .type = &t_object_null,
                                            .table = &network_use_table};

static const struct cf_key i_provider_option = {"", .type = &t_provider_option, .item = &i_scalar,
                                                DOES};
static const struct cf_key provider_keys[] = {
    {"type", TEXT, .flags = CF_NEED},
    {"options", .type = &t_provider_options, .value = &i_provider_option},
};
static const struct cf_table provider_table = {KEYS(provider_keys)};

/* ---- a service ---- */

#define TRISTATE FLAG, .flags = CF_KEEP
#define SCORE INT, .flags = CF_KEEP
#define DOMAIN TEXT
#define SETTING(kind, key, service, sandbox, least, most, ...)                                     \
    {#key, kind, .min = (least), .max = (most), DOES},

static const struct cf_key service_keys[] = {
    SETTINGS(SETTING) /* those that are only passed on */
    {"annotations", KEYVALUE, DOES},
    {"attach", FLAG, .flags = CF_KEEP, DOES, .why = "applies to `orlop up --follow`"},
    {"blkio_config", OBJECT(blkio_table), DOES, .why = "weights need BFQ on the node"},
    {"build", .type = &t_build, .table = &build_table, DOES,
     .why = "images are built with Buildah"},
    {"cap_add", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES, .fine = value_capability},
    {"cap_drop", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES, .fine = value_capability},
    {"cgroup", TEXT, .words = WORDS("host", "private"), DOES},
    {"cgroup_parent", TEXT, REFUSES("Orlop manages the cgroup hierarchy")},
    {"command", .type = &t_command, .item = &i_text, DOES},
    {"configs", .type = &t_uses, .item = &i_use, .identity = cf_id_config, .fallback = "/", DOES},
    {"container_name", TEXT, .pattern = "[a-zA-Z0-9][a-zA-Z0-9_.-]+", DOES, .fine = value_container,
     .why = "for a single replica: sets its name and a network alias"},
    {"cpu_count", INT, .max = INT32_MAX, REFUSES(WINDOWS)},
    {"cpu_percent", NUM, .max = 100, REFUSES(WINDOWS)},
    {"cpu_period", .type = &t_int_number, DOES},
    {"cpu_quota", .type = &t_int_number, DOES},
    {"cpu_rt_period", .type = &t_int_number, REFUSES(CGROUP_V1)},
    {"cpu_rt_runtime", .type = &t_int_number, REFUSES(CGROUP_V1)},
    {"cpu_shares", .type = &t_int_number, DOES},
    {"cpus", NUM, DOES},
    {"cpuset", TEXT, DOES, .fine = value_cpuset},
    {"credential_spec", OBJECT(credential_table), REFUSES(WINDOWS)},
    {"depends_on", .type = &t_depends, .flags = CF_UNIQUE | CF_NAMES, .item = &i_text,
     .value = &i_dependency, DOES},
    {"deploy", .type = &t_object_null, .table = &deploy_table, DOES},
    {"develop", .type = &t_object_null, .table = &develop_table, DOES},
    {"device_cgroup_rules", LIST, .flags = CF_UNIQUE, DOES},
    {"devices", .type = &t_devices, .item = &i_device, .identity = cf_id_device,
     PARTLY("host device files, directories of them, or vendor.com/class=name " BY_CDI)},
    {"dns", TEXTS, .flags = CF_UNIQUE | CF_NOT_EMPTY, .identity = cf_id_text, DOES,
     .fine = value_address,
     .why = "used for external names; 127.0.0.1 is the container's loopback"},
    {"dns_opt", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES},
    {"dns_search", TEXTS, .flags = CF_UNIQUE, .identity = cf_id_text, DOES},
    {"entrypoint", .type = &t_command, .item = &i_text, DOES},
    {"env_file", .type = &t_env_files, .item = &i_env_file, .identity = cf_id_path, DOES},
    {"environment", .type = &t_env, .item = &i_text, .value = &i_scalar, DOES,
     .fine = value_variable},
    {"expose", NUMBERED, .flags = CF_UNIQUE, .identity = cf_id_text, DOES},
    {"extends", .type = &t_extends, .table = &extends_table, DOES},
    {"external_links", LIST, .flags = CF_UNIQUE, DOES,
     .why =
         "needs a shared external network; NAME is service.app, a container_name or app-service-1"},
    {"extra_hosts", .type = &t_hosts, .item = &i_text, .value = &i_host, DOES},
    {"gpus", .type = &t_gpus, .item = &i_gpu, .words = WORDS("all"), DOES, .why = BY_CDI},
    {"group_add", NUMBERED, .flags = CF_UNIQUE, DOES},
    {"healthcheck", OBJECT(health_table), DOES},
    {"hostname", TEXT, DOES, .fine = value_hostname},
    {"image", TEXT, DOES, .fine = value_image},
    {"ipc", TEXT,
     ONLY("the container must be in this app, but need not be shareable", "private", "shareable",
          "host", "service:NAME", "container:NAME")},
    {"isolation", TEXT,
     ONLY("`microvm` gives each container its own kernel; other values are for Windows", "default",
          "container", "microvm")},
    {"label_file", TEXTS, .flags = CF_HOSTPATH, DOES},
    {"labels", KEYVALUE, DOES},
    {"links", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES,
     .why = "not needed for name resolution; an alias is visible to the whole network"},
    {"logging", .type = &t_logging, .table = &logging_table, DOES},
    {"mac_address", TEXT, DOES, .fine = value_mac_or_zero},
    {"mem_limit", SIZE, DOES},
    {"mem_reservation", .type = &t_size_int, DOES},
    {"mem_swappiness", .type = &t_int, .flags = CF_KEEP, .min = -1, .max = 100, DOES,
     .why = NEEDS_V1},
    {"memswap_limit", SIZE, DOES},
    {"models", .type = &t_networks, .item = &i_text, .value = &i_model_use,
     REFUSES("Orlop has no model runner")},
    {"network_mode", TEXT,
     ONLY("use `networks` for a named network; a container must be in this app", "none", "host",
          "bridge", "default", "service:NAME", "container:NAME")},
    {"networks", .type = &t_networks, .flags = CF_UNIQUE, .item = &i_text, .value = &i_network_use,
     DOES},
    {"oom_kill_disable", FLAG, DOES, .why = NEEDS_V1},
    {"pid", .type = &t_text_null,
     ONLY("the container must be in this app", "host", "service:NAME", "container:NAME")},
    {"pids_limit", .type = &t_int_number, DOES,
     .why = "default 15% of the node's limit, to contain fork bombs; -1 is unlimited. All "
            "containers together can use 80%"},
    {"platform", TEXT, PARTLY("Linux only; needs a node of that architecture (no emulation)")},
    {"ports", .type = &t_ports, .flags = CF_UNIQUE, .item = &i_port, .identity = cf_id_port, DOES},
    {"post_start", OBJECTS(i_hook), DOES,
     .why = "a failed hook stops the container, and `restart` applies"},
    {"pre_start", OBJECTS(i_pre_start), DOES,
     .why =
         "each step is a one-shot service, SERVICE-pre_start-N; it shares named volumes and bind "
         "mounts, but not anonymous volumes. `per_replica` is not supported"},
    {"pre_stop", OBJECTS(i_hook), DOES, .why = "counts against `stop_grace_period`"},
    {"profiles", LIST, .flags = CF_UNIQUE, .identity = cf_id_text, DOES},
    {"provider", OBJECT(provider_table), REFUSES("Orlop does not run provider plugins")},
    {"pull_policy", TEXT,
     .pattern =
         "always|never|build|if_not_present|missing|refresh|daily|weekly|every_([0-9]+[wdhms])+",
     DOES},
    {"pull_refresh_after", TEXT, .pattern = "^([0-9]+[wdhms])+$", DOES},
    {"restart", TEXT, DOES},
    {"runtime", TEXT,
     ONLY("Orlop's built-in runtime replaces runc; microvm means `isolation: microvm`; nvidia "
          "adds the GPUs in the service's NVIDIA_VISIBLE_DEVICES, by default all",
          "runc", "io.containerd.runc.v2", "nvidia", "microvm")},
    {"scale", INT, .flags = CF_KEEP, .max = INT32_MAX, DOES},
    {"secrets", .type = &t_uses, .item = &i_use, .identity = cf_id_secret,
     .fallback = "/run/secrets/", DOES},
    {"security_opt", LIST, .flags = CF_UNIQUE,
     PARTLY("no-new-privileges (default true); seccomp: unconfined or a file (system calls of "
            "other architectures are always denied); apparmor: unconfined or a profile loaded on "
            "the node; systempaths=unconfined; label has no effect")},
    {"stop_grace_period", DURATION, DOES},
    {"stop_signal", TEXT, DOES, .fine = value_signal},
    {"storage_opt", OPTIONS,
     PARTLY("only `size`; nodes without project quotas reject the container")},
    {"sysctls", KEYVALUE, PARTLY("only sysctls in the container's own namespaces")},
    {"tmpfs", TEXTS, .flags = CF_UNIQUE, .identity = cf_id_text, DOES},
    {"ulimits", .type = &t_ulimits, .value = &i_ulimit, DOES, .fine = value_ulimit},
    {"use_api_socket", BOOL, DOES,
     .why = "mounts /var/run/docker.sock; registry credentials are not copied"},
    {"user", TEXT, DOES, .fine = value_user},
    {"userns_mode", TEXT, ONLY("Orlop chooses the ID mapping", "auto", "host")},
    {"uts", TEXT, ONLY("containers cannot share a UTS namespace", "host")},
    {"volumes", .type = &t_volumes, .flags = CF_UNIQUE, .item = &i_volume, .identity = cf_id_volume,
     DOES},
    {"volumes_from", LIST, .flags = CF_UNIQUE, PARTLY("only from services in the file")},
    {"working_dir", TEXT, DOES, .fine = value_path},
    {"x-orlop", OBJECT(cf_orlop_table), DOES},
};
const struct cf_table cf_service_table = {KEYS(service_keys)};
const struct cf_key cf_service = {"", OBJECT(cf_service_table), DOES};

/* ---- networks, volumes, secrets, configs, models ---- */

static const struct cf_key external_keys[] = {{"name", TEXT, DOES}};
static const struct cf_table external_table = {KEYS(external_keys)};
#define EXTERNAL .type = &t_external, .table = &external_table, .flags = 0

static const struct cf_key subnet_keys[] = {
    {"subnet", TEXT, DOES,
     .why = "a node with an overlapping address or route rejects the containers"},
    {"ip_range", TEXT, DOES},
    {"gateway", TEXT, DOES},
    {"aux_addresses", .type = &t_options, .value = &i_text, DOES},
};
static const struct cf_table subnet_table = {KEYS(subnet_keys)};
static const struct cf_key i_subnet = {"", OBJECT(subnet_table)};
static const struct cf_key ipam_keys[] = {
    {"driver", TEXT, ONLY("addresses come from Orlop's own pool", "default")},
    {"config", .type = &t_subnets, .item = &i_subnet, PARTLY("one IPv4 and one IPv6 subnet")},
    {"options", .type = &t_options, .value = &i_text, REFUSES("Orlop's IPAM has no options")},
};
static const struct cf_table ipam_table = {KEYS(ipam_keys)};
static const struct cf_key network_keys[] = {
    {"name", TEXT, DOES, .fine = value_resource},
    {"driver", TEXT,
     ONLY("bridge and overlay mean Orlop's own network", "bridge", "overlay", "default",
          "macvlan")},
    {"driver_opts", OPTIONS,
     PARTLY("Docker's options for the MTU, the default host address of ports and the interface "
            "prefix, and others at their default values; the bridge's name is ignored; parent and "
            "macvlan_mode for macvlan")},
    {"ipam", OBJECT(ipam_table), DOES},
    {"external", EXTERNAL, DOES, .why = "created by another app or by `orlop network create`"},
    {"internal", FLAG, DOES},
    {"enable_ipv4", FLAG, .flags = CF_KEEP, PARTLY("always on")},
    {"enable_ipv6", FLAG, .flags = CF_KEEP, DOES},
    {"attachable", FLAG, HARMLESS("containers can join any network")},
    {"labels", KEYVALUE, DOES},
};
static const struct cf_table network_table = {KEYS(network_keys), .finish = cf_finish_resource};
static const struct cf_key i_network = {"", .type = &t_object_null, .table = &network_table, DOES};

static const struct cf_key volume_res_keys[] = {
    {"name", TEXT, DOES, .fine = value_volume,
     .why = "`{{.Task.Slot}}` gives one volume per replica"},
    {"driver", TEXT, ONLY("volumes are directories on the node", "local")},
    {"driver_opts", OPTIONS, DOES,
     .why = "`type` none, tmpfs or nfs (`o: addr=` is an IP address), `device`, `o`; or `size` "
            "alone, on nodes with project quotas"},
    {"external", EXTERNAL, DOES, .why = "created by another app or by `orlop volume create`"},
    {"labels", KEYVALUE, DOES},
};
static const struct cf_table volume_res_table = {KEYS(volume_res_keys),
                                                 .finish = cf_finish_resource};
static const struct cf_key i_volume_res = {"", .type = &t_object_null, .table = &volume_res_table,
                                           DOES};

static const struct cf_key secret_keys[] = {
    {"name", TEXT, DOES, .fine = value_resource},
    {"environment", TEXT, .flags = CF_KEEP, DOES},
    {"file", TEXT, .flags = CF_HOSTPATH | CF_KEEP, DOES},
    {"external", EXTERNAL, DOES, .why = "created by `orlop secret create`"},
    {"labels", KEYVALUE, WARNS("labels of secrets are not kept")},
    {"driver", TEXT, REFUSES("there are no secret drivers")},
    {"driver_opts", OPTIONS, REFUSES("there are no secret drivers")},
    {"template_driver", TEXT, ONLY(TEMPLATES, "golang")},
};
static const struct cf_table secret_table = {KEYS(secret_keys), .finish = cf_finish_resource};
static const struct cf_key i_secret = {"", OBJECT(secret_table), DOES};

static const struct cf_key config_keys[] = {
    {"name", TEXT, DOES, .fine = value_resource},
    {"content", TEXT, .flags = CF_KEEP, DOES},
    {"environment", TEXT, .flags = CF_KEEP, DOES},
    {"file", TEXT, .flags = CF_HOSTPATH | CF_KEEP, DOES},
    {"external", EXTERNAL, DOES, .why = "created by `orlop secret create --config`"},
    {"labels", KEYVALUE, WARNS("labels of configs are not kept")},
    {"template_driver", TEXT, ONLY(TEMPLATES, "golang")},
};
static const struct cf_table config_table = {KEYS(config_keys), .finish = cf_finish_resource};
static const struct cf_key i_config = {"", OBJECT(config_table), DOES};

static const struct cf_key model_keys[] = {
    {"name", TEXT},
    {"model", TEXT, .flags = CF_NEED},
    {"context_size", .type = &t_int_only},
    {"runtime_flags", .type = &t_flags_list, .item = &i_text},
};
static const struct cf_table model_table = {KEYS(model_keys)};
static const struct cf_key i_model = {"", OBJECT(model_table)};

static const struct cf_key include_keys[] = {
    {"path", TEXTS, DOES},
    {"env_file", TEXTS, DOES},
    {"project_directory", TEXT, DOES},
};
static const struct cf_table include_table = {KEYS(include_keys), .closed = true};
static const struct cf_key i_include = {"", .type = &t_text_object, .table = &include_table};

/* ---- the root ---- */

#define RESOURCES(i) .type = &t_named, .value = &(i)

static const struct cf_key root_keys[] = {
    {"version", .type = &(const struct cf_type){K(CF_STR), .canon = cf_canon_none},
     HARMLESS("it is obsolete")},
    {"name", TEXT, DOES},
    {"include", .type = &t_include, .item = &i_include, DOES},
    {"services", RESOURCES(cf_service), .flags = CF_NAMES | CF_KEEP, DOES, .fine = value_service},
    {"models", RESOURCES(i_model), REFUSES("Orlop has no model runner")},
    {"networks", RESOURCES(i_network), DOES, .fine = value_resource},
    {"volumes", RESOURCES(i_volume_res), .flags = CF_NAMES, DOES, .fine = value_volume},
    {"secrets", RESOURCES(i_secret), .flags = CF_NAMES, DOES, .fine = value_resource},
    {"configs", RESOURCES(i_config), .flags = CF_NAMES, DOES, .fine = value_resource},
};
const struct cf_table cf_root_table = {KEYS(root_keys)};
const struct cf_key cf_root = {"", OBJECT(cf_root_table), DOES};

const struct cf_key *cf_key_of(const struct cf_table *t, const char *name) {
    for (size_t i = 0; i < t->n; i++)
        if (*t->keys[i].name == *name && str_eq(t->keys[i].name, name)) return &t->keys[i];
    return NULL;
}

const struct cf_key *cf_key_below(const struct cf_key *k, const char *name) {
    if (!k) return NULL;
    return k->table ? cf_key_of(k->table, name) : k->value;
}
