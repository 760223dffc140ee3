// SPDX-License-Identifier: Apache-2.0
/* Renders a container's Config and HostConfig as the inverse of create.c, because clients send them back to recreate
 * it. Equivalent settings use one form (NanoCpus, not CpuQuota). */
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "inspect.h"
#include "labels.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"

static json_t *number(uint64_t n) {
    return need(json_integer((json_int_t) n));
}

/* What is not set is null there: clients tell it from 0. */
static json_t *or_null(bool is, json_t *value) {
    if (is) return need(value);
    json_decref(value);
    return need(json_null());
}

static void flags(json_t *to, const Orlop__Service *s, bool of_host) {
    for (const struct docker_word *w = docker_words; w->field; w++)
        if (w->of_host == of_host)
            create_set(to, w->field,
                       json_boolean(docker_made(s->service_labels, s->n_service_labels, w->word)));
}

/* --- Config ------------------------------------------------------------------------------------ */

static json_t *health(const Orlop__Healthcheck *h) {
    if (!h) return need(json_null());
    json_t *test = need(h->disable ? json_pack("[s]", "NONE") : docker_texts(h->test, h->n_test));
    json_t *j = need(json_pack("{s:o}", "Test", test));
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {{"Interval", h->interval_ms * 1000000},
                   {"Timeout", h->timeout_ms * 1000000},
                   {"StartPeriod", h->start_period_ms * 1000000},
                   {"StartInterval", h->start_interval_ms * 1000000},
                   {"Retries", h->retries}};
    for (size_t i = 0; i < array_len(numbers); i++)
        if (numbers[i].value) create_set(j, numbers[i].name, number(numbers[i].value));
    return j;
}

static json_t *unnamed_volumes(const Orlop__Service *s) {
    json_t *all = need(json_object());
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*s->mounts[i]->source)
            create_set(all, s->mounts[i]->target, json_object());
    return or_null(json_object_size(all), all);
}

json_t *docker_config(const Orlop__TaskInfo *t, const Orlop__Service *s) {
    json_t *env = need(json_array());
    for (size_t i = 0; i < s->n_environment; i++)
        create_push(env, json_sprintf("%s=%s", s->environment[i]->key, s->environment[i]->value));
    json_t *j = need(json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "Image", s->image,
        "Hostname", s->hostname, "Domainname", s->domainname, "User", s->user, "WorkingDir",
        s->working_dir, "Tty", (int) s->tty, "OpenStdin", (int) s->stdin_open, "Env", env, "Cmd",
        docker_texts(s->command, s->n_command), "Entrypoint",
        s->has_entrypoint && !s->n_entrypoint ? json_pack("[s]", "")
                                              : docker_texts(s->entrypoint, s->n_entrypoint),
        "Labels", docker_labels(t), "ExposedPorts", docker_exposed(s), "Volumes",
        unnamed_volumes(s), "Healthcheck", health(s->healthcheck)));
    if (*s->stop_signal) create_set(j, "StopSignal", json_string(s->stop_signal));
    if (s->has_stop_grace) create_set(j, "StopTimeout", number((s->stop_grace_ms + 999) / 1000));
    flags(j, s, false);
    return j;
}

/* --- HostConfig: mounts ------------------------------------------------------------------------ */

static const char *volume_name(const Orlop__App *app, const char *key) {
    for (size_t i = 0; app && i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i]->name;
    return key;
}

static json_t *bind_options(const Orlop__Mount *m) {
    json_t *j = need(json_object());
    if (m->create_host_path) create_set(j, "CreateMountpoint", json_true());
    if (*m->propagation) create_set(j, "Propagation", json_string(m->propagation));
    if (str_eq(m->recursive, "disabled")) create_set(j, "NonRecursive", json_true());
    if (str_eq(m->recursive, "writable")) create_set(j, "ReadOnlyNonRecursive", json_true());
    if (str_eq(m->recursive, "readonly")) create_set(j, "ReadOnlyForceRecursive", json_true());
    return j;
}

json_t *docker_mount(const Orlop__Mount *m, const char *source) {
    json_t *j = need(json_pack("{s:s, s:s}", "Source", source, "Target", m->target));
    if (m->read_only) create_set(j, "ReadOnly", json_true());
    if (m->kind == ORLOP__MOUNT__KIND__BIND) {
        create_set(j, "Type", json_string("bind"));
        create_set(j, "BindOptions", bind_options(m));
    } else if (m->kind == ORLOP__MOUNT__KIND__TMPFS) {
        create_set(j, "Type", json_string("tmpfs"));
        create_set(j, "TmpfsOptions",
                   json_pack("{s:o, s:o}", "SizeBytes", number(m->tmpfs_size_bytes), "Mode",
                             number(m->tmpfs_mode)));
    } else if (m->kind == ORLOP__MOUNT__KIND__IMAGE) {
        create_set(j, "Type", json_string("image"));
    } else {
        create_set(j, "Type", json_string("volume"));
        create_set(j, "VolumeOptions",
                   json_pack("{s:b, s:s}", "NoCopy", (int) m->nocopy, "Subpath", m->subpath));
    }
    return j;
}

static json_t *tmpfs(const Orlop__Mount *m) {
    struct buf b;
    buf_init(&b, 256);
    (void) buf_puts(&b, m->read_only ? "ro" : "rw");
    if (m->tmpfs_noexec) (void) buf_puts(&b, ",noexec");
    if (m->tmpfs_size_bytes)
        (void) buf_printf(&b, ",size=%lu", (unsigned long) m->tmpfs_size_bytes);
    if (m->tmpfs_mode) (void) buf_printf(&b, ",mode=%o", m->tmpfs_mode);
    if (m->tmpfs_uid) (void) buf_printf(&b, ",uid=%u", m->tmpfs_uid);
    if (m->tmpfs_gid) (void) buf_printf(&b, ",gid=%u", m->tmpfs_gid);
    json_t *j = need(json_string(buf_str(&b)));
    buf_fini(&b);
    return j;
}

/* "SOURCE:TARGET[:ro]" says it all. */
static bool is_plain(const Orlop__Mount *m) {
    return !*m->propagation && !*m->recursive && !*m->subpath && !m->nocopy &&
           (m->kind == ORLOP__MOUNT__KIND__VOLUME || m->create_host_path);
}

static void mounts(json_t *to, const Orlop__Service *s, const Orlop__App *app) {
    json_t *binds = need(json_array()), *others = need(json_array()), *memory = need(json_object());
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        bool volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        const char *source = volume ? volume_name(app, m->source) : m->source;
        if (m->kind == ORLOP__MOUNT__KIND__TMPFS)
            create_set(memory, m->target, tmpfs(m));
        else if (m->kind == ORLOP__MOUNT__KIND__IMAGE || (volume && !*m->source))
            continue; /* the first is no mount that this API has; the others are Config.Volumes */
        else if (is_plain(m))
            create_push(binds,
                        json_sprintf("%s:%s%s", source, m->target, m->read_only ? ":ro" : ""));
        else
            create_push(others, docker_mount(m, source));
    }
    create_set(to, "Binds", or_null(json_array_size(binds), binds));
    if (json_array_size(others)) create_set(to, "Mounts", json_incref(others));
    if (json_object_size(memory)) create_set(to, "Tmpfs", json_incref(memory));
    json_decref(others);
    json_decref(memory);
}

/* --- HostConfig: limits ------------------------------------------------------------------------ */

static void rates(json_t *to, const Orlop__Resources *r) {
    static const char *const names[] = {"",
                                        "BlkioDeviceReadBps",
                                        "BlkioDeviceWriteBps",
                                        "BlkioDeviceReadIOps",
                                        "BlkioDeviceWriteIOps",
                                        "BlkioWeightDevice"};
    for (size_t i = 0; i < r->n_device_rates; i++) {
        const Orlop__DeviceRate *d = r->device_rates[i];
        if ((size_t) d->kind >= array_len(names)) continue;
        const char *name = names[d->kind],
                   *what = d->kind == ORLOP__DEVICE_RATE__KIND__WEIGHT ? "Weight" : "Rate";
        if (!json_object_get(to, name)) create_set(to, name, json_array());
        create_push(json_object_get(to, name),
                    json_pack("{s:s, s:I}", "Path", d->path, what, (json_int_t) d->rate));
    }
}

void docker_add_limits(json_t *to, const Orlop__Resources *r) {
    static const Orlop__Resources none = ORLOP__RESOURCES__INIT;
    if (!r) r = &none;
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {{"Memory", r->memory_limit_bytes},
                   {"MemoryReservation", r->memory_reservation_bytes},
                   {"MemorySwap", (uint64_t) r->memory_swap_bytes},
                   {"NanoCpus", r->cpu_limit_millis * 1000000},
                   {"CpuShares", r->cpu_shares},
                   {"BlkioWeight", r->io_weight}};
    for (size_t i = 0; i < array_len(numbers); i++)
        create_set(to, numbers[i].name, number(numbers[i].value));
    create_set(to, "CpusetCpus", json_string(r->cpuset));
    create_set(to, "PidsLimit", or_null(r->pids_limit, number(r->pids_limit)));
    create_set(to, "MemorySwappiness", or_null(r->has_swappiness, number(r->swappiness)));
    create_set(to, "OomKillDisable", json_boolean(r->oom_kill_disable));
    if (r->root_bytes)
        create_set(to, "StorageOpt",
                   json_pack("{s:o}", "size", json_sprintf("%lu", (unsigned long) r->root_bytes)));
    rates(to, r);
}

static json_t *ulimits(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_ulimits; i++) /* the highest number is -1, which means none */
        create_push(list, json_pack("{s:s, s:I, s:I}", "Name", s->ulimits[i]->name, "Soft",
                                    (json_int_t) s->ulimits[i]->soft, "Hard",
                                    (json_int_t) s->ulimits[i]->hard));
    return list;
}

/* --- HostConfig: devices, rights ---------------------------------------------------------------- */

static json_t *rule_number(int64_t n) {
    return n < 0 ? json_string("*") : json_sprintf("%ld", (long) n);
}

static void devices(json_t *to, const Orlop__Service *s) {
    json_t *files = need(json_array()), *rules = need(json_array()), *asked = need(json_array());
    for (size_t i = 0; i < s->n_devices; i++)
        create_push(files, json_pack("{s:s, s:s, s:s}", "PathOnHost", s->devices[i]->source,
                                     "PathInContainer", s->devices[i]->target, "CgroupPermissions",
                                     s->devices[i]->access));
    for (size_t i = 0; i < s->n_device_rules; i++) {
        const Orlop__DeviceRule *r = s->device_rules[i];
        json_t *major = need(rule_number(r->major)), *minor = need(rule_number(r->minor));
        create_push(rules, json_sprintf("%s %s:%s %s", r->type, json_string_value(major),
                                        json_string_value(minor), r->access));
        json_decref(major);
        json_decref(minor);
    }
    for (size_t i = 0; i < s->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = s->device_requests[i];
        create_push(
            asked,
            json_pack("{s:s, s:[o], s:[[s]]}", "Driver", *d->kind ? "cdi" : "", "DeviceIDs",
                      *d->kind ? json_sprintf("%s=%s", d->kind, d->name) : json_string(d->name),
                      "Capabilities", *d->kind ? "cdi" : "gpu"));
    }
    create_set(to, "Devices", files);
    create_set(to, "DeviceCgroupRules", or_null(json_array_size(rules), rules));
    create_set(to, "DeviceRequests", or_null(json_array_size(asked), asked));
}

static json_t *capabilities(char *const *v, size_t n) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++)
        create_push(list, json_sprintf("%s%s", str_eq(v[i], "ALL") ? "" : "CAP_", v[i]));
    return or_null(n, list);
}

static json_t *security(const Orlop__Service *s) {
    json_t *list = need(json_array());
    if (!s->privileged)
        create_push(
            list, json_string(s->new_privileges ? "no-new-privileges:false" : "no-new-privileges"));
    if (s->seccomp_unconfined) create_push(list, json_string("seccomp=unconfined"));
    if (*s->apparmor) create_push(list, json_sprintf("apparmor=%s", s->apparmor));
    return list;
}

static json_t *groups(const Orlop__Service *s) {
    json_t *list = docker_texts(s->group_names, s->n_group_names);
    for (size_t i = 0; i < s->n_group_add; i++)
        create_push(list, json_sprintf("%u", s->group_add[i]));
    return or_null(json_array_size(list), list);
}

/* --- HostConfig -------------------------------------------------------------------------------- */

static json_t *logging(const Orlop__Logging *l) {
    static const Orlop__Logging none = ORLOP__LOGGING__INIT;
    if (!l) l = &none;
    json_t *options = need(json_object());
    const char *const texts[][2] = {{"syslog-address", l->address},
                                    {"syslog-facility", l->facility},
                                    {"syslog-format", l->format},
                                    {"tag", l->tag}};
    for (size_t i = 0; i < array_len(texts); i++)
        if (*texts[i][1]) create_set(options, texts[i][0], json_string(texts[i][1]));
    if (l->max_size_bytes)
        create_set(options, "max-size", json_sprintf("%lu", (unsigned long) l->max_size_bytes));
    if (l->max_files) create_set(options, "max-file", json_sprintf("%u", l->max_files));
    return need(
        json_pack("{s:s, s:o}", "Type", *l->driver ? l->driver : "json-file", "Config", options));
}

static json_t *restart(const Orlop__RestartPolicy *r) {
    static const char *const policies[] = {"no", "no", "always", "on-failure", "unless-stopped"};
    size_t policy = r ? (size_t) r->condition : 0;
    return need(json_pack("{s:s, s:i}", "Name",
                          policy < array_len(policies) ? policies[policy] : "no",
                          "MaximumRetryCount", r ? (int) r->max_attempts : 0));
}

static json_t *hosts(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_extra_hosts; i++)
        create_push(list, json_sprintf("%s:%s", s->extra_hosts[i]->key, s->extra_hosts[i]->value));
    return or_null(s->n_extra_hosts, list);
}

json_t *docker_host_config(const Orlop__TaskInfo *t, const Orlop__Service *s,
                           const struct docker_related *x) {
    json_t *j = need(json_pack(
        "{s:o, s:b, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
        "RestartPolicy", restart(s->restart), "Privileged", (int) s->privileged, "ReadonlyRootfs",
        (int) s->read_only, "Init", (int) s->init, "NetworkMode", docker_network_mode(t, s, x),
        "PortBindings", docker_ports(t), "CapAdd", capabilities(s->cap_add, s->n_cap_add),
        "CapDrop", capabilities(s->cap_drop, s->n_cap_drop), "SecurityOpt", security(s), "GroupAdd",
        groups(s), "Dns", docker_texts(s->dns, s->n_dns), "DnsOptions",
        docker_texts(s->dns_options, s->n_dns_options), "DnsSearch",
        docker_texts(s->dns_search, s->n_dns_search), "ExtraHosts", hosts(s), "Ulimits", ulimits(s),
        "LogConfig", logging(s->logging), "Sysctls", docker_pairs(s->sysctls, s->n_sysctls)));
    if (s->n_annotations)
        create_set(j, "Annotations", docker_pairs(s->annotations, s->n_annotations));
    create_set(j, "PidMode", json_string(s->pid_mode));
    create_set(j, "IpcMode", json_string(*s->ipc_mode ? s->ipc_mode : "private"));
    create_set(j, "UTSMode", json_string(s->host_uts ? "host" : ""));
    create_set(j, "UsernsMode", json_string(s->userns_mode));
    create_set(j, "CgroupnsMode", json_string(s->host_cgroup ? "host" : "private"));
    create_set(j, "OomScoreAdj", json_integer(s->oom_score_adj));
    create_set(j, "ShmSize", number(s->shm_size_bytes ? s->shm_size_bytes : DEFAULT_SHM_BYTES));
    docker_add_limits(j, s->resources);
    devices(j, s);
    mounts(j, s, x->app);
    flags(j, s, true);
    return j;
}
