/* The input is a home, a newline and a path. A user's name is always a part of the path. */
#include "flow/accounts/rights.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct str path = { (const char *)data, size }, home = str_cut(&path, '\n');
        for (struct str rest = path, user; flow__rights_next_user(&home, &rest, &user);)
                ASSERT(user.p >= path.p && user.p + user.n <= path.p + path.n);
        return 0;
}
