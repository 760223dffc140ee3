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
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

#define SIGNER "builder"
#define NAMESPACE "orlop-release"

/* program_run needs the signed text to fit in a pipe. A release has about 2 KiB. */
enum { KEYS_BYTES = 64 << 10, SIGNED_BYTES = 16 << 10, TIMEOUT_MS = 60000 };

/* Copies only public keys, in case KEY_FILE is the private key by mistake. */
static int write_allowed_signers(int fd, const char *key_file, struct err *err) {
    auto_free char *text = NULL;
    bool found = false;
    int r = files_read_text(key_file, KEYS_BYTES, &text, err);
    if (r < 0) return err_wrap(err, r, "cannot read the public key %s", key_file);
    for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));) {
        if (!str_starts(line, "ssh-") && !str_starts(line, "ecdsa-") && !str_starts(line, "sk-"))
            continue;
        if (dprintf(fd, SIGNER " %s\n", line) < 0)
            return err_set(err, -errno, "cannot write a temporary file");
        found = true;
    }
    return found ? 0 : err_say(err, -EINVAL, "%s contains no SSH public key", key_file);
}

static int run_ssh_keygen(const char *signers, const char *signature, const char *text,
                          const char *key_file, struct err *err) {
    char program[PROGRAM_PATH_MAX], output[256];
    const char *argv[] = {"ssh-keygen", "-Y", "verify",  "-f", signers,   "-I",
                          SIGNER,       "-n", NAMESPACE, "-s", signature, NULL};
    if (program_in_path(argv[0], program) < 0)
        return err_say(err, -ENOENT, "--public-key needs ssh-keygen: install the OpenSSH client");
    int r = program_run(program, argv, text, TIMEOUT_MS, output, sizeof output);
    if (r <= 0) return r ? err_set(err, r, "cannot run %s", program) : 0;
    output[strcspn(output, "\r\n")] = 0;
    str_make_printable(output, "");
    return err_say(
        err, -EBADMSG,
        "wrong signature: SHA256SUMS was changed, or not signed with %s (ssh-keygen: %s)", key_file,
        output);
}

int release_signature_verify(const char *path, const char *text, const char *key_file,
                             struct err *err) {
    const char *tmp = getenv("TMPDIR");
    auto_free char *signature = need(mem_printf("%s.sig", path)),
                   *signers =
                       need(mem_printf("%s/orlop-signers-XXXXXX", str_empty(tmp) ? "/tmp" : tmp));
    if (access(signature, R_OK) < 0)
        return err_set(err, -errno, "cannot read the signature %s", signature);
    if (strlen(text) > SIGNED_BYTES)
        return err_say(err, -EFBIG, "cannot verify %s: it exceeds %d bytes", path, SIGNED_BYTES);
    auto_fd int fd = mkostemp(signers, O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot create %s", signers);
    int r = write_allowed_signers(fd, key_file, err);
    if (r == 0) r = run_ssh_keygen(signers, signature, text, key_file, err);
    (void) unlink(signers);
    return r;
}
