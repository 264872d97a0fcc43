/* etl/caller.c: the program of caller.h travels within the daemon, so that it is there wherever that is. */
#include "etl/caller.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/err.h"
#include "os/file.h"

static const unsigned char program[] = {
#embed ETL_CALLER /* the path of the built program */
};

struct err *etl__caller_open(int *ret_fd)
{
        AUTO_FD int fd = memfd_create("orlop-etl-call", MFD_CLOEXEC);
        if (fd < 0)
                return err_sys(errno, "a file in memory");
        TRY(file_write_full(fd, program, sizeof(program)));
        *ret_fd = fd;
        fd = -1;
        return NULL;
}
