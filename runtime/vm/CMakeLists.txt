# What a VM boots: made by a program of its own, asked by the agent.
add_library(orlop_vm_kernel STATIC boot/cpio.c boot/kernel.c boot/lz4.c boot/modules.c boot/unpack.c)
target_link_libraries(orlop_vm_kernel PUBLIC orlop_options orlop_base PRIVATE PkgConfig::libarchive PkgConfig::liblz4)
add_executable(orlop-vm-boot boot/main.c)
target_link_libraries(orlop-vm-boot PRIVATE orlop_vm_kernel orlop_image)
install(TARGETS orlop-vm-boot RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)

# The agent's side.
add_library(orlop_vm_host STATIC boot.c files.c kvm.c sparse_copy.c template_cache.c)
target_link_libraries(orlop_vm_host PUBLIC orlop_options orlop_base)

# The jail's first process: static, as its root holds little else. QEMU's microvm is for x86-64 only.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_library(orlop_vm STATIC sandbox.c client.c execs.c launch.c link.c machine.c spec.c qemu.c qmp.c qmp_state.c relay.c
    nbd.c suspend.c renew.c checkpoint.c ram_stream.c sparse_copy.c tail.c template.c tsc.c ${PROJECT_SOURCE_DIR}/runtime/image/json.c ${PROJECT_SOURCE_DIR}/runtime/keeper/packet.c)
  target_link_libraries(orlop_vm PUBLIC orlop_guest_frames ${JANSSON_STATIC} ${PROTOBUF_C_STATIC})
  add_executable(orlop-vm main.c)
  target_link_libraries(orlop-vm PRIVATE orlop_vm)
  if(ORLOP_SANITIZE STREQUAL "")
    target_link_options(orlop-vm PRIVATE -static-pie)
  endif()
  install(TARGETS orlop-vm RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
endif()

add_subdirectory(check)
