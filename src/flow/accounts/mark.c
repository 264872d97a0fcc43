/* flow/accounts/mark.c: see mark.h. */
#include "flow/accounts/mark.h"

#include "flow/accounts/member.h"

struct disabled_mark flow_mark_decode(struct str id, const json_t *doc)
{
        struct disabled_mark m = { .doc = doc,
                                   .id = id,
                                   .url = member_text(doc, "url"),
                                   .claim = member_text(doc, "claim"),
                                   .name = id,
                                   .subjects = json_object_get(doc, "subjects"),
                                   .refused = json_object_get(doc, "refused"),
                                   .others = json_object_get(doc, "others"),
                                   .unseen = member_flag(doc, "unseen") };
        m.has_url = m.url.n > 0;
        if (str_starts(id, STR("https://")) && str_find(id, '#') >= 0)
                m.url = str_cut(&m.name, '#');
        else if (m.claim.n > 0)
                m.issuer = str_cut(&m.name, ':');
        if (m.claim.n == 0)
                m.claim = STR("sub");
        return m;
}

static bool contains(const json_t *list, struct str text)
{
        for (size_t i = 0; text.p != NULL && i < json_array_size(list); i++)
                if (str_eq(json_str(json_array_get(list, i)), text))
                        return true;
        return false;
}

bool flow_mark_has_refused(const struct disabled_mark *m, struct str subject)
{
        return contains(m->refused, subject);
}

bool flow_mark_has_subject(const struct disabled_mark *m, struct str subject)
{
        return contains(m->subjects, subject) || contains(m->refused, subject) ||
               (str_eq(m->claim, STR("sub")) && str_eq(m->name, subject));
}

bool flow_mark_spares(const struct disabled_mark *m, int64_t created_ns)
{
        for (size_t i = 0; created_ns != 0 && i < json_array_size(m->others); i++)
                if (json_integer_value(json_array_get(m->others, i)) == created_ns)
                        return true;
        return false;
}
