// Package script lists the languages in which a transform is uploaded as source.
package script

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/wasm/javascript"
	"github.com/wasmill/wasmill/wasm/python"
)

// Language is one that the broker has an interpreter for.
type Language struct {
	Name      string // in the API and in manifests
	Extension string // of its files
	MediaType string
	// Module returns a module that runs a script of one file. Errors in the script name it as file.
	Module func(file string, script []byte) ([]byte, error)
}

// The languages.
var (
	JavaScript = &Language{"javascript", ".js", "text/javascript", javascript.Module}
	Python     = &Language{"python", ".py", "text/x-python", func(file string, script []byte) ([]byte, error) {
		return python.Module(file, script, nil)
	}}
)

func find(matches func(*Language) bool) *Language {
	all := []*Language{JavaScript, Python}
	if at := slices.IndexFunc(all, matches); at >= 0 {
		return all[at]
	}
	return nil
}

// Named returns the language with a name, or nil. The default is JavaScript.
func Named(name string) *Language {
	return find(func(l *Language) bool { return name == "" || name == l.Name })
}

// OfFile returns the language of a file, or nil.
func OfFile(file string) *Language {
	return find(func(l *Language) bool { return strings.EqualFold(filepath.Ext(file), l.Extension) })
}

// OfMediaType returns the language with a media type, or nil.
func OfMediaType(mediaType string) *Language {
	return find(func(l *Language) bool { return strings.EqualFold(mediaType, l.MediaType) })
}
