package measure

import (
	"os"
	"testing"
	"time"
)

func TestRatio(t *testing.T) {
	for _, c := range []struct {
		base, this []float64
		want       string
	}{
		{[]float64{1, 2, 4}, []float64{2, 2, 12}, "2.00 (1.00–3.00)"},
		{[]float64{0, 2}, []float64{5, 1}, "0.50 (0.50–0.50)"},
		{[]float64{0}, []float64{5}, "-"},
	} {
		if got := Ratio(c.base, c.this); got != c.want {
			t.Errorf("Ratio(%v, %v) = %s, want %s", c.base, c.this, got, c.want)
		}
	}
}

func TestProcessorTime(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		return // the system does not say
	}
	before := ProcessorTime(os.Getpid())
	for began := time.Now(); ProcessorTime(os.Getpid()) == before; {
		if time.Since(began) > time.Minute {
			t.Fatal("a minute of work has used no processor time")
		}
	}
}
