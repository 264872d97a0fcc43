orlop_library(host USES meta os base)
