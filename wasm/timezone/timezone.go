// Package timezone has the IANA time zone database, which is in the public domain. The files of the operating system would give
// the brokers of a cluster different results. go generate updates it.
package timezone

import (
	"archive/zip"
	_ "embed"
	"strings"
	"sync"
)

//go:generate python3 update.py
//go:embed zoneinfo.zip
var zoneArchive string

// zones has the data of each zone, by its name in lowercase. The archive is not compressed.
var zones = sync.OnceValue(func() map[string]string {
	archive, err := zip.NewReader(strings.NewReader(zoneArchive), int64(len(zoneArchive)))
	if err != nil {
		panic(err)
	}
	byName := make(map[string]string, len(archive.File))
	for _, f := range archive.File {
		at, err := f.DataOffset()
		if err != nil {
			panic(err)
		}
		byName[strings.ToLower(f.Name)] = zoneArchive[at:][:f.UncompressedSize64]
	}
	return byName
})

// Data returns the TZif data of a zone. The case of the name does not matter.
func Data(name string) (data string, found bool) {
	data, found = zones()[strings.ToLower(name)]
	return data, found
}
