package csvjson

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
)

func BenchmarkOrders(b *testing.B) {
	const rows = 10_000
	file := []byte("status,id,customer,email,city,price,quantity,time,note\r\n")
	for i := range rows {
		file = fmt.Appendf(file, "shipped,%d,Ann Lee,user%d@example.org,Zürich,%d.50,3,2026-01-31T08:00:00Z,\"at the door, please\"\r\n", i, i, i%977)
	}
	for b.Loop() {
		r, err := NewReader(bytes.NewReader(file), Options{Numbers: []string{"id", "price", "quantity"}, KeyColumn: "id", MaxRowBytes: 1 << 20})
		for err == nil {
			_, err = r.Next()
		}
		if !errors.Is(err, io.EOF) {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
}
