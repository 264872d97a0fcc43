# The tree as libraries: each folder of src/ is one, and declares whom it may use (docs/inside/architecture.md).
cmake_minimum_required(VERSION 4.4)
set(compilers "GCC 16 or Clang 22, or a later release")
find_program(ORLOP_ANY_COMPILER NAMES cc gcc clang)
if(NOT ORLOP_ANY_COMPILER AND NOT CMAKE_C_COMPILER AND NOT DEFINED ENV{CC})
  message(FATAL_ERROR "Orlop cannot be built without a C compiler. Install ${compilers}.")
endif()
project(orlop VERSION 0.9.0 LANGUAGES C)
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_C_COMPILER_ID}}")
  message(FATAL_ERROR "${CMAKE_C_COMPILER} has version ${CMAKE_C_COMPILER_VERSION}, but Orlop requires ${compilers}. "
                      "Name that compiler in the variable CC, and delete ${CMAKE_BINARY_DIR}.")
endif()
list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(orlop)
enable_testing()
# The version names the commit, so a new commit configures the build again.
execute_process(COMMAND sh ${CMAKE_SOURCE_DIR}/dist/version OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE
                COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --absolute-git-dir OUTPUT_VARIABLE git_dir
                OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(EXISTS ${git_dir}/logs/HEAD)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${git_dir}/logs/HEAD)
endif()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/orlop_version.h CONTENT "#define ORLOP_VERSION \"@version@\"\n" @ONLY)
include_directories(${CMAKE_BINARY_DIR}/generated)

option(ORLOP_PYTHON "the module of the Python package and what it stands on, nothing else (pyproject.toml)" OFF)
if(ORLOP_PYTHON)
  set(CMOCKA_FOUND) # no tests
  foreach(folder base os net meta archive client)
    add_subdirectory(src/${folder})
  endforeach()
  add_subdirectory(python)
  return()
endif()

# Lowest first.
foreach(folder base os net meta archive ec host gateway s3 auth store backend cluster flow etl jobs api daemon client mount cli)
  add_subdirectory(src/${folder})
endforeach()
add_subdirectory(tests)

install(TARGETS orlopd orlop DESTINATION bin)
if(TARGET mount)
  install(TARGETS mount DESTINATION bin)
endif()
install(FILES dist/orlopd.service DESTINATION lib/systemd/system)
install(FILES dist/orlop.sysusers DESTINATION lib/sysusers.d RENAME orlop.conf)
