// SPDX-License-Identifier: Apache-2.0
/* The body of POST /containers/create as a service, and back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/docker/create.h"
#include "cli/docker/inspect.h"
#include "cli/docker/tar_entry.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

struct made {
    struct arena arena;
    Orlop__App *app;
    json_t *warnings;
    struct err err;
    int result;
};

static void make(struct made *m, const json_t *body) {
    const struct docker_create_options wish = {.container = "web", .app = "web-1"};
    *m = (struct made){.warnings = json_array()};
    arena_init(&m->arena, 64 << 20);
    m->result = docker_create_request_to_app(body, &wish, &m->arena, &m->app, m->warnings, &m->err);
}

static void unmake(struct made *m) {
    json_decref(m->warnings);
    arena_fini(&m->arena);
}

static void make_text(struct made *m, const char *text) {
    json_t *body = json_loads(text, 0, NULL);
    assert_non_null(body);
    make(m, body);
    json_decref(body);
}

/* What Debian's client sends for `docker run busybox`. */
static const char plain[] =
    "{\"Hostname\":\"\",\"Domainname\":\"\",\"User\":\"\",\"AttachStdin\":false,\"AttachStdout\":"
    "true,"
    "\"AttachStderr\":true,\"Tty\":false,\"OpenStdin\":false,\"StdinOnce\":false,\"Env\":null,"
    "\"Cmd\":null,\"Image\":\"busybox\",\"Volumes\":{},\"WorkingDir\":\"\",\"Entrypoint\":null,"
    "\"OnBuild\":null,\"Labels\":{},\"HostConfig\":{\"Binds\":null,\"ContainerIDFile\":\"\","
    "\"LogConfig\":{\"Type\":\"\",\"Config\":{}},\"NetworkMode\":\"default\",\"PortBindings\":{},"
    "\"RestartPolicy\":{\"Name\":\"no\",\"MaximumRetryCount\":0},\"AutoRemove\":false,"
    "\"VolumeDriver\":\"\",\"VolumesFrom\":null,\"ConsoleSize\":[24,80],\"CapAdd\":null,"
    "\"CapDrop\":null,\"CgroupnsMode\":\"\",\"Dns\":[],\"DnsOptions\":[],\"DnsSearch\":[],"
    "\"ExtraHosts\":null,\"GroupAdd\":null,\"IpcMode\":\"\",\"Cgroup\":\"\",\"Links\":null,"
    "\"OomScoreAdj\":0,\"PidMode\":\"\",\"Privileged\":false,\"PublishAllPorts\":false,"
    "\"ReadonlyRootfs\":false,\"SecurityOpt\":null,\"UTSMode\":\"\",\"UsernsMode\":\"\","
    "\"ShmSize\":0,"
    "\"Isolation\":\"\",\"CpuShares\":0,\"Memory\":0,\"NanoCpus\":0,\"CgroupParent\":\"\","
    "\"BlkioWeight\":0,\"BlkioWeightDevice\":[],\"BlkioDeviceReadBps\":[],\"CpuPeriod\":0,"
    "\"CpuQuota\":0,\"CpuRealtimePeriod\":0,\"CpusetCpus\":\"\",\"CpusetMems\":\"\",\"Devices\":[],"
    "\"DeviceCgroupRules\":null,\"DeviceRequests\":null,\"MemoryReservation\":0,\"MemorySwap\":0,"
    "\"MemorySwappiness\":-1,\"OomKillDisable\":false,\"PidsLimit\":0,\"Ulimits\":[],\"CpuCount\":"
    "0,"
    "\"MaskedPaths\":null,\"ReadonlyPaths\":null},"
    "\"NetworkingConfig\":{\"EndpointsConfig\":{\"default\":{\"IPAMConfig\":null,\"Links\":null}}}"
    "}";

static void test_what_every_client_sends_is_a_service(void **) {
    struct made m;
    make_text(&m, plain);
    assert_string_equal(m.err.text, "");
    assert_int_equal(m.result, 0);
    const Orlop__Service *s = m.app->services[0];
    assert_string_equal(s->name, "web");
    assert_string_equal(s->container_name, "web");
    assert_string_equal(s->image, "busybox");
    assert_string_equal(m.app->networks[0]->name, "bridge");
    assert_true(m.app->networks[0]->external);
    assert_false(s->has_command || m.app->remove_ended);
    assert_true(docker_is_standalone(s->service_labels, s->n_service_labels, "stdout"));
    assert_false(docker_is_standalone(s->service_labels, s->n_service_labels, "stdin"));
    assert_int_equal(json_array_size(m.warnings), 0);
    unmake(&m);
}

/* One of each that a service has a place for. */
static const char full[] =
    "{\"Image\":\"nginx:1\",\"Hostname\":\"h\",\"Domainname\":\"d.e\",\"User\":\"1:2\","
    "\"WorkingDir\":\"/w\","
    "\"StopSignal\":\"SIGQUIT\",\"StopTimeout\":0,\"Tty\":true,\"OpenStdin\":true,\"StdinOnce\":"
    "true,"
    "\"AttachStdin\":true,\"Env\":[\"A=$B${C\",\"D=\"],\"Cmd\":[\"a\",\"$b\"],\"Entrypoint\":[\"/"
    "e\"],"
    "\"Labels\":{\"l$\":\"v\"},\"ExposedPorts\":{\"80/tcp\":{},\"53/udp\":{}},\"Volumes\":{\"/"
    "anon\":{}},"
    "\"Healthcheck\":{\"Test\":[\"CMD\",\"t\"],\"Interval\":2000000000,\"Retries\":4},"
    "\"HostConfig\":{\"Binds\":[\"data:/data\",\"/srv:/srv:ro\"],\"Memory\":67108864,"
    "\"MemoryReservation\":33554432,\"MemorySwap\":-1,\"MemorySwappiness\":0,\"NanoCpus\":"
    "1500000000,"
    "\"CpuShares\":512,\"CpusetCpus\":\"0\",\"PidsLimit\":99,\"ShmSize\":1048576,\"OomScoreAdj\":5,"
    "\"BlkioWeight\":300,\"BlkioDeviceReadBps\":[{\"Path\":\"/dev/sda\",\"Rate\":1000}],"
    "\"Ulimits\":[{\"Name\":\"nofile\",\"Soft\":10,\"Hard\":-1}],\"StorageOpt\":{\"size\":"
    "\"1048576\"},"
    "\"Devices\":[{\"PathOnHost\":\"/dev/fuse\",\"PathInContainer\":\"/dev/"
    "f\",\"CgroupPermissions\":\"rw\"}],"
    "\"DeviceCgroupRules\":[\"c 13:* "
    "r\"],\"ReadonlyRootfs\":true,\"Init\":true,\"CapAdd\":[\"NET_ADMIN\"],"
    "\"CapDrop\":[\"ALL\"],\"SecurityOpt\":[\"no-new-privileges:false\",\"seccomp=unconfined\"],"
    "\"GroupAdd\":[\"5\",\"video\"],\"Sysctls\":{\"net.ipv4.ip_forward\":\"1\"},\"Annotations\":{"
    "\"a\":\"b\"},"
    "\"Dns\":[\"10.0.0.1\"],\"DnsOptions\":[\"ndots:2\"],\"DnsSearch\":[\"x.y\"],\"ExtraHosts\":["
    "\"db:10.0.0.2\"],"
    "\"RestartPolicy\":{\"Name\":\"on-failure\",\"MaximumRetryCount\":3},"
    "\"LogConfig\":{\"Type\":\"json-file\",\"Config\":{\"max-size\":\"1000000\",\"max-file\":\"2\"}"
    "},"
    "\"PidMode\":\"host\",\"CgroupnsMode\":\"host\",\"AutoRemove\":true,\"Tmpfs\":{\"/"
    "t\":\"rw,size=4096,mode=700\"},"
    "\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"v2\",\"Target\":\"/"
    "v2\",\"VolumeOptions\":{\"NoCopy\":true}},"
    "{\"Type\":\"bind\",\"Source\":\"/b\",\"Target\":\"/b\",\"ReadOnly\":true}],"
    "\"PortBindings\":{\"80/tcp\":[{\"HostIp\":\"127.0.0.1\",\"HostPort\":\"8080\"}]}}}";

static void test_an_empty_entrypoint_is_not_the_images(void **) {
    struct made none, empty;
    make_text(&none, "{\"Image\":\"busybox\",\"Entrypoint\":[]}");
    make_text(&empty, "{\"Image\":\"busybox\",\"Entrypoint\":[\"\"]}");
    assert_string_equal(none.err.text, "");
    assert_string_equal(empty.err.text, "");
    assert_false(none.app->services[0]->has_entrypoint);
    assert_true(empty.app->services[0]->has_entrypoint);
    unmake(&none);
    unmake(&empty);
}

static void test_labels_of_a_volume_are_text(void **) {
    struct made m;
    make_text(
        &m,
        "{\"Image\":\"busybox\",\"HostConfig\":{\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"v\","
        "\"Target\":\"/v\",\"VolumeOptions\":{\"Labels\":{\"a\":[1]}}}]}}");
    assert_true(m.result < 0);
    assert_non_null(strstr(m.err.text, "Labels.a must be a string"));
    unmake(&m);
}

/* As the scheduler tells of it. */
static json_t *inspect(const struct made *m) {
    Orlop__Service *s = m->app->services[0];
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    const Orlop__TaskInspectAnswer a = {.info = &t, .spec = s};
    const struct docker_related x = {.app = m->app, .api = true};
    t.name = s->container_name, t.app = m->app->name, t.service = s->name;
    t.ports = s->ports, t.n_ports = s->n_ports;
    t.labels = s->labels, t.n_labels = s->n_labels;
    t.service_labels = s->service_labels, t.n_service_labels = s->n_service_labels;
    return docker_container_full(&a, &x, NULL);
}

/* What Watchtower and its like do: they send what they have read. */
static json_t *body_of(json_t *container) {
    json_t *body = json_copy(json_object_get(container, "Config"));
    json_object_set(body, "HostConfig", json_object_get(container, "HostConfig"));
    return body;
}

static void test_a_container_can_be_made_again_from_its_inspection(void **) {
    struct made first, second;
    make_text(&first, full);
    assert_string_equal(first.err.text, "");
    json_t *shown = inspect(&first), *body = body_of(shown);
    make(&second, body);
    assert_string_equal(second.err.text, "");
    json_t *again = inspect(&second);
    auto_free char *a = json_dumps(shown, JSON_SORT_KEYS), *b = json_dumps(again, JSON_SORT_KEYS);
    assert_string_equal(a, b);
    size_t n, k;
    auto_free uint8_t *x = pb_pack(&first.app->base, &n), *y = pb_pack(&second.app->base, &k);
    (void) x, (void) y;
    assert_int_equal(n, k);
    json_decref(again);
    json_decref(body);
    json_decref(shown);
    unmake(&first);
    unmake(&second);
}

static const json_t *member(const json_t *j, const char *path) {
    char key[64];
    for (size_t n; *path; path += n + (path[n] == ' ')) {
        n = strcspn(path, " ");
        snprintf(key, sizeof key, "%.*s", (int) n, path);
        j = json_is_array(j) ? json_array_get(j, (size_t) atoi(key)) : json_object_get(j, key);
    }
    return j;
}

static void test_inspection_gives_back_what_was_sent(void **) {
    static const char *const same[] = {"Image",
                                       "Hostname",
                                       "Domainname",
                                       "User",
                                       "WorkingDir",
                                       "StopSignal",
                                       "StopTimeout",
                                       "Tty",
                                       "OpenStdin",
                                       "StdinOnce",
                                       "AttachStdin",
                                       "Env",
                                       "Cmd",
                                       "Entrypoint",
                                       "Labels",
                                       "ExposedPorts",
                                       "Volumes",
                                       "Healthcheck Test",
                                       "Healthcheck Interval",
                                       "Healthcheck Retries",
                                       "HostConfig Binds",
                                       "HostConfig Memory",
                                       "HostConfig MemoryReservation",
                                       "HostConfig MemorySwap",
                                       "HostConfig MemorySwappiness",
                                       "HostConfig NanoCpus",
                                       "HostConfig CpuShares",
                                       "HostConfig CpusetCpus",
                                       "HostConfig PidsLimit",
                                       "HostConfig ShmSize",
                                       "HostConfig OomScoreAdj",
                                       "HostConfig BlkioWeight",
                                       "HostConfig BlkioDeviceReadBps",
                                       "HostConfig Ulimits",
                                       "HostConfig StorageOpt",
                                       "HostConfig Devices",
                                       "HostConfig DeviceCgroupRules",
                                       "HostConfig ReadonlyRootfs",
                                       "HostConfig Init",
                                       "HostConfig CapDrop",
                                       "HostConfig SecurityOpt",
                                       "HostConfig Sysctls",
                                       "HostConfig Annotations",
                                       "HostConfig Dns",
                                       "HostConfig DnsOptions",
                                       "HostConfig DnsSearch",
                                       "HostConfig ExtraHosts",
                                       "HostConfig RestartPolicy",
                                       "HostConfig LogConfig",
                                       "HostConfig PidMode",
                                       "HostConfig CgroupnsMode",
                                       "HostConfig AutoRemove",
                                       "HostConfig Tmpfs",
                                       "HostConfig Mounts 0 Target",
                                       "HostConfig Mounts 0 VolumeOptions NoCopy",
                                       "HostConfig Mounts 1 Source",
                                       "HostConfig PortBindings"};
    struct made m;
    make_text(&m, full);
    json_t *sent = json_loads(full, 0, NULL), *shown = inspect(&m), *body = body_of(shown);
    for (size_t i = 0; i < array_len(same); i++) {
        auto_free char *a = json_dumps(member(sent, same[i]), JSON_ENCODE_ANY | JSON_SORT_KEYS),
                       *b = json_dumps(member(body, same[i]), JSON_ENCODE_ANY | JSON_SORT_KEYS);
        if (!a || !b || !str_eq(a, b)) fail_msg("%s: %s became %s", same[i], a, b);
    }
    json_decref(body);
    json_decref(shown);
    json_decref(sent);
    unmake(&m);
}

static void test_what_has_no_place_is_refused_by_its_name(void **) {
    static const struct {
        const char *body, *name;
    } cases[] = {
        {"[]", "the body"},
        {"{\"Image\":\"a\",\"Unheard\":true}", "Unheard"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"CgroupParent\":\"/x\"}}", "CgroupParent"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"Links\":[\"b\"]}}", "HostConfig.Links"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"VolumesFrom\":[\"b\"]}}", "HostConfig.VolumesFrom"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"VolumeDriver\":\"x\",\"Binds\":[\"/v\"]}}",
         "HostConfig.VolumeDriver"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"Binds\":[\"a\"]}}", "HostConfig.Binds"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"PortBindings\":{\"x/tcp\":null}}}",
         "HostConfig.PortBindings"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"Memory\":\"x\"}}", "HostConfig.Memory"},
        {"{\"Image\":\"a\",\"HostConfig\":{\"NetworkMode\":\"container:b\"}}",
         "HostConfig.NetworkMode"},
        {"{\"Image\":\"a\",\"NetworkingConfig\":{\"EndpointsConfig\":{\"n\":{\"IPAMConfig\":"
         "{\"LinkLocalIPs\":[\"fe80::9\"]}}}}}",
         "NetworkingConfig.EndpointsConfig.n.IPAMConfig.LinkLocalIPs"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct made m;
        make_text(&m, cases[i].body);
        if (!m.result || !str_starts(m.err.text, cases[i].name))
            fail_msg("%s: \"%s\"", cases[i].name, m.err.text);
        unmake(&m);
    }
}

/* With ' for ". */
static void make_quoted(struct made *m, const char *members) {
    auto_free char *text = mem_printf("{'Image':'a',%s}", members);
    for (char *p = text; *p; p++)
        if (*p == '\'') *p = '"';
    make_text(m, text);
}

static void test_a_wrong_type_is_refused_wherever_it_is(void **) {
    static const char *const cases[][2] = {
        {"'HostConfig':{'Binds':'/a:/b'}", "HostConfig.Binds must be a list of strings"},
        {"'HostConfig':{'Binds':[1]}", "HostConfig.Binds[0] must be a string"},
        {"'HostConfig':['x']", "HostConfig must be an object"},
        {"'HostConfig':{'AutoRemove':'yes'}", "HostConfig.AutoRemove must be true or false"},
        {"'HostConfig':{'NetworkMode':1}", "HostConfig.NetworkMode must be a string"},
        {"'HostConfig':{'Tmpfs':['/t']}", "HostConfig.Tmpfs must be an object of strings"},
        {"'HostConfig':{'Ulimits':{'nofile':1}}", "HostConfig.Ulimits must be a list of objects"},
        {"'HostConfig':{'PortBindings':{'80':[{'HostPort':80}]}}",
         "HostConfig.PortBindings.80[0].HostPort must be a string"},
        {"'HostConfig':{'Mounts':[{'Type':'bind','Source':'/a','Target':'/b','ReadOnly':1}]}",
         "HostConfig.Mounts[0].ReadOnly must be true or false"},
        {"'HostConfig':{'Mounts':[{'Type':'bind','Source':'/a','Target':'/b','RO':true}]}",
         "HostConfig.Mounts[0].RO is not supported by Orlop"},
        {"'ExposedPorts':['80']", "ExposedPorts must be an object"},
        {"'Healthcheck':{'Interval':'1s'}", "Healthcheck.Interval must be a non-negative integer"},
        {"'image':'b'", "image is given twice"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct made m;
        make_quoted(&m, cases[i][0]);
        assert_string_equal(m.err.text, cases[i][1]);
        assert_int_equal(m.result, -EINVAL);
        unmake(&m);
    }
}

static void test_names_are_read_whatever_their_case(void **) {
    struct made m;
    make_quoted(&m, "'hostconfig':{'NanoCPUs':1000000000,'Binds':''}");
    assert_string_equal(m.err.text, "");
    assert_int_equal(m.app->services[0]->resources->cpu_limit_millis, 1000);
    unmake(&m);
}

/* --- paths ------------------------------------------------------------------------------------- */

static void put(char *block, size_t at, size_t n, const char *text) {
    memcpy(block + at, text, strnlen(text, n));
}

static void header(char *block, char type, const char *mode, const char *size) {
    put(block, 100, 8, mode);
    put(block, 124, 12, size);
    put(block, 136, 12, "00000000074");
    block[156] = type;
    put(block, 157, 100, "to");
    put(block, 257, 5, "ustar");
    unsigned sum = 8 * ' '; /* the checksum field counts as spaces */
    for (size_t i = 0; i < 512; i++) sum += (uint8_t) block[i];
    snprintf(block + 148, 8, "%06o", sum & 0777777);
}

static void test_a_path_is_what_its_tar_begins_with(void **) {
    static char tar[3 * 512], nothing[512];
    struct docker_tar_entry m;
    header(tar, 'x', "644", "00000000012"); /* says more of what follows */
    header(tar + 1024, '2', "0001777", "00000000000");
    for (size_t n = 0; n < sizeof tar; n++)
        assert_int_equal(docker_tar_parse_first_entry((uint8_t *) tar, n, &m), -EAGAIN);
    assert_int_equal(docker_tar_parse_first_entry((uint8_t *) tar, sizeof tar, &m), 0);
    json_t *j = docker_tar_path_stat_json(&m, "a");
    auto_free char *text = json_dumps(j, JSON_COMPACT);
    assert_string_equal(text,
                        "{\"name\":\"a\",\"size\":0,\"mode\":135266815,"
                        "\"mtime\":\"1970-01-01T00:01:00.000000000Z\",\"linkTarget\":\"to\"}");
    json_decref(j);
    assert_int_equal(docker_tar_parse_first_entry((uint8_t *) nothing, sizeof nothing, &m),
                     -EINVAL);
}

/* --- many -------------------------------------------------------------------------------------- */

static void test_the_network_of_an_address_is_found_among_many(void **) {
    static const char *const subnets[] = {"10.0.4.0/22", "", "10.0.0.0/24", "10.1.0.0/16"};
    static const struct {
        uint32_t address;
        const char *subnet;
    } cases[] = {{0x0a000000, "10.0.0.0/24"}, {0x0a0000ff, "10.0.0.0/24"},
                 {0x0a000100, NULL},          {0x0a0007ff, "10.0.4.0/22"},
                 {0x0a000800, NULL},          {0x0a01ffff, "10.1.0.0/16"},
                 {0x09ffffff, NULL},          {0xffffffff, NULL}};
    Orlop__NetworkInfo networks[array_len(subnets)], *all[array_len(subnets)];
    Orlop__NetworkListAnswer a = ORLOP__NETWORK_LIST_ANSWER__INIT;
    Orlop__VolumeListAnswer none = ORLOP__VOLUME_LIST_ANSWER__INIT;
    struct docker_index x;
    for (size_t i = 0; i < array_len(subnets); i++) {
        orlop__network_info__init(&networks[i]);
        networks[i].subnet = subnets[i];
        all[i] = &networks[i];
    }
    a.networks = all, a.n_networks = array_len(subnets);
    docker_index_init(&x, &a, &none);
    for (size_t i = 0; i < array_len(cases); i++) {
        const struct docker_subnet *s = docker_index_subnet(&x, cases[i].address);
        assert_int_equal(s != NULL, cases[i].subnet != NULL);
        if (s) assert_string_equal(s->network->subnet, cases[i].subnet);
    }
    docker_index_fini(&x);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_every_client_sends_is_a_service),
        cmocka_unit_test(test_an_empty_entrypoint_is_not_the_images),
        cmocka_unit_test(test_labels_of_a_volume_are_text),
        cmocka_unit_test(test_a_container_can_be_made_again_from_its_inspection),
        cmocka_unit_test(test_inspection_gives_back_what_was_sent),
        cmocka_unit_test(test_what_has_no_place_is_refused_by_its_name),
        cmocka_unit_test(test_a_wrong_type_is_refused_wherever_it_is),
        cmocka_unit_test(test_names_are_read_whatever_their_case),
        cmocka_unit_test(test_a_path_is_what_its_tar_begins_with),
        cmocka_unit_test(test_the_network_of_an_address_is_found_among_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
