// SPDX-License-Identifier: Apache-2.0
#include "value.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check_bounds.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/template.h"
#include "proto/platform/os_names.h"

enum { DNS_NAME_MAX = 253 };

static bool is_one_of(const char *s, const char *const *words, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(s, words[i])) return true;
    return false;
}

/* --- what the kernel and the image know ------------------------------------------------------ */

int value_image(const char *s, struct err *err) {
    char hex[IMAGE_HEX_MAX];
    auto_free char *full = NULL;
    if (strlen(s) == IMAGE_HEX_LEN && image_is_hex(s, IMAGE_HEX_LEN)) return 0; /* an id */
    return image_name_parse(s, &full, hex, err);
}

int value_user(const char *s, struct err *err) {
    struct words_user w;
    return os_user(s, &w, err);
}

int value_group(const char *s, struct err *err) {
    char text[OS_USER_MAX + 3];
    int n = snprintf(text, sizeof text, "0:%s", s);
    return n < (int) sizeof text ? value_user(text, err)
                                 : err_say(err, -EINVAL, "the name of a group is too long");
}

int value_apparmor(const char *s, struct err *err) {
    size_t n = 0;
    while (s[n] > ' ' && s[n] < 127) n++;
    if (n > 0 && n <= LIMIT_APPARMOR_BYTES && !s[n]) return 0;
    return err_say(err, -EINVAL, "invalid AppArmor profile name \"%.80s\"", s);
}

int value_signal(const char *s, struct err *err) {
    int r = os_signal(s, err);
    return r < 0 ? r : 0;
}

int value_capability(const char *s, struct err *err) {
    uint64_t bits;
    return os_capability(s, &bits, err);
}

int value_ulimit(const char *s, struct err *err) {
    int r = os_rlimit(s, err);
    return r < 0 ? r : 0;
}

int value_variable(const char *s, struct err *err) {
    if (*s && !strchr(s, '=')) return 0;
    return err_say(err, -EINVAL, "environment: invalid variable name \"%.80s\"", s);
}

/* --- names ----------------------------------------------------------------------------------- */

static bool is_alnum(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

static int name(const char *what, const char *s, size_t max, struct err *err) {
    if (check_is_name(s, max)) return 0;
    return err_say(
        err, -EINVAL,
        "%s \"%.80s\": use at most %zu letters, digits, - _ and ., starting with a letter or digit",
        what, s, max);
}

int value_service(const char *s, struct err *err) {
    return name("service name", s, CHECK_NAME_MAX, err);
}

int value_container(const char *s, struct err *err) {
    return name("container_name", s, DNS_NAME_MAX, err);
}

/* What may stand in /etc/hosts; people write "localhost:8080". Each placeholder stands for a letter
 * here: what a task makes of it is cut to what the kernel takes. */
int value_hostname(const char *s, struct err *err) {
    static const struct template_values letters = {{"x", "x", "x", "x", "x", "x"}};
    static_assert(TEMPLATE__COUNT == 6, "a letter for each placeholder");
    char host[CHECK_HOSTNAME_MAX + 2]; /* one more than is allowed: longer is seen */
    (void) template_expand(s, &letters, host, sizeof host);
    size_t n = 0;
    while (is_alnum(host[n]) || (host[n] && strchr("_.:-", host[n]))) n++;
    if (n > 0 && n <= CHECK_HOSTNAME_MAX && !host[n]) return 0;
    return err_say(err, -EINVAL,
                   "hostname \"%.80s\": use at most %d letters, digits, - _ . and :", s,
                   CHECK_HOSTNAME_MAX);
}

int value_alias(const char *s, struct err *err) {
    return name("name", s, DNS_NAME_MAX, err);
}

int value_resource(const char *s, struct err *err) {
    return name("name", s, CHECK_RESOURCE_NAME_MAX, err);
}

int value_volume(const char *s, struct err *err) {
    char service[CHECK_NAME_MAX + 1], longest[TEMPLATE_VOLUME_MAX];
    if (!strstr(s, "{{")) return value_resource(s, err);
    memset(service, 'x', CHECK_NAME_MAX);
    service[CHECK_NAME_MAX] = '\0';
    if (!strstr(template_volume(s, service, LIMIT_REPLICAS, longest), "{{"))
        return value_resource(longest, err);
    return err_say(
        err, -EINVAL,
        "name \"%.80s\": volume names support only {{.Task.Slot}} and {{.Service.Name}}; other "
        "placeholders would give a replacement container a new volume",
        s);
}

/* Letters, digits, what else is in MORE; a letter or digit at both ends. */
static bool is_label(const char *s, size_t n, const char *more) {
    if (n == 0 || !is_alnum(s[0]) || !is_alnum(s[n - 1])) return false;
    for (size_t i = 0; i < n; i++)
        if (!is_alnum(s[i]) && !strchr(more, s[i])) return false;
    return true;
}

int value_device_kind(const char *s, struct err *err) {
    size_t vendor = strcspn(s, "/");
    const char *class = s + vendor + (s[vendor] == '/');
    if (vendor <= DNS_NAME_MAX && strlen(class) <= CHECK_NAME_MAX && is_label(s, vendor, "-_.") &&
        is_label(class, strlen(class), "-_."))
        return 0;
    return err_say(err, -EINVAL, "invalid device kind \"%.80s\": write for example vendor.com/gpu",
                   s);
}

int value_device_name(const char *s, struct err *err) {
    if (strlen(s) <= CHECK_RESOURCE_NAME_MAX && is_label(s, strlen(s), "-_.:")) return 0;
    return err_say(err, -EINVAL, "device name \"%.80s\": use letters, digits, - _ . and :", s);
}

/* --- paths and addresses --------------------------------------------------------------------- */

int value_path(const char *s, struct err *err) {
    if (*s == '/' && strlen(s) < CHECK_TEXT_MAX) return 0;
    return err_say(err, -EINVAL, "\"%.200s\" is not an absolute path of at most %d bytes", s,
                   CHECK_TEXT_MAX - 1);
}

int value_target(const char *s, struct err *err) {
    if (check_is_abs_path(s) && s[1]) return 0;
    if (isalpha((unsigned char) s[0]) && s[1] == ':')
        return err_say(
            err, -EINVAL,
            "\"%.200s\" is a path on a Windows drive: name a volume of one letter in the "
            "long form (source, target)",
            s);
    return err_say(err, -EINVAL, "\"%.200s\" is not an absolute path below /, without \"..\"", s);
}

int value_address(const char *s, struct err *err) {
    unsigned char buf[sizeof(struct in6_addr)];
    if (inet_pton(AF_INET, s, buf) == 1 || inet_pton(AF_INET6, s, buf) == 1) return 0;
    return err_say(err, -EINVAL, "\"%.80s\" is not an IP address", s);
}

int value_ipv4(const char *s, struct err *err) {
    uint32_t address;
    if (str_to_ipv4(s, &address) == 0) return 0;
    return err_say(err, -EINVAL, "\"%.80s\" is not an IPv4 address", s);
}

int value_subnet(const char *s, struct err *err) {
    static const struct {
        uint32_t base, len;
        const char *what;
    } taken[] = {
        {0, 8, "\"this host\""},
        {0x7f000000, 8, "loopback"},
        {0xa9fe0000, 16, "link-local addresses"},
        {0xe0000000, 3, "multicast and reserved addresses"},
    };
    uint32_t subnet, prefix_len;
    if (str_to_cidr4(s, &subnet, &prefix_len) < 0 || prefix_len < 8 || prefix_len > 29)
        return err_say(err, -EINVAL,
                       "subnet \"%.80s\" is not a.b.c.d/n with n of 8 to 29 and no host bits", s);
    for (size_t i = 0; i < array_len(taken); i++)
        if (value_subnets_overlap(subnet, prefix_len, taken[i].base, taken[i].len))
            return err_say(err, -EINVAL, "subnet %s overlaps %s", s, taken[i].what);
    return 0;
}

int value_mac(const char *s, struct err *err) {
    uint64_t mac;
    if (str_to_mac(s, &mac) == 0 && mac != 0 && !(mac >> 40 & 1)) return 0;
    return err_say(err, -EINVAL, "\"%.80s\" is not a unicast MAC address such as 02:42:ac:11:00:02",
                   s);
}

int value_mac_or_zero(const char *s, struct err *err) {
    uint64_t mac;
    return str_to_mac(s, &mac) == 0 && mac == 0 ? 0 : value_mac(s, err);
}

int value_interface(const char *s, struct err *err) {
    static const char good[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
    static const char *const taken[] = {"lo", "all", "default"}; /* the last two by sysctls */
    size_t n = strlen(s);
    if (n > 0 && n < 16 && s[strspn(s, good)] == 0 && *s != '.' &&
        !is_one_of(s, taken, array_len(taken)))
        return 0;
    return err_say(err, -EINVAL,
                   "invalid interface name \"%.80s\": use 1 to 15 letters, digits and _.-, not lo, "
                   "all or default",
                   s);
}

int value_host_address(const char *s, struct err *err) {
    return str_eq(s, "host-gateway") ? 0 : value_address(s, err);
}

int value_seccomp_action(const char *s, struct err *err) {
    static const char *const words[] = {
        "SCMP_ACT_ALLOW",        "SCMP_ACT_ERRNO", "SCMP_ACT_KILL", "SCMP_ACT_KILL_THREAD",
        "SCMP_ACT_KILL_PROCESS", "SCMP_ACT_TRAP",  "SCMP_ACT_LOG"};
    if (is_one_of(s, words, array_len(words))) return 0;
    return err_say(err, -EINVAL, "seccomp action \"%.60s\" is not supported", s);
}

int value_seccomp_operator(const char *s, struct err *err) {
    static const char *const words[] = {"SCMP_CMP_NE",       "SCMP_CMP_LT", "SCMP_CMP_LE",
                                        "SCMP_CMP_EQ",       "SCMP_CMP_GE", "SCMP_CMP_GT",
                                        "SCMP_CMP_MASKED_EQ"};
    if (is_one_of(s, words, array_len(words))) return 0;
    return err_say(err, -EINVAL, "seccomp operator \"%.60s\" is not supported", s);
}

/* --- limits, volumes ------------------------------------------------------------------------- */

int value_cpuset(const char *s, struct err *err) {
    size_t n = strlen(s);
    if (*s >= '0' && *s <= '9' && n < VALUE_CPUSET_MAX && strspn(s, "0123456789,-") == n) return 0;
    return err_say(err, -EINVAL, "invalid CPU set \"%.60s\": write for example \"0-2,5\"", s);
}

enum { CPUS_MAX = 1024 };

static bool take_cpu(const char **s, unsigned long *ret) {
    char *end;
    if (!isdigit((unsigned char) **s)) return false;
    *ret = strtoul(*s, &end, 10);
    *s = end;
    return *ret < CPUS_MAX;
}

static bool parse_cpuset(const char *s, bool cpus[static CPUS_MAX]) {
    do {
        unsigned long first, last;
        if (!take_cpu(&s, &first)) return false;
        last = first;
        if (*s == '-') {
            s++;
            if (!take_cpu(&s, &last) || last < first) return false;
        }
        for (; first <= last; first++) cpus[first] = true;
    } while (*s++ == ',');
    return s[-1] == '\0';
}

bool value_cpuset_is_within(const char *part, const char *whole) {
    bool p[CPUS_MAX] = {0}, w[CPUS_MAX] = {0};
    if (!parse_cpuset(part, p) || !parse_cpuset(whole, w)) return false;
    for (size_t i = 0; i < CPUS_MAX; i++)
        if (p[i] && !w[i]) return false;
    return true;
}

bool value_has_word(const char *list, const char *word) {
    size_t n = strlen(word);
    for (const char *p = list; *p; p += strcspn(p, ","), p += *p == ',')
        if (strcspn(p, ",") == n && strncmp(p, word, n) == 0) return true;
    return false;
}

/* The kernel takes no name for the server, and says only "Invalid argument" (nfs(5): `addr`). */
static int value_nfs_server(const char *o, struct err *err) {
    for (const char *p = o; *p; p += strcspn(p, ","), p += *p == ',') {
        if (strncmp(p, "addr=", 5) != 0) continue;
        char address[INET6_ADDRSTRLEN];
        struct in6_addr ip;
        int n = (int) strcspn(p + 5, ",");
        if (n < (int) sizeof address) {
            snprintf(address, sizeof address, "%.*s", n, p + 5);
            if (inet_pton(AF_INET, address, &ip) == 1 || inet_pton(AF_INET6, address, &ip) == 1)
                return 0;
        }
        return err_say(err, -EINVAL, "o: addr \"%.*s\" must be the IP address of an NFS server",
                       n < 80 ? n : 80, p + 5);
    }
    return err_say(err, -EINVAL,
                   "a volume of type nfs requires the server's IP address, o: addr=...");
}

int value_volume_options(const char *type, const char *device, const char *o, struct err *err) {
    bool bind = value_has_word(o, "bind") || value_has_word(o, "rbind");
    if (!*type || str_eq(type, "none")) {
        if (!bind)
            return err_say(err, -EINVAL, "a volume of type none requires o: bind, not \"%.60s\"",
                           o);
        return check_is_abs_path(device)
                   ? 0
                   : err_say(err, -EINVAL, "device \"%.200s\" is not an absolute path", device);
    }
    if (!str_eq(type, "tmpfs") && !str_eq(type, "nfs") && !str_eq(type, "nfs4"))
        return err_say(err, -EINVAL,
                       "volumes of type %.40s are not supported: use none, tmpfs or nfs", type);
    if (!*device) return err_say(err, -EINVAL, "a volume of type %s requires a device", type);
    return str_eq(type, "tmpfs") ? 0 : value_nfs_server(o, err);
}
