/* A pattern and a name, each ended by a zero byte: any pattern ends, and a name of plain bytes fits itself. */
#include <string.h>

#include "base/err.h"
#include "base/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct str name = { (const char *)data, size }, pattern = str_cut(&name, '\0');
        if (pattern.n > 1024 || name.n > 1024)
                return 0;
        bool fits = pattern_match(pattern, name);
        if (pattern_plain(pattern) == pattern.n)
                ASSERT(fits == str_eq(pattern, name));
        ASSERT(pattern_match(STR("**"), name));
        return 0;
}
