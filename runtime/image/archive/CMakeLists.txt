# Without the store and its libraries, for small helpers.
add_library(orlop_erofs STATIC erofs.c ../limits.c)
target_link_libraries(orlop_erofs PUBLIC orlop_base)

# Who links this reads archives itself: its functions of reader.h are found before worker.c's.
add_library(orlop_image_archive STATIC bundle.c docker.c layer.c make_disk.c nested.c oci.c path.c read.c rootfs.c stream.c
  tar.c unpack.c unpack_node.c)
target_link_libraries(orlop_image_archive PUBLIC orlop_image orlop_erofs
  PRIVATE PkgConfig::jansson PkgConfig::libarchive)
if(TARGET PkgConfig::libisal)
  target_sources(orlop_image_archive PRIVATE gunzip.c)
  target_compile_definitions(orlop_image_archive PUBLIC ORLOP_ISAL)
  target_link_libraries(orlop_image_archive PRIVATE PkgConfig::libisal)
endif()
target_link_options(orlop_image_archive INTERFACE "LINKER:--undefined=image__read_archive,--undefined=image__make_disk")

add_library(orlop_image_confine STATIC confine.c)
target_link_libraries(orlop_image_confine PUBLIC orlop_base PRIVATE orlop_confine)
add_executable(orlop-import main.c)
target_link_libraries(orlop-import PRIVATE orlop_image_archive orlop_image_confine)
install(TARGETS orlop-import RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
