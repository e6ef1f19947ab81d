#include "quickjs.h"

/* web_add_globals defines TextEncoder, TextDecoder, crypto, URL, URLSearchParams, Intl and the methods that depend on a
 * locale. */
void web_add_globals(JSContext *js);

/* web_preload compiles URL and Intl now if the script seems to use them: that takes more fuel than a stage may allow a record. */
void web_preload(JSContext *js, const char *script);

/* web_is_utf8 reports whether bytes are valid UTF-8. */
bool web_is_utf8(const uint8_t *bytes, size_t length);
