// Package builtin lists the built-in plugins, recognizes them under any module name, and describes their stages by Traits. Each
// plugin has a file here and a row in plugins.go. Other packages act on traits, and name no plugin.
package builtin

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/wasmill/wasmill/plugins"
)

//go:embed released.txt
var released string

// build is a module of a built-in plugin.
type build struct {
	name string
	// confined says that the module reads no more than Members returns. Builds before release 0.4.0 are not known to.
	confined bool
	// keyValues says that the module compares keys by value. Builds up to release 0.5.0 compare their spellings.
	keyValues bool
	keeps     bool // an aggregate has the setting "keep"
	current   bool // this program carries the module
}

// builds has the modules of this and earlier releases by their hashes. Hashing every module of this program takes 30 ms, so
// an entry finds out whether it is current when it is first used.
var builds = sync.OnceValue(func() map[string]func() build {
	byHash, confined, keyValues, keeps := map[string]func() build{}, false, false, false
	for line := range strings.Lines(released) {
		confined = confined || strings.HasPrefix(line, "# Shared parsing")
		keyValues = keyValues || strings.HasPrefix(line, "# Keys match by value")
		keeps = keeps || strings.HasPrefix(line, "# Windows can be kept")
		if fields := strings.Fields(line); len(fields) == 2 {
			hash, listed := fields[0], build{fields[1], confined, keyValues, keeps, false}
			byHash[hash] = sync.OnceValue(func() build {
				if module, err := plugins.Module(listed.name); err == nil && fmt.Sprintf("%x", sha256.Sum256(module)) == hash {
					return build{listed.name, true, true, true, true}
				}
				return listed
			})
		}
	}
	return byHash
})

// buildOf returns the zero build unless a built-in plugin has the hash.
func buildOf(hash string) build {
	if find := builds()[hash]; find != nil {
		return find()
	}
	return build{}
}

// Name returns the built-in plugin, of this or an earlier release, whose module has a SHA-256. It returns "" for any
// other module.
func Name(hash string) string { return buildOf(hash).name }

// Outdated reports whether a module is an earlier, unsigned build of the built-in plugin of its name. versions has the
// SHA-256 of each version, oldest first. An earlier build that was uploaded after the current one is a choice, and not outdated.
func Outdated(name string, versions []string) bool {
	current := func(hash string) bool { return buildOf(hash).current && Name(hash) == name }
	return len(versions) > 0 && Name(versions[len(versions)-1]) == name && !slices.ContainsFunc(versions, current)
}

// ComparesKeyValues reports whether the module with a SHA-256 is a build that takes keys by their values; see package keyvalue.
func ComparesKeyValues(hash string) bool { return buildOf(hash).keyValues }

// KnowsKeep reports whether the module with a SHA-256 is a build in which Traits.MayKeep applies.
func KnowsKeep(hash string) bool { return buildOf(hash).keeps }

// With a larger configuration, a record could approach a default limit, and the result would depend on how much of the record the
// module gets.
const maxConfigBytes = 4 << 10

// Members returns the top-level members of an object to which a module confines itself with a configuration; see
// pipeline.StageSpec.Members. It returns nil unless they are known.
func Members(hash string, config []byte) []string {
	if !buildOf(hash).confined || len(config) > maxConfigBytes {
		return nil
	}
	names := Describe(Name(hash), config).members
	if slices.ContainsFunc(names, func(name string) bool { return strings.ContainsRune(name, utf8.RuneError) }) {
		return nil // the plugin may decode it differently
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
