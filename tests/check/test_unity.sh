#!/bin/bash
# A unity build behaves like an ordinary one: deploy/cmake/unity.cmake on a small project.
set -u
# shellcheck source=tests/lib/expect.sh
. tests/lib/expect.sh
tree=$PWD test_dir=$(mktemp -d)
trap 'rm -rf "$test_dir"' EXIT

write() { printf '%s\n' "${@:2}" >"$1"; }
# The library has a() and b(), and the program prints their results.
new_project() {
    cd "$(mktemp -d -p "$test_dir")" && mkdir agent cli proto runtime scheduler tests || exit 1
    write CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(sample C)' 'set(ORLOP_UNITY ON)' \
        'add_library(library STATIC agent/a.c agent/b.c)' 'add_executable(program tests/main.c)' \
        "target_link_libraries(program library $*)" "include(\"$tree/deploy/cmake/unity.cmake\")"
    write tests/main.c '#include <stdio.h>' 'int a(void), b(void);' 'int main(void) {' '    printf("%d", a());' '    printf(" %d", b());' '}'
    write agent/a.c 'int a(void) { return 1; }'
    write agent/b.c 'int b(void) { return 2; }'
}
expect_result() {
    [ -d build ] || expect_code 0 cmake -G Ninja -B build
    expect_code 0 cmake --build build
    expect "the program's output" "$1" "$(build/program)"
}
expect_units() { expect "the library's objects" "$1" "$(ar t build/liblibrary.a | wc -l)"; }

case_an_edit_that_adds_a_clash_splits_the_group() {
    new_project
    expect_result "1 2"
    expect_units 1
    write agent/a.c 'static int other, count;' 'int a(void) { return ++count; }'
    write agent/b.c 'static int count = 10;' 'int b(void) { return ++count; }'
    expect_result "1 11"
    expect_units 2
}
case_macros_end_with_their_file() {
    new_project
    write agent/a.c '#define VALUE 1' 'int a(void) { return VALUE; }'
    write agent/b.c '#ifndef VALUE' '#define OWN 2' '#endif' 'int b(void) { return OWN; }'
    expect_result "1 2"
    expect_units 1
}
case_a_static_function_does_not_hide_that_of_a_header() {
    new_project
    write agent/a.c 'static int c(void) { return 1; }' 'int a(void) { return c(); }'
    write agent/c.h 'int c(void);'
    write agent/b.c '#include "c.h"' 'int b(void) { return c(); }'
    echo 'int c(void) { return 3; }' >>tests/main.c
    expect_result "1 3"
}
case_wrapped_calls() {
    new_project -Wl,--wrap=a
    write agent/b.c 'int a(void);' 'int b(void) { return a(); }'
    echo 'int __wrap_a(void) { return 7; }' >>tests/main.c
    expect_result "7 7"
}
run_cases "$@"
