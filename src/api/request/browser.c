/* api/request/browser.c: see browser.h. */
#include "api/request/browser.h"
#include "api/request/placement.h"

#include <arpa/inet.h>

/* ---- host names ---- */

/* The host of "HOST[:PORT]" or of a URL, without a final dot. An IPv6 address keeps its brackets. */
static struct str host_of(struct str s)
{
        ptrdiff_t scheme = str_find_str(s, STR("://"));
        if (scheme >= 0)
                s = str_skip(s, (size_t)scheme + 3);
        s = str_cut(&s, '/');
        if (str_starts(s, STR("[")))
                return (struct str){ s.p, (size_t)(str_find(s, ']') + 1) };
        s = str_cut(&s, ':');
        if (s.n > 0 && s.p[s.n - 1] == '.')
                s.n--;
        return s;
}

/* No DNS server has a say in where an IP address leads. */
static bool is_address(struct str host)
{
        char text[INET_ADDRSTRLEN];
        struct in_addr unused;
        return str_starts(host, STR("[")) || (str_copy(text, sizeof(text), host) && inet_pton(AF_INET, text, &unused) == 1);
}

static bool is_subdomain(struct str host, struct str domain)
{
        return host.n > domain.n + 1 && host.p[host.n - domain.n - 1] == '.' &&
               str_eq_nocase(str_skip(host, host.n - domain.n), domain);
}

static bool is_listed(struct str list, struct str host)
{
        while (list.n > 0) {
                struct str one = str_trim(str_cut(&list, ','));
                if (str_starts(one, STR("*.")) ? is_subdomain(host, str_skip(one, 2)) : str_eq_nocase(host, one))
                        return true;
        }
        return false;
}

static bool is_own(const struct api *a, struct str host)
{
        const char *const urls[] = { a->public_url, a->s3_url, a->authn_url };
        if (is_address(host) || is_listed(STR("localhost,*.localhost"), host) || is_listed(a->allowed_hosts, host))
                return true;
        for (size_t i = 0; i < ARRAY_LEN(urls); i++)
                if (str_eq_nocase(host, host_of(str_of(urls[i]))))
                        return true;
        for (unsigned i = 0; i < a->s3_ndomains; i++)
                if (str_eq_nocase(host, a->s3_domains[i]) || is_subdomain(host, a->s3_domains[i]))
                        return true;
        return false;
}

struct err *browser_hosts_check(struct str list)
{
        static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
        while (list.n > 0) {
                struct str one = str_trim(str_cut(&list, ',')), name = str_starts(one, STR("*.")) ? str_skip(one, 2) : one;
                bool good = name.n > 0 && name.p[0] != '.' && name.p[name.n - 1] != '.';
                for (size_t i = 0; good && i < name.n; i++)
                        good = str_find(STR(allowed), name.p[i]) >= 0;
                if (!good)
                        return err_new(ERR_INVALID, "--allowed-hosts: \"" STR_FMT "\" is not a host name. Write NAME or *.NAME, "
                                                    "without a scheme or a port", STR_ARG(one));
        }
        return NULL;
}

/* ---- requests ---- */

/* A same-origin GET over plain HTTP has neither Origin nor Sec-Fetch-*, and some browsers let a page replace User-Agent.
 * A page cannot remove Accept-Language or Accept-Encoding. Node.js sends those two as well, but adds Sec-Fetch-Mode
 * without Sec-Fetch-Site, which no browser does and no page can. */
bool browser_sent(const struct http_head *h)
{
        bool language = false, encoding = false, mode = false;
        for (unsigned i = 0; i < h->nheaders; i++) {
                struct str name = h->headers[i].name;
                if (str_eq_nocase(name, STR("Origin")) || str_eq_nocase(name, STR("Sec-Fetch-Site")))
                        return true;
                if (str_eq_nocase(name, STR("User-Agent")) && str_starts(h->headers[i].value, STR("Mozilla/")) &&
                    str_find_str(h->headers[i].value, STR("PowerShell")) < 0)
                        return true;
                language = language || str_eq_nocase(name, STR("Accept-Language"));
                encoding = encoding || str_eq_nocase(name, STR("Accept-Encoding"));
                mode = mode || str_eq_nocase(name, STR("Sec-Fetch-Mode"));
        }
        return language && encoding && !mode;
}

bool browser_is_cross_origin(const struct http_head *h)
{
        struct str origin = http_head_find(h, STR("Origin"));
        ptrdiff_t scheme = str_find_str(origin, STR("://"));
        return origin.p != NULL && (scheme < 0 || !str_eq_nocase(str_skip(origin, (size_t)scheme + 3), h->host));
}

struct err *browser_check_origin(const struct api_req *r)
{
        if (r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD || !browser_is_cross_origin(r->rq->head))
                return NULL;
        return err_new(ERR_FORBIDDEN, "requests of web pages of other sites are refused (Origin: " STR_FMT ")",
                       STR_ARG(http_req_header(r->rq, STR("Origin"))));
}

struct err *browser_check_host(const struct api_req *r)
{
        struct str host = host_of(r->rq->head->host);
        /* With TLS the browser has already matched the name with this node's certificate. */
        if (r->internal || (r->rq->tls && !api__is_forwarded(r->rq)) || !browser_sent(r->rq->head) || is_own(r->api, host))
                return NULL;
        return err_new(ERR_FORBIDDEN, "a node without credentials does not serve web browsers under the host name \"" STR_FMT
                                      "\". If the name is yours, add it to --allowed-hosts", STR_ARG(host));
}

/* ---- responses ---- */

/* The sandbox gives a document an origin of its own and stops its scripts and forms. Browsers may refuse to show a PDF in a
 * sandbox; with nosniff a PDF is never taken for a page. */
struct str browser_sandbox_lines(struct str type)
{
        if (str_eq(type, STR("application/pdf")))
                return STR("X-Content-Type-Options: nosniff\r\n");
        return STR("X-Content-Type-Options: nosniff\r\nContent-Security-Policy: sandbox\r\n");
}

void browser_sandbox(struct http_resp *rs)
{
        struct str rest = buf_str(&rs->head), type = STR("");
        unsigned types = 0;
        while (rest.n > 0) {
                struct str line = str_cut(&rest, '\n'), name = STR("Content-Type:");
                if (!str_starts_nocase(line, name))
                        continue;
                types++;
                type = str_trim(str_skip(line, name.n));
        }
        http_resp_head_raw(rs, browser_sandbox_lines(types == 1 ? type : STR("")));
}
