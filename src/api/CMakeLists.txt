orlop_library(api USES gateway auth s3 jobs etl flow cluster store archive meta net os base)

# The files of the web console are part of the daemon. The assembler reads them as they are.
set(www ${CMAKE_CURRENT_SOURCE_DIR}/console/www)
file(GLOB_RECURSE pages RELATIVE ${www} CONFIGURE_DEPENDS ${www}/*.html ${www}/*.js ${www}/*.css ${www}/*.svg ${www}/*.txt)
set(rows "")
foreach(page ${pages})
  # A compiler cache does not see what the assembler reads, so the symbol changes with the file.
  file(MD5 ${www}/${page} digest)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${www}/${page})
  string(MAKE_C_IDENTIFIER "console_${page}_${digest}" symbol)
  string(APPEND rows "FILE_ROW(${symbol}, \"${page}\")\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/api/console/files.inc CONTENT "${rows}" @ONLY)
list(TRANSFORM pages PREPEND ${www}/)
set_source_files_properties(console/files.c PROPERTIES COMPILE_DEFINITIONS CONSOLE_WWW="${www}/" OBJECT_DEPENDS "${pages}")
