add_executable(orlop-nft library.c main.c)
target_link_libraries(orlop-nft PRIVATE orlop_options)
target_link_options(orlop-nft PRIVATE -rdynamic) # see library.c
install(TARGETS orlop-nft RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
