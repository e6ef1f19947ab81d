package engine

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SecretMask replaces secret values in the text that a module produces.
const SecretMask = "[secret]"

const (
	secretFragment = 8    // bytes of the shortest part of a secret that is masked
	maxMessage     = 1024 // bytes at which abi.Decode truncates a message
)

// secrets masks the secret values of a configuration. It guards against accidents: a module can still encode a value.
// A nil *secrets masks nothing. Safe for concurrent use.
type secrets struct {
	forms    []string // the values as text may spell them, longest first
	replacer *strings.Replacer
	stems    []string // the start of each form, as stem returns it
}

func newSecrets(values []string) *secrets {
	var forms []string
	for _, value := range values {
		forms = append(forms, spellings(value)...)
	}
	if forms = slices.DeleteFunc(forms, func(form string) bool { return form == "" }); len(forms) == 0 {
		return nil
	}
	slices.SortStableFunc(forms, func(a, b string) int { return len(b) - len(a) })
	var pairs, stems []string
	for _, form := range forms {
		if s := stem(form); s != "" {
			stems = append(stems, s[:min(len(s), secretFragment)])
		}
		pairs = append(pairs, form, SecretMask)
	}
	return &secrets{forms: forms, stems: stems, replacer: strings.NewReplacer(pairs...)}
}

// spellings are a value, its quoted forms and its lines, because standard output is logged line by line.
func spellings(value string) []string {
	unquoted := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	forms := []string{value, unquoted(strconv.Quote(value))}
	for _, escapeHTML := range []bool{false, true} {
		var quoted bytes.Buffer
		e := json.NewEncoder(&quoted)
		e.SetEscapeHTML(escapeHTML)
		_ = e.Encode(value) // never fails for a string
		forms = append(forms, unquoted(strings.TrimSpace(quoted.String())))
	}
	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); len(line) >= secretFragment {
			forms = append(forms, line)
		}
	}
	slices.Sort(forms)
	return slices.Compact(forms)
}

// mask replaces whole values. Text that reaches limit may have been truncated inside a value, so its end is removed
// whatever it contains. Masking only a matching end would let a producer, whose records a message may quote, guess the
// value byte by byte.
func (s *secrets) mask(text string, limit int) string {
	if s == nil {
		return text
	}
	masked := s.replacer.Replace(text)
	if len(text) > limit-utf8.UTFMax {
		masked = strings.ToValidUTF8(masked[:max(len(masked)-len(s.forms[0]), 0)], "\uFFFD") + "..."
	}
	return masked
}

// stem keeps the ASCII letters and digits of a text, in lower case.
func stem(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return -1
	}, strings.ToLower(text))
}

// inName reports whether a metric name may contain a secret. Modules adapt text to the syntax and length of names.
func (s *secrets) inName(name string) bool {
	name = stem(name)
	return slices.ContainsFunc(s.stems, func(start string) bool { return strings.Contains(name, start) })
}

// maskFragments replaces parts of values, which a module may quote when it refuses its configuration. It is only for
// text that no record has influenced: see mask.
func (s *secrets) maskFragments(text string) string {
	var out strings.Builder
	done := 0 // text before this index is copied or masked
	for i := 0; i+secretFragment <= len(text); i++ {
		fragment := text[i : i+secretFragment]
		if !slices.ContainsFunc(s.forms, func(form string) bool { return strings.Contains(form, fragment) }) {
			continue
		}
		if i > done || done == 0 {
			out.WriteString(text[done:i] + SecretMask)
		}
		done = i + secretFragment
	}
	return out.String() + text[done:]
}

// masked returns a log line without secrets.
func (c *call) masked(line []byte) []byte {
	s := c.sandbox.secrets
	if s == nil {
		return line
	}
	c.tank.pay(maskFuelPerByte * int64(len(line)))
	text := s.mask(string(line), maxLogLine)
	if c.starting {
		c.tank.pay(int64(len(text)) * int64(len(c.sandbox.raw)) / secretFragment)
		text = s.maskFragments(text)
	}
	return []byte(text[:min(len(text), maxLogLine)])
}

// MaskSecrets removes the values of PoolOptions.Secrets from a message. The pool masks its own errors and log lines,
// but not the messages and topic names in actions.
func (p *Pool) MaskSecrets(message string) string { return p.sandbox.secrets.mask(message, maxMessage) }
