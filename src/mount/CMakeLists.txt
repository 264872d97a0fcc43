# The file system is a library without the kernel. The program that mounts it wants libfuse3, and is left out without it.
orlop_library(mount USES client s3 meta os base EXCLUDE main.c kernel.c call.c flock.c)
pkg_check_modules(FUSE3 IMPORTED_TARGET fuse3>=3.12)
if(FUSE3_FOUND AND NOT ORLOP_SANITIZE STREQUAL fuzzer)
  orlop_program(mount SOURCES main.c kernel.c call.c flock.c USES mount LIBS PkgConfig::FUSE3)
  set_target_properties(mount PROPERTIES OUTPUT_NAME orlop-mount) # the library has that name
endif()
