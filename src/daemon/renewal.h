/* daemon/renewal.h: reloads the TLS certificate or the token key when its files change. Nobody sends SIGHUP
 * after cert-manager, certbot or kubelet has replaced them. Main thread; a task polls the files. */
#ifndef ORLOP_DAEMON_RENEWAL_H
#define ORLOP_DAEMON_RENEWAL_H

#include <limits.h>

#include "api/api.h"
#include "base/str.h"
#include "os/background.h"
#include "os/tls.h"

#define RENEWAL_FILES 3 /* the certificate, its key, and the CAs of clients */

/* All zero at first. task_stop() ends the polling. */
struct renewal {
        struct task task;
        struct tls_ctx *tls; /* for a certificate */
        struct api *api;     /* for a token key */
        char paths[RENEWAL_FILES][PATH_MAX];
        uint64_t loaded, seen; /* fingerprints of the files; the task's own */
};

/* Call it before the files are first read, so that no change is missed. A path may be empty. */
void renewal_init(struct renewal *r, const struct str paths[static RENEWAL_FILES]);
/* Starts the polling. It does nothing if `tls` is null. */
MUST_CHECK struct err *renewal_start(struct renewal *r, struct tls_ctx *tls);

/* The same two steps for the value of --token-key. Both do nothing if `files` is empty. */
void renewal_init_token_key(struct renewal *r, struct str files);
MUST_CHECK struct err *renewal_start_token_key(struct renewal *r, struct api *api);

#endif
