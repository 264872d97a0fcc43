/* archive/ending.c: the faults at the end of a TAR, as every command describes them. */
#include "archive/ending.h"

const char *archive_ending_fault(enum archive_ending ending)
{
        switch (ending) {
        case ARCHIVE_END_MISSING:
                return "the TAR has no end marker, so its writer may have failed before the last "
                       "member: create the shard again. If its writer omits the marker, pass "
                       "allow_missing_end (--allow-missing-end) to a freeze, a sort or an ETL job";
        case ARCHIVE_END_CUT:
                return "the TAR is cut off in the padding of a member, so later members may be "
                       "lost: copy or create the shard again";
        case ARCHIVE_END_JOINED:
                return "members follow the end marker of the TAR, as after `cat a.tar b.tar`, and "
                       "cannot be read: unpack the shard with `tar -xi`, and pack it again";
        default:
                return NULL;
        }
}

struct err *archive_ending_check(enum archive_ending ending, bool allow_missing)
{
        const char *fault = archive_ending_fault(ending);

        if (!fault || (allow_missing && ending == ARCHIVE_END_MISSING))
                return NULL;
        return err_new(ERR_INVALID, "%s", fault);
}

struct err *archive_reader_check_end(struct archive_reader *r, bool allow_missing)
{
        enum archive_ending ending;

        TRY(archive_reader_ending(r, &ending));
        return archive_ending_check(ending, allow_missing);
}
