/* flow/accounts/member.h: reads one member of a JSON object. A missing object or member, or one of
 * another type, gives empty text, false or 0. Pure. */
#ifndef ORLOP_FLOW_ACCOUNTS_MEMBER_H
#define ORLOP_FLOW_ACCOUNTS_MEMBER_H

#include "base/json.h"

static inline struct str member_text(const json_t *object, const char *name)
{
        return json_str(json_object_get(object, name));
}

static inline bool member_flag(const json_t *object, const char *name)
{
        return json_is_true(json_object_get(object, name));
}

static inline int64_t member_number(const json_t *object, const char *name)
{
        return json_integer_value(json_object_get(object, name));
}

#endif
