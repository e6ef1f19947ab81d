// Package release holds the version number of this source tree. The number is in the source because Git tags are not
// available in every copy of the repository.
package release

import (
	"runtime/debug"
	"strings"
)

// Number is the version that this tree is, or becomes if it ends in "-dev". It must agree with CHANGELOG.md.
const Number = "0.6.0-dev"

const (
	developmentSuffix = "-dev"
	commitDigits      = 8
)

// Source identifies the sources of a build. The zero value stands for unknown sources.
type Source struct {
	Commit   string
	Modified bool // the checkout differs from Commit
}

// SourceOf returns the sources that the go command recorded in a binary.
func SourceOf(info *debug.BuildInfo) (s Source) {
	// "go install ...@COMMIT" records only a pseudo-version, which ends with a timestamp and the commit.
	if parts := strings.Split(info.Main.Version, "-"); len(parts) >= 3 && len(parts[len(parts)-1]) == 12 {
		s.Commit = parts[len(parts)-1]
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			s.Commit = setting.Value
		case "vcs.modified":
			s.Modified = setting.Value == "true"
		}
	}
	return s
}

// Version returns the version of a build from these sources, such as 0.4.0, 0.4.0-dev or 0.4.0-dev+1a2b3c4d.dirty.
func (s Source) Version() string { return s.version(Number) }

func (s Source) version(number string) string {
	if s.Commit == "" || !s.Modified && !strings.HasSuffix(number, developmentSuffix) {
		return number
	}
	version := number + "+" + s.Commit[:min(len(s.Commit), commitDigits)]
	if s.Modified {
		version += ".dirty"
	}
	return version
}
