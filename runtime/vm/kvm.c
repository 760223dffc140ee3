// SPDX-License-Identifier: Apache-2.0
/* The probe is a 2 MiB VM with one vCPU that starts in long mode and executes `lock cmpxchg16b
 * (%rdi); out %al, $0x10`. KVM works if the vCPU exits for the port write. */
#include "kvm.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kvm.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

#if defined __x86_64__

#include <cpuid.h>

enum {
    MEMORY = 2 << 20,
    CODE = 0x1000,
    TABLES = 0x2000, /* three page tables that map all memory as one large page */
    OPERAND = 0x6000,
    STACK = 0x8000,
    PAGE = 0x1000,
    PRESENT = 3, /* and writable */
    LARGE = 0x83,
};

struct probe {
    int kvm, vm, cpu;
    uint8_t *memory;
    struct kvm_run *run;
    size_t run_size;
    struct err *err;
};

/* An ioctl whose failure is reported with the request's name. */
#define KVM_CALL(p, fd, request, arg) kvm_call(p, fd, request, #request, arg)

static int kvm_call(const struct probe *p, int fd, unsigned long request, const char *name,
                    void *arg) {
    int r;
    do r = ioctl(fd, request, arg);
    while (r < 0 && errno == EINTR);
    return r < 0 ? err_set(p->err, -errno, "/dev/kvm is not usable: %s", name) : r;
}

static int make_memory(struct probe *p) {
    static const uint8_t code[] = {0xf0, 0x48, 0x0f, 0xc7, 0x0f, 0xe6, 0x10, 0xf4};
    void *m = mmap(NULL, MEMORY, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (m == MAP_FAILED) return err_set(p->err, -errno, "cannot map memory for the KVM probe");
    p->memory = m;
    const uint64_t tables[] = {(TABLES + PAGE) | PRESENT, (TABLES + 2 * PAGE) | PRESENT, LARGE};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        memcpy(p->memory + TABLES + i * PAGE, &tables[i], sizeof *tables);
    memcpy(p->memory + CODE, code, sizeof code);
    struct kvm_userspace_memory_region r = {.memory_size = MEMORY,
                                            .userspace_addr = (uint64_t) (uintptr_t) m};
    return KVM_CALL(p, p->vm, KVM_SET_USER_MEMORY_REGION, &r);
}

static int make_cpu(struct probe *p) {
    p->cpu = KVM_CALL(p, p->vm, KVM_CREATE_VCPU, NULL);
    if (p->cpu < 0) return p->cpu;
    int size = KVM_CALL(p, p->kvm, KVM_GET_VCPU_MMAP_SIZE, NULL);
    if (size < 0) return size;
    p->run_size = (size_t) size;
    void *m = mmap(NULL, p->run_size, PROT_READ | PROT_WRITE, MAP_SHARED, p->cpu, 0);
    if (m == MAP_FAILED) return err_set(p->err, -errno, "/dev/kvm is not usable: mmap");
    p->run = m;
    return 0;
}

/* Current kernels refuse long mode on a vCPU whose CPUID does not offer it. */
static int set_cpuid(const struct probe *p) {
    enum { ENTRIES = 256 }; /* the kernel's KVM_MAX_CPUID_ENTRIES */
    auto_free struct kvm_cpuid2 *cpuid =
        mem_zalloc(sizeof *cpuid + ENTRIES * sizeof *cpuid->entries);
    if (!cpuid) return err_set(p->err, -ENOMEM, "cannot probe KVM");
    cpuid->nent = ENTRIES;
    int r = KVM_CALL(p, p->kvm, KVM_GET_SUPPORTED_CPUID, cpuid);
    return r < 0 ? r : KVM_CALL(p, p->cpu, KVM_SET_CPUID2, cpuid);
}

static int set_registers(const struct probe *p) {
    enum { CR0 = 0x80050033, CR4_PAE = 0x20, EFER_LONG = 0x500, FLAGS = 2 };
    const struct kvm_segment code = {
        .limit = ~0u, .selector = 8, .type = 11, .present = 1, .s = 1, .l = 1, .g = 1};
    const struct kvm_segment data = {
        .limit = ~0u, .selector = 16, .type = 3, .present = 1, .s = 1, .db = 1, .g = 1};
    struct kvm_sregs s;
    struct kvm_regs regs = {.rip = CODE, .rsp = STACK, .rdi = OPERAND, .rflags = FLAGS};
    int r = KVM_CALL(p, p->cpu, KVM_GET_SREGS, &s);
    if (r < 0) return r;
    s.cs = code;
    s.ds = s.es = s.fs = s.gs = s.ss = data;
    s.cr0 = CR0;
    s.cr3 = TABLES;
    s.cr4 = CR4_PAE;
    s.efer = EFER_LONG;
    r = KVM_CALL(p, p->cpu, KVM_SET_SREGS, &s);
    return r < 0 ? r : KVM_CALL(p, p->cpu, KVM_SET_REGS, &regs);
}

static int run_probe(struct probe *p) {
    p->vm = KVM_CALL(p, p->kvm, KVM_CREATE_VM, NULL);
    int r = p->vm < 0 ? p->vm : make_memory(p);
    if (r == 0) r = make_cpu(p);
    if (r == 0) r = set_cpuid(p);
    if (r == 0) r = set_registers(p);
    if (r == 0) r = KVM_CALL(p, p->cpu, KVM_RUN, NULL);
    if (r != 0 || p->run->exit_reason == KVM_EXIT_IO) return r;
    return err_say(p->err, -ENOTSUP,
                   "/dev/kvm is not usable: a 64-bit test guest stopped with KVM exit reason %u",
                   p->run->exit_reason);
}

int vm_check_kvm_works(struct err *err) {
    struct probe p = {.vm = -1, .cpu = -1, .err = err};
    p.kvm = open("/dev/kvm", O_RDWR | O_CLOEXEC);
    if (p.kvm < 0)
        return errno == ENOENT ? err_say(err, -ENOENT, "this machine has no /dev/kvm")
                               : err_set(err, -errno, "/dev/kvm");
    int r = run_probe(&p);
    if (p.run) munmap(p.run, p.run_size);
    if (p.memory) munmap(p.memory, MEMORY);
    fd_close(&p.cpu);
    fd_close(&p.vm);
    fd_close(&p.kvm);
    return r < 0 ? -ENOTSUP : 0;
}

static bool has_cpuid_ecx_bit(unsigned leaf, unsigned bit) {
    unsigned eax, ebx, ecx, edx;
    return __get_cpuid(leaf, &eax, &ebx, &ecx, &edx) && (ecx & 1u << bit);
}

void vm_load_kvm_module(void) {
    enum { VMX_BIT = 5, SVM_BIT = 2, TIMEOUT_MS = 30000 };
    const bool intel = has_cpuid_ecx_bit(1, VMX_BIT);
    if (!intel && !has_cpuid_ecx_bit(0x80000001, SVM_BIT)) return;
    const char *const argv[] = {(char[]){"/sbin/modprobe"}, (char[]){"-b"},
                                intel ? (char[]){"kvm_intel"} : (char[]){"kvm_amd"}, NULL};
    char output[256];
    /* vm_check_kvm_works() reports the result. */
    (void) program_run(argv[0], argv, "", TIMEOUT_MS, output, sizeof output);
}

#else

void vm_load_kvm_module(void) {
}

int vm_check_kvm_works(struct err *err) {
    return err_say(err, -ENOTSUP, "micro-VMs need an x86-64 processor");
}

#endif
