package csvjson

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

var (
	plainNumber = regexp.MustCompile(`^(?:\+|(-))?0*(\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)$`)
	noWholePart = regexp.MustCompile(`^([-+]?)\.`)
	// Digits in groups of three, before the decimal sign.
	grouped = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(?:[.,'’ \x{a0}\x{202f}]\d{3})+$`)
)

// toNumber returns a cell as a JSON number with the same digits, or null if it is blank.
func toNumber(cell string, decimal, separator rune) (string, error) {
	if isPlain(cell, decimal == '.' || decimal == 0 && separator == ',') {
		return cell, nil
	}
	return normalize(cell, decimal, separator)
}

// isPlain reports whether a cell is already a JSON number without an exponent. Most are, and need no regular expression.
func isPlain(cell string, mayHavePoint bool) bool {
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(cell, "-"), ".")
	return isDigits(whole) && (whole[0] != '0' || len(whole) == 1) && (!hasPoint || mayHavePoint && isDigits(fraction))
}

func isDigits(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(c rune) bool { return c < '0' || c > '9' })
}

func normalize(cell string, decimal, separator rune) (string, error) {
	text := strings.Replace(strings.TrimSpace(cell), "−", "-", 1)
	if text == "" {
		return "null", nil
	}
	// Locales with a decimal comma separate cells with other characters, and write one thousand as 1.000.
	if decimal == 0 && (strings.Contains(text, ",") || separator != ',' && grouped.MatchString(text)) {
		return "", fmt.Errorf("%q is ambiguous; set --decimal to a point or a comma", cell)
	}
	whole, fraction, hasFraction := strings.Cut(text, string(cmp.Or(decimal, '.')))
	if grouped.MatchString(whole) {
		whole = strings.NewReplacer(".", "", ",", "", "'", "", "’", "", " ", "", "\u00a0", "", "\u202f", "").Replace(whole)
	}
	if text = whole; hasFraction {
		text = noWholePart.ReplaceAllString(whole+"."+fraction, "${1}0.")
	}
	match := plainNumber.FindStringSubmatch(text)
	if match == nil || strings.Contains(whole, ".") {
		return "", fmt.Errorf("%q is not a number; correct it, check --decimal, or omit the column from --numbers", cell)
	}
	return match[1] + match[2], nil
}
