orlop_unit_test(test_vm_boot SOURCES test_vm_boot.c LIBS orlop_vm_kernel PkgConfig::libarchive)
orlop_unit_test(test_vm_files SOURCES test_vm_files.c LIBS orlop_vm_host)
orlop_unit_test(test_vm_templates SOURCES test_vm_templates.c LIBS orlop_vm_host)

if(TARGET orlop_vm)
  add_executable(fake_vmm fake_vmm.c)
  target_link_libraries(fake_vmm PRIVATE orlop_options orlop_test_options orlop_guest_frames ${PROTOBUF_C_STATIC})
  orlop_unit_test(test_vm_machine SOURCES test_vm_machine.c LIBS orlop_vm)
  orlop_unit_test(test_vm_qemu SOURCES test_vm_qemu.c LIBS orlop_vm)
  orlop_unit_test(test_vm_template SOURCES test_vm_template.c LIBS orlop_vm)
  target_compile_definitions(test_vm_machine PRIVATE FAKE_VMM="$<TARGET_FILE:fake_vmm>"
    SANITIZED=$<IF:$<STREQUAL:${ORLOP_SANITIZE},>,0,1>)
  add_dependencies(test_vm_machine fake_vmm)
endif()
