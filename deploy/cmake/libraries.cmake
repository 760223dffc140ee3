# Everything comes from Debian packages (deploy/packages/build), or on macOS from Homebrew (deploy/packages/homebrew).
find_package(PkgConfig REQUIRED)
find_package(nng CONFIG REQUIRED)
set(libraries libuv libprotobuf-c yaml-0.1 jansson libcrypto libssl)
if(NOT ORLOP_CLIENT_ONLY)
  list(APPEND libraries cjose libseccomp raft libarchive liblz4 libzstd libmnl libnftables libbpf libcurl libmicrohttpd zlib)
  find_library(PROTOBUF_C_STATIC NAMES libprotobuf-c.a REQUIRED)
  find_library(JANSSON_STATIC NAMES libjansson.a REQUIRED)
  find_library(ZLIB_STATIC NAMES libz.a REQUIRED)
endif()
foreach(lib IN LISTS libraries)
  string(MAKE_C_IDENTIFIER ${lib} id)
  pkg_check_modules(${id} REQUIRED IMPORTED_TARGET ${lib})
  if(APPLE) # Homebrew's headers are not on the compiler's default path, and some targets use headers of a library that they do not link
    target_include_directories(orlop_generated_options SYSTEM INTERFACE ${${id}_INCLUDE_DIRS})
  endif()
endforeach()
# The shared libarchive needs glibc 2.36, libxml2 and ICU (33 MB), all for formats that Orlop does not read. Tests keep it,
# because they also write archives.
if(ORLOP_PORTABLE AND NOT ORLOP_CLIENT_ONLY)
  find_library(ARCHIVE_STATIC NAMES libarchive.a REQUIRED)
  set(installed $<IN_LIST:$<TARGET_PROPERTY:NAME>,orlop-import$<SEMICOLON>orlop-vm-boot>)
  set(archive ${ARCHIVE_STATIC} -l:libz.so.1 -l:libbz2.so.1.0 -l:liblzma.so.5 -l:liblz4.so.1 -l:libzstd.so.1)
  list(TRANSFORM archive REPLACE ".+" "$<${installed}:\\0>")
  set_property(TARGET PkgConfig::libarchive PROPERTY INTERFACE_LINK_LIBRARIES ${archive}
    "$<$<NOT:${installed}>:${libarchive_LINK_LIBRARIES}>")
endif()
# Debian has it for some architectures only; without it libarchive unpacks gzip, by zlib.
option(ORLOP_ISAL "Unpack gzip by ISA-L where it is installed" ON)
if(ORLOP_ISAL)
  pkg_check_modules(libisal IMPORTED_TARGET libisal)
endif()
