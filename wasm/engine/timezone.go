package engine

import (
	"archive/zip"
	_ "embed"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero/api"
)

// zoneArchive is the IANA time zone database, which is in the public domain. The files of the operating system would give
// the brokers of a cluster different results. Run go generate after an upgrade of Go.
//
//go:generate cp $GOROOT/lib/time/zoneinfo.zip .
//go:embed zoneinfo.zip
var zoneArchive string

// timeZones has the TZif data of each zone, by its name in lowercase. The archive is not compressed.
var timeZones = sync.OnceValue(func() map[string]string {
	archive, err := zip.NewReader(strings.NewReader(zoneArchive), int64(len(zoneArchive)))
	if err != nil {
		panic(err)
	}
	zones := make(map[string]string, len(archive.File))
	for _, f := range archive.File {
		at, err := f.DataOffset()
		if err != nil {
			panic(err)
		}
		zones[strings.ToLower(f.Name)] = zoneArchive[at:][:f.UncompressedSize64]
	}
	return zones
})

func hostTimeZone(c *call, mem api.Memory, stack []uint64) {
	const maxName = 64 // longer than every name
	name := c.view(mem, stack[0], stack[1])
	data, ok := timeZones()[strings.ToLower(string(name[:min(len(name), maxName)]))]
	if !ok {
		stack[0] = api.EncodeI32(-1)
		return
	}
	stack[0] = c.give(mem, stack[2], stack[3], data)
}
