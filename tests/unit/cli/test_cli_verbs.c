// SPDX-License-Identifier: Apache-2.0
/* The verbs against a fake scheduler: exit codes, and what comes out. */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fake.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "verbs_rig.h"

static void test_not_running_is_said(void **state) {
    struct rig *r = *state;
    fake_stop(r->fake);
    r->fake = NULL;
    assert_int_equal(verb(r, "ps -p shop"), EXIT_NOT_RUNNING);
    assert_non_null(strstr(r->err, "orlop is not running (cannot connect to "));
    assert_non_null(strstr(r->err, "'orlop dev'"));
    assert_int_equal(verb(r, "version"), EXIT_OK);
    assert_non_null(strstr(r->out, "not running"));
}

/* A full backlog, as often as the test says: nng's connect() ends here. */
static atomic_int refusals;

__attribute__((visibility("default"))) int connect(int fd, const struct sockaddr *a, socklen_t n) {
    if (atomic_fetch_sub(&refusals, 1) <= 0) return (int) syscall(SYS_connect, fd, a, n);
    errno = EAGAIN;
    return -1;
}

static void test_busy_scheduler_is_asked_until_it_answers(void **state) {
    struct rig *r = *state;
    atomic_store(&refusals, 3);
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    assert_string_equal(r->err, "");
    assert_true(atomic_load(&refusals) < 0);
}

static void test_lists_are_joined_and_printed(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    assert_non_null(strstr(r->out, "NAME         IMAGE   COMMAND   SERVICE   STATUS    PORTS\n"));
    assert_non_null(strstr(r->out, "shop-web-1"));
    assert_non_null(strstr(r->out, "shop-web-2"));
    assert_int_equal(verb(r, "ps -p shop --format json other"), EXIT_NOT_FOUND);
    assert_string_equal(r->out, "");
    assert_int_equal(verb(r, "ps -p shop --services"), EXIT_OK);
    assert_string_equal(r->out, "web\n");
    assert_int_equal(verb(r, "node ls"), EXIT_OK);
    assert_int_equal(verb(r, "node ls --format json"), EXIT_OK);
    assert_int_equal(verb(r, "node demote node1"), EXIT_OK);
    assert_string_equal(r->out, "node1 is no longer a scheduler\n");
}

static void test_an_invented_image_is_one_plain_line(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "image ls"), EXIT_OK);
    assert_non_null(strstr(r->out, " sha256:?[2J?123456"));
    assert_int_equal(verb(r, "image ls -q"), EXIT_OK);
    assert_string_equal(r->out, "sha256:?[2J?123456\u20ac\n");
    write_file(r, "one.tar", "1");
    assert_int_equal(verb(r, "image import one.tar x"), EXIT_OK);
    assert_non_null(strstr(r->out, "a?[2J  a?[2J"));
    assert_non_null(strstr(r->err, "a?[2J/a?[2J was imported; no other platform of a?[2J"));
}

/* Else a node that says one megabyte, and 100,000 rows, has a hundred gigabytes printed. */
static void test_an_invented_text_is_not_repeated_for_each_row(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "image ls"), EXIT_OK);
    assert_in_range(strlen(r->out), FAKE_INVENTED_LEN, 2 * FAKE_INVENTED_LEN);
    assert_non_null(strstr(r->out, "w   sha256:"));
    assert_string_equal(r->err, "");
    fake_be_loud(r->fake);
    assert_int_equal(verb(r, "image ls -q"), EXIT_OK);
    assert_non_null(strstr(r->err, "list truncated: the images have 70000 names"));
}

static void test_refusals_have_their_code(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "task inspect no-such"), EXIT_NOT_FOUND);
    assert_string_equal(r->err, "orlop: there is no task like that\n");
    assert_int_equal(verb(r, "app ls"), EXIT_NOT_PERMITTED);
    assert_int_equal(verb(r, "down"), EXIT_USAGE); /* no app named */
    assert_int_equal(verb(r, "scale -p shop web"), EXIT_USAGE);
    assert_int_equal(verb(r, "scale -p shop web=-1"), EXIT_USAGE);
    assert_int_equal(verb(r, "logs -p shop --since never"), EXIT_USAGE);
    assert_int_equal(verb(r, "exec -p shop -t web sh"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --keep"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 0"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 65"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 3 --stop"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --kill node1 --revive node1"), EXIT_USAGE);
    assert_int_equal(verb(r, "node drain"), EXIT_USAGE);
    assert_int_equal(verb(r, "node rebalance node1"), EXIT_USAGE);
    assert_int_equal(verb(r, "tenant update acme"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "nothing to update: specify at least one option"));
    assert_int_equal(verb(r, "dev --shutdown"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --stop --keep --shutdown"), EXIT_USAGE);
    assert_int_equal(verb(r, "node nope"), EXIT_USAGE);
    assert_int_equal(verb(r, "up -d --build --no-build"), EXIT_USAGE);
    assert_int_equal(verb(r, "login -u a -p b"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "--password-stdin"));
    for (const struct cli_command *v = cli_commands; v->name; v++) {
        char line[64];
        snprintf(line, sizeof line, "%s --help", v->name);
        assert_int_equal(verb(r, line), EXIT_OK);
        assert_non_null(strstr(r->out, "usage: orlop "));
    }
}

/* Scripts for earlier releases must fail, and not roll back only a revision or write a file. */
static void test_removed_command_forms_are_usage_errors(void **state) {
    static const char *const lines[] = {"app rollback shop --snapshot saved",
                                        "app rollback shop --backup latest",
                                        "app rollback shop --undo",
                                        "app rollback shop --accept",
                                        "backup restore --yes",
                                        "backup state.backup",
                                        "backup state",
                                        "backup --encrypt state.backup",
                                        "node drain --timeout 1 m1",
                                        "node upgrade -t 1"};
    for (size_t i = 0; i < array_len(lines); i++)
        if (verb(*state, lines[i]) != EXIT_USAGE) fail_msg("'%s' is not a usage error", lines[i]);
}

static void test_help_shows_pages_and_verbs(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "help"), EXIT_OK);
    assert_non_null(strstr(r->out, "\n  cluster             Cluster: "));
    assert_int_equal(verb(r, "help backup"), EXIT_OK); /* a page, and a verb */
    assert_true(str_starts(r->out, "Backup: "));
    assert_non_null(strstr(r->out, "\n'orlop backup --help' "));
    assert_int_equal(verb(r, "help up"), EXIT_OK);
    assert_non_null(strstr(r->out, "\nexamples:\n  orlop up "));
    assert_int_equal(verb(r, "help node drain"), EXIT_OK);
    assert_true(str_starts(r->out, "usage: orlop node drain "));
    assert_int_equal(verb(r, "help exec web"), EXIT_USAGE); /* and runs no "--help" in web */
    assert_int_equal(verb(r, "help clustr"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "did you mean 'cluster'?"));
}

static void test_up_pins_images_and_waits_until_ready(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    unsigned polls =
        fake_polls(r->fake); /* the third says that it is ready; then it looks on for a moment */
    assert_true(polls > 3);
    assert_int_equal(fake_held(r->fake), polls - 1); /* it waits to be told */
    assert_non_null(strstr(r->err, "shop: revision 1 written\n"));
    assert_non_null(strstr(r->err, "web: waiting, 0 of 2 ready: exec /nope"));
    assert_non_null(strstr(r->err, "web: ready, 2 of 2 ready\n"));
    assert_int_equal(verb(r, "up -d"), EXIT_OK);
    assert_int_equal(fake_polls(r->fake), polls + 1); /* one look whether anything had failed */
    assert_int_equal(fake_recreated(r->fake), 0);
    assert_int_equal(verb(r, "up nope"), EXIT_NOT_FOUND);
}

/* The digest is known, so no registry is asked what the tag means now. */
static void test_an_image_of_a_lost_machine_is_given_by_its_registry(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: given}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    write_file(r, "compose.yaml",
               "name: shop\nservices: {web: {image: lost, pull_policy: never}}\n");
    assert_int_equal(verb(r, "up"), EXIT_MANIFEST);
    assert_non_null(strstr(r->err, "image 'lost' was only on m1, which is unreachable"));
}

static void test_tenant_create_chooses_micro_vms_where_there_are_some(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "tenant create acme"), EXIT_OK);
    assert_string_equal(r->out, "acme\n");
    assert_non_null(strstr(r->err, "each container of acme runs in a micro-VM"));
    assert_non_null(strstr(r->err, "tenant acme has no disk quota"));
    assert_true(fake_isolated(r->fake));
    assert_int_equal(verb(r, "tenant create --isolation any --disk 1g globex"), EXIT_OK);
    assert_false(fake_isolated(r->fake));
    assert_false(strstr(r->err, "kernel") || strstr(r->err, "runs in a micro-VM"));
    assert_non_null(strstr(r->err, "node1 cannot enforce disk quotas"));
}

static void test_a_nodes_reasons_do_not_drive_the_terminal(void **state) {
    static const char *const lines[] = {"up --attach web", "run -T web", "node drain node1",
                                        "tenant create acme"};
    struct rig *r = *state;
    unsigned wrong = 0;
    fake_be_loud(r->fake);
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    for (size_t i = 0; i < array_len(lines); i++) {
        (void) verb(r, lines[i]);
        auto_free char *all = mem_printf("%s%s", r->out, r->err);
        if (strstr(all, "no?[2J") && !strchr(all, '\033')) continue;
        print_error("%s\n", lines[i]);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

/* As from a variable that is not set: the token would be for the whole cluster. */
static void test_no_token_is_for_a_tenant_without_a_name(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "token create --tenant="), EXIT_USAGE);
    assert_int_equal(verb(r, "dashboard --tenant="), EXIT_USAGE);
}

/* The same: the scheduler would list all, and the first of them be changed. */
static void test_no_tenant_is_changed_without_its_name(void **state) {
    char *argv[] = {(char[]){"tenant"}, (char[]){"update"}, (char[]){"--isolation=any"},
                    (char[]){""}, NULL};
    const struct rig *r = *state;
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    assert_int_equal(cmd_tenant(&cli, 4, argv), EXIT_USAGE);
}

/* Any user of the machine can read a command line. */
static void test_a_token_leaves_the_command_line(void **state) {
    struct rig *r = *state;
    char token[] = "--token=secret", *argv[] = {(char[]){"context"},
                                                (char[]){"create"},
                                                (char[]){"a/b"},
                                                (char[]){"--host=h"},
                                                token,
                                                NULL};
    assert_int_equal(cmd_context(&(struct cli){0}, 5, argv), EXIT_USAGE);
    assert_string_equal(token, "--token=xxxxxx");
    memcpy(token, "--token=secret", sizeof token);
    char *join[] = {(char[]){"join"}, (char[]){"h"}, token, (char[]){"--address=:"}, NULL};
    assert_int_equal(cmd_join(&(struct cli){0}, 4, join), EXIT_USAGE);
    assert_string_equal(token, "--token=xxxxxx");
    write_file(r, "in", "\n");
    assert_int_equal(verb(r, "context create c --host h --token -"), EXIT_USAGE);
    assert_string_equal(r->err, "orlop: the token is empty\n");
}

static void test_up_asks_for_its_tenant_alone(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up --tenant acme --attach web"), EXIT_OK);
    assert_non_null(strstr(r->out, "Attaching to shop-web-1\n"));
    assert_int_equal(fake_untenanted(r->fake), 0);
}

static void test_run_takes_no_bytes_that_it_would_change(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "run -e A=\xff web"), EXIT_USAGE);
    assert_string_equal(r->err, "orlop: 'A=?' is not UTF-8\n");
}

static void test_run_ends_with_what_ended_before_we_looked(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "run -T --name rejected web"), 125);
    assert_string_equal(r->err, "orlop: rejected: no such device\n");
    assert_int_equal(verb(r, "run -d --rm --name gone web"), EXIT_OK);
    assert_string_equal(r->out, "gone\n");
    assert_string_equal(r->err, "orlop: gone has already exited and been removed\n");
}

static void test_an_empty_secret_is_a_mistake(void **state) {
    struct rig *r = *state;
    write_file(r, "in", "");
    assert_int_equal(verb(r, "secret create key"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "the secret is empty"));
    assert_int_equal(verb(r, "secret create --config key"), EXIT_NOT_PERMITTED); /* it is asked */
}

static void test_a_context_that_is_removed_is_not_in_use(void **state) {
    struct rig *r = *state;
    setenv("ORLOP_CONFIG_DIR", r->dir, 1);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "contexts/far", 0700), 0);
    write_file(r, "context", "far");
    assert_int_equal(verb(r, "ps -p shop"), EXIT_NOT_RUNNING); /* nothing is in it */
    assert_int_equal(verb(r, "context rm far"), EXIT_OK);
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    unsetenv("ORLOP_CONFIG_DIR");
}

static void test_up_of_what_fails_says_why(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: bad\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_DEPLOYMENT);
    assert_non_null(
        strstr(r->err, "service web of bad failed: exec /nope: No such file or directory\n"));
    assert_non_null(strstr(r->err, "Next: "));
    assert_int_equal(fake_retried(r->fake), 0);
    assert_int_equal(verb(r, "up"), EXIT_DEPLOYMENT); /* what has failed is tried again */
    assert_int_equal(fake_retried(r->fake), 1);
    assert_int_equal(fake_recreated(r->fake), 0);
    assert_int_equal(verb(r, "up --force-recreate"), EXIT_DEPLOYMENT);
    assert_int_equal(fake_retried(r->fake), 1);
    assert_int_equal(fake_recreated(r->fake), 1);
}

static void test_a_refusal_of_a_second_try_says_nothing_of_the_first(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: full\nservices: {web: {image: x}}\n");
    assert_int_not_equal(verb(r, "up -d"), 0);
    assert_non_null(strstr(r->err, "nothing was done"));
    assert_null(strstr(r->err, "may have been applied"));
    assert_null(strstr(r->err, "not known"));
    assert_int_not_equal(verb(r, "up -d"), 0);
    assert_non_null(strstr(r->err, "an earlier attempt may have been applied; the last one "
                                   "failed: nothing was done"));
}

static void test_up_wait_sees_what_fails_at_once(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: brief\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up -d --wait"), EXIT_DEPLOYMENT);
    assert_non_null(strstr(r->err, "web: ready, 2 of 2 ready\n"));
    assert_non_null(strstr(r->err, "service web of brief failed: exec /nope"));
}

static void test_up_recreates_what_is_named_not_what_it_depends_on(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml",
               "name: shop\nservices: {web: {image: x, depends_on: [db]}, db: {image: y}}\n");
    unsigned before = fake_recreated(r->fake);
    assert_int_equal(verb(r, "up -d --force-recreate web"), EXIT_OK);
    assert_int_equal(fake_recreated(r->fake), before + 1);
    assert_int_equal(verb(r, "up -d --force-recreate"), EXIT_OK);
    assert_int_equal(fake_recreated(r->fake), before + 3);
}

static void test_up_without_the_image_names_the_place(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml",
               "name: shop\nservices:\n  a: {image: missing}\n  b:\n    image: missing\n");
    assert_int_equal(verb(r, "up"), EXIT_MANIFEST);
    assert_non_null(strstr(r->err, ": services.a.image: no such image 'missing'"));
    assert_non_null(strstr(r->err, "compose.yaml:3:"));
    assert_non_null(strstr(r->err, "compose.yaml:5:"));
    assert_non_null(strstr(r->err, "orlop image import"));
    assert_int_equal(fake_polls(r->fake), 0);
}

static void test_up_asks_again_where_no_answer_is_held(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: old\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    assert_true(fake_polls(r->fake) > 3);
    assert_int_equal(fake_held(r->fake), 0);
}

static void test_down_waits_until_it_is_gone(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p gone"), EXIT_OK);
    assert_int_equal(fake_polls(r->fake), 3); /* and what it left */
    assert_int_equal(fake_held(r->fake), 1);
    assert_non_null(strstr(r->err, "gone: removed\n"));
}

static void test_down_says_which_volumes_others_keep(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -v -p gone"), EXIT_OK);
    assert_non_null(strstr(r->err, "gone: removed\n"
                                   "orlop: volume gone_data is kept: app shop uses it\n"));
}

static void test_down_removes_the_volumes_of_an_app_that_is_gone(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p left"), EXIT_OK);
    assert_string_equal(r->err, "orlop: no such app left: nothing to remove\n");
    assert_int_equal(verb(r, "down -v -p left"), EXIT_OK);
    assert_string_equal(r->err, "left: volume left_data removed\n"
                                "orlop: volume left_used is kept: app shop uses it\n");
}

static void test_network_create_takes_what_people_write_for_docker(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "network create -d bridge --scope=local --subnet 10.5.0.0/24 "
                             "--gateway=10.5.0.254 --ip-range 10.5.0.128/25 --internal "
                             "--aux-address router=10.5.0.3 --label a=b=c "
                             "-o com.docker.network.bridge.enable_icc=true proxy"),
                     EXIT_FAILED);
    assert_string_equal(r->err, "orlop: proxy internal 10.5.0.0/24 10.5.0.254 10.5.0.128/25 "
                                "aux=10.5.0.3 label=a:b=c\n");
    assert_int_equal(verb(r, "network create --attachable --opt com.docker.network.bridge.name=br0 "
                             "-d overlay proxy"),
                     EXIT_FAILED);
    assert_string_equal(r->err, "orlop: --attachable has no effect: apps join by name\n"
                                "orlop: --opt com.docker.network.bridge.name has no effect: there "
                                "is no bridge, so firewall rules must match the subnet instead\n"
                                "orlop: proxy    aux= label=:\n");
}

static void test_network_create_refuses_what_it_cannot_do(void **state) {
    struct rig *r = *state;
    static const char *const bad[][2] = {
        {"-d ipvlan x", "--driver: only bridge, overlay and macvlan"},
        {"--gateway fd00::1 x", "or --ipv6"},
        {"--subnet fd00::/64 x", "or --ipv6"},
        {"--subnet 10.5.0.0/24 --subnet 10.6.0.0/24 x", "only one subnet"},
        {"--scope moon x", "--scope must be"},
        {"--ipam-driver dhcp x", "Orlop's own pool"},
        {"--ipam-opt a=b x", "Orlop's own pool"},
        {"--ingress x", "--ingress"},
        {"--config-from y x", "--config-from"},
        {"-o com.docker.network.bridge.enable_icc=false x", "enable_icc=false is not supported"},
        {"-o encrypted x", "encrypted= is not supported"},
        {"host", "are reserved names"},
        {"x y", "unexpected argument 'y'"},
        {"", "an argument is missing"},
    };
    for (size_t i = 0; i < array_len(bad); i++) {
        char line[128];
        snprintf(line, sizeof line, "network create %s", bad[i][0]);
        assert_int_equal(verb(r, line), EXIT_USAGE);
        if (!strstr(r->err, bad[i][1])) fail_msg("%s: %s", line, r->err);
    }
}

static void test_network_prune_takes_what_nobody_uses_or_owns(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "network ls -q"), EXIT_OK);
    assert_string_equal(r->out, "old\nproxy\nshop_default\n");
    assert_int_equal(verb(r, "network ls -qf name=^pro --filter name=d$"), EXIT_OK);
    assert_string_equal(r->out, "old\nproxy\n");
    assert_int_equal(verb(r, "network ls --filter name=def --format {{.Name}}"), EXIT_OK);
    assert_string_equal(r->out, "shop_default\n");
    assert_int_equal(verb(r, "network ls --filter driver=bridge"), EXIT_USAGE);
    assert_int_equal(verb(r, "node ls -q --filter name=x"), EXIT_OK);
    assert_int_equal(verb(r, "network prune"), EXIT_OK); /* no answer is "no" */
    assert_string_equal(r->out, "");
    assert_non_null(strstr(r->err, "[y/N]"));
    assert_int_equal(verb(r, "network prune -f"), EXIT_OK);
    assert_string_equal(r->out, "old\n");
}

static void test_volume_create_has_a_name_options_or_neither(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "volume create -o type=nfs -o o=addr=10.0.0.1,rw data"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: 4 o:addr=10.0.0.1,rw\n");
    assert_int_equal(verb(r, "volume create -d local"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: 64 unnamed :\n");
    assert_int_equal(verb(r, "volume create -d rexray data"), EXIT_USAGE);
    assert_int_equal(verb(r, "volume prune -f"), EXIT_OK);
    assert_string_equal(r->out, ""); /* all have names */
    assert_int_equal(verb(r, "volume prune -a -f"), EXIT_OK);
    assert_string_equal(r->out, "left_data\nshop_data\n");
    assert_int_equal(verb(r, "volume inspect nosuch"), EXIT_NOT_FOUND);
}

static void test_up_lets_a_removal_with_volumes_end(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: wiped\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    assert_non_null(strstr(r->err, "orlop: wiped is being removed with its volumes"));
    assert_non_null(strstr(r->err, "wiped: revision 1 written\n"));
}

static void test_down_does_not_wait_for_what_is_deployed_again(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p again"), EXIT_FAILED);
    assert_int_equal(fake_polls(r->fake), 2);
    assert_non_null(strstr(r->err, "again was redeployed"));
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_not_running_is_said),
        T(test_busy_scheduler_is_asked_until_it_answers),
        T(test_lists_are_joined_and_printed),
        T(test_an_invented_image_is_one_plain_line),
        T(test_an_invented_text_is_not_repeated_for_each_row),
        T(test_refusals_have_their_code),
        T(test_removed_command_forms_are_usage_errors),
        T(test_help_shows_pages_and_verbs),
        T(test_up_pins_images_and_waits_until_ready),
        T(test_an_image_of_a_lost_machine_is_given_by_its_registry),
        T(test_a_nodes_reasons_do_not_drive_the_terminal),
        T(test_no_token_is_for_a_tenant_without_a_name),
        T(test_no_tenant_is_changed_without_its_name),
        T(test_a_token_leaves_the_command_line),
        T(test_up_asks_for_its_tenant_alone),
        T(test_tenant_create_chooses_micro_vms_where_there_are_some),
        T(test_run_takes_no_bytes_that_it_would_change),
        T(test_run_ends_with_what_ended_before_we_looked),
        T(test_an_empty_secret_is_a_mistake),
        T(test_a_context_that_is_removed_is_not_in_use),
        T(test_up_of_what_fails_says_why),
        T(test_a_refusal_of_a_second_try_says_nothing_of_the_first),
        T(test_up_wait_sees_what_fails_at_once),
        T(test_up_recreates_what_is_named_not_what_it_depends_on),
        T(test_up_without_the_image_names_the_place),
        T(test_up_asks_again_where_no_answer_is_held),
        T(test_down_waits_until_it_is_gone),
        T(test_down_says_which_volumes_others_keep),
        T(test_down_removes_the_volumes_of_an_app_that_is_gone),
        T(test_up_lets_a_removal_with_volumes_end),
        T(test_network_create_takes_what_people_write_for_docker),
        T(test_network_create_refuses_what_it_cannot_do),
        T(test_network_prune_takes_what_nobody_uses_or_owns),
        T(test_volume_create_has_a_name_options_or_neither),
        T(test_down_does_not_wait_for_what_is_deployed_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
