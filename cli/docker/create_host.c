// SPDX-License-Identifier: Apache-2.0
/* Converts ports, mounts, networks and block devices, which each span several fields. */
#include <errno.h>
#include <stdio.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "id.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* --- ports ------------------------------------------------------------------------------------- */

/* NAME has the form "80/tcp". */
static int add_port(json_t *ports, const char *name, const json_t *at, struct err *err) {
    uint32_t target;
    size_t n = strcspn(name, "/");
    auto_free char *number = need(mem_strndup(name, n));
    if (str_to_u32(number, 65535, &target) < 0 || !target)
        return err_say(err, -EINVAL, "HostConfig.PortBindings: invalid port \"%.64s\"", name);
    json_t *one = need(json_pack("{s:i, s:s}", "target", (int) target, "protocol",
                                 name[n] ? name + n + 1 : "tcp"));
    const char *address = schema_text(at, "HostIp"), *published = schema_text(at, "HostPort");
    if (*address) create_set(one, "host_ip", json_string(address));
    if (*published && !str_eq(published, "0")) create_set(one, "published", json_string(published));
    create_push(ports, one);
    return 0;
}

static int add_bindings(json_t *ports, json_t *bindings, struct err *err) {
    const char *name;
    json_t *list, *each;
    size_t i;
    json_object_foreach(bindings, name, list) {
        int r = json_array_size(list) ? 0 : add_port(ports, name, NULL, err);
        json_array_foreach(list, i, each) {
            if (!r) r = add_port(ports, name, each, err);
        }
        if (r) return r;
    }
    return 0;
}

static int add_exposed(json_t *exposed, json_t *bindings, bool publish, json_t *ports,
                       json_t *expose, struct err *err) {
    const char *name;
    json_t *v;
    json_object_foreach(exposed, name, v) {
        if (json_object_get(bindings, name)) continue;
        if (!publish) create_push(expose, json_string(name));
        int r = publish ? add_port(ports, name, NULL, err) : 0;
        if (r) return r;
    }
    return 0;
}

int create_convert_ports(json_t *config, json_t *host, const json_t *image, json_t *service,
                         struct err *err) {
    json_auto_t *bindings = create_take_object(host, "PortBindings"), *ports = need(json_array()),
                *expose = need(json_array()), *exposed = create_take_object(config, "ExposedPorts");
    bool publish = schema_flag(host, "PublishAllPorts");
    if (json_is_object(json_object_get(image, "ExposedPorts")))
        ensure(json_object_update_missing(exposed, json_object_get(image, "ExposedPorts")) == 0);
    int r = add_bindings(ports, bindings, err);
    if (!r) r = add_exposed(exposed, bindings, publish, ports, expose, err);
    if (json_array_size(ports)) create_set(service, "ports", json_incref(ports));
    if (json_array_size(expose)) create_set(service, "expose", json_incref(expose));
    return r;
}

/* --- mounts ------------------------------------------------------------------------------------ */

/* Declares a named volume, which is created with OPTIONS if it does not exist. */
static void declare_volume(json_t *file, const char *name, json_t *options) {
    json_t *volumes = json_object_get(file, "volumes"), *one, *driver, *more, *labels;
    if (!*name || json_object_get(volumes, name)) return;
    one = need(json_pack("{s:s}", "name", name));
    driver = json_object_get(options, "DriverConfig");
    more = json_object_get(driver, "Options");
    labels = json_object_get(options, "Labels");
    if (!create_is_empty_value(labels)) {
        json_t *pairs =
            create_key_value_list(labels); /* on NULL, the Compose loader reports the error */
        create_set(one, "labels", pairs ? pairs : json_deep_copy(labels));
    }
    if (!create_is_empty_value(more)) create_set(one, "driver_opts", json_deep_copy(more));
    if (*schema_text(driver, "Name"))
        create_set(one, "driver", json_string(schema_text(driver, "Name")));
    create_set(volumes, name, one);
}

/* TEXT has the form "data:/data:ro" or "/srv:/srv". */
static int add_bind(json_t *file, json_t *volumes, const char *text, struct err *err) {
    size_t n = text ? strcspn(text, ":") : 0;
    if (n && !text[n] && *text == '/') { /* only a target: an anonymous volume */
        create_push(volumes, json_pack("{s:s, s:s}", "type", "volume", "target", text));
        return 0;
    }
    if (!n || !text[n] || text[n + 1] != '/')
        return err_say(err, -EINVAL, "HostConfig.Binds: \"%.200s\" is not SOURCE:/TARGET[:OPTIONS]",
                       text ? text : "");
    auto_free char *source = need(mem_strndup(text, n));
    if (*source != '/') declare_volume(file, source, NULL);
    create_push(volumes, json_string(text));
    return 0;
}

static json_t *bind_options(const json_t *from) {
    json_t *out =
        need(json_pack("{s:b}", "create_host_path", schema_flag(from, "CreateMountpoint")));
    if (*schema_text(from, "Propagation"))
        create_set(out, "propagation", json_string(schema_text(from, "Propagation")));
    const char *recursive = schema_flag(from, "NonRecursive")             ? "disabled"
                            : schema_flag(from, "ReadOnlyNonRecursive")   ? "writable"
                            : schema_flag(from, "ReadOnlyForceRecursive") ? "readonly"
                                                                          : NULL;
    if (recursive) create_set(out, "recursive", json_string(recursive));
    return out;
}

static json_t *volume_options(const json_t *from) {
    json_t *out = need(json_object());
    if (schema_flag(from, "NoCopy")) create_set(out, "nocopy", json_true());
    if (*schema_text(from, "Subpath"))
        create_set(out, "subpath", json_string(schema_text(from, "Subpath")));
    return out;
}

static json_t *tmpfs_options(const json_t *from) {
    json_t *out = need(json_object()), *size = json_object_get(from, "SizeBytes"),
           *mode = json_object_get(from, "Mode");
    if (!create_is_empty_value(size)) create_set(out, "size", json_deep_copy(size));
    if (!create_is_empty_value(mode)) create_set(out, "mode", json_deep_copy(mode));
    return out;
}

static void add_mount(json_t *file, json_t *volumes, json_t *m) {
    const char *type = schema_text(m, "Type"), *source = schema_text(m, "Source"),
               *hint = schema_text(m, "Consistency");
    json_t *options = json_object_get(m, "VolumeOptions"),
           *out = need(json_pack("{s:s, s:s}", "type", type, "target", schema_text(m, "Target")));
    if (*source) create_set(out, "source", json_string(source));
    if (schema_flag(m, "ReadOnly")) create_set(out, "read_only", json_true());
    if (*hint && !str_eq(hint, "default")) create_set(out, "consistency", json_string(hint));
    if (str_eq(type, "volume")) declare_volume(file, source, options);
    if (str_eq(type, "bind"))
        create_set(out, type, bind_options(json_object_get(m, "BindOptions")));
    if (str_eq(type, "volume")) create_set(out, type, volume_options(options));
    if (str_eq(type, "tmpfs"))
        create_set(out, type, tmpfs_options(json_object_get(m, "TmpfsOptions")));
    create_push(volumes, out);
}

static size_t len_without_trailing_slashes(const char *path, size_t n) {
    while (n > 1 && path[n - 1] == '/') n--;
    return n;
}

/* MOUNT is "SOURCE:TARGET[:OPTIONS]", or an object. */
static const char *mount_target(const json_t *mount, size_t *ret_len) {
    const char *text = json_string_value(mount),
               *at = text ? text + strcspn(text, ":") + 1 : schema_text(mount, "target");
    *ret_len = len_without_trailing_slashes(at, strcspn(at, text ? ":" : ""));
    return at;
}

static bool has_mount_at(const json_t *volumes, const char *path) {
    size_t len = len_without_trailing_slashes(path, strlen(path)), i, n;
    json_t *each;
    json_array_foreach(volumes, i, each) {
        const char *at = mount_target(each, &n);
        if (n == len && !strncmp(at, path, len)) return true;
    }
    return false;
}

/* Docker rejects duplicate targets, whereas the Compose loader would use the last. */
static int check_no_duplicate_targets(const json_t *volumes, struct err *err) {
    json_t *seen = need(json_object()), *each;
    size_t i, n;
    int r = 0;
    json_array_foreach(volumes, i, each) {
        const char *at = mount_target(each, &n);
        if (json_object_getn(seen, at, n))
            r = err_say(err, -EINVAL, "Duplicate mount point: %.*s", (int) n, at);
        ensure(json_object_setn_new_nocheck(seen, at, n, json_true()) == 0);
    }
    json_decref(seen);
    return r;
}

bool docker_volume_is_anonymous(const Orlop__Volume *v) {
    for (size_t i = 0; i < v->n_labels; i++)
        if (str_eq(v->labels[i]->key, DOCKER_ANONYMOUS)) return true;
    return false;
}

/* Anonymous volumes get generated names, so that other containers can mount them and they can
 * outlive this one. */
static void name_anonymous_volumes(json_t *file, json_t *volumes, const char *app) {
    char name[DOCKER_ID_MAX];
    json_t *each;
    size_t i;
    json_array_foreach(volumes, i, each) {
        if (!str_eq(schema_text(each, "type"), "volume") || json_object_get(each, "source"))
            continue;
        auto_free char *text = need(mem_printf("%s %zu", app, i));
        create_set(each, "source", json_string(docker_id_from_hash(text, name)));
        create_set(json_object_get(file, "volumes"), name,
                   json_pack("{s:s, s:[s]}", "name", name, "labels", DOCKER_ANONYMOUS "="));
    }
}

static int add_volumes_from(const json_t *host, const json_t *others, json_t *file, json_t *volumes,
                            struct err *err) {
    json_t *all = need(json_object()), *each;
    const char *path;
    int r = create_collect_volumes_from(host, others, all, err);
    json_object_foreach(all, path, each) {
        if (!r && !has_mount_at(volumes, path))
            r = add_bind(file, volumes, json_string_value(each), err);
    }
    json_decref(all);
    return r;
}

int create_convert_mounts(json_t *config, json_t *host, const struct docker_create_options *w,
                          json_t *file, json_t *service, struct err *err) {
    json_t *volumes = need(json_array()), *unnamed = create_take_object(config, "Volumes"),
           *tmpfs = create_take_object(host, "Tmpfs"), *each,
           *of_image = json_object_get(w ? w->image : NULL, "Volumes");
    const char *path;
    size_t i;
    int r = 0;
    json_array_foreach(json_object_get(host, "Binds"), i, each) {
        if (!r) r = add_bind(file, volumes, json_string_value(each), err);
    }
    json_array_foreach(json_object_get(host, "Mounts"), i, each) {
        add_mount(file, volumes, each);
    }
    if (!r && w) r = check_no_duplicate_targets(volumes, err);
    if (!r && w) r = add_volumes_from(host, w->others, file, volumes, err);
    if (json_is_object(of_image)) ensure(json_object_update_missing(unnamed, of_image) == 0);
    json_object_foreach(unnamed, path, each) { /* some clients list every mount target here */
        if (!has_mount_at(volumes, path) && !json_object_get(tmpfs, path))
            create_push(volumes, json_pack("{s:s, s:s}", "type", "volume", "target", path));
    }
    if (w && !w->as_service) name_anonymous_volumes(file, volumes, w->app);
    json_t *list = need(json_array());
    json_object_foreach(tmpfs, path, each) {
        const char *options = json_string_value(each);
        create_push(list,
                    str_empty(options) ? json_string(path) : json_sprintf("%s:%s", path, options));
    }
    (void) json_object_del(host, "Binds");
    (void) json_object_del(host, "Mounts");
    create_set(service, "volumes", volumes);
    create_set(service, "tmpfs", list);
    json_decref(unnamed);
    json_decref(tmpfs);
    return r;
}

/* --- networks ---------------------------------------------------------------------------------- */

static bool is_bridge(const char *name) {
    return !*name || str_eq(name, "default") || str_eq(name, CREATE_BRIDGE);
}

static void add_network(json_t *file, json_t *networks, const char *name, const json_t *endpoint) {
    bool bridge = is_bridge(name);
    json_t *out = need(json_object()), *aliases = json_object_get(endpoint, "Aliases");
    const char *key = bridge ? CREATE_BRIDGE : name, *mac = schema_text(endpoint, "MacAddress"),
               *address = schema_text(json_object_get(endpoint, "IPAMConfig"), "IPv4Address"),
               *address6 = schema_text(json_object_get(endpoint, "IPAMConfig"), "IPv6Address");
    if (json_array_size(aliases)) create_set(out, "aliases", json_deep_copy(aliases));
    if (*address) create_set(out, "ipv4_address", json_string(address));
    if (*address6) create_set(out, "ipv6_address", json_string(address6));
    if (*mac) create_set(out, "mac_address", json_string(mac));
    create_set(networks, key, out);
    create_set(json_object_get(file, "networks"), key,
               bridge ? json_object() : json_pack("{s:b, s:s}", "external", 1, "name", name));
}

void create_networks(json_t *host, json_t *networking, json_t *file, json_t *service) {
    const char *name = schema_text(host, "NetworkMode"), *key;
    if (str_eq(name, "none") || str_eq(name, "host") || str_starts(name, "container:")) {
        create_set(service, "network_mode", json_string(name));
    } else {
        json_t *networks = need(json_object()), *endpoint;
        json_object_foreach(json_object_get(networking, "EndpointsConfig"), key, endpoint) {
            add_network(file, networks, key, endpoint);
        }
        if (is_bridge(name) ? !json_object_size(networks) : !json_object_get(networks, name))
            add_network(file, networks, name, NULL);
        create_set(service, "networks", networks);
    }
    (void) json_object_del(host, "NetworkMode");
}

/* --- disks ------------------------------------------------------------------------------------- */

void create_convert_blkio(json_t *host, json_t *service) {
    static const char *const lists[][3] = {{"BlkioWeightDevice", "weight_device", "weight"},
                                           {"BlkioDeviceReadBps", "device_read_bps", "rate"},
                                           {"BlkioDeviceWriteBps", "device_write_bps", "rate"},
                                           {"BlkioDeviceReadIOps", "device_read_iops", "rate"},
                                           {"BlkioDeviceWriteIOps", "device_write_iops", "rate"}};
    json_t *out = need(json_object()), *weight = json_object_get(host, "BlkioWeight"), *each;
    size_t k;
    if (!create_is_empty_value(weight)) create_set(out, "weight", json_deep_copy(weight));
    (void) json_object_del(host, "BlkioWeight");
    for (size_t i = 0; i < array_len(lists); i++) {
        json_t *all = need(json_array());
        json_array_foreach(json_object_get(host, lists[i][0]), k, each) {
            json_t *rate = json_object_get(each, i ? "Rate" : "Weight");
            create_push(all, json_pack("{s:s, s:O}", "path", schema_text(each, "Path"), lists[i][2],
                                       rate ? rate : json_null()));
        }
        if (json_array_size(all)) create_set(out, lists[i][1], json_incref(all));
        json_decref(all);
        (void) json_object_del(host, lists[i][0]);
    }
    if (json_object_size(out)) create_set(service, "blkio_config", json_incref(out));
    json_decref(out);
}
