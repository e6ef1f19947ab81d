// Package resume records in a dead letter which stages it has passed, and finds the stage at which its replay starts.
package resume

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	// HeaderPassed lists the stages before the one that failed, as comma-separated MODULE:DIGEST. A dead letter of
	// the first stage lacks it.
	HeaderPassed = "wasmill.passed"
	// HeaderDerivation names the derivation that wrote the dead letter.
	HeaderDerivation = "wasmill.derivation"
	// HeaderRun has the id of that derivation, which changes whenever it begins anew.
	HeaderRun = "wasmill.run"
)

// Headers returns the headers for the dead letters of a stage that follows the given stages. name and id are the
// derivation's; id is 0 if it is not stored.
func Headers(place abi.Place, name string, id uint64, passed []metadata.Stage) (headers []record.RecordHeader) {
	if place == abi.PlaceDerivation {
		headers = append(headers, record.RecordHeader{Key: []byte(HeaderDerivation), Value: []byte(name)})
	}
	if id != 0 {
		headers = append(headers, record.RecordHeader{Key: []byte(HeaderRun), Value: strconv.AppendUint(nil, id, 10)})
	}
	if len(passed) == 0 {
		return headers
	}
	prints := make([]string, len(passed))
	for i, s := range passed {
		prints[i] = fingerprint(s)
	}
	return append(headers, record.RecordHeader{Key: []byte(HeaderPassed), Value: []byte(strings.Join(prints, ","))})
}

// fingerprint identifies the effect of a stage on the records that it passes on. It covers the names of secrets, not
// their values.
func fingerprint(s metadata.Stage) string {
	settings := fmt.Appendf(nil, "%d %t %t %s", s.Version, s.Decode, s.OnError == abi.OnErrorSkip, []byte(s.Config))
	if s.Encode != "" { // without the schema id, so that a letter still resumes after its schema has evolved
		settings = fmt.Appendf(settings, " %q", s.Encode)
	}
	sum := sha256.Sum256(settings)
	return fmt.Sprintf("%s:%x", s.Module, sum[:8])
}
