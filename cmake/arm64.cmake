# Cross-compiles for arm64 with Debian's clang-22. Libraries are those of the tree ORLOP_ARM64_ROOT, programs
# run by qemu-user. tests/arm64 makes the tree and uses both.
set(cpu aarch64)
set(root $ENV{ORLOP_ARM64_ROOT})
include(${CMAKE_CURRENT_LIST_DIR}/sysroot.cmake)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64-static -L ${root})
