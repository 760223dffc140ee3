// SPDX-License-Identifier: Apache-2.0
#include "prompt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/select.h>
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

/* On macOS, poll does not support terminals. */
static bool stdin_stays_idle(int ms) {
    struct timeval timeout = {.tv_sec = ms / 1000, .tv_usec = (suseconds_t) (ms % 1000) * 1000};
    fd_set fds;
    FD_ZERO(&fds);
    FD_SET(STDIN_FILENO, &fds);
    int r = select(STDIN_FILENO + 1, &fds, NULL, NULL, &timeout);
    return r == 0 || (r < 0 && errno == EINTR);
}

int prompt_confirm(void (*idle)(void *ctx), void *ctx, int idle_ms) {
    auto_free char *line = NULL;
    if (isatty(STDIN_FILENO)) {
        fputs("Continue? [y/N] ", stderr);
        fflush(stderr);
        while (idle && stdin_stays_idle(idle_ms)) idle(ctx);
    }
    int r = prompt_line("", false, "--yes", &line);
    if (r || (line && (*line == 'y' || *line == 'Y'))) return r;
    return cli_fail(EXIT_FAILED, "nothing was changed");
}

static int read_secret(const char *file, struct passphrase *ret) {
    enum { SECRET_FILE_MAX = 4 * PASSPHRASE_MAX };
    auto_free char *data = need(mem_alloc(SECRET_FILE_MAX));
    bool standard = str_eq(file, "-");
    auto_fd int own = standard ? -1 : open(file, O_RDONLY | O_CLOEXEC);
    if (!standard && own < 0) return cli_fail(EXIT_USAGE, "read %s: %s", file, err_text(-errno));
    ssize_t n = fd_read_full(standard ? STDIN_FILENO : own, data, SECRET_FILE_MAX);
    if (n < 0) return cli_fail(EXIT_FAILED, "read %s: %s", file, err_text((int) n));
    passphrase_parse(data, (size_t) n, ret);
    ret->more_lines |= n == SECRET_FILE_MAX;
    explicit_bzero(data, SECRET_FILE_MAX);
    return 0;
}

static int ask_passphrase(const char *question, struct passphrase *ret) {
    char *line = NULL;
    int r = prompt_line(question, true, "--passphrase-file", &line);
    if (line) passphrase_parse(line, strlen(line), ret);
    prompt_free_secret(line);
    return r;
}

int prompt_passphrase(const char *file, bool is_new, struct passphrase *ret) {
    auto_passphrase struct passphrase again = {0};
    int r = file ? read_secret(file, ret) : ask_passphrase("Passphrase: ", ret);
    if (r) return r;
    if (ret->defect && (is_new || !*ret->raw))
        return cli_fail(EXIT_USAGE, "the passphrase %s", ret->defect);
    if (file || !is_new) return 0;
    r = ask_passphrase("Repeat passphrase: ", &again);
    if (r || str_eq(ret->text, again.text)) return r;
    return cli_fail(EXIT_USAGE, "the passphrases do not match");
}

static int read_piped_token(char **ret) {
    auto_passphrase struct passphrase token = {0};
    int r = read_secret("-", &token);
    *ret = need(mem_strdup(*token.text && !token.defect ? token.text : token.raw));
    return r;
}

int prompt_token(const char *given, char **ret) {
    if (!str_eq(given, "-")) {
        *ret = need(mem_strdup(given));
        memset(str_writable(given), 'x', strlen(given));
        return 0;
    }
    int r =
        isatty(STDIN_FILENO) ? prompt_line("Token: ", true, "--token", ret) : read_piped_token(ret);
    return r || **ret ? r : cli_fail(EXIT_USAGE, "the token is empty");
}
