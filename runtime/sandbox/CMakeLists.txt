# Part of orlop-guest. Its users choose how to link jansson and zlib.
file(GLOB sources CONFIGURE_DEPENDS *.c)
add_library(orlop_sandbox_daemon STATIC ${sources})
target_link_libraries(orlop_sandbox_daemon PUBLIC orlop_http1)
target_include_directories(orlop_sandbox_daemon SYSTEM PUBLIC ${jansson_INCLUDE_DIRS})
