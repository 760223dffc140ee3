# The large libraries read what most of their files include once: that is a quarter of a compiler's time. A file still names all that it
# needs: debug builds and tests/check/tidy go without these. So does who has a cache in front of the compiler, which they would spoil.
if(CMAKE_C_COMPILER_LAUNCHER OR (CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT ORLOP_SANITIZE STREQUAL "address"))
  return()
endif()
set(CMAKE_PCH_PROLOGUE "") # CMake's would make system headers of ours, which nothing warns of

function(orlop_precompile target)
  list(TRANSFORM ARGN REPLACE ".+" "<\\0>")
  target_precompile_headers(${target} PRIVATE <errno.h> <stdio.h> <stdlib.h> <string.h> ${ARGN})
endfunction()

orlop_precompile(orlop_agent uv.h agent/core/core.h)
orlop_precompile(orlop_agent_images uv.h proto/api.pb-c.h)
orlop_precompile(orlop_cli uv.h jansson.h cli/core/cli.h cli/client/client.h proto/api.pb-c.h)
orlop_precompile(orlop_cli_portable uv.h jansson.h cli/core/cli.h cli/client/client.h proto/api.pb-c.h)
orlop_precompile(orlop_compose cli/compose/cf.h)
orlop_precompile(orlop_http_core cli/node/gateway/server/call.h)
orlop_precompile(orlop_keeper_roles runtime/keeper/keeper.h)
orlop_precompile(orlop_net runtime/net/netlink.h runtime/net/state.h)
orlop_precompile(orlop_proto proto/agent.pb-c.h)
orlop_precompile(orlop_scheduler scheduler/core/sched.h)
orlop_precompile(orlop_scheduler_core scheduler/state/state.h)
