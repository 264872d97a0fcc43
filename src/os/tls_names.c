/* os/tls_names.c: see tls_names.h. */
#include "os/tls_names.h"

#include <openssl/x509v3.h>

#include "os/tls_priv.h"

#define NOT_AN_ADDRESS (-2) /* a result of X509_check_ip_asc() */

bool tls_server_has_name(struct tls_ctx *c, const char *host)
{
        LOCK_SCOPE(&c->lock);
        X509 *cert = SSL_CTX_get0_certificate(c->ssl);
        int found = X509_check_ip_asc(cert, host, 0);

        if (found == NOT_AN_ADDRESS)
                found = X509_check_host(cert, host, 0, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL);
        return found == 1;
}
