// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/fetcher.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

static const char program_name[] = "orlop-fetch";

static int copy_field(char *to, size_t size, const char *from, const char *what, struct err *err) {
    size_t n = from ? strlen(from) : 0;
    if (n >= size) return err_say(err, -EINVAL, "the %s is too long", what);
    if (n) memcpy(to, from, n + 1);
    return 0;
}

/* FULL is registry/repository:tag. */
static int split_name(const char *full, struct fetch_image *ret, struct err *err) {
    const char *slash = strchr(full, '/'), *colon = strrchr(full, ':');
    size_t host = (size_t) (slash - full), path = (size_t) (colon - slash) - 1;
    if (host >= sizeof ret->registry || path >= sizeof ret->repository)
        return err_say(err, -EINVAL, "the image's name is too long");
    memcpy(ret->registry, full, host);
    memcpy(ret->repository, slash + 1, path);
    return copy_field(ret->tag, sizeof ret->tag, colon + 1, "tag", err);
}

int image__fetcher_build_request(const struct image_pull_request *q, struct fetch_image *ret,
                                 char **ret_full, struct err *err) {
    auto_free char *full = NULL;
    struct fetch_login *l = &ret->login;
    memset(ret, 0, sizeof *ret);
    ret->foreign = !str_empty(q->share.tenant);
    int r = image_name_parse(q->name, &full, ret->hex, err);
    if (r == 0) r = split_name(full, ret, err);
    if (r == 0 && !str_empty(q->digest)) r = image_digest_parse(q->digest, ret->hex, err);
    if (r == 0) r = copy_field(ret->platform, sizeof ret->platform, q->platform, "platform", err);
    if (r == 0) r = copy_field(l->user, sizeof l->user, q->user, "registry user name", err);
    if (r == 0)
        r = copy_field(l->password, sizeof l->password, q->password, "registry password", err);
    if (r == 0) r = copy_field(l->token, sizeof l->token, q->identity_token, "registry token", err);
    if (r == 0) *ret_full = steal_ptr(&full);
    return r;
}

int image__fetcher_start(const struct fetch_image *i, int manifest, struct helper *ret,
                         struct err *err) {
    int r = helper_start(ret, (const char *[]){program_name, NULL}, -1, err);
    if (r < 0) return r;
    r = helper_send(ret->control, i, sizeof *i, manifest);
    if (r == 0) return 0;
    (void) helper_stop(ret, SIGTERM);
    return err_set(err, r, "cannot send to %s", program_name);
}

int image__fetcher_request_transfer(const struct helper *f, const struct fetch_blob *b, int fd,
                                    struct err *err) {
    int r = helper_send(f->control, b, sizeof *b, fd);
    return r < 0 ? err_set(err, r, "cannot send to %s", program_name) : 0;
}

static bool is_digest(const char *hex) {
    return strnlen(hex, IMAGE_HEX_MAX) == IMAGE_HEX_LEN && image_is_hex(hex, IMAGE_HEX_LEN);
}

int image__fetcher_recv(const struct helper *f, struct fetch_reply *ret, struct err *err) {
    int fd;
    int r = helper_recv(f->control, ret, sizeof *ret, &fd);
    fd_close(&fd); /* no descriptor is expected */
    if (r < 0) return err_set(err, r, "cannot receive from %s", program_name);
    if (r == 0)
        return err_say(err, -ECANCELED, "%s exited unexpectedly (possibly low on memory)",
                       program_name);
    ret->err.text[sizeof ret->err.text - 1] = 0;
    str_make_printable(ret->err.text, "");
    if (!is_digest(ret->hex)) *ret->hex = 0;
    if (ret->kind != FETCH_FAILED) return 0;
    return err_say(err, ret->err.code < 0 ? ret->err.code : -EIO, "%s", ret->err.text);
}
