# Refuses a compiler that is older than the tested ones. Otherwise the user would get pages of errors about C23.
set(oldest_GNU 16)
set(oldest_Clang 22) # for the sanitizers and arm64
set(oldest ${oldest_${CMAKE_C_COMPILER_ID}})
if(oldest AND CMAKE_C_COMPILER_VERSION VERSION_LESS oldest)
  message(FATAL_ERROR "Orlop needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, but ${CMAKE_C_COMPILER} is version ${CMAKE_C_COMPILER_VERSION}. "
    "deploy/install-toolchain installs GCC. Then delete ${PROJECT_BINARY_DIR}, which keeps the choice of the compiler.")
endif()
