# The worker for clients' classes travels within the daemon, as a text.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS class_worker.py)
file(READ class_worker.py text)
string(REPLACE "\\" "\\\\" text "${text}")
string(REPLACE "\"" "\\\"" text "${text}")
string(REPLACE "\n" "\\n\"\n        \"" text "${text}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/etl/class_worker.h @ONLY
     CONTENT "/* Made from src/etl/class_worker.py. */\nstatic const char etl_class_worker[] =\n        \"@text@\";\n")
orlop_library(etl USES flow cluster store archive meta net os base LIBS PkgConfig::YAML EXCLUDE caller_main.c caller_image.c)

# So does the program that calls functions of shared libraries. It is never instrumented: its limits would not let it start.
orlop_program(etl-caller SOURCES caller_main.c caller_image.c LIBS ${CMAKE_DL_LIBS})
target_include_directories(etl-caller PRIVATE ${CMAKE_SOURCE_DIR}/src)
target_compile_options(etl-caller PRIVATE -fno-sanitize=all)
target_link_options(etl-caller PRIVATE -fno-sanitize=all -s)
set_source_files_properties(caller.c PROPERTIES COMPILE_DEFINITIONS ETL_CALLER="$<TARGET_FILE:etl-caller>"
                            OBJECT_DEPENDS ${CMAKE_BINARY_DIR}/etl-caller)
install(FILES orlop_etl.h DESTINATION include)
