/* client/renewal.c: reads a handle's token and certificate files again when they change.
 *
 * A file that cannot be used, such as a certificate whose key is not written yet, changes nothing
 * and is tried again. Several threads may check at once, so that after a long pause no request
 * goes ahead with the old files. */
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "client/priv.h"
#include "net/http_retire.h"
#include "os/clock.h"
#include "os/tls_reload.h"

#define CHECK_EVERY_NS NS_PER_SEC

/* Links stay unresolved, because Kubernetes replaces a secret by changing a link. */
struct err *client__path_keep(const char *path, char **ret)
{
        if (!path)
                return NULL;
        AUTO_FREE char *cwd = path[0] == '/' ? NULL : getcwd(NULL, 0);
        AUTO_BUF struct buf whole = BUF_INIT;
        buf_printf(&whole, "%s%s%s", cwd ? cwd : "", cwd ? "/" : "", path);
        *ret = whole.bad ? NULL : str_dup(buf_str(&whole));
        return *ret ? NULL : err_static(ERR_NO_MEMORY);
}

/* A pipe cannot be read twice, so it never counts as changed. */
uint64_t client__file_state(const char *path)
{
        struct stat st;
        if (!path || stat(path, &st) != 0 || !S_ISREG(st.st_mode))
                return 0;
        const int64_t facts[] = { st.st_size, st.st_ctim.tv_sec, st.st_ctim.tv_nsec };
        return hash_xxh64(facts, sizeof(facts), st.st_ino);
}

uint64_t client__tls_state(const struct orlop *h)
{
        return client__file_state(h->ca_file ? h->ca_file : h->system_ca_file) +
               client__file_state(h->cert_file) + client__file_state(h->key_file);
}

static void renew_certificates(struct orlop *h)
{
        uint64_t state = client__tls_state(h);
        if (state == h->tls_state)
                return;
        AUTO_ERR struct err *e = tls_client_reload(h->tls, h->ca_file, h->cert_file, h->key_file);
        if (e)
                return;
        http_client_retire_connections(h->http);
        h->tls_state = state;
}

static void renew_token(struct orlop *h)
{
        uint64_t state = client__file_state(h->token_file);
        if (state != h->token_state && client__token_reload(h))
                h->token_state = state;
}

void client__renew(struct orlop *h)
{
        int64_t now = clock_mono_ns();
        if (now < h->renew_ns)
                return;
        if (h->tls)
                renew_certificates(h);
        renew_token(h);
        h->renew_ns = now + CHECK_EVERY_NS;
}
