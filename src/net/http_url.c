/* net/http_url.c: URLs that people write; see http_client.h and http_url.h. */
#include "net/http_url.h"

#include <stdio.h>

#include "net/chars.h"
#include "net/http_client_priv.h"
#include "os/sock.h"

struct err *http_endpoint_parse(struct str url, struct http_endpoint *ret)
{
        struct http_endpoint at = { .tls = false };
        struct str rest, authority, name;
        char text[CLIENT_HOST_MAX + 16];

        if (str_starts(url, STR("http://")))
                rest = str_skip(url, 7);
        else if (str_starts(url, STR("https://")))
                rest = str_skip(url, 8);
        else
                return err_new(ERR_INVALID, "URL \"" STR_FMT "\": expected http:// or https://", STR_ARG(url));
        at.tls = str_starts(url, STR("https"));
        authority = rest;
        if (str_find(rest, '/') >= 0)
                authority.n = (size_t)str_find(rest, '/');
        if (str_find(authority, '@') >= 0)
                return err_new(
                        ERR_INVALID,
                        "a URL with a user or password before its host is not supported here");
        at.base = str_skip(rest, authority.n);
        while (at.base.n > 0 && at.base.p[at.base.n - 1] == '/')
                at.base.n--;
        for (size_t i = 0; i < at.base.n; i++)
                if (!(net__chars[(unsigned char)at.base.p[i]] & CHAR_TARGET) || at.base.p[i] == '?')
                        return err_new(ERR_INVALID, "URL \"" STR_FMT "\": bad path", STR_ARG(url));
        /* Without a port: borrow a text that has one, then point into the caller's. */
        name = authority;
        if (name.n > 0 && name.p[0] == '[' && str_find(name, ']') > 0)
                name = str_skip(name, (size_t)str_find(name, ']'));
        if (str_find(name, ':') >= 0) {
                TRY(sock_split_address(authority, &at.host, &at.port));
        } else {
                struct str host;

                if (authority.n > CLIENT_HOST_MAX)
                        return err_new(ERR_INVALID, "URL \"" STR_FMT "\": host name is too long", STR_ARG(url));
                (void)snprintf(text, sizeof(text), STR_FMT ":%u", STR_ARG(authority), at.tls ? 443u : 80u);
                TRY(sock_split_address(str_of(text), &host, &at.port));
                at.host = (struct str){ authority.p + (host.p - text), host.n };
        }
        if (at.host.n == 0 || at.port == 0)
                return err_new(ERR_INVALID, "URL \"" STR_FMT "\": no host", STR_ARG(url));
        for (size_t i = 0; i < at.host.n; i++)
                if (!(net__chars[(unsigned char)at.host.p[i]] & CHAR_HOST))
                        return err_new(ERR_INVALID, "URL \"" STR_FMT "\": bad host", STR_ARG(url));
        *ret = at;
        return NULL;
}

static size_t until(struct str s, const char *ends)
{
        size_t i = 0;
        while (i < s.n && (s.p[i] == '\0' || !strchr(ends, s.p[i])))
                i++;
        return i;
}

struct err *http_url_split(struct arena *a, struct str url, struct http_endpoint *ret, struct str *ret_target)
{
        struct str text = str_trim(url), scheme = STR("http"), origin, target;
        ptrdiff_t at = str_find_str(text, STR("://"));
        if (at >= 0 && (size_t)at < until(text, "/?#")) {
                scheme = (struct str){ text.p, (size_t)at };
                text = str_skip(text, (size_t)at + 3);
        }
        bool tls = str_eq_nocase(scheme, STR("https"));
        if (!tls && !str_eq_nocase(scheme, STR("http")))
                return err_new(ERR_INVALID, "URL with the scheme \"" STR_FMT "\": expecting http or https", STR_ARG(scheme));
        size_t n = until(text, "/?#");
        origin = str_printf(a, "%s://" STR_FMT, tls ? "https" : "http", (int)MIN(n, (size_t)1024), text.p);
        target = str_skip(text, n);
        target.n = until(target, "#");
        if (!origin.p)
                return err_static(ERR_NO_MEMORY);
        struct err *e = http_endpoint_parse(origin, ret);
        /* An unescaped '/', '?' or '#' in a password ends the origin, so the error would show its start. */
        if (e != NULL && str_find(text, '@') >= (ptrdiff_t)n) {
                err_free(e);
                return err_new(ERR_INVALID, "a URL has a bad host or port, or a user or password before its host, which is not supported here");
        }
        TRY(e);
        if (str_find(ret->host, '[') >= 0 || str_find(ret->host, ']') >= 0)
                return err_new(ERR_INVALID, "URL \"" STR_FMT "\": bad host", STR_ARG(origin));

        char *out = arena_alloc(a, 3 * target.n + 2);
        size_t k = 0;
        if (!out)
                return err_static(ERR_NO_MEMORY);
        if (target.n == 0 || target.p[0] != '/')
                out[k++] = '/';
        for (size_t i = 0; i < target.n; i++) {
                static const char hex[] = "0123456789ABCDEF";
                unsigned char c = (unsigned char)target.p[i];
                if (net__chars[c] & CHAR_TARGET) {
                        out[k++] = (char)c;
                        continue;
                }
                out[k++] = '%';
                out[k++] = hex[c >> 4];
                out[k++] = hex[c & 15];
        }
        *ret_target = (struct str){ out, k };
        return NULL;
}

struct err *http_url_split_webhook(struct arena *a, struct str url, struct http_endpoint *ret, struct str *ret_target)
{
        bool has_scheme = str_starts(url, STR("http://")) || str_starts(url, STR("https://"));
        AUTO_ERR struct err *e = has_scheme ? http_url_split(a, url, ret, ret_target) : err_static(ERR_INVALID);
        if (err_code(e) == ERR_NO_MEMORY)
                return err_static(ERR_NO_MEMORY);
        return e == NULL ? NULL : err_new(ERR_INVALID, "expected http[s]://HOST[:PORT][/PATH][?QUERY], without a user or password");
}

/* ---- references ---- */

/* Removes and returns what comes before the first of these characters. */
static struct str take_until(struct str *s, const char *ends)
{
        struct str taken = { s->p, until(*s, ends) };
        *s = str_skip(*s, taken.n);
        return taken;
}

/* Appends a path that is empty or starts with a slash, without its segments "." and "..". */
static void add_without_dots(struct buf *url, struct str path)
{
        size_t root = url->n;
        while (path.n > 0) {
                path = str_skip(path, 1);
                struct str segment = take_until(&path, "/");
                bool is_parent = str_eq(segment, STR("..")), is_dots = is_parent || str_eq(segment, STR("."));
                while (is_parent && url->n > root && url->p[--url->n] != '/') {}
                if (!is_dots || path.n == 0)
                        buf_addc(url, '/');
                if (!is_dots)
                        buf_adds(url, segment);
        }
}

struct err *http_url_resolve(struct arena *a, const struct http_endpoint *at, struct str target, struct str reference, struct str *ret)
{
        AUTO_BUF struct buf url = BUF_INIT, merged = BUF_INIT;
        struct str rest = take_until(&reference, "#"), scheme = at->tls ? STR("https") : STR("http");
        size_t colon = until(rest, ":/?");
        if (colon < rest.n && rest.p[colon] == ':') {
                scheme = str_cut(&rest, ':');
                if (!str_starts(rest, STR("//")) || (!str_eq_nocase(scheme, STR("http")) && !str_eq_nocase(scheme, STR("https"))))
                        return err_new(ERR_INVALID, "a redirect leads to a URL that does not start with http:// or https://");
        }
        buf_printf(&url, STR_FMT "://", STR_ARG(scheme));
        bool has_host = str_starts(rest, STR("//")), is_v6 = str_find(at->host, ':') >= 0;
        if (has_host) {
                rest = str_skip(rest, 2);
                buf_adds(&url, take_until(&rest, "/?"));
        } else {
                buf_printf(&url, "%s" STR_FMT "%s:%u", is_v6 ? "[" : "", STR_ARG(at->host), is_v6 ? "]" : "", at->port);
        }
        struct str path = take_until(&rest, "?"), base = take_until(&target, "?"); /* both queries remain */
        if (has_host || str_starts(path, STR("/"))) {
                add_without_dots(&url, path);
        } else if (path.n == 0) {
                buf_adds(&url, base);
                rest = rest.n > 0 ? rest : target;
        } else {
                while (base.n > 0 && base.p[base.n - 1] != '/')
                        base.n--;
                buf_adds(&merged, base);
                buf_adds(&merged, path);
                TRY(buf_err(&merged));
                add_without_dots(&url, buf_str(&merged));
        }
        buf_adds(&url, rest);
        TRY(buf_err(&url));
        *ret = str_arena(a, buf_str(&url));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}
