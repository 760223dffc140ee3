# see README.md
add_subdirectory(raft)

# State and planning: pure, no loop, no bus. Tests and the simulator link only this.
file(GLOB core CONFIGURE_DEPENDS legacy/*.c plan/*.c state/*.c state/*/*.c features/*/state/*.c features/state_features.c)
add_library(orlop_scheduler_core STATIC ${core})
target_link_libraries(orlop_scheduler_core PUBLIC orlop_options orlop_base orlop_proto
  PRIVATE orlop_identity PkgConfig::libcrypto)

# The process around it: loop, sessions of agents, API.
file(GLOB daemon CONFIGURE_DEPENDS *.c api/*.c cluster/*.c core/*.c fanout/*.c features/features.c features/*/*.c listeners/*.c
  problems/*.c session/*.c sim/*.c)
add_library(orlop_scheduler STATIC ${daemon})
target_link_libraries(orlop_scheduler PUBLIC orlop_options orlop_scheduler_core orlop_pb_http orlop_pb_sim
  PRIVATE orlop_store orlop_bus orlop_http1 PkgConfig::jansson PkgConfig::libcrypto PkgConfig::libuv)
set_property(SOURCE methods.c features/metrics/metrics.c APPEND PROPERTY COMPILE_DEFINITIONS ORLOP_VERSION="${PROJECT_VERSION}")
