/* Exact JSON numbers. quickjs.sed makes QuickJS call the first two functions. */
#include <stdbool.h>
#include <stddef.h>

/* Decimal numbers of up to NUMBERS_EXACT_DIGITS digits are all different as doubles. */
enum { NUMBERS_EXACT_DIGITS = 15, NUMBERS_MAX_LENGTH = 32 };

/* numbers_powers holds the powers of ten. */
extern const double numbers_powers[NUMBERS_EXACT_DIGITS + 1];

/* numbers_parse converts the JSON number from start to end, and remembers its text if a double cannot hold it. It
 * returns false when out of memory. */
bool numbers_parse(const char *start, const char *end, double *value);

/* numbers_newest is NULL if no text is remembered, which is the usual case. */
extern struct numbers_entry *numbers_newest;

/* numbers_text returns the text that a number was parsed from, or NULL. */
const char *numbers_text(double value);

/* numbers_format writes the shortest text of a finite number, as JavaScript does, and returns its length. text must
 * have room for NUMBERS_MAX_LENGTH bytes. */
size_t numbers_format(double value, char *text);

/* numbers_settle keeps the texts so far, those of the configuration. numbers_reset forgets all later ones. */
void numbers_settle(void);
void numbers_reset(void);
