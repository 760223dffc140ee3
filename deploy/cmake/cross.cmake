# Toolchain file for a directory of Debian's libraries, of any architecture: --toolchain deploy/cmake/cross.cmake -DCMAKE_SYSROOT=DIRECTORY
# deploy/packaging/sysroot makes the directory.
set(CMAKE_SYSTEM_NAME Linux)
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES CMAKE_SYSROOT)
file(GLOB triplet RELATIVE ${CMAKE_SYSROOT}/usr/lib ${CMAKE_SYSROOT}/usr/lib/*-linux-gnu)
string(REPLACE -linux-gnu "" CMAKE_SYSTEM_PROCESSOR ${triplet})
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  # Debian's cross GCC is too old for C23. It only supplies the linker and libgcc.
  set(CMAKE_C_COMPILER clang-22)
  set(CMAKE_C_COMPILER_TARGET ${triplet})
  set(CMAKE_C_COMPILER_EXTERNAL_TOOLCHAIN /usr)
endif()
# Without this, the compiler prefers its own copy of glibc, which gets no security updates, to that of the sysroot.
set(CMAKE_EXE_LINKER_FLAGS_INIT -B${CMAKE_SYSROOT}/usr/lib/${triplet})
# Only Debian's own linker looks there for the libraries that other libraries need.
string(APPEND CMAKE_EXE_LINKER_FLAGS_INIT " -Wl,-rpath-link,${CMAKE_SYSROOT}/usr/lib/${triplet}")
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-${CMAKE_SYSTEM_PROCESSOR} -L ${CMAKE_SYSROOT})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/${triplet}/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
