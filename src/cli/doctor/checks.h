/* cli/doctor/checks.h: the rules of `orlop doctor`: from facts to findings. Pure.
 *
 * A finding is {level, check, node, message, advice}. docs/repair/troubleshooting.md lists the checks. */
#ifndef ORLOP_CLI_DOCTOR_CHECKS_H
#define ORLOP_CLI_DOCTOR_CHECKS_H

#include "base/json.h"

enum doctor_level { DOCTOR_ERROR, DOCTOR_WARNING, DOCTOR_UNCHECKED, DOCTOR_NOTE, DOCTOR_LEVELS };
extern const char *const doctor_level_names[DOCTOR_LEVELS];

/* Where findings are collected. */
struct doctor {
        json_t *findings; /* an array */
        const char *node; /* which the next findings are about; "": none in particular */
        bool incomplete;  /* a finding was lost for lack of memory */
};
/* Adds a finding; fmt gives its message. */
void doctor_say(struct doctor *d, enum doctor_level level, const char *check, const char *advice, const char *fmt, ...) PRINTF_LIKE(5, 6);

/* Checks the result of machine_facts(), with or without what a node adds to it. */
void doctor_check_machine(struct doctor *d, const json_t *machine);

/* The responses of /v1/orlop/machines, health and upgrade; null if there was none. */
struct doctor_cluster {
        const json_t *machines, *health, *upgrade;
        int64_t asked_ns, answered_ns; /* this machine's wall clock before and after the request for `machines` */
};
/* Checks each node's machine and the cluster as a whole. */
void doctor_check_cluster(struct doctor *d, const struct doctor_cluster *c);

#endif
