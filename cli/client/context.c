// SPDX-License-Identifier: Apache-2.0
#include "context.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cluster_identity.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"
#include "scheduler_list.h"

enum { LIST_BYTES = 1 << 20 };

static bool config_dir(char ret[static CONTEXT_PATH_MAX]) {
    const char *own = getenv("ORLOP_CONFIG_DIR"), *xdg = getenv("XDG_CONFIG_HOME"),
               *home = getenv("HOME");
    int n = !str_empty(own)    ? snprintf(ret, CONTEXT_PATH_MAX, "%s", own)
            : !str_empty(xdg)  ? snprintf(ret, CONTEXT_PATH_MAX, "%s/orlop", xdg)
            : !str_empty(home) ? snprintf(ret, CONTEXT_PATH_MAX, "%s/.config/orlop", home)
                               : -1;
    return n > 0 && n < CONTEXT_PATH_MAX - CONTEXT_NAME_MAX - 16;
}

bool context_path(const char *name, char ret[static CONTEXT_PATH_MAX]) {
    if (!config_dir(ret)) return false;
    size_t n = strlen(ret);
    snprintf(ret + n, CONTEXT_PATH_MAX - n, "/contexts%s%s", *name ? "/" : "", name);
    return true;
}

bool context_default_file_path(char ret[static CONTEXT_PATH_MAX]) {
    if (!config_dir(ret)) return false;
    size_t n = strlen(ret);
    snprintf(ret + n, CONTEXT_PATH_MAX - n, "/context");
    return true;
}

int context_check_name(const char *name) {
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");
    if (n > 0 && !name[n] && n < CONTEXT_NAME_MAX && *name != '.' && *name != '-') return 0;
    return cli_fail(EXIT_USAGE,
                    "invalid context name '%s': use at most %d letters, digits, - _ and .", name,
                    CONTEXT_NAME_MAX - 1);
}

/* Reads the name that `context use` has saved. */
static bool read_default_context_name(char ret[static CONTEXT_NAME_MAX]) {
    char path[CONTEXT_PATH_MAX];
    auto_free char *text = NULL;
    if (!context_default_file_path(path)) return false;
    if (text_read(path, CONTEXT_NAME_MAX, TEXT_STRICT, &text, NULL) < 0) return false;
    text[strcspn(text, "\n")] = 0;
    snprintf(ret, CONTEXT_NAME_MAX, "%s", text);
    return true;
}

bool context_current(const struct cli *cli, char ret[static CONTEXT_NAME_MAX]) {
    const char *name = cli->context ? cli->context : getenv("ORLOP_CONTEXT");
    *ret = 0;
    if (!str_empty(name))
        snprintf(ret, CONTEXT_NAME_MAX, "%s", name);
    else if (!read_default_context_name(ret))
        return false;
    return *ret && !str_eq(ret, "default");
}

static char *context_file_path(const char *name, const char *file) {
    char dir[CONTEXT_PATH_MAX];
    return context_path(name, dir) ? need(mem_printf("%s/%s", dir, file)) : NULL;
}

bool context_exists(const char *name) {
    auto_free char *certificate = context_file_path(name, "node.pem"),
                   *urls = context_file_path(name, CONTEXT_SSH);
    return certificate && urls && (access(certificate, F_OK) == 0 || access(urls, F_OK) == 0);
}

/* PATH is NULL if the configuration directory is unknown. */
static int write_file(const char *path, const char *text) {
    if (!path)
        return cli_fail(EXIT_FAILED,
                        "cannot locate the context directory: set HOME or ORLOP_CONFIG_DIR");
    auto_free char *dir = need(mem_strndup(path, (size_t) (strrchr(path, '/') - path)));
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (!r) r = fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600);
    return r < 0 ? cli_fail(EXIT_FAILED, "write %s: %s", path, err_text(r)) : 0;
}

int context_select(const char *name) {
    char file[CONTEXT_PATH_MAX];
    return write_file(context_default_file_path(file) ? file : NULL, name);
}

void context_read_list_file(const char *name, const char *list, struct strv *ret) {
    auto_free char *path = context_file_path(name, list), *text = NULL;
    if (!path || text_read(path, LIST_BYTES, TEXT_KEEP_INVALID, &text, NULL) < 0) return;
    for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));)
        if (*line) ensure(strv_add(ret, line) == 0);
}

/* Commands can run in parallel. Returns a descriptor, or -1 if the directory is missing or read-only. */
static int lock_context_dir(const char *name) {
    auto_free char *dir = context_file_path(name, ".");
    int lock = dir && access(dir, W_OK) == 0 ? open(dir, O_RDONLY | O_CLOEXEC) : -1;
    if (lock >= 0) (void) flock(lock, LOCK_EX);
    return lock;
}

int context_add_to_list_file(const char *name, const char *list, const char *item) {
    auto_strv struct strv items = {0};
    auto_free char *path = context_file_path(name, list);
    [[maybe_unused]] auto_fd int lock = lock_context_dir(name);
    struct buf text;
    context_read_list_file(name, list, &items);
    if (strv_has(&items, item)) return 0;
    size_t key = strcspn(item, " ") + 1;
    buf_init(&text, 2 * (size_t) LIST_BYTES);
    for (size_t i = 0; i < items.n; i++)
        if (strncmp(items.v[i], item, key) != 0) buf_printf(&text, "%s\n", items.v[i]);
    buf_printf(&text, "%s\n", item);
    int r = write_file(path, buf_str(&text));
    buf_fini(&text);
    return r;
}

/* Writes FIRST, then ITEMS without OMIT; both may be "". A failure is printed, but does not stop the command. */
static void rewrite_list_file(const char *name, const char *list, const char *first,
                              const struct strv *items, const char *omit) {
    auto_free char *path = context_file_path(name, list);
    struct buf text;
    buf_init(&text, 2 * (size_t) LIST_BYTES);
    if (*first) buf_printf(&text, "%s\n", first);
    for (size_t i = 0; i < items->n; i++)
        if (!str_eq(items->v[i], omit)) buf_printf(&text, "%s\n", items->v[i]);
    if (!buf_error(&text)) (void) write_file(path, buf_str(&text));
    buf_fini(&text);
}

void context_forget_node(const char *name, const char *node) {
    auto_strv struct strv hosts = {0}, urls = {0};
    auto_free char *prefix = need(mem_printf("%s ", node));
    auto_fd int lock = lock_context_dir(name);
    context_read_list_file(name, CONTEXT_HOSTS, &hosts);
    context_read_list_file(name, CONTEXT_SSH, &urls);
    for (size_t i = 0; lock >= 0 && i < hosts.n; i++) {
        if (!str_starts(hosts.v[i], prefix)) continue;
        const char *url = hosts.v[i] + strlen(prefix);
        bool is_scheduler = strv_has(&urls, url);
        if (is_scheduler && urls.n == 1) return;
        if (is_scheduler) rewrite_list_file(name, CONTEXT_SSH, "", &urls, url);
        rewrite_list_file(name, CONTEXT_HOSTS, "", &hosts, hosts.v[i]);
    }
}

int context_verify_and_prefer_host(struct client *c, const char *context, const char *url,
                                   struct err *err) {
    auto_strv struct strv known = {0}, marks = {0}, urls = {0};
    context_read_list_file(context, CONTEXT_CLUSTER, &known);
    int r = cluster_identity_check(c, &known, &marks, err);
    auto_fd int lock = r < 0 ? -1 : lock_context_dir(context);
    if (lock < 0) return r;
    if (marks.n) rewrite_list_file(context, CONTEXT_CLUSTER, "", &marks, "");
    context_read_list_file(context, CONTEXT_SSH, &urls);
    if (urls.n && !str_eq(urls.v[0], url) && strv_has(&urls, url))
        rewrite_list_file(context, CONTEXT_SSH, url, &urls, url);
    return 0;
}

/* Due after half the lifetime, or when the scheduler's issuer differs because the CA was
 * rotated. */
static bool renewal_is_due(struct client *c, const struct cert_info *own, int64_t now_s) {
    return now_s >= own->from_s + (own->until_s - own->from_s) / 2 ||
           !str_eq(bus_conn_peer(client_conn(c)).issuer, own->issuer);
}

/* The cluster trusts the old CA until every member has confirmed the new one. */
static void confirm_renewal(struct client *c, const char *ca, struct arena *a) {
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    Orlop__RenewAnswer *answer;
    q.ca = ca;
    (void) !client_try(c, ORLOP__METHOD__RENEW, &q, a, &answer, NULL);
}

/* Renews as a side effect of any command. After a failure, the next command tries again. */
static bool renew_if_due(struct client *c, const char *dir, const struct identity *id) {
    const struct cert_info *own = identity_info(id);
    bool renewed = false;
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    char *key = NULL;
    auto_free char *request = NULL;
    struct arena a;
    Orlop__RenewAnswer *answer;
    int64_t now_s = clock_unix_ms() / 1000;
    if (!renewal_is_due(c, own, now_s)) return false;
    if (identity_export_key_pem(id, &key, NULL) < 0) return false;
    arena_init(&a, 1 << 20);
    if (cert_create_csr(key, &request, NULL) == 0) {
        q.request = request;
        q.keeps_key = true;
        q.ca = own->issuer;
        const Orlop__RenewAnswer *m = NULL;
        /* Retry only if the certificate has expired. */
        unsigned saved_retry_ms = client_set_retry_ms(c, 0);
        if (now_s >= own->until_s) (void) client_set_retry_ms(c, saved_retry_ms);
        if (client_try(c, ORLOP__METHOD__RENEW, &q, &a, &answer, NULL) == 0) m = answer;
        if (m && *m->cert) renewed = identity_save(dir, m->cas, m->cert, key, NULL) == 0;
        if (renewed && !str_eq(m->ca, own->issuer)) confirm_renewal(c, m->ca, &a);
        (void) client_set_retry_ms(c, saved_retry_ms);
    }
    arena_fini(&a);
    cert_wipe_and_free_key(key);
    return renewed;
}

/* The cluster returns its schedulers even to a caller that may not list them. A failure leaves the list as it is. */
static void learn_of_schedulers(struct client *c, const char *dir, const struct identity *id,
                                const Orlop__Members *known, struct arena *a) {
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    const Orlop__RenewAnswer *answer;
    Orlop__Members merged;
    q.ca = identity_info(id)->issuer;
    q.keeps_key = true;
    const unsigned saved_retry_ms = client_set_retry_ms(c, 0);
    const int r = client_try(c, ORLOP__METHOD__RENEW, &q, a, &answer, NULL);
    (void) client_set_retry_ms(c, saved_retry_ms);
    if (r == 0 && answer->members && scheduler_list_merge(known, answer->members, a, &merged))
        (void) members_save(dir, &merged, NULL);
}

/* MAY_RENEW allows one renewal. With a clock that is far ahead, the new certificate would look
 * expired too. */
static int open_with_certificate(const char *name, bool may_renew, struct client **ret,
                                 struct err *err) {
    char dir[CONTEXT_PATH_MAX];
    struct identity *id;
    struct arena a;
    const Orlop__Members *m;
    if (!context_path(name, dir)) return err_say(err, -ENOENT, "HOME is not set");
    int r = identity_load(dir, &id, err);
    if (r == -ENOENT) return err_say(err, r, "no such context: 'orlop context ls' lists them");
    if (r < 0) return r;
    arena_init(&a, 1 << 20);
    r = members_load(dir, &a, &m, err);
    if (!r) r = client_dial_any(m, id, ret, err);
    bool again =
        !r && may_renew && renew_if_due(*ret, dir, id) &&
        identity_info(id)->until_s <= clock_unix_ms() / 1000; /* expired: could only renew */
    if (!r && !again) learn_of_schedulers(*ret, dir, id, m, &a);
    arena_fini(&a);
    identity_free(id);
    if (!again) return r;
    client_close(*ret);
    return open_with_certificate(name, false, ret, err);
}

int context_open(const char *name, struct client **ret, struct err *err) {
    auto_strv struct strv urls = {0};
    context_read_list_file(name, CONTEXT_SSH, &urls);
    return urls.n ? client_dial_ssh(&urls, context_verify_and_prefer_host, name, ret, err)
                  : open_with_certificate(name, true, ret, err);
}
