// SPDX-License-Identifier: Apache-2.0
#include "proto/model/credentials_file.h"

#include <errno.h>

#include "proto/base/str.h"

#define BLANKS " \t"

static char *trim_blanks(char *text) {
    text += strspn(text, BLANKS);
    for (size_t n = strlen(text); n && strchr(BLANKS, text[n - 1]);) text[--n] = 0;
    return text;
}

/* Lines end with LF, CRLF or CR. */
static char *next_credentials_line(struct credentials_file *f) {
    char *line = f->rest, *end = line + strcspn(line, "\r\n");
    f->rest = !*end ? NULL : end + (str_starts(end, "\r\n") ? 2 : 1);
    f->line++;
    *end = 0;
    return trim_blanks(line);
}

/* NULL: no closing quote ends the value. */
static char *parse_credential_value(char *text) {
    char *start = text + strspn(text, BLANKS);
    if (*start == '"' || *start == '\'') {
        for (char *end = start; (end = strchr(end + 1, *start));) {
            size_t blanks = strspn(end + 1, BLANKS);
            if (end[1] && !(blanks && end[1 + blanks] == '#')) continue;
            *end = 0;
            return start + 1;
        }
        return NULL;
    }
    for (char *c = text; *c; c++)
        if (strchr(BLANKS, *c) && c[1] == '#') c[1] = 0;
    return trim_blanks(text);
}

int credentials_file_next(struct credentials_file *f, const char **ret_name, const char **ret_value,
                          struct err *err) {
    static const char replacement_character[] = "\xef\xbf\xbd";
    while (f->rest) {
        char *line = next_credentials_line(f);
        if (!*line || *line == '#') continue;
        if (*line == '[')
            return err_say(err, -EINVAL,
                           "INI files such as AWS profiles are not supported; use "
                           "environment variables, such as AWS_ACCESS_KEY_ID=VALUE");
        if (str_starts(line, "export ") || str_starts(line, "export\t")) line += strlen("export ");
        const char *name = *ret_name = trim_blanks(strsep(&line, "="));
        const char *value = *ret_value = line ? parse_credential_value(line) : NULL;
        if (strstr(name, replacement_character) || (value && strstr(value, replacement_character)))
            return err_say(err, -EINVAL, "invalid text; save the file as UTF-8");
        if (!line) return err_say(err, -EINVAL, "expected NAME=VALUE");
        return value ? 1 : err_say(err, -EINVAL, "the value does not end with its closing quote");
    }
    return 0;
}
