/* What a client says of an ETL: a message of PUT /v1/etl as it comes, or, behind a 'y', the YAML of a pod. */
#include "etl/spec.h"
#include "etl/yaml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char rules_text[] = "{\"commands\":[\"tr\"],\"classes\":{\"command\":[\"python3\"]},"
                                 "\"images\":{\"i\":{\"dir\":\"/d\",\"command\":[\"c\",\"--port\",\"80\"],\"allow\":[\"c *\"]}}}";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static struct etl_rules *rules;
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *pod = NULL;
        struct str text = { (const char *)data, size };
        struct etl_spec s;
        arena_init(&a, 4096, 0);
        if (rules == NULL)
                err_free(etl__rules_parse(str_of(rules_text), &rules));
        ASSERT(rules != NULL);
        if (size > 0 && data[0] == 'y') {
                err_free(etl__yaml_read(str_skip(text, 1), text.p[0] & 1, &pod));
                return 0;
        }
        struct err *e = etl__spec_read(rules, text, STR("/u"), &a, &s);
        if (e == NULL) /* each list of texts ends by a NUL: the launcher relies on it */
                ASSERT(str_ends(s.start.env, (struct str){ "", 1 }) &&
                       (s.command.n > 0 ? str_ends(s.command, (struct str){ "", 1 }) : str_ends(s.start.argv, (struct str){ "", 1 })));
        err_free(e);
        return 0;
}
