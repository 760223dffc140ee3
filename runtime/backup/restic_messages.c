// SPDX-License-Identifier: Apache-2.0
#include "runtime/backup/restic_messages.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

#define DAMAGED "the repository is damaged"
#define UNOPENED "cannot open the repository"

/* Since version 0.17, restic retries for 15 minutes even after a wrong port or certificate. */
enum { RESTIC_OPEN_RETRIES_MAX = 3 };

/* The most specific first. */
static const struct known_message {
    const char *pattern;
    int code;
    const char *text;
    enum { FROM_PATTERN, AFTER_PATTERN, FIRST_LINE } detail;
} known_messages[] = {
    {"no space left on device", -ENOSPC, "a disk is full", FROM_PATTERN},
    {"wrong password", -EKEYREJECTED, "the passphrase is wrong", FROM_PATTERN},
    {"repository is already locked", -ENOLCK, "restic", FROM_PATTERN},
    {"unable to open config file: ", -ENOMEDIUM, UNOPENED, AFTER_PATTERN},
    {"unable to start the sftp session", -ENOTCONN, UNOPENED, FROM_PATTERN},
    {" failed: client.", -EIO, "cannot access the S3 bucket", AFTER_PATTERN},
    {"ciphertext verification failed", -EBADMSG, DAMAGED, FROM_PATTERN},
    {"invalid data returned", -EBADMSG, DAMAGED, FROM_PATTERN},
    {"not found in repository", -EBADMSG, DAMAGED, FROM_PATTERN},
    {"Unknown blob ", -EBADMSG, DAMAGED, FROM_PATTERN},
    {"repository contains errors", -EBADMSG, DAMAGED, FIRST_LINE},
    {"storing the file again", -EAGAIN, "restic", FROM_PATTERN},
    /* restic 0.14 omits the text of the previous error from its JSON. */
    {"{},\"during\":\"archival\",", -EAGAIN, "restic cannot save a file", AFTER_PATTERN},
    {"ignoring error for", -EIO, "restic", FROM_PATTERN},
    {"Fatal: ", -EIO, "restic", AFTER_PATTERN},
};

static const char *text_after(const char *line, const char *pattern) {
    const char *at = strstr(line, pattern);
    return at ? at + strlen(pattern) : NULL;
}

static void copy_printable_message(char to[static ERR_TEXT_MAX], const char *text) {
    snprintf(to, ERR_TEXT_MAX, "%.*s", ERR_TEXT_MAX - 1, text);
    str_make_printable(to, "");
}

/* With --json, version 0.18 wraps its last error. The line may be truncated, so it is not parsed as JSON. */
static void unwrap_exit_error(char *line) {
    const char *from = *line == '{' ? text_after(line, "\"message\":\"") : NULL;
    if (!from) return;
    for (; *from && *from != '"' && !str_starts(from, "\\n"); from++) {
        if (str_starts(from, "\\\"") || str_starts(from, "\\\\")) from++;
        *line++ = *from;
    }
    *line = 0;
}

static bool reports_missing_repository(const char *line) {
    return strstr(line, "specified key does not exist") || strstr(line, "bucket does not exist") ||
           strstr(line, "config: no such file");
}

static bool match_known_message(struct restic_messages *m, const char *line) {
    for (unsigned i = 0; i < array_len(known_messages); i++) {
        const struct known_message *k = &known_messages[i];
        const char *detail = strstr(line, k->pattern);
        if (!detail) continue;
        if (m->error.code && m->rank <= i) return true;
        if (k->detail == AFTER_PATTERN) detail += strlen(k->pattern);
        if (k->detail == FIRST_LINE && *m->first) detail = m->first;
        m->rank = i;
        if (k->code == -ENOMEDIUM && reports_missing_repository(line))
            err_say(&m->error, k->code, "there is no repository at that address");
        else
            err_say(&m->error, k->code, "%s: %s", k->text, detail);
        return true;
    }
    return false;
}

static void record_fatal_error(struct restic_messages *m, int code, const char *text,
                               const char *detail) {
    err_say(&m->error, code, "%s: %s", text, detail);
    m->failed = true;
}

/* A failed storage request: "Remove(<snapshot/ID>) returned error, retrying after 1s: CAUSE". */
static void record_storage_error(struct restic_messages *m, const char *line, const char *cause) {
    bool denied = strstr(cause, "403 Forbidden") || strstr(cause, "Access Denied") ||
                  strstr(cause, "not authorized");
    copy_printable_message(m->retried, cause);
    if (denied && str_starts(line, "Remove(") && !str_starts(line, "Remove(<lock"))
        record_fatal_error(m, -EROFS, "the repository refuses deletions", cause);
    else if (str_starts(line, "Save(<lock") && (denied || strstr(cause, "read-only file system")))
        record_fatal_error(m, -EIO, "the repository refuses writes", cause);
    else if (str_starts(line, "Stat(<config") && ++m->open_retries == RESTIC_OPEN_RETRIES_MAX)
        record_fatal_error(m, reports_missing_repository(cause) ? -ENOMEDIUM : -EIO, UNOPENED,
                           cause);
}

static void interpret_line(struct restic_messages *m, char *line) {
    unwrap_exit_error(line);
    const char *ssh = text_after(line, "subprocess ssh: "), *cause = text_after(line, ": "),
               *total = text_after(line, "Fatal: There were ");
    if (total) m->total_errors = strtoul(total, NULL, 10);
    m->skipped_snapshot |= strstr(line, "Ignoring") || strstr(line, "could not load snapshot");
    if (ssh) {
        if (*ssh) copy_printable_message(m->ssh, ssh);
    } else if (strstr(line, ": xattr.LRemove ") || strstr(line, ": xattr.LSet ") ||
               strstr(line, ": xattr.Set ")) {
        m->label_errors++;
    } else if (str_starts(line, "unable to remove ") && str_ends(line, " from the repository")) {
        record_fatal_error(m, -EIO, "cannot delete from the repository",
                           *m->retried ? m->retried : line);
    } else {
        bool known = match_known_message(m, line);
        if (cause && (strstr(line, ") returned error, retrying") || strstr(line, ">) failed: ")))
            record_storage_error(m, line, cause);
        else if (!known && !*m->first)
            copy_printable_message(m->first, line);
    }
}

void restic_messages_add(struct restic_messages *m, const char *data, size_t len) {
    for (size_t i = 0; i < len && !m->failed; i++) {
        if (data[i] == '\n' || data[i] == '\r') {
            m->line[m->line_len] = 0;
            m->line_len = 0;
            interpret_line(m, m->line);
        } else if (m->line_len < sizeof m->line - 1) {
            m->line[m->line_len++] = data[i];
        }
    }
}

bool restic_messages_only_xattr_errors(const struct restic_messages *m) {
    return m->total_errors && m->total_errors == m->label_errors;
}

int restic_messages_to_error(const struct restic_messages *m, struct err *err) {
    struct err e = m->error;
    if (!e.code) err_say(&e, -EIO, "restic failed: %s", *m->first ? m->first : m->retried);
    int r;
    if (*m->ssh && e.code == -ENOTCONN)
        r = err_say(err, -EIO, UNOPENED ": %s", m->ssh);
    else if (*m->ssh && e.code == -EIO)
        r = err_say(err, -EIO, "%.120s (ssh: %s)", e.text, m->ssh);
    else
        r = err_say(err, e.code, "%s", e.text);
    if (err) str_make_printable(err->text, "");
    return r;
}

int restic_output_to_error(const char *messages, struct err *err) {
    struct restic_messages m = {0};
    restic_messages_add(&m, messages, strlen(messages));
    restic_messages_add(&m, "\n", 1);
    return restic_messages_to_error(&m, err);
}
