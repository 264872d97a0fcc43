/* jobs/core/names.h (inside jobs): the inside of a selection (options.h). Immutable once made. */
#ifndef ORLOP_JOBS_CORE_NAMES_H
#define ORLOP_JOBS_CORE_NAMES_H

#include "jobs/core/options.h"
#include "meta/selection.h"

struct job_names {
        struct buf text; /* all names one after another, or the template or prefix */
        uint32_t *ends;  /* explicit: end offset of each name */
        size_t n;
        bool none;            /* a list of no names */
        bool exact;           /* the text is a prefix to be taken as it is */
        bool level;           /* of a prefix: no name with a slash behind it */
        struct selection sel; /* template, prefix */
};

/* Number of explicit names; 0 for templates and prefixes. */
size_t job__names_count(const struct job_names *s);
/* The i-th explicit name. */
struct str job__names_at(const struct job_names *s, size_t i);
/* Text of a template or prefix; STR_NONE for lists, and for null. */
struct str job__names_form(const struct job_names *s);
/* Whether that text is a prefix to be taken as it is. */
bool job__names_is_prefix(const struct job_names *s);
/* The prefix that it selects; empty for lists, templates and null. */
struct str job__names_prefix(const struct job_names *s);
/* Whether it is narrowed by job_names_one_level(). */
bool job__names_one_level(const struct job_names *s);
/* Bytes in memory. */
size_t job__names_bytes(const struct job_names *s);
/* A list of no names. */
MUST_CHECK struct err *job__names_none(struct job_names **ret);
/* Whether a name that does not exist is worth an error: only when the client listed it. */
bool job__names_explicit(const struct job_names *sel);

#endif
