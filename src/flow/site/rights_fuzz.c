/* The input is a home, a newline and a path. A user's name is always a part of the path. */
#include "flow/site/rights.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct str path = { (const char *)data, size }, home = str_cut(&path, '\n');
        struct str user = flow__rights_home_user(home, path);
        ASSERT(user.n == 0 || (user.p >= path.p && user.p + user.n <= path.p + path.n));
        return 0;
}
