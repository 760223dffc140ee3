cmake_minimum_required(VERSION 3.25)
project(orlop VERSION 0.4.0 LANGUAGES C DESCRIPTION "Compose files on one machine or a cluster")

include(GNUInstallDirs)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/deploy/cmake)
include(options) # orlop_options (warnings, hardening, sanitizers), orlop_generated_options
include(libraries) # PkgConfig::* targets, nng
include(protobuf) # orlop_protobuf()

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
