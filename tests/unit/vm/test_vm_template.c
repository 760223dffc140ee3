// SPDX-License-Identifier: Apache-2.0
/* A machine is copied into a template, and a template into a machine; the same with the files of a snapshot. The monitor is a stub. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/vm/checkpoint.h"
#include "runtime/vm/template.h"
#include "runtime/vm/template_cache.h"

enum { MIB = 1 << 20, SIZE = 4 * MIB, PAGE = 4096 };

static int save_result, went_on;
static char loaded[16];

static int save(struct vmm_monitor *, const struct vmm_save *how, struct err *err) {
    return save_result < 0 ? err_set(err, save_result, "save") : fd_write_all(how->out, "state", 5);
}

static int load(struct vmm_monitor *, int in, struct err *err) {
    (void) err;
    return fd_read_full(in, loaded, sizeof loaded - 1) < 0 ? -EIO : 0;
}

static int go_on(struct vmm_monitor *, struct err *err) {
    (void) err;
    went_on++;
    return 0;
}

static int await(struct vmm_monitor *, struct err *err) {
    (void) err;
    return 0;
}

static const struct vmm_ops stub = {.await = await, .save = save, .load = load, .go_on = go_on};

struct fixture {
    Orlop__VmOrder order;
    Orlop__VmTemplate template;
    int memory; /* of the machine */
};

static void set_up(struct fixture *f) {
    orlop__vm_order__init(&f->order);
    orlop__vm_template__init(&f->template);
    f->template.make = true;
    f->template.fd_memory = memfd_create("memory", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    f->template.fd_state = memfd_create("state", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    f->order.memory_bytes = SIZE;
    f->order.template_ = &f->template;
    went_on = save_result = 0;
    assert_int_equal(template_memory(&f->order, &f->memory, NULL), 0);
    char page[2 * PAGE];
    memset(page, 0, PAGE);
    memset(page + PAGE, 'x', PAGE);
    assert_int_equal(pwrite(f->memory, page, sizeof page, MIB), sizeof page);
}

static void tear_down(struct fixture *f) {
    fd_close(&f->memory);
    fd_close(&f->template.fd_memory);
    fd_close(&f->template.fd_state);
}

static void test_a_copy_has_what_the_machine_had(void **) {
    struct fixture f;
    struct stat st;
    char page[PAGE + 1];
    set_up(&f);
    assert_int_equal(template_make(&stub, NULL, &f.template, f.memory, NULL), 0);
    assert_int_equal(went_on, 1);
    assert_int_equal(write(f.template.fd_memory, "y", 1), -1);
    assert_int_equal(errno, EPERM);
    assert_int_equal(write(f.template.fd_state, "y", 1), -1);
    assert_int_equal(fstat(f.template.fd_memory, &st), 0);
    assert_int_equal(st.st_size, SIZE);
    assert_int_equal(st.st_blocks * 512, PAGE); /* the one that holds something */

    f.template.make = false;
    for (int i = 0; i < 2; i++) { /* each from the start of the state */
        int copy;
        memset(loaded, 0, sizeof loaded);
        assert_int_equal(template_memory(&f.order, &copy, NULL), 0);
        assert_int_equal(template_restore_vm(&stub, NULL, &f.template, copy, NULL), 0);
        assert_string_equal(loaded, "state");
        assert_int_equal(pread(copy, page, PAGE, MIB + PAGE), PAGE);
        assert_int_equal(page[0], 'x');
        assert_int_equal(page[PAGE - 1], 'x');
        assert_int_equal(pwrite(copy, "y", 1, 0), 1); /* its own */
        fd_close(&copy);
    }
    assert_int_equal(went_on, 3);
    tear_down(&f);
}

static void test_what_cannot_be_copied_goes_on(void **) {
    struct fixture f;
    set_up(&f);
    save_result = -EIO;
    assert_int_equal(template_make(&stub, NULL, &f.template, f.memory, NULL), 0);
    assert_int_equal(went_on, 1);
    assert_int_equal(fcntl(f.template.fd_memory, F_GET_SEALS), 0);
    char why[64] = "";
    assert_true(pread(f.template.fd_state, why, sizeof why - 1, 0) > 0); /* for its owner's log */
    assert_string_equal(why, "save: Input/output error");
    assert_int_equal(fcntl(f.template.fd_state, F_GET_SEALS), VM_TEMPLATE_BAD);
    tear_down(&f);
}

/* --- with its workload --- */

struct saving {
    struct fixture f;
    struct vmm_monitor monitor;
    Orlop__GuestStart start;
    Orlop__VmDisk image, own, *disks[2];
    Orlop__VmSaved saved;
    int files[VM_SAVED__COUNT];
};

static void save_machine(struct saving *s) {
    static const struct timespec then[] = {{1000, 1}, {1000, 1}};
    *s = (struct saving){.monitor.version = "7.2",
                         .start = ORLOP__GUEST_START__INIT,
                         .image = {.fd = memfd_create("image", MFD_CLOEXEC), .read_only = true},
                         .own = {.fd = memfd_create("own", MFD_CLOEXEC)},
                         .disks = {&s->image, &s->own}};
    set_up(&s->f);
    assert_int_equal(ftruncate(s->image.fd, 2 * PAGE), 0);
    assert_int_equal(ftruncate(s->own.fd, PAGE), 0);
    assert_int_equal(futimens(s->own.fd, then), 0);
    s->f.order.start = &s->start;
    s->f.order.disks = s->disks;
    s->f.order.n_disks = 2;
    for (size_t i = 0; i < VM_SAVED__COUNT; i++) s->files[i] = memfd_create("saved", MFD_CLOEXEC);
    const struct saved_machine m = {&stub, &s->monitor, &s->f.order, s->f.memory};
    assert_int_equal(vm_checkpoint_write(&m, s->files, -1, NULL), 0);
    assert_int_equal(lseek(s->files[VM_SAVED_STATE], 0, SEEK_SET), 0);
    s->saved.fd_facts = s->files[VM_SAVED_FACTS];
    s->saved.fd_state = s->files[VM_SAVED_STATE];
    s->saved.fd_memory = s->files[VM_SAVED_MEMORY];
    s->f.order.template_ = NULL;
    s->f.order.saved = &s->saved;
    fd_close(&s->f.memory);
}

static void change(struct saving *s, size_t what) {
    if (what == 1) s->f.order.boot_key = "newer";
    if (what == 2) snprintf(s->monitor.version, sizeof s->monitor.version, "7.20");
    if (what == 3) s->f.order.emulated = true;
    if (what == 4) s->f.order.memory_bytes *= 2;
    if (what == 5) s->f.order.n_taps++;
    if (what == 6) assert_int_equal(pwrite(s->image.fd, "x", 1, PAGE), 1);
    if (what == 7) assert_int_equal(pwrite(s->own.fd, "x", 1, 0), 1);
    if (what == 8) assert_int_equal(ftruncate(s->saved.fd_facts, 3), 0);
}

static void test_it_goes_on_only_where_all_is_the_same(void **) {
    static const char *const said[] = {
        "",         "another kernel", "version of QEMU",    "CPU type",      "another size",
        "networks", "the image disk", "a disk has changed", "another kernel"};
    for (size_t i = 0; i < array_len(said); i++) {
        struct saving s;
        struct err err = {0};
        char byte = 0;
        save_machine(&s);
        change(&s, i);
        memset(loaded, 0, sizeof loaded);
        assert_int_equal(template_memory(&s.f.order, &s.f.memory, NULL), 0);
        const struct saved_machine m = {&stub, &s.monitor, &s.f.order, s.f.memory};
        assert_int_equal(vm_checkpoint_load(&m, &err), i ? -ESTALE : 0);
        assert_non_null(strstr(err.text, said[i]));
        assert_int_equal(went_on, !i);
        assert_string_equal(loaded, i ? "" : "state");
        assert_int_equal(pread(s.f.memory, &byte, 1, MIB + PAGE), 1);
        assert_int_equal(byte, i ? 0 : 'x');
        for (size_t k = 0; k < VM_SAVED__COUNT; k++) fd_close(&s.files[k]);
        fd_close(&s.image.fd);
        fd_close(&s.own.fd);
        tear_down(&s.f);
    }
}

/* Whoever has written its file. */
static void test_no_more_is_copied_than_its_memory(void **) {
    struct fixture f;
    set_up(&f);
    assert_int_equal(sparse_copy_file(f.memory, f.template.fd_memory, MIB), 0);
    assert_int_equal(lseek(f.template.fd_memory, 0, SEEK_END), MIB);
    tear_down(&f);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_copy_has_what_the_machine_had),
        cmocka_unit_test(test_what_cannot_be_copied_goes_on),
        cmocka_unit_test(test_it_goes_on_only_where_all_is_the_same),
        cmocka_unit_test(test_no_more_is_copied_than_its_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
