# Leaf library: libc only, and libuv for the programs that use timer.h.
file(GLOB sources CONFIGURE_DEPENDS *.c ../platform/*.c)
if(APPLE)
  list(FILTER sources EXCLUDE REGEX "/([a-z]*_linux|fd_pass|host_subnets_scan|sys)\\.c$")
  file(GLOB darwin CONFIGURE_DEPENDS ../platform/darwin/*.c)
  list(APPEND sources ${darwin})
endif()
add_library(orlop_base STATIC ${sources})
target_include_directories(orlop_base PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(orlop_base PUBLIC orlop_options $<$<PLATFORM_ID:Darwin>:iconv>)

# Each line of deploy/programs becomes ROW("name", "feature", ...).
set(table ${PROJECT_SOURCE_DIR}/deploy/programs)
file(STRINGS ${table} rows REGEX "^[^#]")
list(TRANSFORM rows REPLACE " *\\| *" "\", \"")
list(JOIN rows "\")\nROW(\"" rows)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/host_programs.inc CONTENT "ROW(\"${rows}\")\n")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${table})
target_include_directories(orlop_base PRIVATE ${PROJECT_BINARY_DIR}/generated)
