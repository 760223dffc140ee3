# see README.md
add_subdirectory(compose)

file(GLOB sources CONFIGURE_DEPENDS client/*.c commands/*.c commands/*/*.c core/*.c docker/*.c images/*.c operations/*/*.c output/*.c sim/*.c)
# The manual is built in, for `orlop help`.
set(manual ${PROJECT_SOURCE_DIR}/deploy/manual)
file(GLOB_RECURSE pages CONFIGURE_DEPENDS ${manual}/*.md)
add_custom_command(OUTPUT topics.c DEPENDS ${pages} commands/topics.cmake
  COMMAND ${CMAKE_COMMAND} -DMANUAL=${manual} -DOUTPUT=topics.c -P ${CMAKE_CURRENT_SOURCE_DIR}/commands/topics.cmake VERBATIM)
add_library(orlop_cli_portable OBJECT ${sources} topics.c)
orlop_embeds(${CMAKE_CURRENT_BINARY_DIR}/topics.c)
orlop_embeds(operations/hosts/host.c)
set_property(SOURCE commands/cmd_version.c commands/man.c APPEND PROPERTY COMPILE_DEFINITIONS ORLOP_VERSION="${PROJECT_VERSION}")
target_link_libraries(orlop_cli_portable PUBLIC orlop_options orlop_base orlop_tree orlop_proto orlop_pb_http orlop_pb_sim orlop_bus orlop_compose
  PkgConfig::libuv PkgConfig::jansson orlop_tunnel)

add_executable(orlop main.c)
if(ORLOP_CLIENT_ONLY)
  target_sources(orlop PRIVATE client_only.c)
  target_link_libraries(orlop PRIVATE orlop_cli_portable)
else()
  # All commands, for `orlop`, the gateway and the unit tests.
  file(GLOB sources CONFIGURE_DEPENDS node/*.c node/*/*.c)
  list(FILTER sources EXCLUDE REGEX "/node/gateway/[^/]*$")
  add_library(orlop_cli STATIC ${sources})
  target_link_libraries(orlop_cli PUBLIC orlop_cli_portable PRIVATE orlop_confine_builder orlop_confine_devices orlop_confine_join)
  target_link_libraries(orlop PRIVATE orlop_cli)

  # Programs and tests look for the gateway in cli/gateway of a build tree, also in the trees of earlier releases.
  add_subdirectory(node/gateway gateway)
  add_subdirectory(dashboard)

  add_executable(orlop-daemon libexec/daemon.c)
  target_link_libraries(orlop-daemon PRIVATE orlop_scheduler orlop_agent)
  add_executable(orlop-sim libexec/sim.c)
  target_link_libraries(orlop-sim PRIVATE orlop_cli orlop_scheduler)
  add_dependencies(orlop orlop-daemon orlop-sim)
  install(TARGETS orlop-daemon orlop-sim RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)

  # At each start the loader looks for 7,000 symbols, library by library. Most are in these two. A sanitizer's library must be the first.
  if(ORLOP_SANITIZE STREQUAL "")
    set_property(TARGET orlop orlop-daemon APPEND PROPERTY LINK_OPTIONS -Wl,--push-state,--no-as-needed,-lcrypto,-lc,--pop-state)
  endif()

  # The client-only program, linked from the objects of this build for tests/check/client.sh. It is not installed.
  add_executable(orlop-client main.c client_only.c)
  target_link_libraries(orlop-client PRIVATE orlop_cli_portable)
endif()
install(TARGETS orlop RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

# What completes commands in shells, and the manual pages: the executable writes them from its tables.
install(CODE "
  set(share \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/share\")
  foreach(file IN ITEMS bash:bash-completion/completions/orlop zsh:zsh/vendor-completions/_orlop
      fish:fish/vendor_completions.d/orlop.fish)
    string(REPLACE \":\" \";\" file \${file})
    list(GET file 0 shell)
    list(GET file 1 path)
    cmake_path(GET path PARENT_PATH dir)
    file(MAKE_DIRECTORY \${share}/\${dir})
    execute_process(COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} \"$<TARGET_FILE:orlop>\" completion \${shell} OUTPUT_FILE \${share}/\${path}
      COMMAND_ERROR_IS_FATAL ANY)
  endforeach()
  file(MAKE_DIRECTORY \${share}/man)
  execute_process(COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} \"$<TARGET_FILE:orlop>\" completion man \${share}/man/man1 COMMAND_ERROR_IS_FATAL ANY)")
