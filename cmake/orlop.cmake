# Compile rules and the two functions that every folder uses.
include(CheckCCompilerFlag)
find_package(Threads REQUIRED)

# All missing Debian packages are named at once: whoever runs `pip install` has not run ./dev.
set(missing "")
find_package(PkgConfig)
if(NOT PKG_CONFIG_FOUND)
  list(APPEND missing pkg-config)
endif()
find_package(OpenSSL 3)
if(NOT OPENSSL_FOUND)
  list(APPEND missing libssl-dev)
endif()
foreach(library JANSSON:jansson:libjansson-dev XXHASH:libxxhash:libxxhash-dev ISAL:libisal:libisal-dev
                EXPAT:expat:libexpat1-dev ZLIB:zlib:zlib1g-dev LZ4:liblz4:liblz4-dev PCRE2:libpcre2-8:libpcre2-dev
                YAML:yaml-0.1:libyaml-dev)
  string(REPLACE ":" ";" library ${library})
  list(POP_FRONT library prefix module package)
  if(PKG_CONFIG_FOUND)
    pkg_check_modules(${prefix} IMPORTED_TARGET ${module})
  endif()
  if(NOT ${prefix}_FOUND)
    list(APPEND missing ${package})
  endif()
endforeach()
if(ORLOP_PYTHON)
  find_package(Python 3.14 COMPONENTS Interpreter Development.Module ${SKBUILD_SABI_COMPONENT})
  if(NOT Python_FOUND)
    message(FATAL_ERROR "The Python package requires Python 3.14 or later, with its header files.")
  endif()
endif()
if(missing)
  list(JOIN missing " " missing)
  message(FATAL_ERROR "Orlop cannot be built because packages are missing. On Debian or Ubuntu, install them with:\n"
                      "  sudo apt-get install ${missing}\n")
endif()
pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka) # without it no tests are built

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

set(ORLOP_SANITIZE "" CACHE STRING "address, thread, memory or fuzzer: instrument the whole build")
# With sanitizers, gcc needs several times as long for "-O1 -g" as for "-Og -g1". Both give reports with line numbers.
set(ORLOP_DEBUG_INFO -g CACHE STRING "the compiler's option for debug information")
set(ORLOP_DEBUG_OPTIMIZATION -O1 CACHE STRING "the compiler's optimization level in debug builds")
option(ORLOP_COVERAGE "count the lines that run (./dev cov)" OFF)
option(ORLOP_WERROR "warnings are errors" ON)
option(ORLOP_STORE_MEM "replace RocksDB by the in-memory double (for ThreadSanitizer)" OFF)

# Indirect branches lead to marked places alone: each processor has a flag of its own for that.
check_c_compiler_flag(-fcf-protection=full HAVE_CF_PROTECTION)
if(HAVE_CF_PROTECTION)
  set(marked_branches -fcf-protection=full)
else()
  check_c_compiler_flag(-mbranch-protection=standard HAVE_BRANCH_PROTECTION)
  set(marked_branches $<$<BOOL:${HAVE_BRANCH_PROTECTION}>:-mbranch-protection=standard>)
endif()

add_compile_definitions(_GNU_SOURCE _FILE_OFFSET_BITS=64)
add_compile_options(${ORLOP_DEBUG_INFO} -Wall -Wextra -Wconversion -Wshadow -Wformat=2 -Wvla -Wstrict-prototypes
  -Wmissing-prototypes -Wpointer-arith -Wwrite-strings -fno-strict-overflow -fno-omit-frame-pointer
  -fstack-protector-strong -fstack-clash-protection ${marked_branches} -fPIC -fno-semantic-interposition)
# Errors with the compilers that CI has (GCC 16 and Clang 22); each later GCC brings false alarms of its own, which stay warnings.
if(ORLOP_WERROR AND NOT (CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 17))
  add_compile_options(-Werror -Wno-error=deprecated-declarations) # a library's update must not end our build
endif()
if(CMAKE_C_COMPILER_ID STREQUAL GNU)
  # Otherwise `union u x = {0}` clears only the first member. Clang always clears all bytes.
  add_compile_options(-fzero-init-padding-bits=all -Wjump-misses-init -Wduplicated-cond -Wlogical-op -Wheader-guard)
endif()
foreach(flag -ftrivial-auto-var-init=zero -fzero-call-used-regs=used-gpr)
  string(MAKE_C_IDENTIFIER "HAVE${flag}" have)
  check_c_compiler_flag(${flag} ${have})
  if(${have})
    add_compile_options(${flag})
  endif()
endforeach()
set(ORLOP_TEST_SECONDS 600) # only a hang takes so long, also under a sanitizer on a busy machine
if(ORLOP_COVERAGE)
  set(ORLOP_TEST_SECONDS 1500)
  add_compile_options(--coverage -fprofile-update=atomic -O0) # branches as they are written, and a header's functions counted there
  add_link_options(--coverage)
endif()
# Instrumented or barely optimized code confuses gcc's flow analysis: the plain builds keep these warnings errors.
set(flow_warnings_off -Wno-maybe-uninitialized -Wno-format-truncation -Wno-format-overflow -Wno-stringop-overflow
  -Wno-stringop-overread -Wno-stringop-truncation -Wno-array-bounds -Wno-nonnull -Wno-restrict)
if(ORLOP_SANITIZE)
  set(san ${ORLOP_SANITIZE})
  if(san STREQUAL address)
    set(san address,undefined)
  endif()
  if(CMAKE_C_COMPILER_ID STREQUAL GNU)
    add_compile_options(${flow_warnings_off})
  endif()
  if(san STREQUAL fuzzer)
    add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
    add_link_options(-fsanitize=address,undefined)
  else()
    add_compile_options(-fsanitize=${san} -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${san})
  endif()
  # GCC 16 is left out, because it evaluates `a[n++].p` twice if `p` has the attribute counted_by. The object-size check
  # would report the NUL that follows many a struct str, and AddressSanitizer checks the real size of its buffer.
  if(CMAKE_C_COMPILER_ID STREQUAL Clang AND san MATCHES "undefined|fuzzer")
    add_compile_definitions(ORLOP_CHECK_BOUNDS)
    add_compile_options(-fexperimental-late-parse-attributes -fno-sanitize=object-size)
  endif()
else()
  add_compile_options($<$<CONFIG:Release>:-D_FORTIFY_SOURCE=3>)
endif()
set(CMAKE_C_FLAGS_RELEASE "-O2")
set(CMAKE_C_FLAGS_DEBUG "${ORLOP_DEBUG_OPTIMIZATION} -DORLOP_DEBUG=1")
add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now,-z,noexecstack,-z,separate-code,--as-needed)
add_link_options(-Wl,--build-id) # for crash reports and the packages of debug symbols; not every GCC adds it

# What a test is linked with that includes base/test_alloc.h.
set(ORLOP_WRAP_ALLOC)
foreach(f malloc calloc realloc aligned_alloc arena_alloc arena_zalloc arena_dup)
  list(APPEND ORLOP_WRAP_ALLOC -Wl,--wrap=${f})
endforeach()

# Unit tests that take more than a few seconds. They start first, and ./dev check leaves them out.
set(ORLOP_SLOW_TESTS cluster/raft/disk_test flow/own/owner_test net/server_test store/crash_test store/fsck/fail_test
  store/fsck/fsck_test store/model_test store/torture_test store/upload/upload_test)

# orlop_test(NAME PROGRAM): a unit test. It runs under watch.py, which prints its threads' stacks if it hangs.
find_program(ORLOP_TEST_PYTHON python3 HINTS /usr/bin)
function(orlop_test name program)
  set(watch)
  if(ORLOP_TEST_PYTHON)
    set(watch ${ORLOP_TEST_PYTHON} -IS ${CMAKE_SOURCE_DIR}/tests/runner/watch.py ${ORLOP_TEST_SECONDS})
  endif()
  add_test(NAME ${name} COMMAND ${watch} ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${program}>)
  math(EXPR after_stacks "${ORLOP_TEST_SECONDS} + 180")
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT ${after_stacks})
  if(name IN_LIST ORLOP_SLOW_TESTS)
    set_tests_properties(${name} PROPERTIES LABELS "unit;slow" COST 100)
  endif()
endfunction()

if(ORLOP_SANITIZE MATCHES "fuzzer|address")
  add_custom_target(fuzzers) # all fuzz targets, without the unit tests
endif()
if(ORLOP_SANITIZE STREQUAL address) # Without libFuzzer, the fuzz targets replay their corpora.
  add_library(fuzz-replay OBJECT ${CMAKE_SOURCE_DIR}/tests/fuzz/replay.c)
endif()

if(CMOCKA_FOUND AND NOT ORLOP_PYTHON)
  add_library(unit-case OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/tests/runner/unit_case.c)
  target_include_directories(unit-case PRIVATE ${CMAKE_SOURCE_DIR}/src) # for tests/lint.h
endif()

# There are hundreds of test programs, so they are built for a short build time. The libraries that they test are not affected.
if(NOT CMAKE_CROSSCOMPILING)
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=mold HAVE_MOLD)
endif()
function(orlop_build_quickly program)
  if(HAVE_MOLD)
    target_link_options(${program} PRIVATE -fuse-ld=mold)
  endif()
  if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_C_COMPILER_ID STREQUAL GNU)
    target_compile_options(${program} PRIVATE -Og -g1 ${flow_warnings_off})
  endif()
endfunction()

# orlop_library(NAME [USES folder...] [LIBS target...])
#   A static library of all .c files of the current folder and its rooms (sub-folders); every x_test.c becomes a test
#   linked with this library and those it uses, and nothing else: room/x_test.c is the test NAME/room/x_test and the
#   program NAME_room_x_test. USES lists the folders below that this one may call. Fuzz targets are named likewise.
function(orlop_library name)
  cmake_parse_arguments(A "" "" "USES;LIBS;EXCLUDE" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS *.c */*.c)
  list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.c$")
  foreach(x ${A_EXCLUDE})
    list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${x})
  endforeach()
  if(NOT sources) # A folder without sources yet: only its headers exist.
    return()
  endif()
  add_library(orlop-${name} STATIC ${sources})
  target_include_directories(orlop-${name} PUBLIC ${CMAKE_SOURCE_DIR}/src)
  list(TRANSFORM A_USES PREPEND orlop- OUTPUT_VARIABLE uses)
  target_link_libraries(orlop-${name} PUBLIC ${uses} ${A_LIBS})
  file(GLOB tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.c */*_test.c)
  if(NOT CMOCKA_FOUND)
    set(tests)
  endif()
  foreach(t ${tests})
    string(REGEX REPLACE "[.]c$" "" path ${t})
    string(REPLACE / _ n ${path})
    add_executable(${name}_${n} ${t})
    target_link_libraries(${name}_${n} PRIVATE orlop-${name} PkgConfig::CMOCKA unit-case)
    set_target_properties(${name}_${n} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    orlop_build_quickly(${name}_${n})
    orlop_test(${name}/${path} ${name}_${n})
  endforeach()
  if(TARGET fuzzers)
    file(GLOB fuzzers RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_fuzz.c */*_fuzz.c)
    foreach(f ${fuzzers})
      string(REGEX REPLACE "[.]c$" "" n ${f})
      string(REPLACE / _ n ${n})
      add_executable(${name}_${n} ${f})
      target_link_libraries(${name}_${n} PRIVATE orlop-${name})
      if(TARGET fuzz-replay)
        target_link_libraries(${name}_${n} PRIVATE fuzz-replay)
      else()
        target_link_options(${name}_${n} PRIVATE -fsanitize=fuzzer)
      endif()
      set_target_properties(${name}_${n} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
      orlop_build_quickly(${name}_${n})
      add_dependencies(fuzzers ${name}_${n})
    endforeach()
  endif()
endfunction()

# orlop_program(NAME USES folder...): an executable of the current folder's main.c.
function(orlop_program name)
  cmake_parse_arguments(A "" "" "USES;LIBS;SOURCES" ${ARGN})
  list(TRANSFORM A_USES PREPEND orlop- OUTPUT_VARIABLE uses)
  add_executable(${name} ${A_SOURCES})
  target_link_libraries(${name} PRIVATE ${uses} ${A_LIBS})
endfunction()
