# Leaf library: libc only.
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/lane[.]c$")
add_library(orlop_base STATIC ${sources})
target_include_directories(orlop_base PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(orlop_base PUBLIC orlop_options)

# What waits for the disk, beside a loop.
add_library(orlop_lane STATIC lane.c)
target_link_libraries(orlop_lane PUBLIC orlop_options orlop_base PkgConfig::libuv)
