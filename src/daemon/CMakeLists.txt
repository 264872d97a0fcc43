orlop_library(daemon USES api gateway jobs etl flow cluster store s3 meta net os base EXCLUDE main.c)
orlop_program(orlopd SOURCES main.c USES daemon)
