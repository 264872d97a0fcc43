/* api/request/message.c: see message.h. Punctuation inside strings counts too, which errs on the safe side. */
#include "api/request/message.h"

#include "base/macros.h"

#define UNCOUNTED_MAX 512u /* bytes of text; each worker can afford their tree */

/* What jansson allocates, with malloc's overhead. */
#define JSON_OBJECT_COST 224u
#define JSON_ARRAY_COST 128u
#define JSON_MEMBER_COST 80u
#define JSON_VALUE_COST 96u
/* What xml_parse() takes from the arena. It stops at the S3 documents' limit of 120,000 elements. */
#define XML_ELEMENT_COST 112u
#define XML_ATTRIBUTE_COST 80u
#define XML_COST_MAX ((size_t)120000 * XML_ELEMENT_COST)

size_t api__json_cost(struct str text)
{
        static const unsigned char costs[256] = { ['{'] = JSON_OBJECT_COST,
                                                  ['['] = JSON_ARRAY_COST,
                                                  [':'] = JSON_MEMBER_COST,
                                                  [','] = JSON_VALUE_COST };
        size_t cost = 0;
        if (text.n <= UNCOUNTED_MAX)
                return 0;
        for (size_t i = 0; i < text.n; i++)
                cost += costs[(unsigned char)text.p[i]];
        return cost;
}

size_t api__xml_cost(struct str text)
{
        size_t cost = 0;
        if (text.n <= UNCOUNTED_MAX)
                return 0;
        for (size_t i = 0; i + 1 < text.n; i++) {
                if (text.p[i] == '<' && text.p[i + 1] != '/')
                        cost += XML_ELEMENT_COST;
                else if (text.p[i] == '=')
                        cost += XML_ATTRIBUTE_COST;
        }
        return MIN(cost, XML_COST_MAX);
}
