/* etl/unseen.h (inside etl): why the sandbox cannot run a program that it has.
 *
 * For the supervisor and its children, which see the files as a transformer does. */
#ifndef ORLOP_ETL_UNSEEN_H
#define ORLOP_ETL_UNSEEN_H

#include "base/err.h"
#include "base/str.h"

/* INVALID, with the path and the setting, if the program's links or its line "#!" lead out of the
 * sandbox. Otherwise null. A name without a slash is looked up in `folders`, a value of PATH. */
MUST_CHECK struct err *etl__explain_unseen(const char *program, struct str folders);

#endif
