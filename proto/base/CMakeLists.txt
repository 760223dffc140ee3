# Leaf library: libc only, and libuv for the programs that use timer.h.
file(GLOB sources CONFIGURE_DEPENDS *.c ../platform/*.c)
add_library(orlop_base STATIC ${sources})
target_include_directories(orlop_base PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(orlop_base PUBLIC orlop_options)
