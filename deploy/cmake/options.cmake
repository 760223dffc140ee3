# Warning, hardening and sanitizer flags, each an interface target. tests/check/hardening reads the
# built ELFs and proves that they arrived.
option(ORLOP_WERROR "Warnings are errors (CI)" OFF)
option(ORLOP_FUZZ_NUMBERS "Fuzzers learn from compared numbers; no run is like another then" OFF)
option(ORLOP_DEBUG_INFO "For debuggers, in release builds" ON)
option(ORLOP_QUICK "A release build that is optimised less, and takes little more than half the time" OFF)
option(ORLOP_UNITY "Compile the files of a directory in groups: faster, but it hides a missing #include" OFF)
option(ORLOP_COVERAGE "Count executed lines, for tests/coverage; needs Clang" OFF)
set(ORLOP_SANITIZE "" CACHE STRING "'' | address | thread")
include(CMakeDependentOption)
cmake_dependent_option(ORLOP_PORTABLE "Link so that deploy/package can make files for glibc 2.34" ON
  "NOT ORLOP_QUICK OR ORLOP_COVERAGE;NOT ORLOP_SANITIZE" OFF)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()
# Assertions of ours (ensure) never depend on NDEBUG.
if(ORLOP_QUICK)
  set(CMAKE_C_FLAGS_RELEASE "-Og -pipe")
  if(CMAKE_C_COMPILER_ID STREQUAL "GNU") # these passes take a sixth of the time of -Og
    string(APPEND CMAKE_C_FLAGS_RELEASE " -fno-cprop-registers -fno-forward-propagate -fno-guess-branch-probability"
      " -fno-shrink-wrap -fno-thread-jumps -fno-tree-fre")
  endif()
elseif(ORLOP_DEBUG_INFO)
  set(CMAKE_C_FLAGS_RELEASE "-O2 -g")
else()
  set(CMAKE_C_FLAGS_RELEASE "-O2")
endif()
set(CMAKE_C_FLAGS_DEBUG "-O0 -g")

if(CMAKE_C_COMPILER_AR)
  set(CMAKE_AR ${CMAKE_C_COMPILER_AR}) # plain ar loads the plugin of each LLVM that is installed, which takes most of its time
endif()
if(NOT APPLE)
  set(CMAKE_C_ARCHIVE_FINISH "") # ar has made the index; ranlib would read and write it all again
endif()

# A build has 200 programs, nearly all of them tests. GNU's gold links one in less than half the time, where it is installed.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold ORLOP_GOLD)
check_linker_flag(C -Wl,--fatal-warnings,-z,pack-relative-relocs ORLOP_RELR) # Debian 12's ld lacks it for arm64
define_property(TARGET PROPERTY ORLOP_TEST BRIEF_DOCS "A test's program, which nobody installs")
set(quick_link $<AND:$<BOOL:${ORLOP_GOLD}>,$<BOOL:$<TARGET_PROPERTY:ORLOP_TEST>>>)

# What every translation unit gets, generated ones too.
add_library(orlop_generated_options INTERFACE)
target_compile_definitions(orlop_generated_options INTERFACE _GNU_SOURCE)
target_compile_options(orlop_generated_options INTERFACE -fno-common -fstack-protector-strong
  $<$<NOT:$<PLATFORM_ID:Darwin>>:-fstack-clash-protection>)
# Without this, GCC's `= {0}` clears only the first member of a union, and no padding. Both reach the kernel, hashes and files.
target_compile_options(orlop_generated_options INTERFACE $<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
if(APPLE) # its compiler and linker harden by default
  set(darwin ${PROJECT_SOURCE_DIR}/proto/platform/darwin)
  target_include_directories(orlop_generated_options INTERFACE ${darwin} ${PROJECT_SOURCE_DIR})
  target_compile_options(orlop_generated_options INTERFACE "SHELL:-include \"${darwin}/compat.h\"")
  target_link_options(orlop_generated_options INTERFACE -Wl,-dead_strip)
elseif(ORLOP_SANITIZE STREQUAL "")
  target_compile_options(orlop_generated_options INTERFACE
    $<$<STREQUAL:${CMAKE_SYSTEM_PROCESSOR},x86_64>:-fcf-protection=full>
    $<$<STREQUAL:${CMAKE_SYSTEM_PROCESSOR},aarch64>:-mbranch-protection=standard>
    -ffunction-sections -fdata-sections
    $<$<CONFIG:Release>:-U_FORTIFY_SOURCE> $<$<CONFIG:Release>:-D_FORTIFY_SOURCE=3>
    $<$<CONFIG:Release>:-ftrivial-auto-var-init=zero>)
  if(ORLOP_QUICK) # the generated code only calls libprotobuf-c, and the client mostly waits
    set(cold $<IN_LIST:$<TARGET_PROPERTY:NAME>,orlop_pb$<SEMICOLON>orlop_cli_portable>)
    target_compile_options(orlop_generated_options INTERFACE "$<${cold}:SHELL:-O0 -U_FORTIFY_SOURCE>")
  endif()
  # Relocations as bitmaps: every process reads them at its start, and they are 3 KiB instead of 200.
  # The dynamic loader supports them only since glibc 2.36; static programs relocate themselves.
  set(static $<IN_LIST:$<TARGET_PROPERTY:NAME>,orlop-keeper$<SEMICOLON>orlop-guest$<SEMICOLON>orlop-vm>)
  set(relr $<AND:$<BOOL:${ORLOP_RELR}>,$<IF:$<BOOL:${ORLOP_PORTABLE}>,${static},$<NOT:${quick_link}>>>)
  target_link_options(orlop_generated_options INTERFACE -Wl,-z,relro,-z,now,-z,noexecstack
    -Wl,--gc-sections -Wl,--as-needed
    $<${quick_link}:-fuse-ld=gold> $<${quick_link}:-Wl,--build-id=none> $<${relr}:-Wl,-z,pack-relative-relocs>)
elseif(ORLOP_SANITIZE STREQUAL "thread")
  target_compile_options(orlop_generated_options INTERFACE -O1 -fno-omit-frame-pointer -fsanitize=thread)
  # The dynamic loader would find the library of Debian's older GCC.
  target_link_options(orlop_generated_options INTERFACE -fsanitize=thread $<$<C_COMPILER_ID:GNU>:-static-libtsan>)
elseif(ORLOP_SANITIZE STREQUAL "address")
  # One build for the unit tests and the fuzzers: without libFuzzer nobody looks at the coverage.
  if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "ORLOP_SANITIZE=address needs clang: use the preset 'asan'")
  endif()
  # To optimise doubles the compiler's time. That pays only where tests and fuzzers spend theirs.
  set(hot orlop_agent_dns orlop_arena orlop_base orlop_bus orlop_compose orlop_fetch_core orlop_proto orlop_scheduler_core orlop_test_state)
  list(JOIN hot "$<SEMICOLON>" hot)
  target_compile_options(orlop_generated_options INTERFACE $<$<IN_LIST:$<TARGET_PROPERTY:NAME>,${hot}>:-O1> -fno-omit-frame-pointer
    -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
  # Compared numbers and the depth of the stack have addresses in them, which differ from run to run.
  target_compile_options(orlop_generated_options INTERFACE
    $<$<NOT:$<BOOL:${ORLOP_FUZZ_NUMBERS}>>:-fno-sanitize-coverage=trace-cmp,stack-depth>)
  target_compile_definitions(orlop_generated_options INTERFACE __SANITIZE_ADDRESS__=1) # as GCC says it
  target_link_options(orlop_generated_options INTERFACE -fsanitize=address,undefined)
else()
  message(FATAL_ERROR "ORLOP_SANITIZE must be empty, address or thread; it is '${ORLOP_SANITIZE}'")
endif()
if(NOT ORLOP_SANITIZE STREQUAL "")
  target_compile_options(orlop_generated_options INTERFACE -g1) # a report names functions and lines
  target_link_options(orlop_generated_options INTERFACE $<$<BOOL:${ORLOP_GOLD}>:-fuse-ld=gold> -Wl,--build-id=none)
endif()

add_library(orlop_options INTERFACE)
if(ORLOP_COVERAGE)
  # The counters are mapped from a file at startup, so they survive SIGKILL, exec and a sandbox; gcov's would not.
  set(profile -fprofile-instr-generate=${PROJECT_BINARY_DIR}/profiles/%m.profraw -fprofile-continuous)
  target_compile_options(orlop_options INTERFACE ${profile} -fcoverage-mapping -fprofile-update=atomic)
  # These cannot open the file: they start inside a container or a guest, or simulate the disk.
  set(isolated orlop-guest orlop-vm orlop-vm-check hostile_attack numbered load loadserver vm_liar sim_raft)
  list(JOIN isolated "$<SEMICOLON>" isolated)
  target_link_options(orlop_generated_options INTERFACE $<$<NOT:$<IN_LIST:$<TARGET_PROPERTY:NAME>,${isolated}>>:-fprofile-instr-generate>)
endif()
target_link_libraries(orlop_options INTERFACE orlop_generated_options)
target_compile_options(orlop_options INTERFACE
  -Wall -Wextra -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes
  -Wold-style-definition -Wformat=2 -Wundef -Wvla -Walloca -Wpointer-arith -Wwrite-strings
  -Wcast-align -Wcast-qual -Wswitch-enum -Wimplicit-fallthrough -Wnull-dereference -Wdate-time
  -Wframe-larger-than=16384
  $<$<C_COMPILER_ID:GNU>:-Wlogical-op> $<$<C_COMPILER_ID:GNU>:-Wduplicated-cond>
  $<$<C_COMPILER_ID:GNU>:-Wduplicated-branches>
  $<$<C_COMPILER_ID:Clang,AppleClang>:-Wno-cast-qual> # GCC exempts macros of system headers: protobuf-c's __INIT
  $<$<BOOL:${ORLOP_WERROR}>:-Werror>)
# In a unity build, a local variable would shadow the static variables of other files.
if(ORLOP_UNITY)
  target_compile_options(orlop_options INTERFACE -Wno-shadow)
endif()
# GCC's flow analysis gives false positives once sanitizers have rewritten the code, and frames have their red zones.
if(NOT ORLOP_SANITIZE STREQUAL "")
  target_compile_options(orlop_options INTERFACE -Wno-null-dereference -Wno-frame-larger-than
    $<$<C_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
