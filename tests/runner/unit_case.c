/* tests/runner/unit_case.c: linked with every unit test, so that $UNIT_CASE selects one of its cases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void select_case(void)
{
        const char *name = getenv("UNIT_CASE");
        if (name != NULL && name[0] != '\0')
                cmocka_set_test_filter(name);
}
