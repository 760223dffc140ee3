pkg_check_modules(cmocka REQUIRED IMPORTED_TARGET cmocka)
include(${CMAKE_CURRENT_LIST_DIR}/measure.cmake)

# Literals for protobuf-c's char * fields are the bread of the tests.
add_library(orlop_test_options INTERFACE)
target_link_libraries(orlop_test_options INTERFACE orlop_options)
target_compile_options(orlop_test_options INTERFACE -Wno-cast-qual)
# GCC holds them to all warnings. Clang 14 calls a descriptor unused that is there to be closed at the end of its block.
target_compile_options(orlop_test_options INTERFACE $<$<C_COMPILER_ID:Clang>:-Wno-error>)
# A unity group brings files that a test never calls, and they bring the files that the test replaces. The test's definitions come
# first, and win. The ordinary build of the release gate still rejects a test that needs both.
if(ORLOP_UNITY)
  target_link_options(orlop_test_options INTERFACE -Wl,--allow-multiple-definition)
endif()

# A unit test's own code runs once: to optimise it takes longer than all that this saves.
add_library(orlop_unit_options INTERFACE)
target_compile_options(orlop_unit_options INTERFACE -O0 -U_FORTIFY_SOURCE -Wno-frame-larger-than
  $<$<STREQUAL:${ORLOP_SANITIZE},address>:-fno-sanitize=fuzzer-no-link>)

# orlop_unit_test(NAME SOURCES... LIBS ...): one cmocka program, label "unit". The timeout ends what
# hangs: on a busy machine, or with a sanitizer, a test of 10 s takes a minute and more.
function(orlop_unit_test name)
  cmake_parse_arguments(T "" "" "SOURCES;LIBS" ${ARGN})
  add_executable(${name} ${T_SOURCES})
  target_link_libraries(${name} PRIVATE orlop_options orlop_test_options ${T_LIBS} PkgConfig::cmocka orlop_unit_options)
  set_target_properties(${name} PROPERTIES ORLOP_TEST ON)
  add_test(NAME unit/${name} COMMAND ${name})
  set_tests_properties(unit/${name} PROPERTIES LABELS unit TIMEOUT 600)
endfunction()

# orlop_fuzz_target(NAME SOURCE LIBS...): libFuzzer and a test with the label "fuzz" under the preset asan, else nothing.
function(orlop_fuzz_target name source)
  if(NOT ORLOP_SANITIZE STREQUAL "address")
    return()
  endif()
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE orlop_options ${ARGN} fuzz_chance -fsanitize=fuzzer)
  add_test(NAME fuzz/${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${PROJECT_BINARY_DIR} ${name}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(fuzz/${name} PROPERTIES LABELS fuzz TIMEOUT 3600)
endfunction()

add_subdirectory(lib)
add_subdirectory(unit/base)
foreach(part IN ITEMS store tree snapshot backup container guest keeper net image fetch identity bus proto compose scheduler agent cli http vm)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${part}/CMakeLists.txt)
    add_subdirectory(unit/${part})
  endif()
endforeach()
foreach(part IN ITEMS fuzz bench integration matrix random hostile check vm full)
  add_subdirectory(${part})
endforeach()
if(ORLOP_SANITIZE STREQUAL "")
  add_subdirectory(sim)
else()
  add_subdirectory(sim EXCLUDE_FROM_ALL) # by its name, for who looks into a seed
endif()

# Programs that open the network look for orlop-nft beside themselves.
foreach(directory bench unit/agent unit/net)
  file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${directory})
  file(CREATE_LINK ${PROJECT_BINARY_DIR}/runtime/nft/orlop-nft ${CMAKE_CURRENT_BINARY_DIR}/${directory}/orlop-nft SYMBOLIC)
endforeach()
