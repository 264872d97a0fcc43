/* cli/doctor/redact.c: see redact.h. */
#include "cli/doctor/redact.h"

static bool suggests_secret(struct str name)
{
        static const char *const words[] = { "secret", "passw", "token", "key", "credential", "signature", "authorization" };
        for (; name.n > 0; name = str_skip(name, 1))
                for (size_t i = 0; i < ARRAY_LEN(words); i++)
                        if (str_starts_nocase(name, str_of(words[i])))
                                return true;
        return false;
}

/* The length of the start of s that has no blank, no control character and none of `ends`. */
static size_t span_until(struct str s, const char *ends)
{
        size_t n = 0;
        while (n < s.n && (unsigned char)s.p[n] > ' ' && strchr(ends, s.p[n]) == NULL)
                n++;
        return n;
}

/* Each of these handles one kind of secret at the start of s. It returns the bytes that it has replaced, or 0. */

static size_t take_url(struct str s, struct buf *out)
{
        size_t scheme = str_starts_nocase(s, STR("https://")) ? 8 : str_starts_nocase(s, STR("http://")) ? 7 : 0;
        if (scheme == 0)
                return 0;
        struct str rest = str_skip(s, scheme);
        rest.n = span_until(rest, "\"");
        size_t whole = scheme + rest.n;
        /* A password may contain a slash, and a path an at sign. Then nothing is known to be the host. */
        const char *at = rest.n > 0 ? memrchr(rest.p, '@', rest.n) : NULL;
        size_t user = at != NULL ? (size_t)(at - rest.p) + 1 : 0, authority = span_until(rest, "/?#");
        buf_add(out, s.p, scheme);
        if (user <= authority)
                buf_add(out, rest.p + user, authority - user);
        if (user > authority || authority + 1 < rest.n)
                buf_adds(out, user > authority ? STR(REDACTED) : STR("/" REDACTED));
        return whole;
}

static size_t take_private_key(struct str s, struct buf *out)
{
        if (!str_starts(s, STR("-----BEGIN ")))
                return 0;
        ptrdiff_t end = str_find_str(s, STR("-----END "));
        buf_adds(out, STR(REDACTED));
        return end >= 0 ? (size_t)end : s.n;
}

static size_t take_token(struct str s, struct buf *out)
{
        size_t scheme = str_starts(s, STR("Bearer ")) ? 7 : str_starts(s, STR("Basic ")) ? 6 : 0;
        if (scheme == 0 && !str_starts(s, STR("eyJ"))) /* {" in base64 */
                return 0;
        buf_add(out, s.p, scheme);
        buf_adds(out, STR(REDACTED));
        return scheme + span_until(str_skip(s, scheme), "\"");
}

static bool is_name_char(char c)
{
        return str_is_unreserved(c) && c != '~';
}

static size_t take_assignment(struct str s, struct buf *out)
{
        size_t name = 0;
        while (name < s.n && is_name_char(s.p[name]))
                name++;
        if (name == s.n || s.p[name] != '=' || !suggests_secret((struct str){ s.p, name }))
                return 0;
        struct str value = str_skip(s, name + 1);
        ptrdiff_t quote = str_starts(value, STR("\"")) ? str_find(str_skip(value, 1), '"') : -1;
        buf_add(out, s.p, name + 1);
        buf_adds(out, STR(REDACTED));
        return name + 1 + (quote >= 0 ? (size_t)quote + 2 : span_until(value, ""));
}

void redact_text(struct str text, struct buf *out)
{
        for (bool in_name = false; text.n > 0;) {
                size_t n = take_url(text, out);
                if (n == 0)
                        n = take_private_key(text, out);
                if (n == 0 && !in_name)
                        n = take_token(text, out);
                if (n == 0 && !in_name)
                        n = take_assignment(text, out);
                in_name = n == 0 && is_name_char(text.p[0]);
                if (n == 0)
                        buf_addc(out, text.p[n++]);
                text = str_skip(text, n);
        }
}

static bool is_free_form(const char *key)
{
        return strcmp(key, "backend") == 0 || strcmp(key, "attributes") == 0 || strcmp(key, "ext") == 0;
}

/* The JSON parser bounds the depth. */
static bool redact_value(json_t *j, bool secret, bool all) /* NOLINT(misc-no-recursion) */
{
        const char *key;
        json_t *member;
        bool ok = true;
        if (json_string_length(j) > 0) {
                AUTO_BUF struct buf b = BUF_INIT;
                if (secret || all)
                        buf_adds(&b, STR(REDACTED));
                else
                        redact_text(json_str(j), &b);
                return !b.bad && json_string_setn_nocheck(j, b.p, b.n) == 0;
        }
        for (size_t i = 0; i < json_array_size(j); i++)
                ok = ok && redact_value(json_array_get(j, i), secret, all);
        json_object_foreach(j, key, member)
                ok = ok && redact_value(member, suggests_secret(str_of(key)), all || is_free_form(key));
        return ok;
}

struct err *redact_json(json_t *j)
{
        return redact_value(j, false, false) ? NULL : err_static(ERR_NO_MEMORY);
}
