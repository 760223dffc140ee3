# The node's half of the base library: libc only.
file(GLOB sources CONFIGURE_DEPENDS *.c ../fs/copy_tree.c ../fs/usage.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/work_thread.c)
target_sources(orlop_base PRIVATE ${sources})

add_library(orlop_lane STATIC work_thread.c)
target_link_libraries(orlop_lane PUBLIC orlop_options orlop_base PkgConfig::libuv)
