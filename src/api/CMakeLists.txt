orlop_library(api USES gateway auth s3 jobs etl flow cluster store archive meta net os base)

# The files of the web console are part of the daemon.
set(www ${CMAKE_CURRENT_SOURCE_DIR}/console/www)
file(GLOB_RECURSE pages RELATIVE ${www} CONFIGURE_DEPENDS ${www}/*.html ${www}/*.js ${www}/*.css ${www}/*.svg ${www}/*.txt)
set(rows "")
foreach(page ${pages})
  set(data "(const unsigned char[]){\n#embed \"www/${page}\"\n}")
  string(APPEND rows "{ \"${page}\", ${data}, sizeof(${data}) },\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/api/console/files.inc CONTENT "${rows}" @ONLY)
set_source_files_properties(console/files.c PROPERTIES COMPILE_OPTIONS --embed-dir=${CMAKE_CURRENT_SOURCE_DIR}/console)
