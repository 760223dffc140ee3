// SPDX-License-Identifier: Apache-2.0
/* vm_liar: the init of a micro-VM that has been taken over. It is friendly until it gets its start; then it shouts on the
 * console, and sends output without end, whoever reads it and whatever it was allowed. Where the start's command is
 * `registers` it writes noise into those of all devices instead, and resets the machine. */
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "guest.pb-c.h"
#include "proto/base/fd.h"
#include "proto/guest/frame.h"
#include "proto/guest/session.h"
#include "proto/platform/sys.h"

[[noreturn]] static void off(const char *why) {
    puts(why);
    fflush(stdout);
    reboot(RB_POWER_OFF);
    _exit(1);
}

static void load_modules(void) {
    struct dirent **all;
    int n = scandir("/modules", &all, NULL, alphasort);
    for (int i = 0; i < n; i++) {
        char path[300];
        snprintf(path, sizeof path, "/modules/%s", all[i]->d_name);
        int fd = open(path, O_RDONLY);
        if (fd >= 0) syscall(SYS_finit_module, fd, "", 0);
        close(fd);
    }
}

static int open_port(void) {
    for (int tries = 0; tries < 5000; tries++) {
        int fd = open("/dev/vport0p1", O_RDWR);
        if (fd >= 0) return fd;
        poll(NULL, 0, 1);
    }
    off("no port");
}

static void say(int port, const Orlop__GuestUp *m) {
    static uint8_t frame[GUEST_PREFIX + GUEST_UP_MAX];
    size_t n = orlop__guest_up__pack(m, frame + GUEST_PREFIX);
    for (int i = 0; i < GUEST_PREFIX; i++) frame[i] = (uint8_t) (n >> (8 * i));
    if (fd_write_all(port, frame, GUEST_PREFIX + n) < 0) off("nobody listens");
}

/* --- a kernel that lies to its devices --- */

static uint32_t noise(void) {
    static uint32_t state = 1;
    return state = state * 1103515245 + 12345;
}

/* Each word in turn, so that addresses of queues, their sizes and the bell are all met; small numbers now and then, as a
 * queue that is none says less than one that nearly is. */
static size_t shout_at(const char *path) { /* how many bytes there were */
    enum { ROUNDS = 8, BYTES = 16384 };
    struct stat st;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return 0;
    size_t n = st.st_size > BYTES ? BYTES : (size_t) st.st_size;
    volatile uint32_t *at = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (at == MAP_FAILED) return 0;
    for (size_t i = 0; i < ROUNDS * n / 4; i++) at[i % (n / 4)] = noise() >> (noise() >> 27);
    return n;
}

[[noreturn]] static void shout_at_devices(void) {
    static const char devices[] = "/sys/bus/pci/devices";
    struct dirent **all;
    size_t bytes = 0;
    (void) mkdir("/sys", 0755);
    (void) mkdir("/proc", 0755);
    if (sys_mount("none", "/sys", "sysfs", 0, NULL) < 0) off("no /sys");
    if (sys_mount("none", "/proc", "proc", 0, NULL) < 0) off("no /proc");
    int n = scandir(devices, &all, NULL, alphasort);
    for (int i = 0; i < n; i++)
        for (int k = 0; k < 6; k++) {
            char path[400];
            snprintf(path, sizeof path, "%s/%s/resource%d", devices, all[i]->d_name, k);
            bytes += shout_at(path);
        }
    if (!bytes) off("there are no registers");
    int fd =
        open("/proc/sysrq-trigger", O_WRONLY | O_CLOEXEC); /* a shutdown would wait for devices */
    if (fd < 0 || write(fd, "b", 1) != 1) off("no reset");
    for (;;) pause();
}

int main(void) {
    static uint8_t bytes[GUEST_DATA_MAX];
    Orlop__GuestHello hello = ORLOP__GUEST_HELLO__INIT;
    Orlop__GuestUp m = ORLOP__GUEST_UP__INIT;
    if (getpid() != 1) return 2; /* outside its guest, it would power off the host */
    if (sys_mount("none", "/dev", "devtmpfs", 0, NULL) < 0) off("no /dev");
    load_modules();
    int port = open_port();
    hello.version = GUEST_VERSION;
    hello.kernel = "honest";
    m.what_case = ORLOP__GUEST_UP__WHAT_HELLO;
    m.hello = &hello;
    say(port, &m);
    ssize_t n = read(port, bytes, sizeof bytes);
    if (n <= 0) off("no start");
    if (memmem(bytes, (size_t) n, "registers", 9)) shout_at_devices();
    for (int i = 0; i < 1000; i++) puts("let me out");
    fflush(stdout);
    m.what_case = ORLOP__GUEST_UP__WHAT_STARTED;
    m.started = 2;
    say(port, &m);
    m.what_case = ORLOP__GUEST_UP__WHAT_OUTPUT;
    m.output = (ProtobufCBinaryData){sizeof bytes, bytes};
    for (;;) say(port, &m);
}
