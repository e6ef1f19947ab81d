/* Date.parse with the results of Node.js in the time zone UTC. The standard defines only the format of toISOString.
 * For other text, QuickJS has rules of its own, which give valid but different dates. */
#include "date.h"

#include <math.h>
#include <string.h>

/* The kind of a token is one of these, or one of the characters ":+-.)". */
enum { END, NUMBER, SPACE, WORD, MONTH, HALF_DAY, ZONE, ZULU, TIME_FOLLOWS, OTHER };
enum { UNSET = -1 };

typedef struct {
    int kind, value, length;
} token;

typedef struct {
    const uint16_t *text;
    token next;
    int date[3], dates; /* the numbers of the date, in their written order */
    int time[4], times; /* hour, minute, second, millisecond */
    int month, half_day; /* from a name; or UNSET */
    int zone_sign, zone_hour, zone_minute;
    bool iso;
} parser;

static bool is_space(int c) {
    return (c >= 9 && c <= 13) || c == ' ' || c == 0xA0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200A) || c == 0x202F ||
           c == 0x205F || c == 0x3000 || c == 0xFEFF;
}

/* word classifies a word by its first three letters, in lowercase. Only the name of a month may be longer. */
static token word(const char *start, int length) {
    static const char months[][4] = {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"};
    static const struct {
        char name[4];
        int8_t kind, value;
    } others[] = {{"am", HALF_DAY, 0}, {"pm", HALF_DAY, 12}, {"t", TIME_FOLLOWS, 0}, {"z", ZULU, 0},
                  {"ut", ZONE, 0},     {"utc", ZONE, 0},     {"gmt", ZONE, 0},       {"edt", ZONE, -4},
                  {"est", ZONE, -5},   {"cdt", ZONE, -5},    {"cst", ZONE, -6},      {"mdt", ZONE, -6},
                  {"mst", ZONE, -7},   {"pdt", ZONE, -7},    {"pst", ZONE, -8}};
    for (int i = 0; i < 12; i++)
        if (strcmp(start, months[i]) == 0) return (token){MONTH, i + 1, length};
    for (size_t i = 0; length <= 3 && i < sizeof others / sizeof others[0]; i++)
        if (strcmp(start, others[i].name) == 0) return (token){others[i].kind, others[i].value, length};
    return (token){WORD, 0, length};
}

/* take returns the next token, and reads the one after it. */
static token take(parser *p) {
    token taken = p->next, t = {};
    const uint16_t *s = p->text;
    if (*s >= '0' && *s <= '9') {
        for (t.kind = NUMBER; *s >= '0' && *s <= '9'; s++, t.length++)
            if (t.value < 100000000) t.value = t.value * 10 + *s - '0';
    } else if (*s >= 'A' && !is_space(*s)) {
        char start[4] = {};
        for (; *s >= 'A' && !is_space(*s); s++, t.length++)
            if (t.length < 3) start[t.length] = *s < 128 ? (char)(*s | 0x20) : '?';
        t = word(start, t.length);
    } else if (*s == '(') {
        t.kind = OTHER;
        for (int depth = 0; *s != 0 && (depth > 0 || s == p->text); s++) depth += (*s == '(') - (*s == ')');
    } else if (*s != 0) {
        t.kind = is_space(*s) ? SPACE : strchr(":+-.)", *s) ? *s : OTHER;
        s++;
    }
    p->text = s;
    p->next = t;
    return taken;
}

static bool skip(parser *p, int kind) { return p->next.kind == kind && (take(p), true); }

static bool is_sign(token t) { return t.kind == '+' || t.kind == '-'; }

/* digits takes a number if it has this length and is in this range. */
static bool digits(parser *p, int length, int least, int most, int *n) {
    if (p->next.kind != NUMBER || p->next.length != length || p->next.value < least || p->next.value > most) return false;
    *n = take(p).value;
    return true;
}

static int milliseconds(token fraction) {
    int n = fraction.value;
    for (int i = fraction.length; i < 3; i++) n *= 10;
    for (int i = 3; i < fraction.length && i < 9; i++) n /= 10;
    return n;
}

/* iso_date takes as much of YYYY-MM-DD as there is. It reports whether it has stopped at the end of a number. */
static bool iso_date(parser *p) {
    if (!digits(p, 4, 0, 9999, &p->date[0])) {
        if (!is_sign(p->next)) return false;
        int sign = take(p).kind == '-' ? -1 : 1;
        if (!digits(p, 6, 0, 999999, &p->date[0]) || (sign < 0 && p->date[0] == 0)) return false;
        p->date[0] *= sign;
    }
    for (p->dates = 1; p->dates < 3 && skip(p, '-'); p->dates++)
        if (!digits(p, 2, 1, p->dates == 1 ? 12 : 31, &p->date[p->dates])) return false;
    return true;
}

/* iso_time takes the rest of the text, which follows the T. */
static bool iso_time(parser *p) {
    if (!digits(p, 2, 0, 24, &p->time[0]) || !skip(p, ':') || !digits(p, 2, 0, 59, &p->time[1])) return false;
    if (skip(p, ':')) {
        if (!digits(p, 2, 0, 59, &p->time[2])) return false;
        if (skip(p, '.')) {
            if (p->next.kind != NUMBER || (p->time[0] == 24 && p->next.value > 0)) return false;
            p->time[3] = milliseconds(take(p));
        }
    }
    if (!skip(p, ZULU) && is_sign(p->next)) {
        p->zone_sign = take(p).kind == '-' ? -1 : 1;
        if (digits(p, 4, 0, 2359, &p->zone_hour)) {
            p->zone_minute = p->zone_hour % 100;
            p->zone_hour /= 100;
        } else if (!digits(p, 2, 0, 23, &p->zone_hour) || !skip(p, ':') || !digits(p, 2, 0, 59, &p->zone_minute)) {
            return false;
        }
    }
    return p->next.kind == END && p->zone_minute < 60;
}

static bool add_time(parser *p, int n) { return p->times < 4 && (p->time[p->times++] = n, true); }

/* free_number assigns a number to the time, the offset or the date. */
static bool free_number(parser *p, int n) {
    bool continues_time = p->times == 3 ? n < 1000 : (p->times == 1 || p->times == 2) && n < 60;
    if (skip(p, ':')) {
        if (skip(p, ':')) return p->times == 0 && add_time(p, n) && add_time(p, 0);
        skip(p, '.');
        return add_time(p, n);
    }
    if (skip(p, '.') && continues_time) {
        add_time(p, n);
        if (p->next.kind != NUMBER) return false;
        add_time(p, milliseconds(take(p)));
        p->times = 4;
    } else if (p->zone_hour != UNSET && p->zone_minute == UNSET && n < 60) {
        p->zone_minute = n;
    } else if (continues_time) {
        add_time(p, n);
        p->times = 4;
        return p->next.kind == END || p->next.kind == SPACE || p->next.kind == ZULU || is_sign(p->next);
    } else {
        if (p->dates == 3) return false;
        p->date[p->dates++] = n;
        skip(p, '-');
    }
    return true;
}

/* free_offset takes what follows the sign of an offset: H, HH, HMM, HHMM, or the hours of H:M. */
static bool free_offset(parser *p, token sign) {
    token n = p->next.kind == NUMBER ? take(p) : (token){};
    bool colon = p->next.kind == ':', has_minutes = !colon && n.length > 2;
    p->zone_sign = sign.kind == '-' ? -1 : 1;
    p->zone_hour = has_minutes ? n.value / 100 : n.value;
    p->zone_minute = colon ? UNSET : has_minutes ? n.value % 100 : 0;
    return colon || (n.length >= 1 && n.length <= 4);
}

/* free_text takes the rest of a text in any other format. Unknown words may precede the first number. */
static bool free_text(parser *p) {
    for (bool numbers = p->dates > 0; p->next.kind != END;) {
        token t = take(p);
        if (t.kind == NUMBER) {
            numbers = true;
            if (!free_number(p, t.value)) return false;
        } else if (t.kind == HALF_DAY && p->times > 0) {
            p->half_day = t.value;
        } else if (t.kind == MONTH) {
            p->month = t.value;
            skip(p, '-');
        } else if ((t.kind == ZONE || t.kind == ZULU) && numbers) {
            p->zone_sign = -1;
            p->zone_hour = -t.value;
            p->zone_minute = 0;
        } else if (t.kind >= WORD && t.kind <= TIME_FOLLOWS) {
            if (numbers || p->next.kind == NUMBER) return false;
        } else if (is_sign(t) && (p->times > 0 || (p->zone_hour == 0 && p->zone_minute == 0))) {
            numbers = true;
            if (!free_offset(p, t)) return false;
        } else if ((is_sign(t) || t.kind == ')') && numbers) {
            return false;
        }
    }
    return true;
}

/* days returns the days since 1970. A day beyond the end of its month continues in the next month. */
static double days(parser *p) {
    if (p->dates == 0) return NAN;
    for (int i = p->dates; i < 3; i++) p->date[i] = 1;
    const int *n = p->date;
    bool year_first = p->iso || n[0] < 1 || n[0] > 31, named = p->month != UNSET;
    int year = n[year_first ? 0 : named ? 1 : 2], month = named ? p->month : n[year_first], day = n[year_first + !named];
    if (!p->iso && year >= 0 && year < 100) year += year < 50 ? 2000 : 1900;
    if (month < 1 || month > 12 || day < 1 || day > 31) return NAN;
    double y = year - (month < 3); /* years begin in March here, so a leap day is their last */
    return 365 * y + floor(y / 4) - floor(y / 100) + floor(y / 400) + (153 * ((month + 9) % 12) + 2) / 5 + day - 719469;
}

/* time_of_day returns the milliseconds after midnight in UTC. */
static double time_of_day(const parser *p) {
    const int *t = p->time;
    int hour = p->half_day == UNSET ? t[0] : t[0] % 12 + p->half_day;
    if (t[0] > (p->half_day == UNSET ? 24 : 12) || t[1] > 59 || t[2] > 59 || t[3] > 999) return NAN;
    if (hour == 24 && (t[1] | t[2] | t[3]) != 0) return NAN;
    double offset = fmax(p->zone_hour, 0) * 3600 + fmax(p->zone_minute, 0) * 60;
    return offset > INT32_MAX ? NAN : (hour * 3600 + t[1] * 60 + t[2] - p->zone_sign * offset) * 1000 + t[3];
}

double date_parse(const uint16_t *text) {
    parser p = {.text = text, .month = UNSET, .half_day = UNSET, .zone_hour = UNSET, .zone_minute = UNSET};
    take(&p);
    p.iso = iso_date(&p) && (p.next.kind == END || p.next.kind == TIME_FOLLOWS);
    if (!(p.iso ? !skip(&p, TIME_FOLLOWS) || iso_time(&p) : free_text(&p))) return NAN;
    double ms = days(&p) * 86400000 + time_of_day(&p);
    return fabs(ms) <= 8.64e15 ? ms : NAN;
}
