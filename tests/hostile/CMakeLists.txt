# One test per row of the table in README.md: what attacks, and what must hold. Label hostile.
#
# The attacks run inside sandboxes, static, as an image may bring them.
if(NOT ORLOP_SANITIZE STREQUAL "")
  return()
endif()
add_executable(hostile_attack attack/main.c attack/cgroup.c attack/devices.c attack/docker.c attack/executables.c
  attack/files.c attack/knock.c attack/memory.c attack/net.c attack/pipes.c attack/scan.c attack/syscalls.c attack/terminal.c
  attack/trace.c)
target_link_libraries(hostile_attack PRIVATE orlop_options orlop_test_options)
target_link_options(hostile_attack PRIVATE -static)

add_executable(hostile_tars tars.c)
target_link_libraries(hostile_tars PRIVATE orlop_options orlop_test_options image_archive
  PkgConfig::libarchive)

add_executable(hostile_store store.c)
target_link_libraries(hostile_store PRIVATE orlop_options orlop_test_options orlop_image)

add_executable(hostile_api api.c)
target_link_libraries(hostile_api PRIVATE orlop_options orlop_test_options orlop_cli)

add_executable(hostile_tenant tenant.c)
target_link_libraries(hostile_tenant PRIVATE orlop_options orlop_test_options orlop_cli)

add_library(hostile_common STATIC common.c)
target_link_libraries(hostile_common PRIVATE orlop_options orlop_test_options PUBLIC orlop_test_rig
  PkgConfig::cmocka)
target_compile_definitions(hostile_common PRIVATE ATTACK_PROGRAM="$<TARGET_FILE:hostile_attack>")

# orlop_hostile_program(ID): ID.c against sandboxes of its own, without a node.
function(orlop_hostile_program id)
  string(TOLOWER ${id} name)
  add_executable(hostile_${name} ${name}.c)
  target_link_libraries(hostile_${name} PRIVATE orlop_options orlop_test_options hostile_common ${ARGN})
  add_dependencies(hostile_${name} hostile_attack)
  add_test(NAME hostile/${id} COMMAND hostile_${name})
  set_tests_properties(hostile/${id} PROPERTIES LABELS hostile TIMEOUT 300 SKIP_RETURN_CODE 77
    RUN_SERIAL ON)
endfunction()

foreach(id IN ITEMS R2 R3 R4 R5 R6 R7 R8 R9 R10 R13 R14)
  orlop_hostile_program(${id})
endforeach()
orlop_hostile_program(R12 PkgConfig::libseccomp)
target_compile_definitions(hostile_r12 PRIVATE GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/syscalls.golden")

# orlop_hostile_script(ID): ID.sh against a store, a scheduler, or a whole node.
function(orlop_hostile_script id)
  string(TOLOWER ${id} name)
  add_test(NAME hostile/${id} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh)
  set_tests_properties(hostile/${id} PROPERTIES LABELS hostile TIMEOUT 300 SKIP_RETURN_CODE 77
    RUN_SERIAL ON ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
endfunction()

# REACH: R10, R11, I8, A3; BRING: R1, I7, A1, A2, A7, A11; TENANT: A4, A5, V4, and whatever else a tenant may try
foreach(id IN ITEMS I1 I2 I6 A6 REACH BRING TENANT)
  orlop_hostile_script(${id})
endforeach()
set_tests_properties(hostile/TENANT PROPERTIES TIMEOUT 1200) # it emulates a processor

add_test(NAME hostile/guards COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guards --check)
set_tests_properties(hostile/guards PROPERTIES LABELS hostile)
