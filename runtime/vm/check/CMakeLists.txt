# Static, because it is also its guests' workload. It lies one level below the build directory, as program_find() expects.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND ORLOP_SANITIZE STREQUAL "")
  add_executable(orlop-vm-check main.c trial.c workload.c)
  target_link_libraries(orlop-vm-check PRIVATE orlop_vm_host orlop_erofs orlop_guest_frames ${PROTOBUF_C_STATIC})
  target_link_options(orlop-vm-check PRIVATE -static-pie)
  set_target_properties(orlop-vm-check PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/runtime)
  install(TARGETS orlop-vm-check RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
endif()
