/* Any text: what is taken as a URL makes a target that may be sent, and is taken apart the same way again. */
#include "net/chars.h"
#include "net/http_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_ARENA struct arena a;
        struct http_endpoint at, again;
        struct str target, twice;
        arena_init(&a, 1024, 0);
        const struct http_endpoint base = { .host = STR("h"), .port = 80 };
        AUTO_ERR struct err *foreign = http_url_resolve(&a, &base, STR("/a/b?c"), (struct str){ (const char *)data, size }, &twice);
        ASSERT(foreign || (str_starts_nocase(twice, STR("http")) && str_find(twice, '#') < 0));
        AUTO_ERR struct err *e = http_url_split(&a, (struct str){ (const char *)data, size }, &at, &target);
        if (e)
                return 0;
        ASSERT(target.n > 0 && target.p[0] == '/' && at.host.n > 0 && at.port > 0);
        for (size_t i = 0; i < target.n; i++)
                ASSERT(net__chars[(unsigned char)target.p[i]] & CHAR_TARGET);
        bool v6 = str_find(at.host, ':') >= 0;
        struct str whole = str_printf(&a, "http%s://%s" STR_FMT "%s:%u" STR_FMT, at.tls ? "s" : "", v6 ? "[" : "", STR_ARG(at.host), v6 ? "]" : "", at.port, STR_ARG(target));
        AUTO_ERR struct err *f = http_url_split(&a, whole, &again, &twice);
        ASSERT(!f && str_eq(again.host, at.host) && again.port == at.port && str_eq(twice, target));
        return 0;
}
