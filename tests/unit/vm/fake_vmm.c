// SPDX-License-Identifier: Apache-2.0
/* A program in QEMU's place, in its cage: fake_vmm MODE CONTROL MONITOR CONSOLE. It is monitor and guest in
 * one, and as honest as MODE says. */
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/kvm.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"

static struct guest_channel channel;
static struct arena arena;
static int control, monitor, console;

static void flush(void) {
    while (guest_channel_pending(&channel)) {
        struct pollfd p = {control, POLLOUT, 0};
        poll(&p, 1, -1);
        if (guest_channel_flush(&channel) < 0) _exit(0);
    }
}

static void say(Orlop__GuestUp *m) {
    if (guest_channel_queue_frame(&channel, &m->base) < 0) abort();
    flush();
}

#define SAY(number, member, CASE, ...)                                                             \
    do {                                                                                           \
        Orlop__GuestUp m_ = ORLOP__GUEST_UP__INIT;                                                 \
        m_.process = (number);                                                                     \
        m_.what_case = ORLOP__GUEST_UP__WHAT_##CASE;                                               \
        m_.member = __VA_ARGS__;                                                                   \
        say(&m_);                                                                                  \
    } while (0)

static void say_bytes(uint64_t process, const void *p, size_t n) {
    static uint8_t copy[GUEST_DATA_MAX];
    memcpy(copy, p, n);
    SAY(process, output, OUTPUT, (ProtobufCBinaryData){n, copy});
}

static void say_text(uint64_t process, const char *text) {
    say_bytes(process, text, strlen(text));
}

static void say_end(uint64_t process, int wait_status, bool oom) {
    Orlop__GuestEnd e = ORLOP__GUEST_END__INIT;
    e.wait_status = wait_status;
    e.out_of_memory = oom;
    SAY(process, ended, ENDED, &e);
}

static void hello(uint32_t version) {
    Orlop__GuestHello h = ORLOP__GUEST_HELLO__INIT;
    h.version = version;
    h.kernel = "6.1.0-fake";
    SAY(0, hello, HELLO, &h);
}

/* The next frame; it stays until the one after it. The end of the channel is ours. */
static const Orlop__GuestDown *next(void) {
    Orlop__GuestDown *d = NULL;
    arena_fini(&arena);
    arena_init(&arena, GUEST_DOWN_BUDGET);
    while (guest_channel_next(&channel, &orlop__guest_down__descriptor, &arena, &d, NULL) == 0) {
        struct pollfd p = {control, POLLIN, 0};
        poll(&p, 1, -1);
        if (guest_channel_read(&channel) == -EPIPE) _exit(0);
    }
    return d;
}

static const Orlop__GuestDown *wait_for(int what) {
    const Orlop__GuestDown *d = next();
    while ((int) d->what_case != what) d = next();
    return d;
}

static void greet_monitor(int major) {
    dprintf(monitor,
            "{\"QMP\": {\"version\": {\"qemu\": {\"major\": %d}}, \"capabilities\": []}}\r\n",
            major);
}

static void stay(void) {
    for (;;) poll(NULL, 0, -1);
}

static void start(void) {
    greet_monitor(7);
    hello(GUEST_VERSION);
    wait_for(ORLOP__GUEST_DOWN__WHAT_START);
    SAY(0, started, STARTED, 2);
}

/* --- honest ones --- */

static void run_code(void) {
    uint8_t text[] = "to stderr\n";
    start();
    say_text(0, "to stdout\n");
    SAY(0, errors, ERRORS, (ProtobufCBinaryData){sizeof text - 1, text});
    say_end(0, 7 << 8, false);
}

/* A copy of a machine, which has greeted somebody else. */
static void run_copy(void) {
    greet_monitor(7);
    wait_for(ORLOP__GUEST_DOWN__WHAT_GREET);
    hello(GUEST_VERSION);
    wait_for(ORLOP__GUEST_DOWN__WHAT_START);
    SAY(0, started, STARTED, 2);
    say_text(0, "a copy\n");
    say_end(0, 0, false);
}

/* It answers when it is asked to stand still; or, being slow, only when it is told to go on. */
static void stand_still(bool late) {
    start();
    say_text(0, "ready\n");
    wait_for(ORLOP__GUEST_DOWN__WHAT_STILL);
    say_text(0, "asked\n");
    if (!late) SAY(0, still, STILL, true);
    wait_for(ORLOP__GUEST_DOWN__WHAT_RENEW);
    if (late) SAY(0, still, STILL, true);
    say_end(0, 0, false);
}

static void run_still(void) {
    stand_still(false);
}

static void run_still_late(void) {
    stand_still(true);
}

static void run_still_unasked(void) {
    start();
    SAY(0, still, STILL, true);
    stay();
}

/* Confirms the second idle check, and exits when it is thawed. */
static void run_idle(void) {
    start();
    wait_for(ORLOP__GUEST_DOWN__WHAT_CHECK_IDLE);
    SAY(0, idle, IDLE, false);
    if (next()->what_case != ORLOP__GUEST_DOWN__WHAT_CHECK_IDLE) _exit(1);
    SAY(0, idle, IDLE, true);
    wait_for(ORLOP__GUEST_DOWN__WHAT_STILL);
    SAY(0, still, STILL, true);
    wait_for(ORLOP__GUEST_DOWN__WHAT_RENEW);
    say_end(0, 0, false);
}

static void run_idle_unasked(void) {
    start();
    SAY(0, idle, IDLE, true);
    stay();
}

static void run_oom(void) {
    start();
    say_end(0, SIGKILL, true);
}

static void run_signal(void) {
    start();
    say_text(0, "ready\n");
    say_end(0, (int) wait_for(ORLOP__GUEST_DOWN__WHAT_SIGNAL)->signal, false);
}

/* cat: as much as it has credit for, and no more. */
static void run_cat(void) {
    struct buf b;
    bool ended = false;
    size_t credit = GUEST_WINDOW;
    buf_init(&b, GUEST_WINDOW);
    start();
    while (!ended || b.len) {
        const Orlop__GuestDown *d = next();
        if (d->what_case == ORLOP__GUEST_DOWN__WHAT_CREDIT) credit += d->credit;
        if (d->what_case == ORLOP__GUEST_DOWN__WHAT_INPUT) {
            ended = d->input.len == 0;
            if (buf_add(&b, d->input.data, d->input.len) < 0) abort(); /* more than it was let */
        }
        while (b.len && credit) {
            size_t n = b.len < credit ? b.len : credit;
            if (n > GUEST_DATA_MAX) n = GUEST_DATA_MAX;
            say_bytes(0, b.data, n);
            buf_consume(&b, n);
            credit -= n;
            if (!ended) SAY(0, credit, CREDIT, (uint32_t) n);
        }
    }
    say_end(0, 0, false);
}

static void run_fail(void) {
    Orlop__KeeperFailure f = ORLOP__KEEPER_FAILURE__INIT;
    greet_monitor(7);
    hello(GUEST_VERSION);
    wait_for(ORLOP__GUEST_DOWN__WHAT_START);
    f.error = ENOENT;
    f.phase = "exec";
    f.text = "\"nginxx\": executable file not found in $PATH";
    SAY(0, failed, FAILED, &f);
}

/* Execs: the first word of each says what becomes of it. */
static void run_execs(void) {
    start();
    say_text(0, "ready\n");
    for (;;) {
        const Orlop__GuestDown *d = next();
        if (d->what_case == ORLOP__GUEST_DOWN__WHAT_SIGNAL) {
            say_end(d->process, (int) d->signal, false);
            if (!d->process) return;
        }
        if (d->what_case != ORLOP__GUEST_DOWN__WHAT_EXEC) continue;
        SAY(d->process, started, STARTED, 3);
        say_text(d->process, d->exec->argv[0]);
        if (!str_eq(d->exec->argv[0], "sleep")) say_end(d->process, 3 << 8, false);
    }
}

/* --- others --- */

static void run_panic(void) {
    static const char text[] =
        "[    0.1] VFS: oh\r\n[    0.2] Kernel panic - not syncing: no init\r\n[    0.3] x\r\n";
    greet_monitor(7);
    (void) !write(console, text, sizeof text - 1);
    dprintf(
        monitor,
        "{\"event\": \"SHUTDOWN\", \"data\": {\"guest\": true, \"reason\": \"guest-reset\"}}\r\n");
}

static void run_refusal(void) {
    fputs("qemu-system-x86_64: -M microvm: unsupported machine type\n", stderr);
    _exit(1);
}

static void run_old(void) {
    greet_monitor(5);
    stay();
}

static void run_silence(void) {
    greet_monitor(7);
    stay();
}

static void run_other_version(void) {
    greet_monitor(7);
    hello(GUEST_VERSION + 1);
    stay();
}

static void run_unknown_process(void) {
    start();
    say_end(12, 0, false);
    stay();
}

static void run_too_much(void) {
    static char text[GUEST_DATA_MAX];
    start();
    for (int i = 0; i < 100; i++) say_bytes(0, text, sizeof text); /* nobody reads them */
    stay();
}

static void run_long_frame(void) {
    start();
    (void) !write(control, "\xff\xff\xff\x7f", 4);
    stay();
}

static void run_noise(void) {
    start();
    (void) !write(control, "\x08\0\0\0abcdefgh", 12);
    stay();
}

static void run_monitor_flood(void) {
    char text[4096];
    memset(text, 'a', sizeof text);
    while (write(monitor, text, sizeof text) > 0) {
    }
    stay();
}

/* 64 MiB on the console and on stderr: read, and forgotten. */
static void run_console_flood(void) {
    static char text[64 << 10];
    memset(text, 'x', sizeof text);
    start();
    for (int i = 0; i < 1024; i++)
        if (write(console, text, sizeof text) < 0 || write(2, text, sizeof text) < 0) abort();
    say_end(0, 0, false);
}

/* --- the cage --- */

static void tried(const char *what, long result) {
    char line[128];
    int e = errno;
    snprintf(line, sizeof line, "%s: %s\n", what,
             result >= 0   ? "done"
             : e == EPERM  ? "refused"
             : e == ENOSYS ? "absent"
                           : "failed");
    say_text(0, line);
}

static void *thread_stack(void) {
    enum { SIZE = 64 << 10 };
    char *p = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return p + SIZE;
}

static int thread(void *) {
    return 0;
}

static long made(long pid) {
    if (pid == 0) _exit(0);
    return pid;
}

/* What is named here does not exist, or is ours: were one let through, it would harm nobody. */
static void run_cage(void) {
    char program[] = "/bin/true", *const argv[] = {program, NULL};
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    start();
    pid_t parent = getppid();
    tried("open to write", open("/nowhere/orlop-caged", O_WRONLY | O_CREAT, 0600));
    tried("open /dev/null to write", open("/dev/null", O_WRONLY));
    tried("creat", syscall(SYS_creat, "/nowhere/orlop-caged", 0600));
    tried("unlink", unlink("/nowhere/orlop-caged"));
    tried("socket", socket(AF_UNIX, SOCK_STREAM, 0));
    tried("connect", connect(control, (struct sockaddr *) &a, sizeof a));
    tried("fork", made(syscall(SYS_fork)));
    tried("clone", made(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0)));
    tried("clone3", syscall(SYS_clone3, NULL, 0));
    tried("unshare", unshare(CLONE_NEWUSER));
    tried("execve", execve(argv[0], argv, NULL));
    tried("execveat", syscall(SYS_execveat, AT_FDCWD, argv[0], argv, NULL, 0));
    tried("ptrace", ptrace(PTRACE_SEIZE, parent, 0, 0));
    tried("process_vm_writev", syscall(SYS_process_vm_writev, parent, NULL, 0, NULL, 0, 0));
    tried("mount", mount("none", "/nowhere", "tmpfs", 0, NULL));
    tried("kill another", kill(parent, 0));
    tried("tgkill another", syscall(SYS_tgkill, parent, parent, 0));
    tried("pidfd_open", syscall(SYS_pidfd_open, parent, 0));
    tried("bpf", syscall(SYS_bpf, 0, NULL, 0));
    tried("io_uring_setup", syscall(SYS_io_uring_setup, 1, NULL));
    tried("seccomp", syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, NULL));
    tried("prctl for a filter", prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL, 0, 0));
    tried("setsockopt", setsockopt(control, SOL_SOCKET, SO_ATTACH_FILTER, NULL, 0));
    tried("huge pages", syscall(SYS_mmap, NULL, 0, PROT_READ, MAP_PRIVATE | MAP_HUGETLB, -1, 0));
    tried("a file of huge pages", syscall(SYS_memfd_create, "huge", MFD_HUGETLB));
    tried("flock", syscall(SYS_flock, -1, LOCK_UN));
    tried("own name", prctl(PR_SET_NAME, "caged", 0, 0, 0));
    tried("own signal", kill(getpid(), 0));
    tried("thread", clone(thread, thread_stack(),
                          CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD, NULL));
    tried("open to read", open("/", O_RDONLY));
    say_end(0, 0, false);
}

static int find_disk(void) {
    for (int fd = 3; fd < 1024; fd++) {
        char path[32], name[32] = "";
        snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        if (readlink(path, name, sizeof name - 1) > 0 && str_starts(name, "/memfd:disk "))
            return fd;
    }
    abort();
}

/* Without a descriptor: the kernel says EBADF to what gets there. */
static void asked(const char *what, long result) {
    errno = errno == EBADF ? 0 : EPERM;
    tried(what, errno ? result : 0);
}

static void run_disk(void) {
    enum { PAGE = 4096 };
    int disk = find_disk();
    const off_t end = lseek(disk, 0, SEEK_END);
    const unsigned long reserve = _IOW('X', 42, char[48]); /* FS_IOC_RESVSP64 */
    signal(SIGXFSZ, SIG_IGN);
    start();
    tried("write its last byte", pwrite(disk, "x", 1, end - 1));
    tried("write behind it", pwrite(disk, "x", 1, end));
    tried("truncate", ftruncate(disk, end + PAGE));
    tried("allocate", fallocate(disk, 0, end, PAGE));
    tried("zero", fallocate(disk, FALLOC_FL_ZERO_RANGE, end, PAGE));
    asked("discard", fallocate(-1, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, PAGE));
    asked("reserve", fallocate(-1, FALLOC_FL_KEEP_SIZE, end, PAGE));
    asked("reserve zeros", fallocate(-1, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE, end, PAGE));
    asked("insert", fallocate(-1, FALLOC_FL_INSERT_RANGE, 0, PAGE));
    asked("reserve by ioctl", ioctl(-1, reserve, NULL));
    asked("KVM", ioctl(-1, KVM_SET_USER_MEMORY_REGION, NULL));
    asked("FIONBIO", ioctl(-1, FIONBIO, NULL));
    asked("offloads of a tap", ioctl(-1, TUNSETOFFLOAD, 0));
    asked("keep a tap", ioctl(-1, TUNSETPERSIST, 1));
    asked("line discipline", ioctl(-1, TIOCSETD, NULL));
    asked("flags", fcntl(-1, F_GETFL));
    tried("lock a part", fcntl(disk, F_SETLK, &(struct flock){.l_type = F_WRLCK, .l_len = 1}));
    asked("lock by its opening", fcntl(-1, F_OFD_SETLK, NULL));
    asked("lease", fcntl(-1, F_SETLEASE, F_WRLCK));
    say_end(0, 0, false);
}

static const struct mode {
    const char *name;
    void (*run)(void);
} modes[] = {{"code", run_code},
             {"copy", run_copy},
             {"still", run_still},
             {"still late", run_still_late},
             {"still unasked", run_still_unasked},
             {"idle", run_idle},
             {"idle unasked", run_idle_unasked},
             {"oom", run_oom},
             {"signal", run_signal},
             {"cat", run_cat},
             {"fail", run_fail},
             {"execs", run_execs},
             {"panic", run_panic},
             {"refusal", run_refusal},
             {"old", run_old},
             {"silence", run_silence},
             {"other version", run_other_version},
             {"unknown process", run_unknown_process},
             {"too much", run_too_much},
             {"long frame", run_long_frame},
             {"noise", run_noise},
             {"monitor flood", run_monitor_flood},
             {"console flood", run_console_flood},
             {"cage", run_cage},
             {"disk", run_disk}};

int main(int argc, char **argv) {
    if (argc != 5) return 2;
    control = atoi(argv[2]);
    monitor = atoi(argv[3]);
    console = atoi(argv[4]);
    if (fcntl(control, F_SETFL, O_NONBLOCK) < 0) return 2;
    (void) fcntl(console, F_SETFL, 0);
    guest_channel_init(&channel, control, GUEST_DOWN_MAX);
    arena_init(&arena, GUEST_DOWN_BUDGET);
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
        if (str_eq(argv[1], modes[i].name)) {
            modes[i].run();
            _exit(0); /* a leak checker at the end would want to trace */
        }
    return 2;
}
