// SPDX-License-Identifier: Apache-2.0
/* With KVM the machine type is `microvm`: virtio over MMIO, discovered through ACPI, and almost
 * nothing else. qboot starts a vmlinux at its PVH entry point.
 *
 * Emulation uses `q35` with virtio on PCI. Without KVM, the kernel calibrates the APIC timer for
 * 100 ms at boot, during which the host may preempt QEMU. `microvm` has no reference clock to
 * correct the result, and a guest with a slow or rejected timer hangs. `q35` has the ACPI PM
 * timer. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "qmp.h"
#include "ram_stream.h"
#include "tsc.h"
#include "vm.h"
#include "vmm.h"

/* No -sandbox: the filter in sandbox.c is stricter, and forbids loading another. */
static const char *const fixed[] = {
    "qemu-system-x86_64",
    "-nodefaults",
    "-no-user-config",
    "-nographic",
    "-no-reboot",
    "-bios",
    "qboot.rom",
    "-global",
    "virtio-mmio.force-legacy=false",
    "-qmp",
    "chardev:monitor",
    "-serial",
    "chardev:console",
};

static int add_option(struct strv *to, const char *option, char *value) {
    int r = value ? strv_add(to, option) : -ENOMEM;
    if (r == 0) r = strv_take(to, value);
    if (r < 0) mem_free(value);
    return r;
}

static int add_socket(struct strv *to, const char *name, int fd) {
    return add_option(to, "-chardev", mem_printf("socket,id=%s,fd=%d", name, fd));
}

/* REST holds further properties, and starts with a comma. */
static int add_virtio(struct strv *to, const Orlop__VmOrder *o, const char *what,
                      const char *rest) {
    return add_option(to, "-device",
                      o->emulated ? mem_printf("virtio-%s-pci,disable-legacy=on%s", what, rest)
                                  : mem_printf("virtio-%s-device%s", what, rest));
}

/* The guest's control channel. */
static int add_control_serial_port(struct strv *to, const Orlop__VmOrder *o) {
    int r = add_virtio(to, o, "serial", ",id=ports,max_ports=2");
    if (r < 0) return r;
    return add_option(to, "-device",
                      mem_strdup("virtserialport,bus=ports.0,chardev=control,name=" VM_PORT_NAME));
}

static int add_sockets(struct strv *to, const struct vmm_ends *e) {
    int r = add_socket(to, "control", e->control);
    if (r == 0) r = add_socket(to, "monitor", e->monitor);
    return r < 0 ? r : add_socket(to, "console", e->console);
}

/* quiet: only errors reach the console. panic=-1: reset immediately, which ends QEMU. */
#define KERNEL_OPTIONS "quiet panic=-1 console=ttyS0 cryptomgr.notests"

/* rtc: without one, Linux polls for it for over a second at each boot. A VM that uses or creates a template has its
 * memory in a file, aligned so that KVM can map huge pages.
 * mem-merge: on a host with KSM, the time of a write would tell a guest whether another tenant has the same page. */
static int add_machine_type_options(struct strv *to, const Orlop__VmOrder *o, int memory) {
    const char *machine =
        o->emulated ? "q35,sata=off,smbus=off,usb=off,vmport=off,hpet=off,i8042=off,mem-merge=off"
                    : "microvm,isa-serial=on,rtc=on,mem-merge=off";
    if (memory < 0) return add_option(to, "-M", mem_strdup(machine));
    int r = add_option(to, "-object",
                       mem_printf("memory-backend-file,id=" RAM_STREAM_BLOCK ",size=%juM,align=2M,"
                                  "mem-path=/proc/self/fd/%d,share=%s",
                                  (uintmax_t) (o->memory_bytes >> 20), memory,
                                  vm_maps_shared_memory(o) ? "off" : "on"));
    return r < 0 ? r
                 : add_option(to, "-M", mem_printf("%s,memory-backend=" RAM_STREAM_BLOCK, machine));
}

static bool starts_from_saved_state(const Orlop__VmOrder *o) {
    return o->saved || (o->template_ && !o->template_->make);
}

/* Emulated clocks are too coarse to calibrate the TSC, and a guest that tries may hang. The TSC is
 * the host's, so its frequency is passed in; with KVM, kvmclock provides it. no_timer_check: the
 * timer test can fail when the host preempts QEMU. */
static int add_kernel(struct strv *to, const Orlop__VmOrder *o) {
    int r = add_option(to, "-kernel", mem_printf("/proc/self/fd/%d", o->fd_kernel));
    if (r == 0) r = add_option(to, "-initrd", mem_printf("/proc/self/fd/%d", o->fd_initrd));
    if (r < 0) return r;
    bool copy = starts_from_saved_state(o); /* a restored kernel does not read its command line */
    return add_option(
        to, "-append",
        o->emulated && !copy
            ? mem_printf(KERNEL_OPTIONS " no_timer_check tsc=reliable tsc_early_khz=%u", tsc_khz())
            : mem_strdup(KERNEL_OPTIONS));
}

/* Nested virtualization and the virtual PMU are large parts of the host's kernel, outside QEMU's sandbox. */
#define KVM_CPU "host,vmx=off,svm=off,pmu=off"

static int add_processor(struct strv *to, const Orlop__VmOrder *o) {
    int r = add_option(to, "-smp", mem_printf("%u", o->cpus));
    if (r == 0) r = add_option(to, "-m", mem_printf("%ju", (uintmax_t) (o->memory_bytes >> 20)));
    if (r == 0) r = add_option(to, "-cpu", mem_strdup(o->emulated ? "max" : KVM_CPU));
    if (r < 0) return r;
    return add_option(to, "-accel",
                      o->emulated ? mem_printf("tcg,tb-size=%d", VM_TRANSLATED_MIB)
                                  : mem_strdup("kvm"));
}

/* QEMU gets a descriptor of the file, which the agent has locked, or the socket NBD of its server (nbd.h).
 * The rate limit is that of -drive: the throttle filter of -blockdev counts discarded bytes as written. */
static int add_disk(struct strv *to, const Orlop__VmOrder *o, size_t i, int nbd) {
    const uintmax_t rate_max = 1000000000000000; /* QEMU rejects more */
    const uintmax_t rate = o->disk_rate_bytes < rate_max ? o->disk_rate_bytes : rate_max;
    const Orlop__VmDisk *d = o->disks[i];
    char file[128];
    if (nbd >= 0)
        snprintf(file, sizeof file, "nbd,file.server.type=fd,file.server.str=%d", nbd);
    else
        snprintf(file, sizeof file, "file,file.filename=/dev/fdset/%zu,file.locking=off", i);
    int r = nbd >= 0 ? 0 : add_option(to, "-add-fd", mem_printf("fd=%d,set=%zu", d->fd, i));
    if (r == 0)
        r = add_option(to, "-drive",
                       mem_printf("if=none,id=disk%zu,driver=raw,read-only=%s,auto-read-only=off,"
                                  "discard=unmap,throttling.group=disks,throttling.bps-read=%ju,"
                                  "throttling.bps-write=%ju,file.driver=%s",
                                  i, d->read_only ? "on" : "off", rate, rate, file));
    if (r < 0) return r;
    char rest[64];
    snprintf(rest, sizeof rest, ",drive=disk%zu,serial=disk%zu", i, i);
    return add_virtio(to, o, "blk", rest);
}

/* The guest identifies its interfaces by these placeholder MAC addresses. It sets the real ones
 * itself, which a VM restored from a template must do anyway. */
static int add_tap(struct strv *to, const Orlop__VmOrder *o, size_t i) {
    char rest[96];
    int r =
        add_option(to, "-netdev", mem_printf("tap,id=net%zu,fd=%d,vhost=off", i, o->taps[i]->fd));
    if (r < 0) return r;
    snprintf(rest, sizeof rest, ",netdev=net%zu,mac=02:4f:00:00:00:%02zx%s", i, i,
             o->emulated ? ",romfile=" : "");
    return add_virtio(to, o, "net", rest);
}

static int build_arguments(const Orlop__VmOrder *o, const struct vmm_ends *ends, struct strv *ret) {
    int r = strv_add(ret, fixed[0]);
    if (r == 0) r = add_sockets(ret, ends); /* before the devices that use them */
    for (size_t i = 1; r == 0 && i < array_len(fixed); i++) r = strv_add(ret, fixed[i]);
    if (r == 0) r = add_control_serial_port(ret, o);
    /* QEMU cannot free a private page of a file. */
    if (r == 0 && !o->may_share_memory)
        r = add_virtio(ret, o, "balloon", ",free-page-reporting=on");
    if (r == 0) r = add_machine_type_options(ret, o, ends->memory);
    if (r == 0 && starts_from_saved_state(o)) r = add_option(ret, "-incoming", mem_strdup("defer"));
    if (r == 0) r = add_processor(ret, o);
    if (r == 0) r = add_kernel(ret, o);
    for (size_t i = 0; r == 0 && i < o->n_disks; i++)
        r = add_disk(ret, o, i, ends->nbd ? ends->nbd[i] : -1);
    for (size_t i = 0; r == 0 && i < o->n_taps; i++) r = add_tap(ret, o, i);
    return r;
}

const struct vmm_ops vmm_qemu = {
    .program = VM_QEMU,
    .boot_ms = 60000,
    .arguments = build_arguments,
    .hear = qmp_receive,
    .await = qmp_wait_for_greeting,
    .save = qmp_save,
    .load = qmp_load,
    .go_on = qmp_resume,
};
