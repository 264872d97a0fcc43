/* cli/whoami.c: see whoami.h. */
#include "cli/whoami.h"

#define LEVEL_OF_0_4 10u

int cli_check_upgraded(struct cli *c, const char *option, bool *ret)
{
        AUTO_JSON json_t *me = NULL;
        int code = cli__get_json(c, WHOAMI_PATH, NULL, NULL, NULL, &me);
        *ret = cli__number(me, "feature_level") >= LEVEL_OF_0_4;
        if (code || *ret || option == NULL)
                return code;
        cli__error("%s requires a cluster whose upgrade to 0.4.0 is finished", option);
        return CLI_FAILED;
}
