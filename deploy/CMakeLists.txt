# The units name the executables by their full paths, which are known only when they are installed:
# `cmake --install --prefix` may say another prefix than the configuration did.
install(CODE "
  set(bindir \"${CMAKE_INSTALL_BINDIR}\")
  set(libexecdir \"${CMAKE_INSTALL_LIBEXECDIR}\")
  set(docdir \"${CMAKE_INSTALL_DOCDIR}\")
  foreach(dir IN ITEMS bindir libexecdir docdir)
    cmake_path(ABSOLUTE_PATH \${dir} BASE_DIRECTORY \"\${CMAKE_INSTALL_PREFIX}\" NORMALIZE)
  endforeach()
  foreach(unit IN ITEMS orlop.service orlop-drain.service)
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/systemd/\${unit}\"
      \"${CMAKE_CURRENT_BINARY_DIR}/\${unit}\" @ONLY)
  endforeach()")
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/orlop.service ${CMAKE_CURRENT_BINARY_DIR}/orlop-drain.service
  DESTINATION lib/systemd/system)
install(FILES network/NetworkManager.conf DESTINATION lib/NetworkManager/conf.d RENAME 50-orlop.conf)
install(FILES network/networkd.conf DESTINATION lib/systemd/networkd.conf.d RENAME 50-orlop.conf)
install(FILES network/networkd.network DESTINATION lib/systemd/network RENAME 05-orlop.network)

install(FILES ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/README.md
  ${PROJECT_SOURCE_DIR}/CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
# The pages for users, where the links of README.md look for them.
install(DIRECTORY manual DESTINATION ${CMAKE_INSTALL_DOCDIR}/deploy)
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY monitoring sandboxes DESTINATION ${CMAKE_INSTALL_DATADIR}/orlop PATTERN __pycache__ EXCLUDE)
