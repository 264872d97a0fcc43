/* net/http_url.c: URLs that people write; see http_client.h. */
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
        TRY(http_endpoint_parse(origin, ret));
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
