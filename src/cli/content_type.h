/* cli/content_type.h: media types by file extension. The table is built in, so that every machine stores the same type. Pure. */
#ifndef ORLOP_CLI_CONTENT_TYPE_H
#define ORLOP_CLI_CONTENT_TYPE_H

/* Null for an unknown extension. */
const char *cli_content_type(const char *name);

#endif
