orlop_library(etl USES flow cluster store archive meta net os base LIBS PkgConfig::YAML EXCLUDE caller_main.c caller_image.c)

# The program that calls functions of shared libraries is embedded in the daemon.
# It is never instrumented: its limits would not let it start.
orlop_program(etl-caller SOURCES caller_main.c caller_image.c LIBS ${CMAKE_DL_LIBS})
target_include_directories(etl-caller PRIVATE ${CMAKE_SOURCE_DIR}/src)
target_compile_options(etl-caller PRIVATE -fno-sanitize=all)
target_link_options(etl-caller PRIVATE -fno-sanitize=all -s)
set_source_files_properties(caller.c PROPERTIES COMPILE_DEFINITIONS ETL_CALLER="$<TARGET_FILE:etl-caller>")
add_dependencies(orlop-etl etl-caller)
install(FILES orlop_etl.h DESTINATION include)
