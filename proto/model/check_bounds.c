// SPDX-License-Identifier: Apache-2.0
#include "check_bounds.h"

#include <string.h>

static bool is_lowercase_or_digit(char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

static bool is_alnum(char c) {
    return is_lowercase_or_digit(c) || (c >= 'A' && c <= 'Z');
}

bool check_is_app_name(const char *s) {
    size_t n = strlen(s);
    if (n == 0 || n > CHECK_NAME_MAX || !is_lowercase_or_digit(s[0])) return false;
    for (size_t i = 1; i < n; i++)
        if (!is_lowercase_or_digit(s[i]) && s[i] != '_' && s[i] != '-') return false;
    return true;
}

bool check_is_name(const char *s, size_t max) {
    size_t n = strlen(s);
    if (n == 0 || n > max || !is_alnum(s[0])) return false;
    for (size_t i = 1; i < n; i++)
        if (!is_alnum(s[i]) && !strchr("_.-", s[i])) return false;
    return true;
}

bool check_is_task_id(const char *s) {
    size_t n = strlen(s), dots = 0;
    if (n < 5 || n > 60) return false;
    for (size_t i = 0; i < n; i++) {
        bool edge = i == 0 || i == n - 1 || s[i - 1] == '.';
        if (s[i] == '.' && !edge)
            dots++;
        else if (s[i] < '0' || s[i] > '9')
            return false;
    }
    return dots == 2;
}

bool check_is_abs_path(const char *s) {
    if (s[0] != '/' || strlen(s) >= CHECK_TEXT_MAX) return false;
    if (!s[1]) return true;
    while (*s == '/') {
        size_t n = strcspn(++s, "/");
        if (n == 0 && !*s) return true; /* one slash at the end */
        if (n == 0 || (n == 1 && s[0] == '.') || (n == 2 && s[0] == '.' && s[1] == '.'))
            return false;
        s += n;
    }
    return true;
}
