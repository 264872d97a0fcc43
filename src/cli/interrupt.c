/* cli/interrupt.c: Ctrl-C asks the command to end after what is in flight; a second one does not ask. */
#include <signal.h>
#include <stdatomic.h>

#include "cli/priv.h"
#include "client/quit.h"
#include "os/clock.h"

static atomic_bool interrupted;

static void on_signal(int sig)
{
        struct sigaction dfl = { .sa_handler = SIG_DFL };
        atomic_store(&interrupted, true);
        client_stop_waiting();
        sigaction(sig, &dfl, NULL);
}

void cli__signals(void)
{
        struct sigaction sa = { .sa_handler = on_signal }; /* no restart: a wait for input ends */
        struct sigaction ign = { .sa_handler = SIG_IGN };
        sigaction(SIGINT, &sa, NULL);
        sigaction(SIGTERM, &sa, NULL);
        sigaction(SIGPIPE, &ign, NULL);
}

/* timeout(1) and a closing terminal send their signal twice, which is still one request to stop. */
static void on_signal_with_cleanup(int sig)
{
        static _Atomic int64_t first_ns;
        int64_t before = 0, now = clock_mono_ns();
        atomic_store(&interrupted, true);
        client_stop_waiting();
        if (atomic_compare_exchange_strong(&first_ns, &before, now) || sig == SIGHUP || now - before < NS_PER_SEC / 4)
                return;
        sigaction(sig, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
        (void)raise(sig);
}

void cli__signals_with_cleanup(void)
{
        struct sigaction sa = { .sa_handler = on_signal_with_cleanup }, hangup;
        sigaction(SIGINT, &sa, NULL);
        sigaction(SIGTERM, &sa, NULL);
        if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
                sigaction(SIGHUP, &sa, NULL);
}

bool cli__cancels_pause(void *unused)
{
        (void)unused;
        return cli__interrupted();
}

bool cli__interrupted(void)
{
        return atomic_load_explicit(&interrupted, memory_order_relaxed);
}
