# Programs that tests use; not installed.
add_subdirectory(bench)
add_subdirectory(diff)
add_subdirectory(conversations)
