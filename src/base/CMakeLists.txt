orlop_library(base LIBS OpenSSL::Crypto PkgConfig::JANSSON PkgConfig::XXHASH PkgConfig::ISAL PkgConfig::EXPAT PkgConfig::PCRE2 m)
# gcc would add first what comes last in each step of MD5: an eighth slower.
set_source_files_properties(md5_lanes.c PROPERTIES COMPILE_OPTIONS $<$<C_COMPILER_ID:GNU>:-fno-tree-reassoc>)
