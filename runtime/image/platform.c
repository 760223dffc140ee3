// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/platform.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

enum { ANY_PLATFORM = 1, ARM_USUAL = 7 };

#ifdef __x86_64__
static int own_level(void) {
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
/* "armv6l" */
static int own_level(void) {
    struct utsname u;
    bool arm = uname(&u) == 0 && str_starts(u.machine, "armv");
    return arm && u.machine[4] >= '5' && u.machine[4] <= '8' ? u.machine[4] - '0' : 0;
}
#endif

void image__platform_own(struct image_platform *ret) {
    *ret = (struct image_platform){.os = "linux", .level = own_level()};
    (void) snprintf(ret->arch, sizeof ret->arch, "%s", image__arch());
}

/* "v3" is 3; "" what people mean by none; anything else -1. */
static int level_of(const char *arch, const char *variant) {
    bool arm = str_eq(arch, "arm");
    if (!arm && !str_eq(arch, "amd64")) return -1;
    if (!*variant) return arm ? ARM_USUAL : 1;
    return variant[0] == 'v' && variant[1] >= '1' && variant[1] <= '9' && !variant[2]
               ? variant[1] - '0'
               : -1;
}

static int take(const char **at, char *ret, size_t size) {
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
    image__platform_own(&own);
    if (!*text) {
        *ret = own;
        return 0;
    }
    if (take(&at, p.os, sizeof p.os) < 0 || take(&at, p.arch, sizeof p.arch) < 0 ||
        (*at && take(&at, p.variant, sizeof p.variant) < 0) || *at)
        return err_set(err, -EINVAL, "invalid platform \"%.60s\" (example: linux/arm64)", text);
    if (str_eq(p.arch, "x86_64")) memcpy(p.arch, "amd64", sizeof "amd64");
    if (str_eq(p.arch, "aarch64")) memcpy(p.arch, "arm64", sizeof "arm64");
    p.level = level_of(p.arch, p.variant);
    if (!*p.variant && str_eq(p.arch, own.arch)) p.level = own.level;
    *ret = p;
    return 0;
}

/* 0: not for P; the higher the better. */
static int score(const struct image_descriptor *d, const struct image_platform *p) {
    if (!d->has_platform) return ANY_PLATFORM;
    if (!str_eq(d->os, p->os) || !str_eq(d->arch, p->arch)) return 0;
    int level = level_of(d->arch, d->variant);
    if (level > 0) return level <= p->level ? ANY_PLATFORM + level : 0;
    bool usual = !*d->variant || (str_eq(d->arch, "arm64") && str_eq(d->variant, "v8"));
    if (*p->variant && str_eq(d->variant, p->variant)) return ANY_PLATFORM + 2;
    return usual ? ANY_PLATFORM + 1 : 0;
}

const struct image_descriptor *image__platform_choose(const struct image_index_doc *d,
                                                      const struct image_platform *p) {
    const struct image_descriptor *best = NULL;
    int most = 0;
    for (size_t i = 0; i < d->n; i++) {
        int s = score(&d->entries[i], p);
        if (s <= most) continue;
        most = s;
        best = &d->entries[i];
    }
    return best;
}

static bool listed(const struct image_index_doc *d, size_t i) {
    for (size_t k = 0; k < i; k++)
        if (str_eq(d->entries[k].os, d->entries[i].os) &&
            str_eq(d->entries[k].arch, d->entries[i].arch) &&
            str_eq(d->entries[k].variant, d->entries[i].variant))
            return true;
    return false;
}

/* "unknown" are attestations of build tools. */
void image__platform_list(const struct image_index_doc *d, char *ret, size_t size) {
    size_t at = 0;
    *ret = 0;
    for (size_t i = 0; i < d->n && at < size; i++) {
        const struct image_descriptor *e = &d->entries[i];
        if (!*e->os || !*e->arch || str_eq(e->os, "unknown") || listed(d, i)) continue;
        at += (size_t) snprintf(ret + at, size - at, "%s%s/%s%s%s", at ? ", " : "", e->os, e->arch,
                                *e->variant ? "/" : "", e->variant);
    }
    str_make_printable(ret, "");
}

/* Whether THERE has the 32-bit kind of P's processor, whose programs that processor may well run. */
static bool has_sibling(const struct image_platform *p, const char *there) {
    const char *sibling = str_eq(p->arch, "amd64")   ? "linux/386"
                          : str_eq(p->arch, "arm64") ? "linux/arm"
                                                     : NULL;
    for (const char *at = there; sibling && (at = strstr(at, sibling)) != NULL;) {
        at += strlen(sibling);
        if (!*at || *at == ',' || *at == '/') return true;
    }
    return false;
}

/* Docker takes the sibling's image. Here its first system call would end it: 32-bit calls have other numbers, and
 * some, as socketcall, hide the arguments that the containers' filter looks at. */
int image__platform_refuse(const struct image_platform *p, const char *there, int code,
                           struct err *err) {
    return err_say(err, code, "there is no image for %s/%s, only for %s%s", p->os, p->arch,
                   *there ? there : "unknown platforms",
                   has_sibling(p, there) ? ": the seccomp filter does not allow 32-bit programs"
                                         : "");
}

int image__platform_check(const struct image_platform *p, const char *os, const char *arch,
                          int code, struct err *err) {
    char there[sizeof p->os + sizeof p->arch];
    if (str_eq(os, p->os) && str_eq(arch, p->arch)) return 0;
    (void) snprintf(there, sizeof there, "%.15s/%.15s", os, arch);
    str_make_printable(there, "");
    return image__platform_refuse(p, there, code, err);
}
