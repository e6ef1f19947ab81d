/* A double holds 15 digits, but ids and nanosecond timestamps have 19. Parsing them as BigInt would break arithmetic in
 * scripts, so they remain numbers, and converting one back to text yields the original digits.
 *
 * This needs a different double for each text. If two large numbers round to the same double, the later one gets the
 * nearest free double on its side. */
#include "numbers.h"

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "dtoa.h"

enum { BUCKETS = 4096, EXACT_DIGITS = NUMBERS_EXACT_DIGITS };
#define FIRST_UNSAFE 0x1p53

typedef struct numbers_entry {
    struct numbers_entry *older, *same_value_hash, *same_text_hash;
    double value;
    double beyond[2]; /* where the search for a free double continues, toward and away from zero */
    uint32_t text_hash;
    bool settled;
    char text[];
} entry;

static entry *by_value[BUCKETS], *by_text[BUCKETS];
entry *numbers_newest;

static uint32_t hash_value(double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return (uint32_t)(bits * 0x9E3779B97F4A7C15u >> 32) % BUCKETS;
}

static uint32_t hash_text(const char *text, size_t length) {
    uint32_t hash = 0;
    for (size_t i = 0; i < length; i++) hash = hash * 31 + (uint8_t)text[i];
    return hash % BUCKETS;
}

static entry *find_value(double value) {
    entry *e = by_value[hash_value(value)];
    while (e != NULL && e->value != value) e = e->same_value_hash;
    return e;
}

/* free_double returns the first unused double from value on. It shortens the path, so that a run of consecutive ids
 * takes linear time. */
static double free_double(double value, bool away) {
    double found = value;
    for (entry *e; (e = find_value(found)) != NULL;) found = e->beyond[away];
    for (entry *e; (e = find_value(value)) != NULL;) {
        value = e->beyond[away];
        if (!e->settled) e->beyond[away] = found;
    }
    return found;
}

/* is_distinctive reports whether a fraction has more digits than a double holds, and is not close to a short number.
 * Otherwise every 1 in the output would become 1.000000000000000001 once that was parsed. */
static bool is_distinctive(const char *start, const char *end) {
    char digits[EXACT_DIGITS];
    int count = 0;
    bool longer = false;
    for (const char *p = start; p < end; p++) {
        if (*p < '0' || (count == 0 && *p == '0')) continue;
        if (count < EXACT_DIGITS) digits[count++] = *p;
        else longer |= *p != '0';
    }
    const char *last = digits + EXACT_DIGITS - 5;
    return longer && memcmp(last, "00000", 5) != 0 && memcmp(last, "99999", 5) != 0;
}

static bool remember(const char *text, size_t length, double *value) {
    uint32_t text_hash = hash_text(text, length);
    for (entry *e = by_text[text_hash]; e != NULL; e = e->same_text_hash) {
        if (strncmp(e->text, text, length) != 0 || e->text[length] != 0) continue;
        *value = e->value;
        return true;
    }
    entry *taken = find_value(*value);
    if (taken != NULL && fabs(*value) < FIRST_UNSAFE) {
        /* Fractions that are equal as doubles stay equal. An empty text hides the earlier one, which only one of them has. */
        if (taken->text[0] == 0) return true;
        length = 0;
    } else if (taken != NULL) {
        double below = strncmp(text, taken->text, length) < 0 ? free_double(*value, false) : 0;
        *value = fabs(below) >= FIRST_UNSAFE ? below : free_double(*value, true);
    }
    entry *e = malloc(sizeof *e + length + 1);
    if (e == NULL) return false;
    uint32_t value_hash = hash_value(*value);
    *e = (entry){numbers_newest, by_value[value_hash], by_text[text_hash], *value,
                 {nextafter(*value, 0), nextafter(*value, 2 * *value)}, text_hash, false};
    memcpy(e->text, text, length);
    e->text[length] = 0;
    numbers_newest = by_value[value_hash] = by_text[text_hash] = e;
    return true;
}

bool numbers_parse(const char *start, const char *end, double *value) {
    JSATODTempMem scratch;
    *value = js_atod(start, NULL, 10, 0, &scratch);
    size_t length = (size_t)(end - start);
    if (length <= EXACT_DIGITS || fabs(*value) > 1e300) return true;
    for (const char *p = start; p < end; p++)
        if (*p > '9') return true; /* an exponent: the producer had a floating-point number */
    if (fabs(*value) < FIRST_UNSAFE && (memchr(start, '.', length) == NULL || !is_distinctive(start, end))) return true;
    return remember(start, length, value);
}

const char *numbers_text(double value) {
    entry *e = numbers_newest == NULL ? NULL : find_value(value);
    return e == NULL || e->text[0] == 0 ? NULL : e->text;
}

const double numbers_powers[] = {1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};

/* format_scaled writes digits / 10^decimals. */
static size_t format_scaled(uint64_t digits, int decimals, char *text) {
    int count = decimals + 1;
    while (count < EXACT_DIGITS && (double)(int64_t)digits >= numbers_powers[count]) count++;
    size_t length = (size_t)count + (decimals > 0);
    char *p = text + length;
    for (int i = 1; i <= count; i++, digits /= 10) {
        *--p = (char)('0' + digits % 10);
        if (i == decimals) *--p = '.';
    }
    return length;
}

/* Most numbers have few decimals. Trying those is much faster than js_dtoa, which uses big integers. */
size_t numbers_format(double value, char *text) {
    double size = fabs(value);
    for (int decimals = 0; decimals <= EXACT_DIGITS && size >= 1e-6; decimals++) { /* smaller ones have an exponent */
        double digits = rint(size * numbers_powers[decimals]);
        if (digits >= numbers_powers[EXACT_DIGITS]) break;
        if (digits / numbers_powers[decimals] != size) continue;
        size_t sign = value < 0;
        text[0] = '-';
        return sign + format_scaled((uint64_t)(int64_t)digits, decimals, text + sign);
    }
    JSDTOATempMem scratch;
    return (size_t)js_dtoa(text, value, 10, 0, JS_DTOA_FORMAT_FREE, &scratch);
}

void numbers_settle(void) {
    for (entry *e = numbers_newest; e != NULL; e = e->older) e->settled = true;
}

void numbers_reset(void) {
    while (numbers_newest != NULL && !numbers_newest->settled) {
        entry *e = numbers_newest;
        by_value[hash_value(e->value)] = e->same_value_hash;
        by_text[e->text_hash] = e->same_text_hash;
        numbers_newest = e->older;
        free(e);
    }
}
