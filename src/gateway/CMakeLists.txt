orlop_library(gateway USES host archive meta net os base)
