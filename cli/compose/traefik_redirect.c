// SPDX-License-Identifier: Apache-2.0
/* Recognizes a redirectregex that treats all paths of a host alike. It becomes a plain redirect,
 * or the route's redirect to HTTPS. The form is a literal start of the URL, with `.`, `x?` and `(?:text)?`, and
 * then a tail that matches the rest. */
#include <ctype.h>

#include "traefik_labels.h"

enum prefix_match { PREFIX_MATCHES, PREFIX_DIFFERS, PREFIX_UNSUPPORTED };
enum { OPTIONAL_PARTS_MAX = 6 }; /* bounds the backtracking */

static const char *const regex_tails[] = {"", ".*", ".*$", "(.*)", "(.*)$", "(.+)", "(.+)$", NULL};

struct regex_position {
    const char *regex, *url;
};

static enum prefix_match match_character(struct regex_position *at) {
    bool escaped = *at->regex == '\\';
    char c = at->regex[escaped];
    if (!*at->url || (escaped ? !ispunct((unsigned char) c) : strchr("^$*+?()[]{}", c) != NULL))
        return PREFIX_UNSUPPORTED;
    at->regex += escaped + 1;
    return *at->url++ == c || (c == '.' && !escaped) ? PREFIX_MATCHES : PREFIX_DIFFERS;
}

/* One character, or a group of plain characters. */
static enum prefix_match match_part(struct regex_position *at) {
    if (!str_starts(at->regex, "(?:")) return match_character(at);
    at->regex += strlen("(?:");
    const char *end = at->regex + strcspn(at->regex, "()*+?{");
    if (*end != ')' || end[-1] == '\\') return PREFIX_UNSUPPORTED;
    enum prefix_match r = PREFIX_MATCHES;
    while (r == PREFIX_MATCHES && at->regex < end) r = match_character(at);
    at->regex = end + 1;
    return r;
}

/* On a match, AT has the tail and the rest of the URL. */
static enum prefix_match match_prefix(struct regex_position *at, unsigned optional_parts) {
    while (!cf_is_word(at->regex, regex_tails)) {
        const char *start = at->url;
        enum prefix_match r = match_part(at);
        if (r == PREFIX_UNSUPPORTED || strspn(at->regex, "*+{")) return PREFIX_UNSUPPORTED;
        if (*at->regex != '?') {
            if (r == PREFIX_DIFFERS) return r;
            continue;
        }
        if (++optional_parts > OPTIONAL_PARTS_MAX) return PREFIX_UNSUPPORTED;
        const struct regex_position skipped = {++at->regex, start};
        if (r == PREFIX_MATCHES) r = match_prefix(at, optional_parts);
        if (r != PREFIX_DIFFERS) return r;
        *at = skipped;
    }
    return PREFIX_MATCHES;
}

/* The length of REPLACEMENT's final reference to the first group, or 0. */
static size_t trailing_group_reference_len(const char *replacement) {
    return str_ends(replacement, "${1}") ? strlen("${1}")
           : str_ends(replacement, "$1") ? strlen("$1")
                                         : 0;
}

enum traefik_redirect traefik_redirect(struct compose_project *c, const char *regex,
                                       const char *replacement, const char *origin,
                                       const char **ret_target) {
    struct regex_position at = {regex + (*regex == '^'), origin};
    bool anchored =
        *regex == '^' || str_starts(regex, "http") || (*regex && cf_is_word(regex, regex_tails));
    enum prefix_match r =
        anchored && !strchr(regex, '|') ? match_prefix(&at, 0) : PREFIX_UNSUPPORTED;
    if (r != PREFIX_MATCHES)
        return r == PREFIX_DIFFERS ? TRAEFIK_REDIRECT_NONE : TRAEFIK_REDIRECT_UNSUPPORTED;

    size_t reference = *at.regex == '(' ? trailing_group_reference_len(replacement) : 0;
    bool keep_path = reference || !*at.regex; /* the part that does not match is not replaced */
    char *target = cf_printf(c, "%.*s%s", (int) (strlen(replacement) - reference), replacement,
                             keep_path ? at.url : "");
    if (strchr(target, '$') || (keep_path && !str_ends(target, "/")) ||
        (!*at.url && strchr(at.regex, '+')))
        return TRAEFIK_REDIRECT_UNSUPPORTED;
    if (keep_path) target[strlen(target) - 1] = 0;
    *ret_target = target;
    return keep_path ? TRAEFIK_REDIRECT_KEEP_PATH : TRAEFIK_REDIRECT_FIXED;
}
