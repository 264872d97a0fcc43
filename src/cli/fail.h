/* cli/fail.h: advice that several commands give for an error. */
#ifndef ORLOP_CLI_FAIL_H
#define ORLOP_CLI_FAIL_H

/* What to do about a server's certificate that was rejected. Null if the message has another cause. */
const char *cli__certificate_hint(const char *message);

#endif
