/* daemon/options.h: checks of the options that only the daemon itself interprets. Main thread. */
#ifndef ORLOP_DAEMON_OPTIONS_H
#define ORLOP_DAEMON_OPTIONS_H

#include "daemon/settings.h"
#include "os/sandbox.h"

struct option_values {
        enum sandbox_mode sandbox;
        uint64_t weight; /* 0 unless --weight is a number */
        int64_t day_ns;  /* 0 without --s3-day */
};

/* The first step of a start and of --check. It also sets the log levels. INVALID names the option. */
MUST_CHECK struct err *options_parse(const struct settings *s, struct option_values *ret);
/* For --check, in place of creating the log files. It changes nothing. */
MUST_CHECK struct err *options_check_places(const struct settings *s);

#endif
