orlop_library(ec USES base LIBS PkgConfig::ISAL)
