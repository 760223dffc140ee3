// SPDX-License-Identifier: Apache-2.0
/* orlop-fetch: the sandboxed helper that contacts one registry for the agent (image/fetch_protocol.h), or a webhook
 * receiver (webhook.h), ACME server (acme.h) or JSON API (job.h) for the scheduler. */
#include <curl/curl.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/ipc/webhook_protocol.h"
#include "proto/platform/helper.h"
#include "runtime/confine/confine.h"
#include "runtime/fetch/acme.h"
#include "runtime/fetch/bucket.h"
#include "runtime/fetch/job.h"
#include "runtime/fetch/lego.h"
#include "runtime/fetch/serve.h"
#include "runtime/fetch/settings.h"
#include "runtime/fetch/webhook.h"

static bool parent_is_connected(void) {
    char c;
    return recv(HELPER_CONTROL, &c, 1, MSG_PEEK | MSG_DONTWAIT) > 0 || errno == EAGAIN;
}

struct hosts {
    const struct fetch_endpoint *e;
    size_t n;
    struct fetch_trust *trust;
};

static int populate_root(void *ctx, int root, struct err *err) {
    const struct hosts *h = ctx;
    return fetch_copy_dns_and_tls_files(root, h->e, h->n, h->trust, err);
}

static int confine(const struct fetch_endpoint *e, size_t n, struct fetch_trust *ret,
                   struct err *err) {
    struct hosts hosts = {e, n, ret};
    const struct confinement c = {
        .calls =
            (const char *const[]){
                /* files: resolver settings, certificates and the descriptors that it receives */
                "access", "close", "dup", "faccessat", "faccessat2", "fcntl", "fstat", "ftruncate",
                "lseek", "newfstatat", "open", "openat", "pread64", "pwrite64", "read", "readlink",
                "readv", "stat", "statx", "write", "writev",
                /* sockets; `.network` restricts which ones */
                "bind", "connect", "eventfd2", "getpeername", "getsockname", "getsockopt", "ioctl",
                "pipe2", "poll", "ppoll", "recvfrom", "recvmmsg", "recvmsg", "select", "pselect6",
                "sendmmsg", "sendmsg", "sendto", "setsockopt", "shutdown", "socketpair",
                /* memory, threads, time, exit */
                "brk", "clock_gettime", "clock_nanosleep", "exit", "exit_group", "futex", "getegid",
                "geteuid", "getgid", "getpid", "getrandom", "gettid", "gettimeofday", "getuid",
                "madvise", "mmap", "mprotect", "mremap", "munmap", "prlimit64", "restart_syscall",
                "rseq", "rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sched_getaffinity",
                "sched_yield", "set_robust_list", "sigaltstack", "sysinfo", "tgkill", "uname",
                NULL},
        .network = true,
        .furnish = populate_root,
        .ctx = &hosts};
    if (curl_global_init(CURL_GLOBAL_ALL) != CURLE_OK) return err_set(err, -ENOMEM, "libcurl");
    return confine_self(&c, err);
}

static int setup_registry(struct registry *r, const struct fetch_image *image, struct err *err) {
    static struct fetch_settings settings; /* endpoints point to its mirror credentials */
    int e = fetch_settings_read(&settings, err);
    if (e < 0) return e;
    r->patience = fetch_retry_default;
    const char *test = getenv("ORLOP_TEST_PAUSE_MS"); /* shortens retries in tests */
    uint32_t pause_ms;
    if (test && str_to_u32(test, UINT16_MAX, &pause_ms) == 0) r->patience.pause_ms = pause_ms;
    r->n = fetch_endpoints(&settings, image->registry, r->endpoints);
    if (image->foreign) fetch_withhold_credentials(&settings, r->endpoints, r->n);
    registry_init(r, image);
    return confine(r->endpoints, r->n, &r->trust, err);
}

static int serve_acme(void) {
    static struct acme_order order;
    static struct acme_result result;
    struct fetch_trust trust;
    struct err err = {0};
    if (recv(HELPER_CONTROL, &order, sizeof order, 0) != sizeof order) return 2;
    int solver = *order.dns.provider ? lego_fork_dns_solver(&order, &err) : HELPER_CONTROL;
    explicit_bzero(order.dns.credentials, sizeof order.dns.credentials);
    int r = solver < 0 ? solver : confine(NULL, 0, &trust, &err);
    if (r == 0)
        acme_get_cert_or_renewal_info(&order, solver, &result);
    else
        (void) snprintf(result.refusal, sizeof result.refusal, "%s", err.text);
    _exit(send(HELPER_CONTROL, &result, sizeof result, MSG_NOSIGNAL) < 0);
}

int main(int argc, char *argv[]) {
    static struct fetch_image image;
    static struct registry registry;
    struct err err = {0};
    int manifest;
    bool webhook = argc == 2 && str_eq(argv[1], "webhook");
    bool acme = argc == 2 && str_eq(argv[1], "acme");
    bool job = argc == 2 && str_eq(argv[1], "job");
    /* Not dumpable, because the process holds credentials. */
    if ((argc != 1 && !webhook && !acme && !job) || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
        prctl(PR_SET_DUMPABLE, 0) < 0 || !parent_is_connected()) {
        (void) fputs("orlop-fetch is started by `orlop agent`\n", stderr);
        return 2;
    }
    mem_tune_daemon();
    if (webhook) _exit(webhook_serve(HELPER_CONTROL, confine));
    if (job) _exit(job_serve(HELPER_CONTROL, confine));
    if (acme) return serve_acme();
    if (helper_recv(HELPER_CONTROL, &image, sizeof image, &manifest) <= 0) return 0;
    int r = setup_registry(&registry, &image, &err);
    if (r < 0) {
        struct fetch_reply a = {.kind = FETCH_FAILED, .err = err};
        a.err.code = r;
        return helper_send(HELPER_CONTROL, &a, sizeof a, -1) < 0;
    }
    if (image.mode == FETCH_BUCKET)
        bucket_serve_multipart_upload(HELPER_CONTROL, &registry);
    else
        fetch_serve(HELPER_CONTROL, &registry, manifest, true);
    _exit(0); /* also ends the transfer threads */
}
