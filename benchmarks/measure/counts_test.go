package measure

import (
	"os"
	"runtime"
	"testing"
)

func TestMetricSumsItsSeries(t *testing.T) {
	text := []byte("# TYPE a counter\na{t=\"x y\"} 1.5e+03\na{t=\"z\"} 2\nab 7\n")
	for name, want := range map[string]float64{"a": 1502, "ab": 7, "b": 0} {
		if got, found := Metric(text, name); got != want || found != (want > 0) {
			t.Errorf("%s is %v, %t", name, got, found)
		}
	}
}

func TestCountsOfThisProcess(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the counts come from /proc")
	}
	pid := os.Getpid()
	if before := TransferCalls(pid); TransferCalls(pid) <= before {
		t.Error("reading the count was no system call")
	}
	if ContextSwitches(pid) == 0 {
		t.Error("no thread has ever waited")
	}
}
