// SPDX-License-Identifier: Apache-2.0
#include "node_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "defaults.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"

static int remove_file(const char *path) {
    return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

int node_endpoint_parse(const char *text, struct node_nat *ret) {
    struct node_nat nat = {.port = DEFAULT_WIREGUARD_PORT};
    char host[HOST_MAX];
    const char *port;
    if (*text == '[' || str_to_ipv4(host_of(text, host, &port), &nat.address) < 0) return -EINVAL;
    if (*port && str_to_u32(port + 1, UINT16_MAX, &nat.port) < 0) return -EINVAL;
    if (!nat.port || !node_nat_is_valid(nat.address, nat.port)) return -EINVAL;
    *ret = nat;
    return 0;
}

struct node_nat node_endpoint_if_behind_nat(const char *address) {
    struct node_nat nat;
    char host[HOST_MAX];
    if (node_endpoint_parse(host_of(address, host, NULL), &nat) < 0 || host_is_local(host))
        return (struct node_nat){0};
    return nat;
}

int node_endpoint_save(const char *dir, const struct node_nat *nat, struct err *err) {
    char path[PATHS_FULL_MAX + 16], ip[STR_IPV4_MAX], text[NODE_PATH_ENDPOINT_MAX];
    snprintf(path, sizeof path, "%s/endpoint", dir);
    snprintf(text, sizeof text, "%s:%u\n", str_from_ipv4(nat->address, ip), nat->port);
    int r = nat->address ? fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600)
                         : remove_file(path);
    return r < 0 ? err_set(err, r, "cannot update %s", path) : 0;
}

struct node_nat node_endpoint_load(const char *dir) {
    const struct node_nat none = {0};
    struct node_nat nat;
    char path[PATHS_FULL_MAX + 16];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "%s/endpoint", dir);
    if (text_read(path, NODE_PATH_ENDPOINT_MAX, TEXT_KEEP_INVALID, &text, NULL) < 0) return none;
    text[strcspn(text, " \r\n")] = 0;
    return node_endpoint_parse(text, &nat) < 0 ? none : nat;
}

/* Not synced: the agent calls this on its event loop, and the runtime directory does not outlive a boot. */
int probe_result_save(const struct paths *p, const struct probe_result *result) {
    char path[PATHS_FULL_MAX], temporary[PATHS_FULL_MAX];
    paths_run(p, "probes", path);
    if (result->state == PROBES_UNKNOWN) return remove_file(path);
    auto_fd int fd =
        open(paths_run(p, "probes.new", temporary), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0) return -errno;
    int n = result->state == PROBES_OK
                ? dprintf(fd, "ok\n%s", result->unencrypted ? "unencrypted\n" : "")
                : dprintf(fd, "failed\n%s\n%s\n", result->text, result->remedy);
    return n < 0 || rename(temporary, path) < 0 ? -errno : 0;
}

void probe_result_load(const struct paths *p, struct probe_result *ret) {
    static_assert(NODE_PATH_TEXT_MAX == 512, "the field widths below");
    char path[PATHS_FULL_MAX];
    auto_free char *text = NULL;
    *ret = (struct probe_result){.state = PROBES_UNKNOWN};
    if (fd_read_file(AT_FDCWD, paths_run(p, "probes", path), 2 * sizeof *ret, &text, NULL) < 0)
        return;
    ret->unencrypted = str_eq(text, "ok\nunencrypted\n");
    if (str_starts(text, "ok\n"))
        ret->state = PROBES_OK;
    else if (sscanf(text, "failed\n%511[^\n]\n%511[^\n]", ret->text, ret->remedy) == 2)
        ret->state = PROBES_FAILED;
}

int apparmor_error_save(const struct paths *p, const char *reason) {
    char path[PATHS_FULL_MAX];
    paths_run(p, "apparmor-error", path);
    if (!*reason) return remove_file(path);
    return fd_replace_file(AT_FDCWD, path, reason, strlen(reason), 0644);
}

void apparmor_error_load(const struct paths *p, char ret[static ERR_TEXT_MAX]) {
    char path[PATHS_FULL_MAX];
    auto_free char *text = NULL;
    int r = fd_read_file(AT_FDCWD, paths_run(p, "apparmor-error", path), ERR_TEXT_MAX, &text, NULL);
    snprintf(ret, ERR_TEXT_MAX, "%s", r < 0 ? "" : text);
    str_make_printable(ret, "");
}
