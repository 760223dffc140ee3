# Everything but main: tests link it.
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
add_library(orlop_http_core STATIC ${sources})
target_link_libraries(orlop_http_core PUBLIC orlop_cli orlop_confine PRIVATE orlop_confine_join PkgConfig::libmicrohttpd)

add_executable(orlop-http main.c)
target_link_libraries(orlop-http PRIVATE orlop_http_core)
install(TARGETS orlop-http RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
