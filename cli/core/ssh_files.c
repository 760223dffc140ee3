// SPDX-License-Identifier: Apache-2.0
#include "ssh_files.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/str.h"

enum { LINE_LEN = 64 };

static bool starts_with_key_type(const char *text) {
    return str_starts(text, "ssh-") || str_starts(text, "ecdsa-") || str_starts(text, "sk-");
}

/* Copies the base64 between FROM and TO in lines of equal length. Returns its length, or 0 if it has another character. */
static size_t add_base64(const char *from, const char *to, struct buf *ret) {
    size_t n = 0;
    for (const char *c = from; c < to; c++) {
        const bool is_escaped_newline =
            str_starts(c, "\\n") || str_starts(c, "\\r"); /* as in JSON */
        if (is_escaped_newline) c++;
        if (is_escaped_newline || isspace((unsigned char) *c)) continue;
        if (!isalnum((unsigned char) *c) && !strchr("+/=", *c)) return 0;
        if (n++ % LINE_LEN == 0) buf_putc(ret, '\n');
        buf_putc(ret, *c);
    }
    return n;
}

const char *ssh_files_read_private_key(const char *text, struct buf *ret) {
    static const char label_end[] = "PRIVATE KEY-----";
    static const char has_passphrase[] =
        "has a passphrase; remove it from a copy with `ssh-keygen -p -N '' -f FILE`";
    if (strstr(text, "PuTTY-User-Key-File"))
        return "is a PuTTY key; convert it with `puttygen FILE -O private-openssh -o KEY`";

    /* An EC key may follow its parameters. */
    const char *body = strstr(text, label_end), *begin = body;
    while (begin && begin > text && !str_starts(begin, "-----BEGIN ")) begin--;
    if (!body || !str_starts(begin, "-----BEGIN "))
        return starts_with_key_type(text) ? "is a public key; pass the private one, without .pub"
                                          : "is not a private key";
    body += strlen(label_end);
    const char *end = strstr(body, "-----END "), *rest = end ? strstr(end, label_end) : NULL;
    if (!rest) return "is cut off: its END line is missing";
    if (strstr(text, "ENCRYPTED PRIVATE") || strstr(text, "Proc-Type: 4,ENCRYPTED"))
        return has_passphrase;

    buf_add(ret, begin, (size_t) (body - begin));
    const size_t n = add_base64(body, end, ret);
    if (!n || n % 4)
        return "is damaged: characters between its BEGIN and END lines are missing or wrong";
    buf_printf(ret, "\n%.*s\n", (int) ((size_t) (rest - end) + strlen(label_end)), end);

    /* The base64 of "openssh-key-v1", and of the cipher "none" after it. */
    const char *data = strchr(buf_str(ret), '\n') + 1;
    const bool is_encrypted = str_starts(data, "b3BlbnNzaC1rZXktdjEA") &&
                              !str_starts(data, "b3BlbnNzaC1rZXktdjEAAAAABG5vbmU");
    return is_encrypted ? has_passphrase : NULL;
}

const char *ssh_files_read_known_hosts(const char *text, struct buf *ret) {
    if (strstr(text, "PRIVATE KEY-----")) return "is a private key, not the server's host keys";
    if (!strstr(text, "AAAA"))
        return strstr(text, "SHA256:") || strstr(text, "MD5:")
                   ? "has a fingerprint, not a key; `ssh-keyscan HOST` prints the keys"
                   : "has no host key; `ssh-keyscan HOST` prints them";

    for (const char *line = text; *line;) {
        line += strspn(line, " \t");
        const size_t len = strcspn(line, "\n");
        const char *second_word = line + strcspn(line, " \t\n");
        const bool is_bare = starts_with_key_type(line) &&
                             str_starts(second_word + strspn(second_word, " \t"), "AAAA");
        buf_printf(ret, "%s%.*s\n", is_bare ? "* " : "", (int) len, line);
        line += len + (line[len] != '\0');
    }
    return NULL;
}
