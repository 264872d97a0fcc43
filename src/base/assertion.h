/* base/assertion.h: lets a program report its failed assertions itself. */
#ifndef ORLOP_BASE_ASSERTION_H
#define ORLOP_BASE_ASSERTION_H

/* If set, it is called instead of printing the condition and a backtrace. The process aborts when
 * it returns. Set it before there are threads. */
extern void (*assertion_reporter)(const char *condition, const char *file, int line);

#endif
