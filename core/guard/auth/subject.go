package auth

import (
	_ "embed"
	"encoding/asn1"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// attributeTypeList has a line "NAME OID" for each object that OpenSSL prints by name. TestAttributeTypes extends it.
//
//go:embed attribute_types.txt
var attributeTypeList string

// attributeTypes maps the names of attribute types to their identifiers. It also has each name in upper case. Names
// that differ only in case, such as UID and uid, keep their own meanings.
var attributeTypes = sync.OnceValue(func() map[string]string {
	types, exact := map[string]string{}, map[string]string{}
	for line := range strings.Lines(attributeTypeList) {
		name, oid, _ := strings.Cut(strings.TrimSpace(line), " ")
		types[strings.ToUpper(name)], exact[name] = oid, oid
	}
	maps.Copy(types, exact)
	return types
})

// subjectKey returns the same text for all spellings of a certificate subject in the form of RFC 2253, and "" for any
// other principal. Spellings differ in the names of types, in escapes, in the encoding of values and in the order
// within a multi-valued RDN.
func subjectKey(principal string) string {
	rest, isUser := strings.CutPrefix(principal, UserPrefix)
	if !isUser {
		return ""
	}
	var key, rdn []string
	for {
		name, text, ok := strings.Cut(rest, "=")
		if !ok {
			return ""
		}
		oid := attributeOID(strings.TrimSpace(name))
		value, end := attributeValue(text)
		if oid == "" || value == "" {
			return ""
		}
		rdn = append(rdn, oid+"="+value)
		if end == len(text) || text[end] == ',' {
			slices.Sort(rdn)
			key, rdn = append(key, strings.Join(rdn, "+")), rdn[:0]
		}
		if end == len(text) {
			return strings.Join(key, ",")
		}
		rest = text[end+1:]
	}
}

// attributeOID returns the object identifier for a name or an identifier, or "" for an unknown name.
func attributeOID(name string) string {
	if strings.Trim(name, "0123456789.") == "" {
		return name
	}
	if oid := attributeTypes()[name]; oid != "" {
		return oid
	}
	return attributeTypes()[strings.ToUpper(name)]
}

// attributeValue reads a value up to the next separator. It returns a string in quotes, any other ASN.1 value in
// hexadecimal, and "" for a malformed value.
func attributeValue(text string) (value string, end int) {
	var raw []byte
	for ; end < len(text) && text[end] != ',' && text[end] != '+'; end++ {
		c := text[end]
		if c == '\\' {
			if end++; end == len(text) {
				return "", end
			}
			c = text[end]
			if escaped, err := hex.DecodeString(text[end:min(end+2, len(text))]); err == nil {
				c, end = escaped[0], end+1
			}
		}
		raw = append(raw, c)
	}
	if len(raw) < 2 || text[0] != '#' { // OpenSSL does not escape a value that is only "#"
		return strconv.Quote(string(raw)), end
	}
	der, err := hex.DecodeString(text[1:end])
	if err != nil {
		return "", end
	}
	var decoded string
	if rest, err := asn1.Unmarshal(der, &decoded); err == nil && len(rest) == 0 {
		return strconv.Quote(decoded), end
	}
	return hex.EncodeToString(der), end
}
