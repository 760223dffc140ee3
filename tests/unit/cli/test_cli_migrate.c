// SPDX-License-Identifier: Apache-2.0
/* What `orlop migrate` makes of Docker's answers. Those in migrate/ are of Docker 20.10 with Docker Compose 2.26. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/node/migrate/describe.h"
#include "cli/node/migrate/orlop_side.h"
#include "cli/node/migrate/plan.h"
#include "cli/node/migrate/source.h"
#include "proto/base/fd.h"

static struct {
    json_t *found, *file, *ours;
    Orlop__App *app;
    struct arena arena;
    struct migration plan;
    struct strv skipped;
    bool has_files; /* every volume */
} t;

static int begin(const char *path) {
    t.found = json_load_file(path, 0, NULL);
    t.ours = json_pack("{s:[s]}", "secret", "st_pw");
    t.has_files = false;
    arena_init(&t.arena, 16 << 20);
    return !t.found;
}

static int with_project(void **) {
    return begin(FOUND_DIR "/project.json");
}

static int with_stack(void **) {
    return begin(FOUND_DIR "/stack.json");
}

static int end(void **) {
    json_decref(t.found);
    json_decref(steal_ptr(&t.file));
    json_decref(t.ours);
    arena_fini(&t.arena);
    migration_fini(&t.plan);
    strv_fini(&t.skipped);
    return 0;
}

static bool is_empty(const char *) {
    return !t.has_files;
}

static const char *no_field(const char *) {
    return NULL;
}

static void load(void) {
    json_t *warnings = json_array();
    struct err err = {0};
    const struct create_file f = {
        .file = t.file, .app = schema_text(t.found, "Name"), .service = "", .field_of = no_field};
    if (create_load(&f, &t.arena, &t.app, warnings, &err) < 0) fail_msg("%s", err.text);
    json_decref(warnings);
}

static void describe(void) {
    const json_t *all = json_object_get(t.found, "All");
    if (schema_flag(t.found, "Stack"))
        inventory_select_stack_containers(t.found, all, json_object_get(t.found, "AllTasks"));
    else
        inventory_select_project_containers(t.found, all);
    t.file = describe_app_as_compose_file(t.found, &t.plan.obstacles);
    load();
}

static void plan(void) {
    const struct migration_input in = {.found = t.found,
                                       .app = t.app,
                                       .ours = t.ours,
                                       .skipped = &t.skipped,
                                       .is_empty = is_empty};
    migration_fini(&t.plan);
    migration_plan(&in, &t.plan);
}

/* TEXT is JSON with ' for ". */
static json_t *parsed(const char *text) {
    auto_free char *copy = mem_strdup(text);
    for (char *c = copy; (c = strchr(c, '\''));) *c = '"';
    json_t *j = json_loads(copy, JSON_DECODE_ANY, NULL);
    assert_non_null(j);
    return j;
}

static void expect_at(const json_t *of, const char *path, const char *text) {
    json_t *wanted = parsed(text), *is = swarm_json_get_path(of, path);
    if (!json_equal(wanted, is ? is : json_null()))
        fail_msg("%s is %s", path, is ? json_dumps(is, JSON_ENCODE_ANY) : "missing");
    json_decref(wanted);
}

static void expect_said(const struct strv *all, const char *part) {
    for (size_t i = 0; i < all->n; i++)
        if (strstr(all->v[i], part)) return;
    fail_msg("\"%s\" is not among %zu: %s", part, all->n, all->n ? all->v[0] : "");
}

static const json_t *step_with(const char *list, const char *member, const char *value) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(t.plan.steps, list), i, each) {
        if (str_eq(schema_text(each, member), value)) return each;
    }
    return NULL;
}

static void test_project_has_what_was_wished_alone(void **) {
    describe();
    assert_int_equal(t.plan.obstacles.n, 0);
    expect_at(t.file, "services.init",
              "{'image':'redis', 'command':['sh','-c','exit 0'], 'restart':'no', "
              "'networks':{'app_default':{}}}");
    expect_at(t.file, "services.db.environment", "['WORD=pa$s']");
    expect_at(t.file, "services.db.networks", "{'app_default':{'aliases':['store']}, 'proxy':{}}");
    expect_at(t.file, "services.side.network_mode", "'service:db'");
    expect_at(t.file, "services.side.volumes_from", "['db']");
    expect_at(t.file, "services.side.depends_on",
              "{'db':{'condition':'service_started','restart':true}}");
    expect_at(t.file, "services.web.deploy", "{'replicas':2}");
    expect_at(t.file, "networks",
              "{'app_default':{'name':'app_default'}, 'proxy':{'name':'proxy','external':true}}");
    expect_at(t.file, "volumes",
              "{'app_data':{'name':'app_data'}, 'shared':{'name':'shared','external':true}}");
}

static void test_differences_are_named(void **) {
    static const struct {
        const char *path, *value, *said; /* of services.db */
    } cases[] = {
        {"image", "'docker.io/library/redis:latest'", NULL},
        {"image", "'redis:7'", "db: the image"},
        {"command", "['redis-server']", "db: the command"},
        {"entrypoint", "['sh']", "db: the entrypoint"},
        {"user", "'0'", "db: the user"},
        {"environment", "['WORD=']", "db: the variable WORD"},
        {"environment", "[]", "db: the variable WORD"},
        {"ports", "['6402:7000']", "db: the port 127.0.0.1:6402:7000/tcp"},
        {"volumes", "['shared:/data']", "db: the mount at /data"},
        {"networks", "['app_default']", "db: the network proxy"},
        {"privileged", "true", "db: only the file has privileged"},
        {"cap_add", "['SYS_ADMIN']", "db: only the file has cap_add"},
        {"cap_add", "['net_admin']", NULL},
        {"devices", "['/dev/fuse']", "db: only the file has devices"},
        {"pid", "'host'", "db: only the file has the host's PID namespace"},
        {"security_opt", "['seccomp:unconfined']", "db: only the file has another seccomp"},
        {"security_opt", "['apparmor:mine']", NULL},
        {"post_start", "[{'command':'id','privileged':true}]", "db: only the file has a privil"},
    };
    describe();
    json_t *db = swarm_json_get_path(t.file, "services.db"), *before = json_deep_copy(db);
    json_t *host = json_object_get(inventory_first_container(t.found, "db"), "HostConfig");
    create_set(host, "CapAdd", parsed("['CAP_NET_ADMIN']"));
    create_set(host, "SecurityOpt", parsed("['apparmor=mine']"));
    for (size_t i = 0; i < array_len(cases); i++) {
        struct strv said = {0};
        json_object_clear(db);
        json_object_update(db, before);
        create_set(db, cases[i].path, parsed(cases[i].value));
        load();
        describe_differences(t.found, t.app, &said);
        if (cases[i].said) expect_said(&said, cases[i].said);
        if (!cases[i].said && said.n) fail_msg("%s", said.v[0]);
        strv_fini(&said);
    }
    json_decref(before);
}

static void test_other_ways_to_the_node_are_differences(void **) {
    struct strv said = {0};
    describe();
    json_t *mounts = json_object_get(inventory_first_container(t.found, "db"), "Mounts"), *each;
    size_t i;
    json_array_foreach(mounts, i, each) {
        if (str_eq(schema_text(each, "Destination"), "/site")) create_set(each, "RW", json_false());
    }
    create_set(swarm_json_get_path(t.file, "volumes.app_data"), "driver_opts",
               parsed("{'type':'none','o':'bind','device':'/srv'}"));
    create_set(json_object_get(t.file, "services"), "new",
               parsed("{'image':'redis','privileged':true,'network_mode':'none'}"));
    create_set(swarm_json_get_path(t.file, "services.web"), "depends_on", parsed("['new']"));
    load();
    describe_differences(t.found, t.app, &said);
    expect_said(&said, "db: the mount at /site");
    expect_said(&said, "db: the mount at /data");
    expect_said(&said, "new: only the file has privileged");
    swarm_json_set_path(t.file, "volumes.theirs", parsed("{'name':'theirs','external':true}"));
    swarm_json_set_path(t.file, "networks.theirs", parsed("{'name':'theirs','external':true}"));
    swarm_json_set_path(t.file, "services.new",
                        parsed("{'image':'redis','volumes':['theirs:/v'],'networks':['theirs']}"));
    load();
    describe_differences(t.found, t.app, &said);
    expect_said(&said, "new: only the file has the volume theirs");
    expect_said(&said, "new: only the file has the network theirs");
    strv_fini(&said);
}

static void test_project_steps(void **) {
    describe();
    plan();
    assert_int_equal(t.plan.obstacles.n, 0);
    expect_at(step_with("Containers", "Name", "app-db-1"), "Restart", "'on-failure:3'");
    expect_at(step_with("Containers", "Name", "app-side-1"), "Depth", "1");
    expect_at(t.plan.steps, "Networks", "{'proxy':{'Internal':false}}");
    expect_at(step_with("Volumes", "Target", "/scratch"), "To", "''");
    expect_at(step_with("Volumes", "To", "shared"), "Service", "''");
    expect_at(inventory_first_container(t.found, "web"), "Name", "'/app-web-1'");
    assert_false(inventory_has_string(json_object_get(t.plan.steps, "Start"), "init"));
    expect_said(&t.plan.notes, "/srv/app/site is mounted in place");
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(t.found, "Containers"), i,
                       each) { /* there is no app-web-2 */
        if (str_eq(inventory_container_name(each), "app-web-3")) expect_at(each, "Slot", "2");
    }
}

static void test_project_obstacles(void **) {
    describe();
    t.has_files = true;
    json_decref(t.ours);
    t.ours = parsed("{'Apps':['app'], 'Volumes':['shared'], 'Cluster':true}");
    swarm_json_set_path(t.found, "Volumes.app_data.Driver", json_string("other"));
    swarm_json_set_path(t.found, "Networks.app_default.IPAM.Config",
                        parsed("[{'Subnet':'10.1.0.0/24'}]"));
    swarm_json_set_path(t.file, "networks.app_default.ipam",
                        parsed("{'config':[{'subnet':'10.1.0.0/24'}]}"));
    swarm_json_set_path(t.file, "services.web.volumes", parsed("['/srv/web:/data']"));
    swarm_json_set_path(inventory_first_container(t.found, "init"), "Image",
                        json_string("sha256:other"));
    load();
    plan();
    expect_said(&t.plan.obstacles, "app app already exists in Orlop");
    expect_said(&t.plan.obstacles, "volume shared already exists in Orlop");
    expect_said(&t.plan.obstacles, "the volume app_data must be a local directory");
    expect_said(&t.plan.obstacles, "db has files in an anonymous volume at /scratch");
    expect_said(&t.plan.obstacles, "Docker keeps 10.1.0.0/24");
    expect_said(&t.plan.obstacles, "web has a volume at /data, and the Compose file has none");
    expect_said(&t.plan.obstacles, "two versions of the image redis");
}

static void test_stack(void **) {
    describe();
    plan();
    assert_int_equal(t.plan.obstacles.n, 0);
    expect_at(t.file, "services.db.networks", "{'st_default':{'aliases':['db','st_db']}}");
    expect_at(t.file, "services.db.labels", "null");
    expect_at(t.plan.steps, "Configs", "['st_cf']");
    assert_non_null(step_with("Parked", "Options", "--replicas 0"));
    assert_non_null(step_with(
        "Parked", "Options",
        "--constraint-add node.id==orlop.migrated --publish-rm target=6379,protocol=tcp"));
    assert_int_equal(json_array_size(json_object_get(t.found, "Tasks")), 2);
    t.has_files = true;
    plan();
    expect_said(&t.plan.obstacles,
                "two has files in an anonymous volume at /data, and Swarm deletes");
}

static void test_stack_volume_on_another_node(void **) {
    create_set(t.found, "Node", json_string("other"));
    create_set(t.found, "All", json_array());
    describe();
    plan();
    expect_said(&t.plan.obstacles, "db has its volume st_data on another node");
    expect_at(t.plan.steps, "Pull", "['redis:latest']");
    assert_int_equal(strv_add(&t.skipped, "st_data"), 0);
    plan();
    assert_int_equal(t.plan.obstacles.n, 0);
    expect_at(t.plan.steps, "Volumes", "[]");
}

static void test_no_node_chooses_the_folder_that_is_emptied(void **) {
    struct paths p = {.state = "/tmp/orlop-migrate-XXXXXX"};
    Orlop__VolumeInfo own = ORLOP__VOLUME_INFO__INIT, foreign = own, *rows[] = {&foreign, &own};
    Orlop__VolumeListAnswer all = ORLOP__VOLUME_LIST_ANSWER__INIT;
    char name[] = "shop_db";
    assert_non_null(mkdtemp(p.state));
    auto_free char *folder = mem_printf("%s/volumes/shop_db/_data", p.state);
    assert_int_equal(fd_mkdirs(AT_FDCWD, folder, 0700), 0);
    own.name = foreign.name = name;
    own.path = folder;
    foreign.path = p.state;
    all.volumes = rows;
    all.n_volumes = 1;
    const char *of_foreign = orlop_side_volume_dir(&p, &all, name);
    all.n_volumes = 2;
    const char *of_both = orlop_side_volume_dir(&p, &all, name);
    assert_int_equal(fd_remove_tree(AT_FDCWD, p.state), 0);
    assert_null(of_foreign);
    assert_ptr_equal(of_both, folder);
    assert_null(orlop_side_volume_dir(&p, &all, name)); /* it is on another machine */
}

static bool reads_env_file(void) {
    struct source s;
    bool reads = false;
    migration_fini(&t.plan);
    assert_int_equal(
        source_choose_compose_files(&(struct cli){0}, t.found, "compose.yaml", &t.plan, &s), 0);
    source_fini(&s);
    for (size_t i = 0; i < t.plan.notes.n; i++)
        reads |= strstr(t.plan.notes.v[i], "/nowhere/chosen.env") != NULL;
    return reads;
}

/* A container has the labels of its image. */
static void test_no_image_chooses_an_env_file(void **) {
    static const char key[] = INVENTORY_PROJECT ".environment_file";
    inventory_select_project_containers(t.found, json_object_get(t.found, "All"));
    json_t *first = json_array_get(json_object_get(t.found, "Containers"), 0);
    json_t *labels = json_object_get(json_object_get(first, "Config"), "Labels");
    json_object_set_new(labels, key, json_string("/nowhere/chosen.env"));
    assert_true(reads_env_file());
    json_object_set_new(inventory_image_config(t.found, first), "Labels",
                        json_pack("{s:s}", key, "/nowhere/chosen.env"));
    assert_false(reads_env_file());
}

/* The file that was described, with db's secret s as DECLARED. */
static bool secret_differs(const char *declared) {
    char path[] = "/tmp/orlop-migrate-XXXXXX";
    const char *files[] = {path};
    const struct cli cli = {.project.files = {.v = files, .n = 1}};
    struct source s;
    bool differs = false;
    auto_fd int fd = mkstemp(path);
    swarm_json_set_path(t.file, "secrets.s", parsed(declared));
    swarm_json_set_path(t.file, "services.db.secrets", parsed("['s']"));
    assert_int_equal(json_dumpfd(t.file, fd, 0), 0);
    migration_fini(&t.plan);
    int r = source_choose_compose_files(&cli, t.found, "compose.yaml", &t.plan, &s);
    assert_int_equal(unlink(path), 0);
    assert_true(r == 0 && s.app);
    source_fini(&s);
    for (size_t i = 0; i < t.plan.notes.n; i++)
        differs |= strstr(t.plan.notes.v[i], "db: the mount at /run/secrets/s") != NULL;
    return differs;
}

static void test_secrets_are_those_that_docker_has_mounted(void **) {
    describe();
    assert_true(secret_differs("{'file':'/etc/group'}"));
    assert_true(secret_differs("{'external':true}"));
    assert_false(secret_differs("{'environment':'PATH'}")); /* Docker Compose copies it in */
    create_push(json_object_get(inventory_first_container(t.found, "db"), "Mounts"),
                parsed("{'Type':'bind','Source':'/etc/group','Destination':'/run/secrets/s'}"));
    assert_false(secret_differs("{'file':'/etc/group'}"));
    assert_true(secret_differs("{'file':'/etc/passwd'}"));
}

static bool is_written(const char *dir, const char *name) {
    auto_free char *path = mem_printf("%s/%s", dir, name);
    const struct source s = {.place = json_pack("{s:[s]}", "Files", path), .made = (char[]){"{}"}};
    int r = source_write_generated_file(&s);
    json_decref(s.place);
    return r == 0;
}

/* Who can replace the file chooses what root deploys. */
static void test_no_other_user_has_made_the_place_of_the_file(void **) {
    char dir[] = "/tmp/orlop-migrate-XXXXXX";
    if (geteuid() != 0) skip();
    assert_non_null(mkdtemp(dir));
    auto_fd int at = open(dir, O_RDONLY | O_CLOEXEC), back = open(".", O_RDONLY | O_CLOEXEC);
    assert_int_equal(fchmod(at, 01777), 0);
    assert_int_equal(mkdirat(at, "theirs", 0755), 0);
    assert_int_equal(fchownat(at, "theirs", 65534, 65534, 0), 0);
    assert_false(is_written(dir, "theirs/compose.yaml"));
    assert_false(is_written(dir, "theirs/below/compose.yaml"));
    assert_true(is_written(dir, "shop/compose.yaml"));
    assert_true(is_written(dir, "shop.yaml"));
    assert_true(is_written(dir, "shop.yaml"));
    assert_int_equal(fchownat(at, "shop.yaml", 65534, 65534, 0), 0);
    assert_false(is_written(dir, "shop.yaml"));
    assert_true(fchdir(at) == 0 && chdir("theirs") == 0); /* who goes there has chosen it */
    assert_true(is_written(dir, "theirs/compose.yaml"));
    assert_int_equal(fchdir(back), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_other_user_has_made_the_place_of_the_file),
        cmocka_unit_test(test_no_node_chooses_the_folder_that_is_emptied),
        cmocka_unit_test_setup_teardown(test_project_has_what_was_wished_alone, with_project, end),
        cmocka_unit_test_setup_teardown(test_differences_are_named, with_project, end),
        cmocka_unit_test_setup_teardown(test_other_ways_to_the_node_are_differences, with_project,
                                        end),
        cmocka_unit_test_setup_teardown(test_no_image_chooses_an_env_file, with_project, end),
        cmocka_unit_test_setup_teardown(test_secrets_are_those_that_docker_has_mounted,
                                        with_project, end),
        cmocka_unit_test_setup_teardown(test_project_steps, with_project, end),
        cmocka_unit_test_setup_teardown(test_project_obstacles, with_project, end),
        cmocka_unit_test_setup_teardown(test_stack, with_stack, end),
        cmocka_unit_test_setup_teardown(test_stack_volume_on_another_node, with_stack, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
