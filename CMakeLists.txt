cmake_minimum_required(VERSION 4.4)
project(orlop VERSION 0.6.0 LANGUAGES C DESCRIPTION "Compose files on one machine or a cluster")

option(ORLOP_CLIENT_ONLY "Build only the client: no daemons, node commands or tests" ${APPLE})
if(APPLE AND NOT ORLOP_CLIENT_ONLY)
  message(FATAL_ERROR "Nodes need Linux. On macOS, configure with -DORLOP_CLIENT_ONLY=ON")
endif()

include(GNUInstallDirs)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/deploy/cmake)
include(compiler)
include(options) # orlop_options (warnings, hardening, sanitizers), orlop_generated_options
include(libraries) # PkgConfig::* targets, nng
include(protobuf) # orlop_protobuf()
include(embed) # orlop_embeds()

if(ORLOP_CLIENT_ONLY)
  add_subdirectory(proto EXCLUDE_FROM_ALL)
  add_subdirectory(runtime/fs EXCLUDE_FROM_ALL) # tar archives, for `cp` and `watch`
  add_subdirectory(cli)
  return()
endif()

add_subdirectory(proto)
add_subdirectory(runtime)
add_subdirectory(agent)
add_subdirectory(scheduler)
add_subdirectory(cli)
add_subdirectory(deploy)
include(precompiled)

option(ORLOP_TESTS "Build the tests" ON)
if(ORLOP_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
include(unity) # last, because tests read the sources of some targets
