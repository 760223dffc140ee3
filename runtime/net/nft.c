// SPDX-License-Identifier: Apache-2.0
#include "nft.h"

#include <errno.h>
#include <linux/netlink.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/helper.h"

enum { RESPONSE_MAX = 64 << 20, TIMEOUT_S = 300 };

struct nft {
    int netlink;
    struct helper helper;
    struct buf response;
};

int nft_open(struct nft **ret, struct err *err) {
    auto_fd int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    if (fd < 0) return err_set(err, -errno, "cannot open the nftables socket");
    struct nft *nft = mem_zalloc(sizeof *nft);
    if (!nft) return err_set(err, -ENOMEM, "cannot open the nftables socket");
    nft->netlink = steal_fd(&fd);
    buf_init(&nft->response, RESPONSE_MAX);
    *ret = nft;
    return 0;
}

void nft_stop_helper(struct nft *nft) {
    (void) helper_stop(&nft->helper, SIGKILL);
    buf_fini(&nft->response);
    buf_init(&nft->response, RESPONSE_MAX);
}

void nft_close(struct nft *nft) {
    if (!nft) return;
    nft_stop_helper(nft);
    fd_close(&nft->netlink);
    mem_free(nft);
}

static int start_helper(struct nft *nft, struct err *err) {
    static const char *const argv[] = {"orlop-nft", NULL};
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    int pair[2];
    pid_t pid = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot start orlop-nft");
    auto_fd int ours = pair[0], theirs = pair[1];
    if (setsockopt(ours, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) < 0 ||
        setsockopt(ours, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) < 0)
        return err_set(err, -errno, "cannot start orlop-nft");
    const struct program_fd fds[] = {
        {theirs, STDIN_FILENO}, {theirs, STDOUT_FILENO}, {nft->netlink, NFT_NETLINK_FD}};
    int r = helper_spawn(argv, fds, array_len(fds), &pid, err);
    if (r == 0) nft->helper = (struct helper){pid, steal_fd(&ours)};
    return r;
}

/* One write where it fits, so that the helper wakes up once. */
static int send_request(int fd, enum nft_mode mode, const char *text) {
    char first = (char) mode;
    struct iovec parts[] = {{&first, 1}, {str_writable(text), strlen(text) + 1}};
    while (parts[1].iov_len > 0) {
        ssize_t n = sendmsg(fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return -errno;
        size_t sent = (size_t) n - parts[0].iov_len;
        parts[0].iov_len = 0;
        parts[1] = (struct iovec){(char *) parts[1].iov_base + sent, parts[1].iov_len - sent};
    }
    return 0;
}

static int read_response(int fd, struct buf *out) {
    buf_reset(out);
    for (;;) {
        char part[4096];
        ssize_t n = read(fd, part, sizeof part);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return n < 0 ? -errno : -EPIPE;
        int r = buf_add(out, part, (size_t) n);
        if (r < 0 || !part[n - 1]) return r;
    }
}

static int helper_failed(struct nft *nft, int code, struct err *err) {
    int status = helper_stop(&nft->helper, SIGKILL);
    if (code != -EPIPE && code != -ECONNRESET)
        return err_set(err, code == -EAGAIN ? -ETIMEDOUT : code, "no response from orlop-nft");
    return err_say(err, -ECHILD, "orlop-nft %s %d while processing the nftables table orlop",
                   WIFSIGNALED(status) ? "was killed by signal" : "exited with code",
                   WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

static bool has_exited(const struct helper *h) {
    char byte;
    return h->pid && recv(h->control, &byte, 1, MSG_DONTWAIT) == 0;
}

int nft_run(struct nft *nft, enum nft_mode mode, const char *text, struct err *err) {
    if (has_exited(&nft->helper)) nft_stop_helper(nft);
    int r = nft->helper.pid ? 0 : start_helper(nft, err);
    if (r < 0) return r;
    r = send_request(nft->helper.control, mode, text);
    if (r == 0) r = read_response(nft->helper.control, &nft->response);
    if (r < 0) return helper_failed(nft, r, err);
    if (*buf_str(&nft->response) == NFT_RESULT_OUTPUT) return 0;
    const char *message = nft_last_output(nft);
    size_t line = strcspn(message, "\n");
    return err_say(err, strstr(message, err_text(EPERM)) ? -EPERM : -EIO, "nftables: %.*s",
                   (int) (line < 200 ? line : 200), message);
}

const char *nft_last_output(const struct nft *nft) {
    const char *response = buf_str(&nft->response);
    return *response ? response + 1 : response;
}

/* All of V are loaded, or this kernel has no modules. */
static bool are_loaded(const char *const *v) {
    char path[64];
    if (access("/proc/modules", F_OK) < 0) return true;
    for (; *v; v++) {
        snprintf(path, sizeof path, "/sys/module/%s", *v);
        if (access(path, F_OK) < 0) return false;
    }
    return true;
}

void nft_load_modules(void) {
    static const char *const argv[] = {"modprobe",
                                       "-a",
                                       "-q",
                                       "nf_tables",
                                       "nf_conntrack",
                                       "nf_nat",
                                       "nft_ct",
                                       "nf_conntrack_netlink",
                                       "nft_chain_nat",
                                       "nft_nat",
                                       "nft_masq",
                                       "nft_dup_ipv4",
                                       "nft_dup_ipv6",
                                       "nft_numgen",
                                       "nft_fib_inet",
                                       "veth",
                                       "bridge",
                                       "nft_reject_inet",
                                       "tun",
                                       "fuse",
                                       NULL};
    static const char program[] = "/sbin/modprobe";
    char *const env[] = {NULL};
    pid_t pid;
    if (are_loaded(argv + 3) || access(program, X_OK) < 0) return;
    char *copy[sizeof argv / sizeof argv[0]];
    memcpy(copy, argv, sizeof argv); /* posix_spawn takes char *const[] and changes nothing */
    if (posix_spawn(&pid, program, NULL, NULL, copy, env) != 0) return;
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
}
