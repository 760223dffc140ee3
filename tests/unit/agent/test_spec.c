// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/health/health.h"
#include "agent/prepare/etc.h"
#include "agent/prepare/resources.h"
#include "agent/prepare/spec.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"

static char *text(const char *s) {
    return (char *) (uintptr_t) s;
}

struct fixture {
    struct arena arena;
    Orlop__TaskSpec task;
    Orlop__Service service;
    struct image_config image;
    struct spec_merged merged;
    struct err err;
};

static void init(struct fixture *f) {
    memset(f, 0, sizeof *f);
    arena_init(&f->arena, 1 << 20);
    orlop__task_spec__init(&f->task);
    orlop__service__init(&f->service);
    f->task.app = text("shop");
    f->task.service = text("web");
    f->task.slot = 2;
    f->task.spec = &f->service;
    f->image.user = f->image.working_dir = f->image.stop_signal = text("");
}

static struct strv list(struct fixture *f, const char *words) {
    struct strv l = {0};
    char *copy = arena_strdup(&f->arena, words), *save = NULL;
    for (char *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save))
        assert_int_equal(strv_add(&l, w), 0);
    return l;
}

static void join(const char *const *v, size_t n, char *ret) {
    *ret = 0;
    for (size_t i = 0; i < n; i++) {
        if (i) strncat(ret, " ", 2);
        strncat(ret, v[i], 100);
    }
}

static void test_placeholders_tell_the_tasks_of_a_service_apart(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    Orlop__KeyValue kv[] = {ORLOP__KEY_VALUE__INIT, ORLOP__KEY_VALUE__INIT};
    Orlop__KeyValue *environment[] = {&kv[0], &kv[1]};
    const char *entry[] = {text("/e")};
    kv[0].key = text("PEERS"),
    kv[0].value = text("tasks.{{.Service.Name}} {{ .Task.Name }}@{{.Node.ID}}");
    kv[1].key = text("FORMAT"), kv[1].value = text("{{.Names}} {{.Task.Slot {{");
    f.task.node = text("n1");
    f.service.hostname = text("replica-{{.Task.Slot}}.web");
    f.service.environment = environment;
    f.service.n_environment = array_len(environment);
    f.image.entrypoint = (struct strv){.v = entry, .n = 1};
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    assert_int_equal(f.merged.n_env, 3);
    assert_string_equal(f.merged.env[0], "HOSTNAME=replica-2.web");
    assert_string_equal(f.merged.env[1], "PEERS=tasks.web shop-web-2@n1");
    assert_string_equal(f.merged.env[2], "FORMAT={{.Names}} {{.Task.Slot {{");
    arena_fini(&f.arena);
}

static Orlop__Content *content(const char *name, const char *data) {
    static Orlop__Content all[16];
    static size_t n;
    Orlop__Content *c = &all[n++];
    orlop__content__init(c);
    c->name = text(name);
    c->data.data = (uint8_t *) text(data);
    c->data.len = strlen(data);
    return c;
}

static void test_templates_have_what_the_task_has(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    Orlop__ContentUse pw = ORLOP__CONTENT_USE__INIT, site = pw, *secrets[] = {&pw},
                      *configs[] = {&site};
    Orlop__Content *contents[] = {content("pw", "s3cret"), content("pw", "{{.Task.Slot}}")};
    const char *env[] = {text("A=1"), text("AB=2=3")};
    pw.target = text("/run/secrets/pw");
    site.target = text("/etc/site");
    f.service.secrets = secrets, f.service.configs = configs;
    f.service.n_secrets = f.service.n_configs = 1;
    f.task.contents = contents, f.task.n_contents = array_len(contents);
    f.merged.env = env, f.merged.n_env = array_len(env);
    static const struct {
        const char *template, *made; /* NULL: refused */
    } t[] = {
        {"", ""},
        {"{{.Service.Name}}.{{.Task.Slot}} {{env \"AB\"}}{{env \"B\"}}", "web.2 2=3"},
        {"{{secret \"pw\"}} {{secret \"/run/secrets/pw\"}}", "s3cret s3cret"},
        {"{{config \"/etc/site\"}} {{config \"etc/site\"}}", "{{.Task.Slot}} {{.Task.Slot}}"},
        {"{{config \"pw\"}}", NULL},
        {"{{secret \"/etc/site\"}}", NULL},
        {"0123456789 0123456789 {{secret \"pw\"}}{{secret \"pw\"}}", NULL}, /* too long */
    };
    for (size_t i = 0; i < array_len(t); i++) {
        struct buf b;
        buf_init(&b, 30);
        int r = spec_content(&f.task, &f.merged, content("t", t[i].template), &b, &f.err);
        assert_int_equal(r < 0, !t[i].made);
        if (r == 0) assert_string_equal(buf_str(&b), t[i].made);
        buf_fini(&b);
    }
    assert_non_null(strstr(f.err.text, "template"));
    arena_fini(&f.arena);
}

static void test_argv_follows_dockers_rules(void **state) {
    (void) state;
    static const struct {
        const char *name, *image_entry, *image_cmd;
        bool has_entry, has_cmd;
        const char *entry, *cmd, *want; /* NULL: refused */
    } cases[] = {
        {"image alone", "/e", "a b", false, false, "", "", "/e a b"},
        {"command replaces the image's", "/e", "a", false, true, "", "x", "/e x"},
        {"entrypoint hides the image's command", "/e", "a", true, false, "/mine", "", "/mine"},
        {"both", "/e", "a", true, true, "/mine", "x y", "/mine x y"},
        {"empty entrypoint, command", "/e", "a", true, true, "", "x", "x"},
        {"empty command clears it", "/e", "a", false, true, "", "", "/e"},
        {"no entrypoint", "", "a", false, false, "", "", "a"},
        {"nothing at all", "", "", false, false, "", "", NULL},
        {"everything cleared", "/e", "a", true, false, "", "", NULL},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct fixture f;
        init(&f);
        struct strv entry = list(&f, cases[i].entry), cmd = list(&f, cases[i].cmd);
        f.image.entrypoint = list(&f, cases[i].image_entry);
        f.image.cmd = list(&f, cases[i].image_cmd);
        f.service.has_entrypoint = cases[i].has_entry;
        f.service.entrypoint = entry.v;
        f.service.n_entrypoint = entry.n;
        f.service.has_command = cases[i].has_cmd;
        f.service.command = cmd.v;
        f.service.n_command = cmd.n;
        int r = spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err);
        char got[256] = "";
        if (r == 0) join(f.merged.argv, f.merged.n_argv, got);
        if (!cases[i].want && (r != -EINVAL || !strstr(f.err.text, "nothing to run")))
            fail_msg("%s: %d %s", cases[i].name, r, f.err.text);
        if (cases[i].want && (r != 0 || !str_eq(got, cases[i].want)))
            fail_msg("%s: %s", cases[i].name, got);
        strv_fini(&entry);
        strv_fini(&cmd);
        strv_fini(&f.image.entrypoint);
        strv_fini(&f.image.cmd);
        arena_fini(&f.arena);
    }
}

/* The processor's time for an image with N variables, each name twice: the least of several tries. */
static double merge_seconds(size_t n) {
    static char names[4096][24];
    static const char *env[array_len(names)];
    const char *entry[] = {text("/e")};
    double least = 1e9;
    for (size_t i = 0; i < n; i++) {
        snprintf(names[i], sizeof names[i], "V%04u=%d", (unsigned) (i % (n / 2)), i >= n / 2);
        env[i] = names[i];
    }
    for (int try = 0; try < 9; try++) {
        struct fixture f;
        init(&f);
        f.image.entrypoint = (struct strv){.v = entry, .n = 1};
        f.image.env = (struct strv){.v = env, .n = n};
        clock_t begin = clock();
        assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
        double took = (double) (clock() - begin) / CLOCKS_PER_SEC;
        if (took < least) least = took;
        assert_int_equal(f.merged.n_env, 1 + n / 2);
        for (size_t i = 0; i < n / 2; i++) assert_string_equal(f.merged.env[1 + i], env[n / 2 + i]);
        assert_null(f.merged.env[f.merged.n_env]);
        arena_fini(&f.arena);
    }
    return least;
}

/* 32 times as many: some 50 times the time, and their square would be 1,000. */
static void test_many_variables_do_not_cost_their_square(void **state) {
    (void) state;
    double few = merge_seconds(128), many = merge_seconds(4096);
    if (few > 0 && many > 300 * few) fail_msg("%f s for few, %f s for many", few, many);
}

static void test_environment_of_the_service_wins(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    f.image.cmd = list(&f, "run");
    f.image.env = list(&f, "PATH=/bin A=image BROKEN =x");
    Orlop__KeyValue a = ORLOP__KEY_VALUE__INIT, b = ORLOP__KEY_VALUE__INIT, *env[] = {&a, &b};
    a.key = text("A");
    a.value = text("service=1");
    b.key = text("AB");
    b.value = text("");
    f.service.environment = env;
    f.service.n_environment = 2;
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    char got[256];
    join(f.merged.env, f.merged.n_env, got);
    assert_string_equal(got, "HOSTNAME=shop-web-2 PATH=/bin A=service=1 AB=");
    strv_fini(&f.image.cmd);
    strv_fini(&f.image.env);
    arena_fini(&f.arena);
}

static void test_stop_signal_and_identity(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    f.image.cmd = list(&f, "run");
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    assert_int_equal(f.merged.stop_signal, SIGTERM);
    assert_string_equal(f.merged.cwd, "/");
    f.image.stop_signal = text("SIGQUIT");
    f.image.user = text("app");
    f.image.working_dir = text("/srv");
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    assert_int_equal(f.merged.stop_signal, SIGQUIT);
    assert_string_equal(f.merged.user, "app");
    assert_string_equal(f.merged.cwd, "/srv");
    f.service.stop_signal = text("SIGNOPE");
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), -EINVAL);
    assert_non_null(strstr(f.err.text, "stop signal"));
    strv_fini(&f.image.cmd);
    arena_fini(&f.arena);
}

static void test_healthcheck_is_merged_and_can_be_switched_off(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    f.image.cmd = list(&f, "run");
    f.image.health_test = list(&f, "CMD-SHELL check");
    f.image.health_interval_ms = 700;
    f.image.health_start_interval_ms = 70;
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    char got[64];
    join(f.merged.health.test, f.merged.health.n_test, got);
    assert_string_equal(got, "/bin/sh -c check");
    assert_int_equal(f.merged.health.interval_ms, 700);
    assert_int_equal(f.merged.health.start_interval_ms, 70);
    assert_int_equal(f.merged.health.retries, 3);
    Orlop__Healthcheck own = ORLOP__HEALTHCHECK__INIT; /* only the times: the image's test stays */
    own.interval_ms = 50;
    f.service.healthcheck = &own;
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    assert_true(f.merged.health.enabled);
    assert_int_equal(f.merged.health.interval_ms, 50);
    own.disable = true;
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), 0);
    assert_false(f.merged.health.enabled);
    strv_fini(&f.image.cmd);
    strv_fini(&f.image.health_test);
    arena_fini(&f.arena);
}

/* It goes to the keeper in one packet with the environment, as a command does. */
static void test_healthcheck_that_is_too_long_is_refused(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    const char *command[] = {text("a")};
    auto_free char *script = mem_alloc(LIMIT_COMMAND_BYTES + 1);
    memset(script, 'x', LIMIT_COMMAND_BYTES);
    script[LIMIT_COMMAND_BYTES] = 0;
    const char *test[] = {text("CMD-SHELL"), script};
    Orlop__Healthcheck h = ORLOP__HEALTHCHECK__INIT;
    f.service.has_command = true;
    f.service.command = command, f.service.n_command = 1;
    f.service.healthcheck = &h;
    h.test = test, h.n_test = array_len(test);
    assert_int_equal(spec_merge(&f.arena, &f.task, &f.image, &f.merged, &f.err), -E2BIG);
    assert_string_equal(f.err.text,
                        "healthcheck: command and environment have more than 112 KiB together");
    arena_fini(&f.arena);
}

static void test_the_node_has_a_name_in_its_own_network(void **state) {
    (void) state;
    struct fixture f;
    struct buf b;
    Orlop__KeyValue host = ORLOP__KEY_VALUE__INIT, *hosts[] = {&host};
    init(&f);
    host.key = text("host.docker.internal"), host.value = text("host-gateway");
    f.service.extra_hosts = hosts, f.service.n_extra_hosts = 1;
    f.service.network_mode = text("host");
    buf_init(&b, 4096);
    etc_hosts(&(struct prepare_input){.task = &f.task}, "h", &b);
    assert_non_null(strstr(buf_str(&b), "\n127.0.0.1\thost.docker.internal\n"));
    buf_reset(&b);
    etc_hosts(&(struct prepare_input){.task = &f.task,
                                      .networks = {{.address = 0x0a500002, .gateway = 0x0a500001}},
                                      .n_networks = 1},
              "h", &b);
    assert_non_null(strstr(buf_str(&b), "\n10.80.0.1\thost.docker.internal\n"));
    buf_fini(&b);
    arena_fini(&f.arena);
}

static void test_hostname_is_cut_from_the_left(void **state) {
    (void) state;
    struct fixture f;
    init(&f);
    char host[SPEC_HOSTNAME_MAX], app[64];
    memset(app, 'a', 63);
    app[63] = 0;
    f.task.app = app;
    spec_hostname(&f.task, host);
    assert_int_equal(strlen(host), SPEC_HOSTNAME_MAX - 2);
    assert_true(str_ends(host, "a-web-2")); /* replicas stay apart */
    f.service.hostname = text("own.name");
    assert_string_equal(spec_hostname(&f.task, host), "own.name");
    f.service.hostname = text("-"); /* what is left of two variables that are not set */
    assert_string_equal(spec_hostname(&f.task, host), "-");
    arena_fini(&f.arena);
}

static void test_who_is_in_the_network_of_the_node_has_its_name(void **state) {
    (void) state;
    struct fixture f;
    char host[SPEC_HOSTNAME_MAX], node[SPEC_HOSTNAME_MAX] = "";
    init(&f);
    assert_int_equal(gethostname(node, sizeof node - 1), 0);
    f.service.network_mode = text("host");
    assert_string_equal(spec_hostname(&f.task, host), node);
    f.service.hostname = text("own.name");
    assert_string_equal(spec_hostname(&f.task, host), "own.name");
    arena_fini(&f.arena);
}

static void test_a_tenants_task_has_a_limit_of_processes(void **state) {
    (void) state;
    struct fixture f;
    struct cgroup_limits l;
    Orlop__Resources own = ORLOP__RESOURCES__INIT;
    init(&f);
    assert_int_equal(resources_limits(&f.task, &f.arena, &l, &f.err), 0);
    assert_int_equal(l.pids, 0); /* the machine's usual part */
    f.task.app = text("acme@shop");
    assert_int_equal(resources_limits(&f.task, &f.arena, &l, &f.err), 0);
    assert_int_equal(l.pids, DEFAULT_TENANT_PIDS);
    f.service.resources = &own;
    assert_int_equal(resources_limits(&f.task, &f.arena, &l, &f.err), 0);
    assert_int_equal(l.pids, DEFAULT_TENANT_PIDS);
    own.pids_limit = 2000;
    assert_int_equal(resources_limits(&f.task, &f.arena, &l, &f.err), 0);
    assert_int_equal(l.pids, 2000);
    arena_fini(&f.arena);
}

/* ---- when to probe, and what a result means ---- */

static void test_health_state_by_dockers_rules(void **state) {
    (void) state;
    const struct spec_health spec = {.enabled = true,
                                     .interval_ms = 1000,
                                     .timeout_ms = 100,
                                     .start_period_ms = 5000,
                                     .start_interval_ms = 200,
                                     .retries = 2};
    struct health_state s;
    health_state_init(&s, &spec, ORLOP__HEALTH__HEALTH_STARTING, false, 0);
    assert_int_equal(s.next_ms, 200);
    for (int64_t now = 200; now < 5000; now += 200)
        assert_false(health_state_result(&s, false, now)); /* does not count while it starts */
    assert_false(health_state_result(&s, false, 5000));
    assert_int_equal(s.next_ms, 6000);
    assert_true(health_state_result(&s, false, 6000));
    assert_int_equal(s.health, ORLOP__HEALTH__HEALTH_UNHEALTHY);
    assert_true(health_state_result(&s, true, 7000));
    assert_int_equal(s.health, ORLOP__HEALTH__HEALTH_HEALTHY);
    assert_false(health_state_result(&s, false, 8000)); /* one failure is none */
    assert_false(health_state_result(&s, true, 9000));
    assert_false(health_state_result(&s, false, 10000));
    assert_true(health_state_result(&s, false, 11000));
}

static void test_health_state_adopted_keeps_its_verdict(void **state) {
    (void) state;
    const struct spec_health spec = {.enabled = true,
                                     .interval_ms = 1000,
                                     .retries = 1,
                                     .start_period_ms = 60000,
                                     .start_interval_ms = 10};
    struct health_state s;
    health_state_init(&s, &spec, ORLOP__HEALTH__HEALTH_HEALTHY, false, 0);
    assert_int_equal(s.next_ms, 1000);
    assert_false(health_state_result(&s, true, 1000));
    assert_true(health_state_result(&s, false, 2000)); /* no second start period */
}

/* Its next look, after one that began at s.next_ms and failed TOOK_MS later. */
static int64_t after_failed_look(struct health_state *s, int64_t took_ms) {
    int64_t begun = s->next_ms;
    assert_true(health_state_begin(s, begun) <= 5000);
    assert_false(health_state_result(s, false, begun + took_ms));
    return s->next_ms;
}

static void test_health_state_looks_before_the_first_probe(void **state) {
    (void) state;
    const struct spec_health spec = {
        .enabled = true, .interval_ms = 5000, .timeout_ms = 30000, .retries = 1};
    struct health_state s;
    health_state_init(&s, &spec, ORLOP__HEALTH__HEALTH_STARTING, true, 0);
    assert_int_equal(s.next_ms, 100);
    assert_int_equal(health_state_begin(&s, 100), 1100); /* it may hang: others want their turn */
    s.next_ms = 100;
    assert_int_equal(after_failed_look(&s, 0), 200);
    assert_int_equal(after_failed_look(&s, 100), 500); /* it takes its time: a longer pause */
    assert_int_equal(after_failed_look(&s, 0), 750);
    struct health_state ok = s;
    (void) health_state_begin(&ok, 750);
    assert_true(health_state_result(&ok, true, 760));
    assert_int_equal(ok.next_ms, 5760);
    (void) health_state_begin(&ok, 770); /* whatever the hour: a probe now */
    assert_true(health_state_result(&ok, false, 780));
    while (s.next_ms < 5000) assert_true(after_failed_look(&s, 0) <= 5000);
    assert_int_equal(health_state_begin(&s, 5000), 35000); /* the first that counts */
    assert_true(health_state_result(&s, false, 5010));
    assert_int_equal(s.health, ORLOP__HEALTH__HEALTH_UNHEALTHY);
}

static void expect_resolv_conf(const char *node, const char *search, const char *option,
                               const char *want) {
    struct fixture f;
    struct buf b;
    const char *domains = text(search);
    const char *options = text(option);
    char full[128];
    init(&f);
    buf_init(&b, 4096);
    f.service.network_mode = text("");
    f.service.dns_search = &domains;
    f.service.n_dns_search = search ? 1 : 0;
    f.service.dns_options = &options;
    f.service.n_dns_options = option ? 1 : 0;
    struct prepare_input in = {
        .task = &f.task, .networks = {{.gateway = 0x0a500001}}, .n_networks = 1};
    etc_resolv_conf(&in, node, &b);
    snprintf(full, sizeof full, "nameserver 10.80.0.1\n%s", want);
    assert_string_equal(buf_str(&b), full);
    buf_fini(&b);
    arena_fini(&f.arena);
}

static void test_search_domains_are_the_nodes_unless_the_service_has_some(void **state) {
    (void) state;
    static const struct {
        const char *node, *own, *want;
    } cases[] = {
        {"search corp.example lab.corp.example\n", NULL,
         "search corp.example lab.corp.example\noptions ndots:0\n"},
        {"domain old.example\nnameserver 192.0.2.1\nsearch\tcorp.example", NULL,
         "search corp.example\noptions ndots:0\n"},
        {"search corp.example\noptions ndots:5\n", "own.example",
         "search own.example\noptions ndots:0\n"},
        {"search corp.example\n", ".", "search .\noptions ndots:0\n"},
        {"search . \n", NULL, "options ndots:0\n"}, /* as systemd-resolved says "none" */
        {"searching corp.example\n#search x\n", NULL, "options ndots:0\n"},
        {"", NULL, "options ndots:0\n"},
    };
    for (size_t i = 0; i < array_len(cases); i++)
        expect_resolv_conf(cases[i].node, cases[i].own, NULL, cases[i].want);
}

static void test_names_are_tried_as_they_are_first_unless_the_service_says_ndots(void **state) {
    (void) state;
    expect_resolv_conf("", NULL, "rotate", "options rotate\noptions ndots:0\n");
    expect_resolv_conf("", NULL, "ndots:2", "options ndots:2\n");
}

/* However many containers it has, all of them together weigh what it may have. */
static void test_a_tenants_container_weighs_its_limit(void **state) {
    static const struct {
        uint64_t cpu_millis, shares, reserved_millis, want;
    } cases[] = {
        {0, 0, 0, 1024},     {0, 262144, 0, 1024}, {150, 0, 0, 153},   {150, 262144, 0, 153},
        {150, 0, 4000, 153}, {2000, 512, 0, 512},  {2000, 0, 0, 2048},
    };
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct cgroup_limits l = {.cpu_millis = cases[i].cpu_millis,
                                  .cpu_shares = cases[i].shares,
                                  .cpu_weight_millis = cases[i].reserved_millis,
                                  .io_weight = 1000};
        resources_weigh(&l);
        assert_int_equal(l.cpu_shares, cases[i].want);
        assert_int_equal(l.io_weight, 100);
    }
}

static void test_the_buffers_of_a_tenants_sockets_count(void **state) {
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec t = ORLOP__TASK_SPEC__INIT;
    struct cgroup_limits l;
    (void) state;
    t.spec = &s;
    t.app = text("shop");
    assert_int_equal(resources_of(&t, "/", NULL, &l, NULL), 0);
    assert_false(l.counts_sockets);
    t.app = text("acme@shop");
    assert_int_equal(resources_of(&t, "/", NULL, &l, NULL), 0);
    assert_true(l.counts_sockets);
}

static void test_a_tenants_container_keeps_to_its_processors(void **state) {
    static const struct {
        const char *tenants, *own, *want; /* NULL: refused */
    } cases[] = {
        {"", "0", "0"},         {"2-3,7", "", "2-3,7"},
        {"2-3,7", "3", "3"},    {"2-3,7", "7,2-3", "7,2-3"},
        {"2-3,7", "1", NULL},   {"2-3,7", "3-7", NULL},
        {"2-3", "3-2", NULL},   {"2-3", "2,,3", NULL},
        {"2-3", "2,", NULL},    {"2-3", "2-", NULL},
        {"2-3", "2-3-4", NULL}, {"2-3", "18446744073709551618", NULL},
    };
    Orlop__Resources r = ORLOP__RESOURCES__INIT;
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec t = ORLOP__TASK_SPEC__INIT;
    struct arena a;
    (void) state;
    arena_init(&a, 1 << 20);
    s.resources = &r;
    t.spec = &s;
    t.app = text("acme@shop");
    for (size_t i = 0; i < array_len(cases); i++) {
        struct cgroup_limits l;
        t.cpuset = text(cases[i].tenants);
        r.cpuset = text(cases[i].own);
        assert_int_equal(resources_of(&t, "/", &a, &l, NULL), cases[i].want ? 0 : -EPERM);
        if (cases[i].want) assert_string_equal(l.cpuset, cases[i].want);
    }
    arena_fini(&a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_search_domains_are_the_nodes_unless_the_service_has_some),
        cmocka_unit_test(test_names_are_tried_as_they_are_first_unless_the_service_says_ndots),
        cmocka_unit_test(test_a_tenants_container_weighs_its_limit),
        cmocka_unit_test(test_a_tenants_container_keeps_to_its_processors),
        cmocka_unit_test(test_the_buffers_of_a_tenants_sockets_count),
        cmocka_unit_test(test_placeholders_tell_the_tasks_of_a_service_apart),
        cmocka_unit_test(test_templates_have_what_the_task_has),
        cmocka_unit_test(test_argv_follows_dockers_rules),
        cmocka_unit_test(test_environment_of_the_service_wins),
        cmocka_unit_test(test_many_variables_do_not_cost_their_square),
        cmocka_unit_test(test_stop_signal_and_identity),
        cmocka_unit_test(test_healthcheck_is_merged_and_can_be_switched_off),
        cmocka_unit_test(test_healthcheck_that_is_too_long_is_refused),
        cmocka_unit_test(test_the_node_has_a_name_in_its_own_network),
        cmocka_unit_test(test_hostname_is_cut_from_the_left),
        cmocka_unit_test(test_who_is_in_the_network_of_the_node_has_its_name),
        cmocka_unit_test(test_a_tenants_task_has_a_limit_of_processes),
        cmocka_unit_test(test_health_state_by_dockers_rules),
        cmocka_unit_test(test_health_state_looks_before_the_first_probe),
        cmocka_unit_test(test_health_state_adopted_keeps_its_verdict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
