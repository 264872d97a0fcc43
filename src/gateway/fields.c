/* gateway/fields.c: see fields.h. */
#include "gateway/fields.h"

static bool is_in(struct str list, char separator, struct str word)
{
        while (list.n > 0)
                if (str_eq_nocase(str_trim(str_cut(&list, separator)), word))
                        return true;
        return false;
}

/* A list can be spread over several lines of the same name. */
static bool request_lists(const struct http_head *h, struct str field, struct str word)
{
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++)
                if (str_eq_nocase(x->name, field) && is_in(x->value, ',', word))
                        return true;
        return false;
}

static bool response_lists(const struct http_reply *reply, struct str field, struct str word)
{
        struct str name, value;
        for (unsigned i = 0; http_reply_header_at(reply, i, &name, &value); i++)
                if (str_eq_nocase(name, field) && is_in(value, ',', word))
                        return true;
        return false;
}

static bool parameter_lists(const struct http_head *h, struct str parameter, char separator,
                            struct str word)
{
        for (struct str rest = h->query, key, value; http_query_next(&rest, &key, &value);) {
                if (!str_eq(key, parameter))
                        continue;
                AUTO_ARENA struct arena a;
                arena_init(&a, 0, 0);
                AUTO_ERR struct err *e = str_percent_decode(&a, value, true, &value);
                return e == NULL && is_in(value, separator, word);
        }
        return false;
}

bool gateway__is_signed(const struct http_head *h, struct str name)
{
        const struct str label = STR("SignedHeaders=");
        struct str rest = http_head_find(h, STR("Authorization"));
        ptrdiff_t at = str_find_str(rest, label);
        if (at < 0)
                return parameter_lists(h, STR("X-Amz-SignedHeaders"), ';', name);
        rest = str_skip(rest, (size_t)at + label.n);
        return is_in(str_cut(&rest, ','), ';', name);
}

static bool is_always_hop(struct str name)
{
        return str_eq_nocase(name, STR("Connection")) || str_eq_nocase(name, STR("Keep-Alive")) ||
               str_eq_nocase(name, STR("Proxy-Connection")) || str_eq_nocase(name, STR("TE")) ||
               str_eq_nocase(name, STR("Upgrade"));
}

/* Without its framing, a node would take the body for the next request. */
bool gateway__is_request_hop(const struct http_head *h, struct str name)
{
        return is_always_hop(name) ||
               (request_lists(h, STR("Connection"), name) &&
                !is_in(STR("Host,Content-Length,Transfer-Encoding,Expect"), ',', name));
}

bool gateway__is_response_hop(const struct http_reply *reply, struct str name)
{
        if (str_eq(name, STR("Ais-Custom-Md"))) /* there can be thousands */
                return false;
        return is_always_hop(name) || response_lists(reply, STR("Connection"), name);
}

bool gateway__request_is_no_store(const struct http_head *h)
{
        return request_lists(h, STR("Cache-Control"), STR("no-store")) ||
               parameter_lists(h, STR("response-cache-control"), ',', STR("no-store"));
}

bool gateway__response_is_no_store(const struct http_reply *reply)
{
        return response_lists(reply, STR("Cache-Control"), STR("no-store"));
}
