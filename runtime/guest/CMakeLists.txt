# The channel's end, which a test runs with containers of the host.
add_library(orlop_guest_serve STATIC copy.c idle.c port.c run.c serve.c)
target_link_libraries(orlop_guest_serve PUBLIC orlop_guest_frames orlop_container orlop_cgroup
  orlop_tree)

if(ORLOP_SANITIZE STREQUAL "")
  add_executable(orlop-guest grow.c machine.c main.c memory.c renew.c resume.c root.c start.c)
  target_link_libraries(orlop-guest PRIVATE orlop_guest_serve orlop_sandbox_daemon ${PROTOBUF_C_STATIC}
    ${JANSSON_STATIC} ${ZLIB_STATIC})
  target_link_options(orlop-guest PRIVATE -static-pie -Wl,--strip-debug) # it lies in each guest's memory
  install(TARGETS orlop-guest RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
endif()
