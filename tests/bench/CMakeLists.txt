orlop_program(orlop-bench USES os base SOURCES generator/main.c generator/client.c)
# These programs measure one library alone, and are built only by name.
add_executable(orlop-ec-bench EXCLUDE_FROM_ALL ec_main.c)
target_link_libraries(orlop-ec-bench PRIVATE orlop-ec)
add_executable(orlop-store-bench EXCLUDE_FROM_ALL store_main.c)
target_link_libraries(orlop-store-bench PRIVATE orlop-store)
