package record

import (
	"errors"
	"testing"
)

func TestCheckRefusesARecordFromOneByteOverTheLimit(t *testing.T) {
	for _, size := range []int{0, 63, 64, 1 << 13, 1 << 20} {
		for _, headers := range [][]RecordHeader{nil, {{Key: make([]byte, 100)}}} {
			r := &Record{Key: make([]byte, size), Value: make([]byte, size), Headers: headers}
			exact := recordBodySize(r, 0, 0)
			if err := (Limits{MaxRecordBytes: exact}).Check(r); err != nil {
				t.Errorf("%d bytes at the limit: %v", exact, err)
			}
			if err := (Limits{MaxRecordBytes: exact - 1}).Check(r); !errors.Is(err, ErrTooLarge) {
				t.Errorf("%d bytes over the limit: %v", exact, err)
			}
		}
	}
}
