/* api/request/message.h (inside api): the memory that a client's message will take once it is parsed.
 *
 * A tree can take a hundred times its text, so a handler passes this to api_reserve() before it parses. Any thread. */
#ifndef ORLOP_API_REQUEST_MESSAGE_H
#define ORLOP_API_REQUEST_MESSAGE_H

#include "base/str.h"

/* The bytes that the tree of this JSON text takes beyond the text. */
size_t api__json_cost(struct str text);
/* The same for an XML text. */
size_t api__xml_cost(struct str text);

#endif
