/* Exact JSON numbers. build.sh makes QuickJS call the first two functions. */
#include <stdbool.h>

/* numbers_parse converts the JSON number from start to end, and remembers its text if a double cannot hold it. It
 * returns false when out of memory. */
bool numbers_parse(const char *start, const char *end, double *value);

/* numbers_text returns the text that a number was parsed from, or NULL. */
const char *numbers_text(double value);

/* numbers_settle keeps the texts so far, those of the configuration. numbers_reset forgets all later ones. */
void numbers_settle(void);
void numbers_reset(void);
