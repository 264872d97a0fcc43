# The portable build (dist/portable/make): the compiler builds for Debian 12, and `link` links for glibc 2.28.
set(cpu $ENV{PORTABLE_CPU})
set(root $ENV{PORTABLE_WORK}/root)
include(${CMAKE_CURRENT_LIST_DIR}/../../cmake/sysroot.cmake)
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
set(CMAKE_C_LINKER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/link)
