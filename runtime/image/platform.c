// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/platform.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

enum { ANY_PLATFORM = 1, ARM_USUAL = 7 };

#ifdef __x86_64__
static int host_cpu_variant_level(void) {
    __builtin_cpu_init();
    if (!__builtin_cpu_supports("sse4.2") || !__builtin_cpu_supports("ssse3") ||
        !__builtin_cpu_supports("popcnt"))
        return 1;
    if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("bmi") ||
        !__builtin_cpu_supports("bmi2") || !__builtin_cpu_supports("fma"))
        return 2;
    bool avx512 = __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw") &&
                  __builtin_cpu_supports("avx512cd") && __builtin_cpu_supports("avx512dq") &&
                  __builtin_cpu_supports("avx512vl");
    return avx512 ? 4 : 3;
}
#else
/* Parses a machine name such as "armv6l". */
static int host_cpu_variant_level(void) {
    struct utsname u;
    bool arm = uname(&u) == 0 && str_starts(u.machine, "armv");
    return arm && u.machine[4] >= '5' && u.machine[4] <= '8' ? u.machine[4] - '0' : 0;
}
#endif

void image__platform_of_host(struct image_platform *ret) {
    *ret = (struct image_platform){.os = "linux", .level = host_cpu_variant_level()};
    (void) snprintf(ret->arch, sizeof ret->arch, "%s", image__arch());
}

/* Returns 3 for "v3", the architecture's default for "", and -1 for anything else. */
static int parse_variant_level(const char *arch, const char *variant) {
    bool arm = str_eq(arch, "arm");
    if (!arm && !str_eq(arch, "amd64")) return -1;
    if (!*variant) return arm ? ARM_USUAL : 1;
    return variant[0] == 'v' && variant[1] >= '1' && variant[1] <= '9' && !variant[2]
               ? variant[1] - '0'
               : -1;
}

static int read_component(const char **at, char *ret, size_t size) {
    size_t n = strcspn(*at, "/");
    if (n == 0 || n >= size) return -EINVAL;
    memcpy(ret, *at, n);
    ret[n] = 0;
    *at += n + ((*at)[n] == '/');
    return 0;
}

int image__platform_parse(const char *text, struct image_platform *ret, struct err *err) {
    struct image_platform own, p = {0};
    const char *at = text;
    image__platform_of_host(&own);
    if (!*text) {
        *ret = own;
        return 0;
    }
    if (read_component(&at, p.os, sizeof p.os) < 0 ||
        read_component(&at, p.arch, sizeof p.arch) < 0 ||
        (*at && read_component(&at, p.variant, sizeof p.variant) < 0) || *at)
        return err_set(err, -EINVAL, "invalid platform \"%.60s\" (example: linux/arm64)", text);
    if (str_eq(p.arch, "x86_64")) memcpy(p.arch, "amd64", sizeof "amd64");
    if (str_eq(p.arch, "aarch64")) memcpy(p.arch, "arm64", sizeof "arm64");
    p.level = parse_variant_level(p.arch, p.variant);
    if (!*p.variant && str_eq(p.arch, own.arch)) p.level = own.level;
    *ret = p;
    return 0;
}

/* Returns 0 if D cannot run on P. A higher score is a better match. */
static int platform_match_score(const struct image_descriptor *d, const struct image_platform *p) {
    if (!d->has_platform) return ANY_PLATFORM;
    if (!str_eq(d->os, p->os) || !str_eq(d->arch, p->arch)) return 0;
    int level = parse_variant_level(d->arch, d->variant);
    if (level > 0) return level <= p->level ? ANY_PLATFORM + level : 0;
    bool usual = !*d->variant || (str_eq(d->arch, "arm64") && str_eq(d->variant, "v8"));
    if (*p->variant && str_eq(d->variant, p->variant)) return ANY_PLATFORM + 2;
    return usual ? ANY_PLATFORM + 1 : 0;
}

const struct image_descriptor *image__platform_choose(const struct image_index_doc *d,
                                                      const struct image_platform *p) {
    const struct image_descriptor *best = NULL;
    int best_score = 0;
    for (size_t i = 0; i < d->n; i++) {
        int s = platform_match_score(&d->entries[i], p);
        if (s <= best_score) continue;
        best_score = s;
        best = &d->entries[i];
    }
    return best;
}

static bool is_duplicate(const struct image_index_doc *d, size_t i) {
    for (size_t k = 0; k < i; k++)
        if (str_eq(d->entries[k].os, d->entries[i].os) &&
            str_eq(d->entries[k].arch, d->entries[i].arch) &&
            str_eq(d->entries[k].variant, d->entries[i].variant))
            return true;
    return false;
}

/* Entries with the OS "unknown" are build attestations. */
void image__platform_format_list(const struct image_index_doc *d, char *ret, size_t size) {
    size_t at = 0;
    *ret = 0;
    for (size_t i = 0; i < d->n && at < size; i++) {
        const struct image_descriptor *e = &d->entries[i];
        if (!*e->os || !*e->arch || str_eq(e->os, "unknown") || is_duplicate(d, i)) continue;
        at += (size_t) snprintf(ret + at, size - at, "%s%s/%s%s%s", at ? ", " : "", e->os, e->arch,
                                *e->variant ? "/" : "", e->variant);
    }
    str_make_printable(ret, "");
}

/* Whether AVAILABLE lists the 32-bit counterpart of P's architecture. */
static bool has_32bit_variant(const struct image_platform *p, const char *available) {
    const char *sibling = str_eq(p->arch, "amd64")   ? "linux/386"
                          : str_eq(p->arch, "arm64") ? "linux/arm"
                                                     : NULL;
    for (const char *at = available; sibling && (at = strstr(at, sibling)) != NULL;) {
        at += strlen(sibling);
        if (!*at || *at == ',' || *at == '/') return true;
    }
    return false;
}

/* Docker falls back to the 32-bit image. Here seccomp would kill it at its first system call:
 * 32-bit calls have different numbers, and some, such as socketcall, hide their arguments from the
 * filter. */
int image__platform_mismatch_error(const struct image_platform *p, const char *available, int code,
                                   struct err *err) {
    return err_say(err, code, "there is no image for %s/%s, only for %s%s", p->os, p->arch,
                   *available ? available : "unknown platforms",
                   has_32bit_variant(p, available)
                       ? ": the seccomp filter does not allow 32-bit programs"
                       : "");
}

int image__platform_check(const struct image_platform *p, const char *os, const char *arch,
                          int code, struct err *err) {
    char available[sizeof p->os + sizeof p->arch];
    if (str_eq(os, p->os) && str_eq(arch, p->arch)) return 0;
    (void) snprintf(available, sizeof available, "%.15s/%.15s", os, arch);
    str_make_printable(available, "");
    return image__platform_mismatch_error(p, available, code, err);
}
