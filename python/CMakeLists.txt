# The module of the Python package (pyproject.toml): liborlop inside, nothing of it seen outside.
file(GLOB sources CONFIGURE_DEPENDS core/*.c)
if(SKBUILD_SABI_COMPONENT)
  python_add_library(orlop-python MODULE USE_SABI 3.14 WITH_SOABI ${sources})
else() # A free-threaded Python does not support this stable ABI.
  python_add_library(orlop-python MODULE WITH_SOABI ${sources})
  target_compile_definitions(orlop-python PRIVATE ORLOP_FULL_PYTHON_API)
endif()
set_target_properties(orlop-python PROPERTIES OUTPUT_NAME _core)
target_include_directories(orlop-python PRIVATE ${CMAKE_SOURCE_DIR}/src/client)
target_compile_options(orlop-python PRIVATE -Wno-write-strings) # Python wants lists of keywords that may be changed
target_link_libraries(orlop-python PRIVATE orlop-client)
target_link_options(orlop-python PRIVATE -Wl,--exclude-libs,ALL -Wl,--gc-sections)
install(TARGETS orlop-python DESTINATION orlop COMPONENT python)
