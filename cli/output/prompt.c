// SPDX-License-Identifier: Apache-2.0
#include "prompt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "term.h"

enum { WORD_MAX = 4096 };

void prompt_free_secret(char *secret) {
    if (secret) explicit_bzero(secret, strlen(secret));
    mem_free(secret);
}

int prompt_line(const char *question, bool secret, const char *otherwise, char **ret) {
    char line[WORD_MAX];
    if (!isatty(STDIN_FILENO))
        return cli_fail(EXIT_USAGE, "cannot prompt, stdin is not a terminal: use %s", otherwise);
    fputs(question, stderr);
    if (secret && term_hide(STDIN_FILENO) < 0)
        return cli_fail(EXIT_FAILED, "cannot turn off terminal echo");
    char *got = fgets(line, sizeof line, stdin);
    if (secret) term_restore();
    if (secret) fputc('\n', stderr);
    if (!got) return cli_fail(EXIT_FAILED, "no input was entered");
    line[strcspn(line, "\r\n")] = 0;
    *ret = need(mem_strdup(line));
    explicit_bzero(line, sizeof line);
    return 0;
}

static int read_word(const char *file, char **ret) {
    char text[WORD_MAX] = "";
    bool standard = str_eq(file, "-");
    auto_fd int own = standard ? -1 : open(file, O_RDONLY | O_CLOEXEC);
    if (!standard && own < 0) return cli_fail(EXIT_USAGE, "read %s: %s", file, err_text(-errno));
    ssize_t n = fd_read_full(standard ? STDIN_FILENO : own, text, sizeof text - 1);
    if (n < 0) return cli_fail(EXIT_FAILED, "read %s: %s", file, err_text((int) n));
    text[strcspn(text, "\r\n")] = 0;
    *ret = need(mem_strdup(text));
    explicit_bzero(text, sizeof text);
    return 0;
}

int prompt_passphrase(const char *file, bool twice, char **ret) {
    static const char otherwise[] = "--passphrase-file";
    char *again = NULL;
    *ret = NULL;
    int r = file ? read_word(file, ret) : prompt_line("Passphrase: ", true, otherwise, ret);
    if (!r && !**ret) r = cli_fail(EXIT_USAGE, "the passphrase is empty");
    if (!r && !file && twice) r = prompt_line("Repeat passphrase: ", true, otherwise, &again);
    if (!r && again && !str_eq(*ret, again))
        r = cli_fail(EXIT_USAGE, "the passphrases do not match");
    prompt_free_secret(again);
    if (r) {
        prompt_free_secret(*ret);
        *ret = NULL;
    }
    return r;
}

int prompt_token(const char *given, char **ret) {
    if (!str_eq(given, "-")) {
        *ret = need(mem_strdup(given));
        memset((char *) (uintptr_t) given, 'x', strlen(given));
        return 0;
    }
    int r =
        isatty(STDIN_FILENO) ? prompt_line("Token: ", true, "--token", ret) : read_word("-", ret);
    return r || **ret ? r : cli_fail(EXIT_USAGE, "the token is empty");
}
