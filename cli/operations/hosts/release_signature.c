// SPDX-License-Identifier: Apache-2.0
#include "release_signature.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

#define SIGNER "builder"
#define NAMESPACE "orlop-release"

/* program_run needs the signed text to fit in a pipe. A release has about 2 KiB. */
enum { SIGNED_BYTES = 16 << 10, TIMEOUT_MS = 60000 };

int release_signature_read_keys(const char *file, char **ret, struct err *err) {
    auto_free char *text = NULL;
    int r = files_read_text(file, RELEASE_KEYS_BYTES - 2, &text, err);
    if (r < 0) return err_wrap(err, r, "cannot read the public key %s", file);

    struct buf keys;
    buf_init(&keys, RELEASE_KEYS_BYTES);
    for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));)
        if (str_starts(line, "ssh-") || str_starts(line, "ecdsa-") || str_starts(line, "sk-"))
            buf_printf(&keys, "%s\n", line);
    if (!keys.len) return err_say(err, -EINVAL, "%s contains no SSH public key", file);
    *ret = need(buf_take(&keys));
    return 0;
}

static int write_allowed_signers(int fd, const char *keys, struct err *err) {
    for (const char *line = keys, *end; (end = strchr(line, '\n')); line = end + 1)
        if (dprintf(fd, SIGNER " %.*s\n", (int) (end - line), line) < 0)
            return err_set(err, -errno, "cannot write a temporary file");
    return 0;
}

static int run_ssh_keygen(const char *signers, const char *signature, const char *text,
                          const char *key_name, struct err *err) {
    char program[PROGRAM_PATH_MAX], output[256];
    const char *argv[] = {"ssh-keygen", "-Y", "verify",  "-f", signers,   "-I",
                          SIGNER,       "-n", NAMESPACE, "-s", signature, NULL};
    if (program_in_path(argv[0], program) < 0)
        return err_say(err, -ENOENT,
                       "checking the signature needs ssh-keygen: install the OpenSSH client");
    int r = program_run(program, argv, text, TIMEOUT_MS, output, sizeof output);
    if (r <= 0) return r ? err_set(err, r, "cannot run %s", program) : 0;
    output[strcspn(output, "\r\n")] = 0;
    str_make_printable(output, "");
    return err_say(
        err, -EBADMSG,
        "wrong signature: SHA256SUMS was changed, or not signed with %s (ssh-keygen: %s)", key_name,
        output);
}

int release_signature_verify(const char *signature, const char *text,
                             const struct release_keys *keys, struct err *err) {
    const char *tmp = getenv("TMPDIR");
    auto_free char *signers =
        need(mem_printf("%s/orlop-signers-XXXXXX", str_empty(tmp) ? "/tmp" : tmp));
    if (strlen(text) > SIGNED_BYTES)
        return err_say(err, -EFBIG, "cannot verify SHA256SUMS: it exceeds %d bytes", SIGNED_BYTES);
    auto_fd int fd = mkostemp(signers, O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot create %s", signers);
    int r = write_allowed_signers(fd, keys->lines, err);
    if (r == 0) r = run_ssh_keygen(signers, signature, text, keys->name, err);
    (void) unlink(signers);
    return r;
}
