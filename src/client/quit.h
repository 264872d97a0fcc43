/* client/quit.h: for a program that is about to exit. liborlop does not export it. */
#ifndef ORLOP_CLIENT_QUIT_H
#define ORLOP_CLIENT_QUIT_H

/* From now on, a call of any handle ends with CANCELLED where it would pause and ask again.
 * Requests in flight complete, and new ones get one attempt. Safe in a signal handler. */
void client_stop_waiting(void);

#endif
