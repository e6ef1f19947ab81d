package metadata

import (
	"errors"
	"slices"
	"strings"
	"unicode"
)

// The topic settings that require schemas. They need OperationsVersion, as does Stage.Decode.
const (
	keyKeySubject   = "key.schema.subject"
	keyValueSubject = "value.schema.subject"
)

func setSubject(to *string, name string) error {
	if name == "" || len(name) > 255 || strings.ContainsFunc(name, unicode.IsControl) {
		return errors.New("must be the name of a schema registry subject, of 1 to 255 bytes")
	}
	*to = name
	return nil
}

func setsSubject[V any](config map[string]V) bool {
	_, key := config[keyKeySubject]
	_, value := config[keyValueSubject]
	return key || value
}

// decodes reports whether any stage asks for decoded values.
func decodes(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Decode })
}
