# see README.md. Where `bundle` leaves the page out there is no index.html, so the next build tries again.
if(NOT ORLOP_SANITIZE STREQUAL "")
  return()
endif()
set(www ${CMAKE_CURRENT_BINARY_DIR}/www)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/* ${PROJECT_SOURCE_DIR}/deploy/manual/*.md)
add_custom_command(OUTPUT ${www}/index.html
  DEPENDS ${sources} package-lock.json tools/bundle tools/bundle.mjs tools/manual.mjs
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tools/bundle ${CMAKE_CURRENT_BINARY_DIR}
  COMMENT "Bundling the dashboard" VERBATIM)
add_custom_target(orlop_page ALL DEPENDS ${www}/index.html)
install(DIRECTORY ${www} DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop OPTIONAL)
