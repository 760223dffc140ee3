// SPDX-License-Identifier: Apache-2.0
#include "host.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/compose/compose.h"
#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/host_programs.h"
#include "proto/platform/os.h"

static const char script[] = {
#embed "host.sh" suffix(, 0)
};

enum { SCRIPT_BYTES = 1 << 20, OUTPUT_BYTES = 64 << 10, NO_SUDO = 77 };

/* This command has no character that csh or fish treat differently from sh. dd does not read beyond the script. */
#define BOOTSTRAP                                                                                  \
    "sh -c 'if [ \"$(id -u)\" = 0 ]; then set --; elif sudo -n true; then set -- sudo -n; "        \
    "else exit %d; fi; exec \"$@\" sh -c \"$0\"' 'eval \"$(dd bs=1 count=%zu 2>/dev/null)\"'"

int host_init(struct host *h, const char *address) {
    auto_free char *url =
        need(mem_printf("%s%s", str_starts(address, SSH_SCHEME) ? "" : SSH_SCHEME, address));
    struct ssh_target target;
    struct err err = {0};
    *h = (struct host){0};
    if (ssh_parse(url, &target, &err) < 0) return cli_fail(EXIT_USAGE, "%s", err.text);
    snprintf(h->url, sizeof h->url, "%s", url);
    return 0;
}

void host_print_progress(const struct host *h, const char *fmt, ...) {
    char text[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    printf("%s: %s\n", host_label(h), text);
    fflush(stdout);
}

/* The braces make a truncated script a syntax error. */
static char *build_remote_script(const char *const *words) {
    struct buf b;
    buf_init(&b, SCRIPT_BYTES);
    buf_puts(&b, "{ set --");
    for (; *words; words++) {
        buf_puts(&b, " '");
        for (const char *p = *words; *p; p++)
            (void) (*p == '\'' ? buf_puts(&b, "'\\''") : buf_putc(&b, *p));
        buf_putc(&b, '\'');
    }
    buf_printf(&b, "\n%s}", script);
    return need(buf_take(&b));
}

static int open_temporary(void) {
    const char *dir = getenv("TMPDIR");
    return os_open_temporary(str_empty(dir) ? "/tmp" : dir);
}

static int create_ssh_stdin_file(const char *text, const struct release_files *files) {
    auto_fd int fd = open_temporary();
    int r = fd < 0 ? fd : fd_write_all(fd, text, strlen(text));
    if (!r && files) r = fd_write_all(fd, files->installer.data, files->installer.len);
    if (!r && files) r = fd_write_all(fd, files->archive.data, files->archive.len);
    if (!r && files && files->kernel.len)
        r = fd_write_all(fd, files->kernel.data, files->kernel.len);
    if (!r && lseek(fd, 0, SEEK_SET) < 0) r = -errno;
    return r < 0 ? r : steal_fd(&fd);
}

/* RET_OUTPUT is NULL, or OUTPUT_BYTES of zeros. */
static int run_script_over_ssh(const struct host *h, const char *const *words,
                               const struct release_files *files, char *ret_output) {
    auto_free char *text = build_remote_script(words),
                   *command = need(mem_printf(BOOTSTRAP, NO_SUDO, strlen(text)));
    auto_fd int in = create_ssh_stdin_file(text, files), out = open_temporary();
    struct err err = {0};
    struct ssh ssh;
    if (in < 0 || out < 0)
        return cli_fail(EXIT_FAILED, "cannot write a temporary file: %s",
                        err_text(in < 0 ? in : out));
    if (ssh_start(&ssh, h->url, command, in, out, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    (void) ssh_relay_stderr_until(&ssh, NULL);
    int r = ssh_wait(&ssh, &err);
    if (r < 0)
        return cli_fail(cli_exit_of(r), "%s: %s%s", host_label(h), err.text,
                        r == -ECONNRESET ? "; run the same command again to continue" : "");
    if (r == NO_SUDO)
        return cli_fail(EXIT_NOT_PERMITTED,
                        "%s: log in as root, or as a user who has sudo without a password",
                        host_label(h));
    if (r)
        return cli_fail(
            EXIT_FAILED,
            "%s: the %s step failed; fix the error above, then run the same command again",
            host_label(h), words[0]);
    if (ret_output) (void) !pread(out, ret_output, OUTPUT_BYTES - 1, 0);
    return 0;
}

int host_run_script_step(const struct host *h, const char *const *words) {
    return run_script_over_ssh(h, words, NULL, NULL);
}

/* The login scripts may have added other output. */
static void parse_probe_value(const char *output, const char *key, char ret[static FILES_HEX]) {
    const char *at = strstr(output, key), *value = at ? at + strlen(key) : "";
    snprintf(ret, FILES_HEX, "%.*s", (int) strcspn(value, "\n"), value);
}

static int parse_signing_keys(struct host *h, const char *output) {
    static const char key[] = "orlop-signing-key=";
    size_t used = 0;
    for (const char *at = output; (at = strstr(at, key));) {
        at += strlen(key);
        used += (size_t) snprintf(h->signing_keys + used, sizeof h->signing_keys - used, "%.*s\n",
                                  (int) strcspn(at, "\n"), at);
        if (used >= sizeof h->signing_keys)
            return cli_fail(EXIT_FAILED, "%s: its signing keys exceed %d bytes", host_label(h),
                            RELEASE_KEYS_BYTES);
    }
    return 0;
}

int host_probe(struct host *h) {
    auto_free char *output = need(mem_zalloc(OUTPUT_BYTES));
    char machine[FILES_HEX];
    struct err err = {0};
    int r = run_script_over_ssh(h, (const char *[]){"probe", NULL}, NULL, output);
    if (r) return r;
    parse_probe_value(output, "orlop-machine=", machine);
    parse_probe_value(output, "orlop-glibc=", h->glibc);
    str_make_printable(h->glibc, "");
    parse_probe_value(output, "orlop-installed=", h->installed);
    parse_probe_value(output, "orlop-kernel=", h->kernel);
    h->packaged = strstr(output, "orlop-package=") != NULL;
    h->has_systemd = !strstr(output, "orlop-no-systemd=");
    h->microvm = strstr(output, "orlop-microvm=") != NULL;
    h->arch = compose_arch_of(machine);
    if (!h->arch)
        return cli_fail(EXIT_FAILED, "%s: unsupported architecture '%s': nodes are amd64 or arm64",
                        host_label(h), machine);
    const char *certificate = strstr(output, "-----BEGIN CERTIFICATE");
    h->is_member = certificate != NULL;
    if (certificate && cert_inspect(certificate, &h->identity, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s: its node certificate is damaged: %s", host_label(h),
                        err.text);
    return parse_signing_keys(h, output);
}

int host_load_release(const struct host *h, const struct release_source *source,
                      struct release_files *ret) {
    struct err err = {0};
    auto_free char *name = need(mem_printf("the key that %s was installed with", host_label(h)));
    const struct release_keys installed = {h->signing_keys, name};
    if (release_files_load(source, &installed, h->arch, h->microvm, ret, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    if (!*h->glibc || !*ret->glibc || !version_is_older(h->glibc, ret->glibc)) return 0;
    return cli_fail(EXIT_FAILED,
                    "%s has glibc %s, but this release needs %s or later; use a release built on "
                    "Debian 12, which needs only 2.34",
                    host_label(h), h->glibc, ret->glibc);
}

int host_install(const struct host *h, const struct release_files *r) {
    auto_free char *installer = need(mem_printf("%zu", r->installer.len)),
                   *archive = need(mem_printf("%zu", r->archive.len)),
                   *kernel = need(mem_printf("%zu", r->kernel.len));
    host_print_progress(h, "installing Orlop %s for %s", r->version, h->arch);
    return run_script_over_ssh(h,
                               (const char *[]){"install", installer, archive, kernel,
                                                r->archive.name, r->kernel.name, r->checksums,
                                                r->signature ? r->signature : "",
                                                r->keys ? r->keys : "", NULL},
                               r, NULL);
}
