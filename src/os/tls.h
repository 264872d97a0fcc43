/* os/tls.h: TLS 1.2 (AEAD suites with forward secrecy only) and 1.3 over OpenSSL, non-blocking. OpenSSL is seen here,
 * in os/pki and in base/hash alone.
 *
 * A context holds certificate and key and can be reloaded while connections live: new handshakes take the new one. A
 * connection belongs to one thread at a time. */
#ifndef ORLOP_OS_TLS_H
#define ORLOP_OS_TLS_H

#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "base/err.h"

struct tls_ctx;
struct tls_conn;

/* A server context from PEM files; ERR_INVALID with OpenSSL's reason. No compression, no renegotiation, session
 * tickets on, ALPN http/1.1. */
MUST_CHECK struct err *tls_server_new(const char *cert_file, const char *key_file, struct tls_ctx **ret);
/* Reads the files again; on error the old pair stays. Any thread. */
MUST_CHECK struct err *tls_server_reload(struct tls_ctx *ctx);
/* Whether the files could not be used when they were read last. Any thread. */
bool tls_server_stale(struct tls_ctx *ctx);
/* What a server demands of clients. The numbers are those of AIStore's client_auth_tls. */
enum tls_client_auth {
        TLS_AUTH_NONE,
        TLS_AUTH_REQUEST,
        TLS_AUTH_REQUIRE_ANY,
        TLS_AUTH_VERIFY_IF_GIVEN,
        TLS_AUTH_REQUIRE_VERIFIED,
};
/* Asks clients for a certificate. The modes that verify it require a file of CAs (PEM), which a reload reads again.
 * Call it before the first connection. INVALID. */
MUST_CHECK struct err *tls_server_ask(struct tls_ctx *ctx, enum tls_client_auth mode,
                                      const char *authorities);
/* Makes a new client context trust only the CAs in this PEM text. INVALID. */
MUST_CHECK struct err *tls_client_trust_only(struct tls_ctx *ctx, const char *pem);
/* When the certificate in force ends, Unix seconds; 0: it has none. Any thread. */
int64_t tls_ctx_ends_s(struct tls_ctx *ctx);
struct tls_cert_info {
        int64_t not_before, not_after; /* Unix seconds */
        char subject[256], issuer[256], serial[64], version[8], public_key_algorithm[32], signature_algorithm[32];
        char issuer_name[64]; /* CN alone */
};
/* Facts of the certificate in force. */
MUST_CHECK struct err *tls_server_info(struct tls_ctx *ctx, struct tls_cert_info *ret);
/* A client context: verifies against ca_file (null: the system's), or not at all when insecure. */
MUST_CHECK struct err *tls_client_new(const char *ca_file, bool insecure, struct tls_ctx **ret);
/* Has a fresh one show servers that ask for it this certificate. INVALID. */
MUST_CHECK struct err *tls_client_show(struct tls_ctx *ctx, const char *cert_file, const char *key_file);
/* Has a fresh one take those of a file, too. INVALID. */
MUST_CHECK struct err *tls_client_trust(struct tls_ctx *ctx, const char *ca_file);

/* Between nodes: TLS 1.3 alone, certificates of the cluster's own authority at both ends. A peer is who its certificate
 * says (tls_peer_id); host names are neither sent nor looked at. Validity is judged by os/clock. Sessions are not
 * resumed: each handshake looks at the certificate in force. */
struct tls_pem {
        const char *cert; /* of this node */
        const char *key;
        const char *ca;   /* one or more authorities, the own first; a server sends the first one along */
};
/* Asks for a client's certificate, but takes a client without: it is anonymous. One that does not verify ends the
 * handshake. Texts are borrowed for the call. INVALID. */
MUST_CHECK struct err *tls_mutual_server_new(const struct tls_pem *pem, struct tls_ctx **ret);
/* A node's side of calls to others. INVALID. */
MUST_CHECK struct err *tls_mutual_client_new(const struct tls_pem *pem, struct tls_ctx **ret);
/* A joiner's: it has no certificate, and takes a server whose chain ends in the authority with this fingerprint
 * (pki_fingerprint). INVALID. */
MUST_CHECK struct err *tls_pinned_client_new(const char *ca_fingerprint, struct tls_ctx **ret);
/* New credentials for a mutual context; connections keep those they began with. On error the old ones stay. Any thread. */
MUST_CHECK struct err *tls_ctx_set_pem(struct tls_ctx *ctx, const struct tls_pem *pem);

/* Leaves the records of new connections between nodes to OpenSSL, too (docs/design/network.md): the same on the wire, at twice the CPU. Of the
 * whole process; any thread. */
void tls_openssl_alone(bool yes);

/* Contents in clear (docs/design/network.md): this process trusts the network between nodes; off unless said. Any thread. */
void tls_trust_network(bool yes);
/* Whether it does. */
bool tls_network_trusted(void);

/* Ends a context; connections in flight keep what they need. Null is fine. */
void tls_ctx_free(struct tls_ctx *ctx);

/* A connection on a connected, non-blocking socket; `host` is the expected name (clients; SNI and verification),
 * null for servers; not used by contexts between nodes. */
MUST_CHECK struct err *tls_conn_new(struct tls_ctx *ctx, int fd, const char *host, struct tls_conn **ret);
/* Ends it without closing fd. Null is fine. */
void tls_conn_free(struct tls_conn *c);
enum tls_result { TLS_OK, TLS_WANT_READ, TLS_WANT_WRITE, TLS_CLOSED, TLS_FAILED };
/* Goes on with the handshake. */
enum tls_result tls_handshake(struct tls_conn *c);
/* Reads up to n bytes; *ret_n is set with TLS_OK. What lies in p behind them, or after a failure, is not to be looked at: it was not verified. */
enum tls_result tls_read(struct tls_conn *c, void *p, size_t n, size_t *ret_n);
/* Writes up to n bytes; partial writes happen. After WANT_* call again with the same bytes. */
enum tls_result tls_write(struct tls_conn *c, const void *p, size_t n, size_t *ret_n);
/* The same for pieces of memory, at least one, of which some of the first leave. Between nodes they are encrypted from where they lie, and decrypted to where a
 * reader wants them who asks for one after the other. `clear`, for contents between nodes that trust the network: they leave as they are, with a checksum, if
 * that is possible. */
enum tls_result tls_writev(struct tls_conn *c, const struct iovec *iov, unsigned n, bool clear, size_t *ret_n);
/* Whether such bytes are taken from now on; at first they are not. */
void tls_take_clear(struct tls_conn *c, bool yes);
/* Whether there is something to be read that the socket does not tell of. */
bool tls_pending(const struct tls_conn *c);
/* Whether a read would return data or the end now. It consumes session tickets. Between nodes, it is tls_pending(). */
bool tls_has_input(struct tls_conn *c);
/* Sends close_notify if possible without waiting. */
void tls_shutdown(struct tls_conn *c);
/* Node id (CN) and cluster (O) of the peer's verified certificate; "" when it has none, or before the handshake. */
void tls_peer_id(const struct tls_conn *c, char ret_id[static 64], char ret_org[static 64]);
/* Who a client of the public says that he is, by a certificate that was verified. */
#define TLS_GROUPS_MAX 16
struct tls_client {
        unsigned char digest[32];               /* SHA-256 of the certificate */
        int64_t ends_s;                         /* Unix seconds */
        char name[64], groups[TLS_GROUPS_MAX][64]; /* CN; each O, then "" */
};
/* After the handshake. *ret null: he has shown none, or one without a name. The caller free()s. */
MUST_CHECK struct err *tls_conn_client(const struct tls_conn *c, struct tls_client **ret);
/* Text of the last failure for logs. */
const char *tls_failure(const struct tls_conn *c);
/* Whether the handshake failed since the other end does not speak TLS at all. */
bool tls_is_plain(const struct tls_conn *c);

#endif
