# Everything but the mains: tests link it.
file(GLOB sources CONFIGURE_DEPENDS *.c api/*.c docker/*.c api/e2b/*.c server/*.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c ${CMAKE_CURRENT_SOURCE_DIR}/activator.c)
# The OpenAPI document describes fields with their comments in the schemas.
set(schema ${PROJECT_SOURCE_DIR}/proto/schema)
file(GLOB schemas CONFIGURE_DEPENDS ${schema}/*.proto)
set(descriptions ${PROJECT_BINARY_DIR}/generated/field_descriptions.h)
add_custom_command(OUTPUT ${descriptions} DEPENDS ${schemas} api/field_descriptions.cmake
  COMMAND ${CMAKE_COMMAND} -DSCHEMA=${schema} -DOUTPUT=${descriptions} -P ${CMAKE_CURRENT_SOURCE_DIR}/api/field_descriptions.cmake VERBATIM)
# A target of its own, or making the header would first build every library that orlop_http_core links.
add_custom_target(orlop_field_descriptions DEPENDS ${descriptions})
add_library(orlop_http_core STATIC ${sources})
add_dependencies(orlop_http_core orlop_field_descriptions)
set_property(SOURCE api/openapi.c APPEND PROPERTY OBJECT_DEPENDS ${descriptions})
set_property(SOURCE api/openapi.c APPEND PROPERTY COMPILE_DEFINITIONS ORLOP_VERSION="${PROJECT_VERSION}")
target_link_libraries(orlop_http_core PUBLIC orlop_cli orlop_confine orlop_http1 PRIVATE PkgConfig::libmicrohttpd PkgConfig::zlib PkgConfig::libcrypto)

add_executable(orlop-http main.c)
target_link_libraries(orlop-http PRIVATE orlop_http_core orlop_confine_join)

add_executable(orlop-socket activator.c builder_socket.c)
target_link_libraries(orlop-socket PRIVATE orlop_options orlop_base)
add_dependencies(orlop-http orlop-socket)

install(TARGETS orlop-http orlop-socket RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
