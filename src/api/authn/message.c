/* api/authn/message.c: what the handlers of this room share: messages in and out, and names. */
#include "api/authn/authn.h"
#include "api/request/message.h"
#include "api/request/reply.h"

struct err *authn_body(struct api_req *r)
{
        if (r->env.doc != NULL)
                return NULL;
        TRY(api_reserve(r, api__json_cost(r->body)));
        TRY_WRAP(json_parse_file(r->body, CONTROL_BODY_MAX, &r->env.doc), "failed to unmarshal the request's message");
        return json_is_object(r->env.doc) ? NULL : err_new(ERR_MALFORMED, "expecting an object");
}

struct err *authn_reply(struct api_req *r, json_t *j)
{
        AUTO_JSON json_t *own = j;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        if (own == NULL)
                return err_static(ERR_NO_MEMORY);
        api__json(r, &w, &b);
        jw_json(&w, NULL, own);
        return api_reply_json(r, &b);
}

static bool is_alnum(char c)
{
        return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

bool authn_is_plain(struct str s, const char *more)
{
        for (size_t i = 0; i < s.n; i++)
                if (!is_alnum(s.p[i]) && (s.p[i] == '\0' || strchr(more, s.p[i]) == NULL))
                        return false;
        return s.n > 0 && is_alnum(s.p[0]) && is_alnum(s.p[s.n - 1]);
}

struct err *authn_check_name(const char *what, struct str name)
{
        return name.n <= 32 && authn_is_plain(name, "-_") ? NULL :
               err_new(ERR_INVALID, "%s name \"" STR_FMT "\" is invalid: expecting 1 to 32 letters and digits, "
                                    "and '-' or '_' inside", what, STR_ARG(name));
}

struct err *authn_check_own_where(struct cluster *c, enum users_kind kind, const char *member,
                                  bool (*matches)(struct str item, struct str text),
                                  struct str text)
{
        AUTO_JSON json_t *all = NULL;
        const char *name;
        json_t *doc;
        TRY(users_all(c, kind, &all));
        json_object_foreach (all, name, doc) {
                const json_t *value = json_object_get(doc, member);
                bool found = json_is_string(value) && matches(json_str(value), text);
                for (size_t i = 0; i < json_array_size(value) && !found; i++)
                        found = matches(json_str(json_array_get(value, i)), text);
                if (found)
                        TRY(users_check_own(c, kind, str_of(name)));
        }
        return NULL;
}
