// SPDX-License-Identifier: Apache-2.0
#include "logging.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { FACILITY_DAEMON = 3, FACILITY_MAX = 23 };
enum { SYSLOG_PORT = 514, SYSLOG_TLS_PORT = 6514 };

bool logging_sends(const char *driver) {
    return str_eq(driver, "syslog") || str_eq(driver, "journald");
}

/* ---- address ---- */

static int unix_address(const char *path, struct logging_address *ret, struct err *err) {
    enum { PATH_SIZE = sizeof((struct sockaddr_un *) 0)->sun_path };
    if (*path != '/' || strlen(path) >= PATH_SIZE)
        return err_say(err, -EINVAL, "\"%.120s\" is not an absolute path of at most %d bytes", path,
                       PATH_SIZE - 1);
    ret->transport = LOGGING_UNIX;
    snprintf(ret->host, sizeof ret->host, "%s", path);
    return 0;
}

/* "host", "host:port", "[v6]", "[v6]:port". */
static int host_and_port(const char *s, uint32_t port, struct logging_address *ret) {
    bool v6 = *s == '[';
    const char *host = s + v6;
    size_t n =
        strspn(host, v6 ? "0123456789abcdefABCDEF:."
                        : "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_");
    if (n == 0 || n >= sizeof ret->host) return -EINVAL;
    const char *rest = host + n;
    if (v6 && *rest++ != ']') return -EINVAL;
    if (*rest && (*rest != ':' || str_to_u32(rest + 1, 65535, &port) < 0 || !port)) return -EINVAL;
    memcpy(ret->host, host, n);
    ret->host[n] = 0;
    snprintf(ret->port, sizeof ret->port, "%u", port % 100000);
    return 0;
}

int logging_tls_address(const char *s, struct logging_address *ret, struct err *err) {
    *ret = (struct logging_address){.transport = LOGGING_TCP};
    if (host_and_port(s, SYSLOG_TLS_PORT, ret) == 0) return 0;
    return err_say(err, -EINVAL,
                   "invalid syslog address \"%.120s\": use HOST, HOST:PORT or [IPV6]:PORT", s);
}

int logging_address(const char *s, struct logging_address *ret, struct err *err) {
    static const struct {
        const char *scheme;
        enum logging_transport transport;
    } known[] = {{"unix://", LOGGING_UNIX},
                 {"unixgram://", LOGGING_UNIX},
                 {"udp://", LOGGING_UDP},
                 {"tcp://", LOGGING_TCP}};
    *ret = (struct logging_address){0};
    if (!*s) return unix_address("/dev/log", ret, err);
    if (str_starts(s, "tcp+tls://"))
        return err_say(err, -EINVAL,
                       "TLS to a syslog server is not supported: use tcp, udp or unix");
    for (size_t i = 0; i < array_len(known); i++) {
        if (!str_starts(s, known[i].scheme)) continue;
        const char *rest = s + strlen(known[i].scheme);
        ret->transport = known[i].transport;
        if (ret->transport == LOGGING_UNIX) return unix_address(rest, ret, err);
        if (host_and_port(rest, SYSLOG_PORT, ret) == 0) return 0;
        return err_say(err, -EINVAL, "\"%.120s\" is not a valid host[:port]", rest);
    }
    return err_say(
        err, -EINVAL,
        "invalid syslog address \"%.120s\": use tcp://host:port, udp://host:port or unix:///path",
        s);
}

/* ---- facility, format ---- */

int logging_facility(const char *s, struct err *err) {
    /* By number, RFC 5424 6.2.1; 12 to 15 have no names. */
    static const char *const names[] = {
        "kern",   "user",   "mail",     "daemon", "auth",   "syslog", "lpr",    "news",
        "uucp",   "cron",   "authpriv", "ftp",    "",       "",       "",       "",
        "local0", "local1", "local2",   "local3", "local4", "local5", "local6", "local7"};
    uint32_t n;
    if (!*s) return FACILITY_DAEMON;
    if (str_to_u32(s, FACILITY_MAX, &n) == 0) return (int) n;
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(s, names[i])) return (int) i;
    return err_say(
        err, -EINVAL,
        "invalid syslog facility \"%.40s\": use daemon, user, local0 to local7, ... or 0 to 23", s);
}

int logging_format(const char *s, struct err *err) {
    static const char *const names[] = {[LOGGING_LOCAL] = "",
                                        [LOGGING_RFC3164] = "rfc3164",
                                        [LOGGING_RFC5424] = "rfc5424",
                                        [LOGGING_RFC5424MICRO] = "rfc5424micro"};
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(s, names[i])) return (int) i;
    return err_say(err, -EINVAL,
                   "invalid syslog format \"%.40s\": use rfc3164, rfc5424 or rfc5424micro", s);
}

/* ---- tag ---- */

/* What stands for the words between "{{" and "}}". */
static const char *value_of(const char *words, size_t len, const struct logging_names *names) {
    const struct {
        const char *key, *value;
    } known[] = {{".Name", names->name},
                 {".ID", names->id},
                 {".FullID", names->id},
                 {".ImageName", names->image}};
    while (len && *words == ' ') words++, len--;
    while (len && words[len - 1] == ' ') len--;
    for (size_t i = 0; i < array_len(known); i++)
        if (len == strlen(known[i].key) && memcmp(words, known[i].key, len) == 0)
            return known[i].value;
    return NULL;
}

int logging_tag(const char *s, const struct logging_names *names, char *ret, size_t size,
                struct err *err) {
    size_t used = 0;
    for (const char *p = *s ? s : "{{.Name}}"; *p;) {
        const char *value = p, *end = p + 1;
        int len = 1;
        if (str_starts(p, "{{")) {
            end = strstr(p, "}}");
            if (!end) return err_say(err, -EINVAL, "the tag's \"%.80s\" has no }}", p);
            value = value_of(p + 2, (size_t) (end - p - 2), names);
            end += 2;
            if (!value)
                return err_say(err, -EINVAL,
                               "%.*s in a tag is not supported: use {{.Name}}, {{.ID}}, "
                               "{{.FullID}} or {{.ImageName}}",
                               (int) (end - p < 80 ? end - p : 80), p);
            len = (int) strlen(value);
        } else if (*p <= ' ' || *p > '~') { /* a header ends there */
            return err_say(err, -EINVAL, "a tag must be printable ASCII without spaces");
        }
        int n = snprintf(ret + used, size - used, "%.*s", len, value);
        used = used + (size_t) n < size ? used + (size_t) n : size - 1;
        p = end;
    }
    return 0;
}

/* ---- yes or no ---- */

int logging_is_address(const char *s, struct err *err) {
    struct logging_address a;
    return logging_address(s, &a, err);
}

int logging_is_facility(const char *s, struct err *err) {
    int r = logging_facility(s, err);
    return r < 0 ? r : 0;
}

int logging_is_format(const char *s, struct err *err) {
    int r = logging_format(s, err);
    return r < 0 ? r : 0;
}

int logging_is_tag(const char *s, struct err *err) {
    char tag[LOGGING_TAG_MAX];
    return strlen(s) < sizeof tag
               ? logging_tag(s, &(struct logging_names){"", "", ""}, tag, sizeof tag, err)
               : err_say(err, -EINVAL, "a tag has at most %zu bytes", sizeof tag - 1);
}

int logging_check_search(const char *text, uint32_t before, uint32_t after, struct err *err) {
    if (strlen(text) > LOGGING_GREP_MAX)
        return err_say(err, -EINVAL, "the search text is longer than %d bytes", LOGGING_GREP_MAX);
    if (strchr(text, '\n'))
        return err_say(err, -EINVAL, "the search text cannot contain a newline");
    if (before > LOGGING_CONTEXT_MAX || after > LOGGING_CONTEXT_MAX)
        return err_say(err, -EINVAL, "a search can show at most %d lines of context",
                       LOGGING_CONTEXT_MAX);
    return 0;
}
