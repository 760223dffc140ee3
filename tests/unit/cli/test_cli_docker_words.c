// SPDX-License-Identifier: Apache-2.0
/* What programs that know Docker cannot do without: Docker's words for a container, a network, an event. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/docker/event.h"
#include "cli/docker/image.h"
#include "cli/docker/inspect.h"
#include "cli/docker/list_entry.h"
#include "cli/docker/ps.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

/* "Names.0", "Labels.tier": the value there as JSON, compared with WANT. */
static void expect(const json_t *j, const char *path, const char *want) {
    char at[128];
    (void) snprintf(at, sizeof at, "%s", path);
    for (char *save = NULL, *p = strtok_r(at, " ", &save); p && j; p = strtok_r(NULL, " ", &save))
        j = json_is_array(j) ? json_array_get(j, (size_t) atoi(p)) : json_object_get(j, p);
    char *text = j ? json_dumps(j, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    if (!text || !str_eq(text, want)) fail_msg("%s: %s, not %s", path, text ? text : "-", want);
    free(text);
}

struct world {
    Orlop__Service service;
    Orlop__ServiceNetwork joined, *all_joined[1];
    Orlop__Expose expose, *exposes[1];
    Orlop__Network network, *app_networks[1];
    Orlop__App app;
    Orlop__NetworkInfo net, other, *nets[2];
    Orlop__TaskStatus status;
    Orlop__TaskAddress address, *addresses[1];
    Orlop__Port port, *ports[1];
    Orlop__TaskInfo task, *tasks[1];
    Orlop__Service *services[1];
    Orlop__VolumeListAnswer volumes;
};

static struct docker_related build(struct world *w) {
    *w = (struct world){.service = ORLOP__SERVICE__INIT,
                        .joined = ORLOP__SERVICE_NETWORK__INIT,
                        .expose = ORLOP__EXPOSE__INIT,
                        .network = ORLOP__NETWORK__INIT,
                        .app = ORLOP__APP__INIT,
                        .net = ORLOP__NETWORK_INFO__INIT,
                        .other = ORLOP__NETWORK_INFO__INIT,
                        .status = ORLOP__TASK_STATUS__INIT,
                        .address = ORLOP__TASK_ADDRESS__INIT,
                        .port = ORLOP__PORT__INIT,
                        .task = ORLOP__TASK_INFO__INIT,
                        .volumes = ORLOP__VOLUME_LIST_ANSWER__INIT};
    w->joined.network = w->network.key = "default";
    w->network.name = w->net.name = "shop_default";
    w->net.subnet = "10.80.0.0/22", w->net.gateway = "10.80.0.1";
    w->other.name = "blog_default", w->other.subnet = "10.80.4.0/22";
    w->nets[0] = &w->other, w->nets[1] = &w->net;
    w->all_joined[0] = &w->joined, w->service.networks = w->all_joined, w->service.n_networks = 1;
    w->expose.port = 9000, w->exposes[0] = &w->expose;
    w->service.expose = w->exposes, w->service.n_expose = 1;
    w->service.name = w->task.service = "web";
    w->services[0] = &w->service, w->app.services = w->services, w->app.n_services = 1;
    w->app_networks[0] = &w->network, w->app.networks = w->app_networks, w->app.n_networks = 1;
    w->status.state = ORLOP__TASK_STATE__RUNNING, w->task.status = &w->status;
    w->address.address = 0x0a5003fe, w->addresses[0] = &w->address;
    w->task.addresses = w->addresses, w->task.n_addresses = 1;
    w->port.target = 80, w->port.published = 8080, w->ports[0] = &w->port;
    w->task.ports = w->ports, w->task.n_ports = 1;
    w->task.name = "shop-web-1", w->task.app = "shop", w->task.slot = 1, w->task.revision = 7;
    return (struct docker_related){.app = &w->app, .networks = w->nets, .n_networks = 2};
}

static json_t *listed(struct world *w) {
    Orlop__NetworkListAnswer networks = ORLOP__NETWORK_LIST_ANSWER__INIT;
    struct docker_index x;
    struct buf text;
    struct dump d = {.to = &text};
    networks.networks = w->nets, networks.n_networks = 2;
    docker_index_init(&x, &networks, &w->volumes);
    buf_init(&text, 1 << 20);
    dump_raw(&d, "{");
    docker_write_container_list_entry(&d, &w->task, &x);
    dump_raw(&d, "}");
    dump_flush(&d);
    json_t *j = json_loads(buf_str(&text), JSON_REJECT_DUPLICATES, NULL);
    if (!j) fail_msg("no JSON: %s", buf_str(&text));
    buf_fini(&text);
    docker_index_fini(&x);
    return j;
}

static void test_a_listed_container_says_where_it_is_reached(void **) {
    struct world w;
    Orlop__TaskPlaces places = ORLOP__TASK_PLACES__INIT;
    Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount, &mount};
    Orlop__KeyValue own = ORLOP__KEY_VALUE__INIT, taken = own, *labels[] = {&own, &taken};
    (void) build(&w);
    own.key = "a\"", own.value = "\\\n", taken.key = "com.docker.compose.oneoff";
    w.task.labels = labels, w.task.n_labels = 2, w.task.places = &places;
    mount.kind = ORLOP__MOUNT__KIND__VOLUME, mount.source = "data", mount.target = "/d";
    places.networks = &w.net.name, places.n_networks = 1;
    places.expose = w.exposes, places.n_expose = 1, places.mounts = mounts, places.n_mounts = 2;
    json_t *j = listed(&w);
    expect(j, "Names 0", "\"/shop-web-1\"");
    expect(j, "State", "\"running\"");
    expect(j, "HostConfig NetworkMode", "\"shop_default\"");
    expect(j, "NetworkSettings Networks shop_default IPAddress", "\"10.80.3.254\"");
    expect(j, "Mounts 1 Name", "\"data\"");
    expect(j, "Labels a\"", "\"\\\\\\n\"");
    assert_int_equal(
        json_object_size(json_object_get(json_object_get(j, "NetworkSettings"), "Networks")), 1);
    expect(j, "Ports 0",
           "{\"PrivatePort\":80,\"PublicPort\":8080,\"Type\":\"tcp\",\"IP\":\"0.0.0.0\"}");
    expect(j, "Ports 1", "{\"PrivatePort\":9000,\"Type\":\"tcp\"}");
    expect(j, "Labels com.docker.compose.oneoff", "\"False\"");
    expect(j, "Labels com.docker.compose.config-hash", "\"7\"");
    json_decref(j);
}

static void expect_source(struct world *w, const char *source) {
    const struct docker_related x = {.app = &w->app, .volumes = &w->volumes};
    Orlop__TaskInspectAnswer a = ORLOP__TASK_INSPECT_ANSWER__INIT;
    a.info = &w->task, a.spec = &w->service;
    json_t *both[] = {docker_container(&a, &x), listed(w)};
    for (size_t i = 0; i < array_len(both); i++) {
        expect(both[i], "Mounts 0 Source", source);
        json_decref(both[i]);
    }
}

static void test_only_its_own_node_says_where_a_containers_volume_is(void **state) {
    struct world w;
    Orlop__TaskPlaces places = ORLOP__TASK_PLACES__INIT;
    Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount};
    Orlop__Volume volume = ORLOP__VOLUME__INIT, *named[] = {&volume};
    Orlop__VolumeInfo own = ORLOP__VOLUME_INFO__INIT, other = own, *rows[] = {&own, &other};
    (void) state, (void) build(&w);
    mount.kind = ORLOP__MOUNT__KIND__VOLUME, mount.target = "/d";
    mount.source = volume.key = volume.name = own.name = other.name = "data";
    w.service.mounts = places.mounts = mounts, w.service.n_mounts = places.n_mounts = 1;
    w.task.places = &places, w.app.volumes = named, w.app.n_volumes = 1;
    own.path = "/own", other.path = "/other", w.task.node = "n1";
    w.volumes.volumes = rows, w.volumes.n_volumes = 1;
    expect_source(&w, "\"/own\""); /* there is one node */
    own.node = "n1", other.node = "n2", w.volumes.n_volumes = 2;
    expect_source(&w, "\"/own\"");
    w.task.node = "";
    expect_source(&w, "\"\"");
}

static void test_a_container_of_the_hosts_network_has_no_address(void **) {
    struct world w;
    struct docker_related x = build(&w);
    Orlop__TaskInspectAnswer a = ORLOP__TASK_INSPECT_ANSWER__INIT;
    w.service.network_mode = "host", w.task.n_addresses = 0;
    a.info = &w.task, a.spec = &w.service;
    json_t *j = docker_container(&a, &x);
    expect(j, "HostConfig NetworkMode", "\"host\"");
    expect(j, "NetworkSettings Networks host IPAddress", "\"\"");
    expect(j, "NetworkSettings Ports 9000/tcp", "null");
    w.service.network_mode = "", w.service.network_of = "db";
    json_t *shared = docker_container(&a, &x);
    expect(shared, "HostConfig NetworkMode", "\"container:shop-db-1\"");
    json_decref(shared);
    json_decref(j);
}

static void test_unknown_results_do_not_read_as_success(void **) {
    struct world w;
    struct docker_related x = build(&w);
    Orlop__TaskInspectAnswer a = ORLOP__TASK_INSPECT_ANSWER__INIT;
    Orlop__TaskStatus *s = w.task.status;
    a.info = &w.task, a.spec = &w.service;
    s->state = ORLOP__TASK_STATE__FAILED, s->started_unix_ms = 1;
    s->health = ORLOP__HEALTH__HEALTH_UNHEALTHY, s->health_output = "no database";
    json_t *j = docker_container(&a, &x);
    expect(j, "State ExitCode", "255");
    expect(j, "State Health FailingStreak", "-1");
    expect(j, "State Health Log 0 ExitCode", "-1");
    json_decref(j);
    s->exit_known = true;
    assert_int_equal(docker_exit_code(&w.task), 0);
}

static void test_a_networks_addresses_have_their_length(void **) {
    struct world w;
    Orlop__NetworkContainer c = ORLOP__NETWORK_CONTAINER__INIT, *all[] = {&c};
    (void) build(&w);
    c.container = "1", c.name = "shop-web-1", c.address = "10.80.3.254";
    w.net.containers = all, w.net.n_containers = 1;
    json_t *j = docker_network(&w.net);
    expect(j, "Containers 1 IPv4Address", "\"10.80.3.254/22\"");
    json_decref(j);
}

static void test_an_event_is_told_as_the_api_has_it(void **) {
    Orlop__Event e = ORLOP__EVENT__INIT;
    e.kind = "task.healthy", e.task = "1", e.name = "shop-web-1", e.app = "shop", e.service = "web";
    e.image = "nginx", e.time_unix_ms = 1700000000123;
    e.labels =
        (ProtobufCBinaryData){.len = sizeof "a=b=c\0cut" - 1, .data = (uint8_t *) "a=b=c\0cut"};
    json_t *all = docker_event_messages(&e), *m = json_array_get(all, 0);
    expect(m, "Actor Attributes a", "\"b=c\"");
    expect(m, "Action", "\"health_status: healthy\"");
    expect(m, "Actor Attributes name", "\"shop-web-1\"");
    expect(m, "Actor Attributes com.docker.compose.project", "\"shop\"");
    expect(m, "timeNano", "1700000000123000000");
    json_decref(all);
}

static void test_processes_are_texts_below_titles(void **) {
    Orlop__TaskUsage u = ORLOP__TASK_USAGE__INIT;
    Orlop__Process p = ORLOP__PROCESS__INIT, *all[] = {&p};
    p.pid = 42, p.user = "root", p.command = "sleep inf", u.processes = all, u.n_processes = 1;
    json_t *j = docker_top_table(&u, "", NULL);
    expect(j, "Titles", "[\"UID\",\"PID\",\"PPID\",\"C\",\"STIME\",\"TTY\",\"TIME\",\"CMD\"]");
    expect(j, "Processes 0 1", "\"42\"");
    expect(j, "Processes 0 7", "\"sleep inf\"");
    json_decref(j);
    p.command = "/bin/sleep a/b", p.resident_bytes = 4096, p.memory_permille = 15;
    j = docker_top_table(&u, "-eopid,comm  -o rss=KIB,%mem", NULL);
    expect(j, "Titles", "[\"PID\",\"COMMAND\",\"KIB\",\"%MEM\"]");
    expect(j, "Processes 0", "[\"42\",\"sleep\",\"4\",\"1.5\"]");
    json_decref(j);
    static const char *const wrong[] = {"-o", "-o user", "-o pid,wchan", "-L", "--sort=rss"};
    for (size_t i = 0; i < array_len(wrong); i++) assert_null(docker_top_table(&u, wrong[i], NULL));
}

static void test_an_images_layers_count_as_values(void **) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    assert_int_equal(docker_image_check_config_size(&m, NULL), 0);
    m.n_layers = DOCKER_IMAGE_VALUES_MAX + 1;
    assert_int_not_equal(docker_image_check_config_size(&m, NULL), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_listed_container_says_where_it_is_reached),
        cmocka_unit_test(test_only_its_own_node_says_where_a_containers_volume_is),
        cmocka_unit_test(test_a_container_of_the_hosts_network_has_no_address),
        cmocka_unit_test(test_unknown_results_do_not_read_as_success),
        cmocka_unit_test(test_a_networks_addresses_have_their_length),
        cmocka_unit_test(test_an_event_is_told_as_the_api_has_it),
        cmocka_unit_test(test_processes_are_texts_below_titles),
        cmocka_unit_test(test_an_images_layers_count_as_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
