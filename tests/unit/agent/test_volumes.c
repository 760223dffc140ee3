// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/network/port_owner.h"
#include "agent/prepare/microvm.h"
#include "agent/prepare/microvm_task.h"
#include "agent/prepare/mounts.h"
#include "agent/prepare/volume_lock.h"
#include "agent/prepare/volumes.h"
#include "manifest.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static char dir[64];

static int setup(void **state) {
    (void) state;
    snprintf(dir, sizeof dir, "/tmp/orlop-volumes-XXXXXX");
    return mkdtemp(dir) ? 0 : -1;
}

static int teardown(void **state) {
    (void) state;
    return fd_remove_tree(AT_FDCWD, dir);
}

static const char *in_dir(const char *name) {
    static char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return path;
}

static void make_file(const char *name, const char *text, mode_t mode) {
    assert_int_equal(fd_replace_file(AT_FDCWD, in_dir(name), text, strlen(text), 0600), 0);
    assert_int_equal(chmod(in_dir(name), mode), 0);
}

static void test_names_cannot_leave_the_folder(void **state) {
    (void) state;
    static const struct {
        const char *name;
        bool ok;
    } cases[] = {{"shop_data", true}, {"a.b-c", true},     {"", false},        {".", false},
                 {"..", false},       {"a/b", false},      {"-a", false},      {".x", false},
                 {"a b", false},      {"acme@data", true}, {"\xc3\xa4", false}};
    for (size_t i = 0; i < array_len(cases); i++)
        if (volumes_name_ok(cases[i].name) != cases[i].ok) fail_msg("%s", cases[i].name);
}

/* What the image calls a volume must not reach the host. */
static void test_copy_never_follows_a_symlink_out(void **state) {
    (void) state;
    assert_int_equal(mkdir(in_dir("root"), 0755), 0);
    assert_int_equal(mkdir(in_dir("outside"), 0755), 0);
    make_file("outside/secret", "host", 0600);
    assert_int_equal(symlink("../../outside", in_dir("root/data")), 0);
    auto_fd int root = open(in_dir("root"), O_PATH | O_DIRECTORY | O_CLOEXEC);
    char volume[128];
    snprintf(volume, sizeof volume, "%s/v", dir);
    struct err err = {0};
    assert_int_equal(volumes_make(volume, "app", root, "/data", &err),
                     0); /* resolves inside the root: nothing */
    assert_int_equal(access(in_dir("v/_data/secret"), F_OK), -1);
    assert_int_equal(unlink(in_dir("root/data")), 0);
    assert_int_equal(mkdir(in_dir("root/data"), 0750), 0);
    assert_int_equal(symlink("/etc/passwd", in_dir("root/data/link")), 0);
    make_file("root/data/file", "image", 0640);
    assert_int_equal(volumes_make(volume, "app", root, "/data", &err),
                     0); /* empty: is filled now */
    char target[64] = "";
    assert_int_equal(readlink(in_dir("v/_data/link"), target, sizeof target - 1), 11);
    assert_string_equal(target, "/etc/passwd");
    struct stat st;
    assert_int_equal(stat(in_dir("v/_data/file"), &st), 0);
    assert_int_equal(st.st_mode & 07777, 0640);
    assert_int_equal(stat(in_dir("v/_data"), &st), 0);
    assert_int_equal(st.st_mode & 07777, 0750);
}

/* As long as one is filled others are made, and removed. */
static void test_each_volume_has_its_lock(void **state) {
    char slow[128], other[128];
    struct volume_lock lock;
    struct err err = {0};
    (void) state;
    snprintf(slow, sizeof slow, "%s/slow", dir);
    snprintf(other, sizeof other, "%s/other", dir);
    assert_int_equal(volumes_make(slow, "app", -1, "/data", &err), 0);
    assert_int_equal(volume_lock(&lock, slow, &err), 0);
    assert_int_equal(volumes_make(other, "app", -1, "/data", &err), 0);
    assert_int_equal(volumes_remove(dir, "other", &err), 0);
    assert_int_equal(volumes_make(slow, "app", -1, "/data", &err), -EBUSY);
    assert_string_equal(err.text, "waiting for volume slow to be populated or removed");
    assert_int_equal(volumes_remove(dir, "slow", &err), -EBUSY);
    volume_unlock(&lock);
    assert_int_equal(volumes_make(slow, "app", -1, "/data", &err), 0);
    assert_int_equal(volumes_remove(dir, "slow", &err), 0);
}

/* NAME if a new machine has got that volume. */
static void *give_to_machine(void *name) {
    static struct microvm_node node;
    char volume[128];
    struct err err = {0};
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    Orlop__Mount m = ORLOP__MOUNT__INIT;
    Orlop__Volume v = ORLOP__VOLUME__INIT, *all[] = {&v};
    m.source = v.key = name;
    v.size_bytes = 4 << 20;
    task.spec = &s;
    task.volumes = all;
    task.n_volumes = 1;
    const struct prepare_input in = {.task = &task, .microvm = &node};
    struct microvm vm = {.in = &in, .out = prepared_new(), .private_dir = dir};
    snprintf(volume, sizeof volume, "%s/%s", dir, m.source);
    bool has =
        microvm_init_config(&vm, &err) == 0 && microvm_add_volume(&vm, volume, &m, &err) == 0;
    prepared_free(vm.out);
    return has ? name : NULL;
}

static void test_a_disk_waits_for_no_other(void **state) {
    char other[] = "other", path[VOLUMES_DISK_MAX];
    struct volume_lock lock;
    (void) state;
    assert_int_equal(volumes_make_disk(in_dir("slow"), "", path, NULL), 0);
    assert_int_equal(volume_lock(&lock, path, NULL), 0);
    void *made = give_to_machine(other);
    volume_unlock(&lock);
    assert_non_null(made);
}

static void *give_and_tell(void *name) {
    void *made = give_to_machine(name);
    (void) kill(getpid(), SIGIO);
    return made;
}

/* Who opens the name is held up by a lease, and meanwhile it comes to lead elsewhere. */
static void test_a_disk_is_made_under_no_name(void **state) {
    char name[] = "shared", path[VOLUMES_DISK_MAX], fresh[128];
    pthread_t thread;
    struct stat st;
    sigset_t io;
    void *made;
    (void) state;
    sigemptyset(&io);
    sigaddset(&io, SIGIO);
    assert_int_equal(pthread_sigmask(SIG_BLOCK, &io, NULL), 0);
    assert_int_equal(volumes_make_disk(in_dir(name), "", path, NULL), 0);
    make_file("of-the-node", "", 0600);
    assert_int_equal(truncate(in_dir("of-the-node"), 4 << 20), 0);
    make_file("shared/disk.new", "", 0600);
    snprintf(fresh, sizeof fresh, "%s", in_dir("shared/disk.new"));
    auto_fd int lease = open(fresh, O_RDONLY | O_CLOEXEC);
    assert_int_equal(fcntl(lease, F_SETLEASE, F_RDLCK), 0);
    assert_int_equal(pthread_create(&thread, NULL, give_and_tell, name), 0);
    assert_int_equal(TEMP_FAILURE_RETRY(sigwaitinfo(&io, NULL)), SIGIO); /* SIGCHLD of mkfs */
    (void) unlink(fresh);
    int linked = symlink("../of-the-node", fresh);
    (void) fcntl(lease, F_SETLEASE, F_UNLCK);
    assert_int_equal(pthread_join(thread, &made), 0);
    (void) sigtimedwait(&io, NULL, &(struct timespec){0}); /* there may have been two */
    assert_int_equal(linked, 0);
    assert_int_equal(stat(in_dir("of-the-node"), &st), 0);
    assert_int_equal(st.st_blocks, 0);
    assert_non_null(made);
}

static void test_a_new_disk_is_a_plain_file(void **state) {
    char name[] = "odd", path[VOLUMES_DISK_MAX];
    struct err err = {0};
    (void) state;
    assert_int_equal(volumes_make_disk(in_dir(name), "", path, &err), 0);
    assert_int_equal(mkfifo(in_dir("odd/disk.new"), 0600), 0);
    assert_non_null(give_to_machine(name));
}

/* What a service of a tenant with a quota of disk gets for its external volume `data`. */
static int mount_external(bool machine) {
    static struct microvm_node node;
    static const struct image_config image;
    char name[] = "data";
    struct paths paths;
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    Orlop__Mount m = ORLOP__MOUNT__INIT, *mounts[] = {&m};
    Orlop__Volume v = ORLOP__VOLUME__INIT, *volumes[] = {&v};
    m.kind = ORLOP__MOUNT__KIND__VOLUME;
    m.target = (char[]){"/data"};
    m.source = v.key = v.name = name;
    v.external = true;
    limits.root_bytes = 1 << 30;
    s.resources = &limits;
    s.mounts = mounts;
    task.app = (char[]){"acme@shop"};
    task.spec = &s;
    task.volumes = volumes;
    s.n_mounts = task.n_volumes = 1;
    assert_int_equal(paths_init(&paths, dir, dir, NULL), 0);
    const struct prepare_input in = {
        .task = &task, .owner = tenant_of(task.app), .microvm = &node, .paths = &paths};
    struct microvm vm = {.in = &in, .out = prepared_new(), .private_dir = dir};
    struct mounts all = {.in = &in, .out = vm.out, .image = &image, .vm = machine ? &vm : NULL};
    int r = microvm_init_config(&vm, NULL);
    if (r == 0) r = mounts_add_service(&all, NULL);
    prepared_free(vm.out);
    return r < 0 ? r : 0;
}

/* The quota counts it with the size that its own app has given it, which is not known here. */
static void test_a_tenants_external_volume_gets_no_disk_of_any_size(void **state) {
    (void) state;
    assert_int_equal(volumes_make(in_dir("volumes/data"), "acme@other", -1, "/", NULL), 0);
    assert_int_equal(mount_external(true), -EINVAL);
    make_file("volumes/data/disk", "ext4", 0600);
    assert_int_equal(mount_external(true), 0);
}

/* The state directory may be the root of a disk, open to all; and a container may leave a setuid program. */
static void test_users_of_the_node_reach_no_volume(void **state) {
    struct stat st;
    (void) state;
    assert_int_equal(mkdir(in_dir("volumes"), 0711), 0);
    assert_int_equal(mount_external(false), -ENOENT);
    assert_int_equal(stat(in_dir("volumes"), &st), 0);
    assert_int_equal(st.st_mode & 077, 0);
}

static void test_a_volume_is_a_folder_or_a_disk(void **state) {
    (void) state;
    char volume[128], path[VOLUMES_DISK_MAX];
    struct err err = {0};
    snprintf(volume, sizeof volume, "%s/machines", dir);
    assert_int_equal(volumes_make_disk(volume, "app", path, &err), 0);
    make_file("machines/disk", "ext4", 0600);
    assert_int_equal(volumes_make_disk(volume, "app", path, &err), 0);
    assert_string_equal(path, in_dir("machines/disk"));
    assert_int_equal(volumes_make(volume, "app", -1, "/data", &err), -EINVAL);
    assert_string_equal(err.text,
                        "volume machines is the disk of a micro-VM: containers cannot use it");
    snprintf(volume, sizeof volume, "%s/containers", dir);
    assert_int_equal(volumes_make(volume, "app", -1, "/data", &err), 0);
    assert_int_equal(volumes_make_disk(volume, "app", path, &err), 0); /* nothing is in it yet */
    make_file("containers/_data/file", "x", 0600);
    assert_int_equal(volumes_make_disk(volume, "app", path, &err), -EINVAL);
    assert_int_equal(fd_remove_tree(AT_FDCWD, in_dir("machines")), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, in_dir("containers")), 0);
}

static void test_a_filled_volume_is_left_alone(void **state) {
    (void) state;
    assert_int_equal(mkdir(in_dir("root"), 0755), 0);
    assert_int_equal(mkdir(in_dir("root/data"), 0755), 0);
    make_file("root/data/file", "image", 0644);
    auto_fd int root = open(in_dir("root"), O_PATH | O_DIRECTORY | O_CLOEXEC);
    char volume[128];
    snprintf(volume, sizeof volume, "%s/v", dir);
    assert_int_equal(volumes_make(volume, "app", root, "/data", NULL), 0);
    make_file("v/_data/file", "mine", 0644);
    assert_int_equal(volumes_make(volume, "app", root, "/data", NULL), 0);
    auto_free char *data = NULL;
    assert_int_equal(fd_read_file(AT_FDCWD, in_dir("v/_data/file"), 64, &data, NULL), 0);
    assert_string_equal(data, "mine");
}

static void test_list_and_remove(void **state) {
    (void) state;
    char path[128];
    struct volumes_info *v = NULL;
    size_t n = 0;
    assert_int_equal(mkdir(in_dir("vs"), 0711), 0);
    snprintf(path, sizeof path, "%s/vs/shop_data", dir);
    assert_int_equal(volumes_make(path, "shop", -1, "/", NULL), 0);
    assert_int_equal(mkdir(in_dir("vs/no-volume"), 0700), 0);
    char vs[128];
    snprintf(vs, sizeof vs, "%s/vs", dir);
    assert_int_equal(volumes_list(vs, "", &v, &n, NULL), 0);
    assert_int_equal(n, 1);
    assert_string_equal(v[0].name, "shop_data");
    assert_string_equal(v[0].app, "shop");
    volumes_infos_free(v, n);
    struct err err = {0};
    assert_int_equal(volumes_remove(vs, "../vs", &err), -EINVAL);
    assert_int_equal(volumes_remove(vs, "nothing", &err), -ENOENT);
    assert_string_equal(err.text, "no such volume: nothing");
    assert_int_equal(volumes_remove(vs, "shop_data", &err), 0);
    assert_int_equal(volumes_remove(vs, "shop_data", &err), -ENOENT);
}

static void test_a_tenants_list_has_its_own_alone(void **state) {
    static const char *const all[][2] = {{"a@data", "a@shop"},
                                         {"unnamed-a", "a@shop"},
                                         {"ab@data", "ab@shop"},
                                         {"unnamed-b", "b@shop"},
                                         {"data", "shop"}};
    char vs[128], path[160];
    struct volumes_info *v = NULL;
    size_t n = 0;
    (void) state;
    snprintf(vs, sizeof vs, "%s/tenants", dir);
    assert_int_equal(mkdir(vs, 0711), 0);
    for (size_t i = 0; i < array_len(all); i++) {
        snprintf(path, sizeof path, "%s/%s", vs, all[i][0]);
        assert_int_equal(volumes_make(path, all[i][1], -1, "/", NULL), 0);
    }
    assert_int_equal(volumes_list(vs, "a@", &v, &n, NULL), 0);
    assert_int_equal(n, 2);
    for (size_t i = 0; i < n; i++) assert_string_equal(v[i].app, "a@shop");
    volumes_infos_free(v, n);
}

/* It has no descriptors left in the middle, as if it had been killed there. */
static void test_half_removed_is_no_volume(void **state) {
    (void) state;
    char vs[128], path[128];
    struct volumes_info *v = NULL;
    struct rlimit files, few;
    size_t n = 0;
    snprintf(vs, sizeof vs, "%s/cut", dir);
    snprintf(path, sizeof path, "%s/cut/data", dir);
    assert_int_equal(mkdir(vs, 0711), 0);
    assert_int_equal(volumes_make(path, "shop", -1, "/", NULL), 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, in_dir("cut/data/_data/a/b/c/d/e/f/g/h"), 0700), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    int next = dup(0);
    close(next);
    few = files;
    few.rlim_cur = (rlim_t) next + 8;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
    int r = volumes_remove(vs, "data", NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(r, -EMFILE);
    assert_int_equal(volumes_list(vs, "", &v, &n, NULL), 0);
    assert_int_equal(n, 0);
    volumes_infos_free(v, n);
    assert_int_equal(volumes_remove(vs, "data", NULL), 0); /* the rest */
    assert_int_equal(volumes_remove(vs, "data", NULL), -ENOENT);
    assert_int_equal(rmdir(vs), 0);
}

static void test_made_by_hand_and_again_only_as_before(void **state) {
    (void) state;
    char vs[128];
    snprintf(vs, sizeof vs, "%s/hand", dir);
    Orlop__KeyValue device = ORLOP__KEY_VALUE__INIT, *options[] = {&device};
    Orlop__VolumeCreateRequest m = ORLOP__VOLUME_CREATE_REQUEST__INIT;
    struct volumes_info *v = NULL;
    size_t n = 0;
    struct err err = {0};
    char key[] = "device", srv[] = "/srv", elsewhere[] = "/elsewhere", name[] = "data";
    device.key = key;
    device.value = srv;
    m.name = name;
    m.options = options;
    m.n_options = 1;
    assert_int_equal(volumes_create(vs, &m, &err), 0);
    assert_int_equal(volumes_create(vs, &m, &err), 0);
    m.n_options = 0;
    assert_int_equal(volumes_create(vs, &m, &err), 0);
    m.n_options = 1;
    device.value = elsewhere;
    assert_int_equal(volumes_create(vs, &m, &err), -EEXIST);
    assert_non_null(strstr(err.text, "volume data already exists"));
    assert_int_equal(volumes_list(vs, "", &v, &n, NULL), 0);
    assert_int_equal(n, 1);
    assert_string_equal(v[0].app, "");
    assert_string_equal(v[0].made->options[0]->value, "/srv");
    volumes_infos_free(v, n);

    /* Nobody may take a damaged one for a volume whose files lie here. */
    struct arena a;
    const Orlop__VolumeCreateRequest *made;
    arena_init(&a, VOLUMES_MADE_BUDGET);
    assert_int_equal(fd_replace_file(AT_FDCWD, in_dir("hand/data/made"), "\xff", 1, 0600), 0);
    assert_int_equal(volumes_made(AT_FDCWD, in_dir("hand/data"), &a, &made), -EBADMSG);
    arena_fini(&a);
}

static void test_holder_of_a_port_is_named(void **state) {
    (void) state;
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    auto_fd int s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s, (struct sockaddr *) &a, sizeof a), 0);
    assert_int_equal(listen(s, 1), 0);
    assert_int_equal(getsockname(s, (struct sockaddr *) &a, &len), 0);
    char want[PORTS_HOLDER_MAX], got[PORTS_HOLDER_MAX], at[PORTS_AT_MAX];
    snprintf(want, sizeof want, "(pid %d)", (int) getpid());
    struct port_owners all = {0};
    port_owner_find(&all, IPPROTO_TCP, "127.0.0.1", ntohs(a.sin_port), got, at);
    assert_true(str_ends(got, want));
    assert_true(port_owner_conflicts(at, "127.0.0.1") && port_owner_conflicts(at, ""));
    assert_false(port_owner_conflicts(at, "127.0.0.2"));
    port_owner_find(&all, IPPROTO_UDP, "", ntohs(a.sin_port), got, at);
    assert_false(str_ends(got, want)); /* somebody else may have that one */
    fd_close(&s);                      /* the next port costs no other look */
    assert_true(port_owner_find(&all, IPPROTO_TCP, "", ntohs(a.sin_port), got, at));
    assert_true(str_ends(got, want));
    port_owners_fini(&all);
}

/* Anybody can leave that many in TIME_WAIT. */
static void test_holder_is_found_among_many_connections(void **state) {
    (void) state;
    static const char line[] =
        "%4d: 0100007F:1538 00000000:0000 %02X 00000000:00000000 00:00000000 "
        "00000000     0        0 %-60d\n";
    struct port_owners all = {0};
    FILE *f = fopen(in_dir("tcp"), "we");
    assert_non_null(f);
    fputs("  sl  local_address rem_address   st\n", f);
    for (int i = 0; i < 60000; i++) fprintf(f, line, i, i ? 0x06 : 0x0a, i ? 0 : 4711);
    assert_int_equal(fclose(f), 0);
    assert_true(port_owner__read(&all.tcp, in_dir("tcp"), 0x0a));
    assert_int_equal(all.tcp.n, 1);
    assert_int_equal(all.tcp.v[0].port, 5432);
    port_owners_fini(&all);
}

static int listen_at(uint32_t address, uint16_t port) {
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(address), .sin_port = htons(port)};
    socklen_t len = sizeof a;
    int s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(s, (struct sockaddr *) &a, sizeof a) < 0 || listen(s, 1) < 0) return -1;
    return getsockname(s, (struct sockaddr *) &a, &len) < 0 ? -1 : ntohs(a.sin_port);
}

/* Of two who have the port at addresses of their own each is named for his. */
static void test_holder_is_who_has_the_address(void **state) {
    (void) state;
    int pipes[2], port = -1;
    char want[PORTS_HOLDER_MAX], at[PORTS_AT_MAX];
    assert_int_equal(pipe2(pipes, O_CLOEXEC), 0);
    pid_t other = fork();
    if (other == 0) {
        port = listen_at(INADDR_LOOPBACK + 1, 0);
        (void) !write(pipes[1], &port, sizeof port);
        for (;;) pause();
    }
    assert_int_equal(read(pipes[0], &port, sizeof port), sizeof port);
    int own = listen_at(INADDR_LOOPBACK + 2, (uint16_t) port);
    const struct {
        const char *address;
        pid_t pid;
    } cases[] = {{"127.0.0.2", other}, {"127.0.0.3", getpid()}, {"127.0.0.4", 0}};
    char said[array_len(cases)][PORTS_HOLDER_MAX];
    struct port_owners all = {0};
    for (size_t i = 0; i < array_len(cases); i++)
        port_owner_find(&all, IPPROTO_TCP, cases[i].address, (uint32_t) port, said[i], at);
    port_owners_fini(&all);
    kill(other, SIGKILL);
    waitpid(other, NULL, 0);
    if (own < 0) skip(); /* somebody else has it there */
    for (size_t i = 0; i < array_len(cases); i++) {
        snprintf(want, sizeof want, "(pid %d)", (int) cases[i].pid);
        assert_true(cases[i].pid ? str_ends(said[i], want) : !*said[i]);
    }
}

static void test_an_exec_in_a_jail_has_not_the_monitors_group(void **state) {
    Orlop__KeeperExec asked = ORLOP__KEEPER_EXEC__INIT, in_jail;
    char user[24], *group;
    uint32_t monitor;
    (void) state;
    assert_int_equal(microvm_jail_uid(dir, &monitor), 0);
    auto_fd int fd = microvm_wrap_exec_request(dir, &asked, &in_jail, user, sizeof user);
    assert_true(fd >= 0);
    assert_int_equal(strtoul(in_jail.user, &group, 10), monitor);
    assert_true(strtoul(group + 1, NULL, 10) > monitor);
}

/* How many packets the last tap of a machine of APP keeps, which has 128 MiB and eight. 0: there are no taps here. */
static int queue_of_tap(char *app) {
    static struct microvm_node node;
    char name[8][IF_NAMESIZE];
    struct paths paths;
    struct ifreq asked = {.ifr_name = "tap7"};
    Orlop__SandboxLink link[8], *links[8];
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    Orlop__Service s = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    limits.memory_limit_bytes = 128 << 20;
    s.resources = &limits;
    task.app = app;
    task.spec = &s;
    for (size_t i = 0; i < array_len(link); i++) {
        orlop__sandbox_link__init(links[i] = &link[i]);
        link[i].host_name = name[i];
        snprintf(name[i], sizeof name[i], "tap%zu", i);
    }
    assert_int_equal(paths_init(&paths, dir, dir, NULL), 0);
    auto_fd int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (access("/dev/net/tun", W_OK) < 0 || unshare(CLONE_NEWNET) < 0) return 0;
    const struct prepare_input in = {
        .task = &task, .owner = tenant_of(task.app), .microvm = &node, .paths = &paths};
    struct microvm vm = {.in = &in, .out = prepared_new(), .private_dir = dir};
    vm.out->spec.links = links;
    vm.out->spec.n_links = array_len(links);
    vm.out->spec.fd_seccomp = -1;
    auto_fd int here = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    /* It fails for want of the task's folder, when it has its taps. */
    bool has = microvm_init_config(&vm, NULL) == 0 && microvm_finish_config(&vm, NULL) == -ENOENT &&
               ioctl(here, SIOCGIFTXQLEN, &asked) == 0;
    prepared_free(vm.out);
    assert_int_equal(setns(home, CLONE_NEWNET), 0);
    return has ? asked.ifr_qlen : -1;
}

static void test_taps_keep_little_for_a_tenants_guest(void **state) {
    (void) state;
    int packets = queue_of_tap((char[]){"acme@shop"});
    if (packets == 0) skip();
    assert_int_equal(packets, 64);
    assert_true(queue_of_tap((char[]){"shop"}) > packets);
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_names_cannot_leave_the_folder),
        T(test_copy_never_follows_a_symlink_out),
        T(test_each_volume_has_its_lock),
        T(test_a_volume_is_a_folder_or_a_disk),
        T(test_a_filled_volume_is_left_alone),
        T(test_list_and_remove),
        T(test_half_removed_is_no_volume),
        T(test_a_tenants_list_has_its_own_alone),
        T(test_made_by_hand_and_again_only_as_before),
        T(test_a_disk_waits_for_no_other),
        T(test_a_disk_is_made_under_no_name),
        T(test_holder_of_a_port_is_named),
        T(test_holder_is_found_among_many_connections),
        T(test_a_new_disk_is_a_plain_file),
        T(test_a_tenants_external_volume_gets_no_disk_of_any_size),
        T(test_an_exec_in_a_jail_has_not_the_monitors_group),
        T(test_users_of_the_node_reach_no_volume),
        T(test_holder_is_who_has_the_address),
        T(test_taps_keep_little_for_a_tenants_guest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
