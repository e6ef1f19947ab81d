package measure

import "testing"

// The ranks are those of the sign test at a two-sided level of 0.1.
func TestMedianIntervalRanks(t *testing.T) {
	for n, rank := range map[int]float64{1: 1, 4: 1, 5: 1, 7: 1, 8: 2, 11: 3, 20: 6, 100: 42, 2000: 963} {
		v := make([]float64, n)
		for i := range v {
			v[i] = float64(n - i)
		}
		want := Interval{Median: float64(n+1) / 2, Low: rank, High: float64(n+1) - rank, Conclusive: n >= 5}
		if got := MedianInterval(v); got != want {
			t.Errorf("%d values: got %#v, want %#v", n, got, want)
		}
	}
}

func TestRatioInterval(t *testing.T) {
	i, ok := RatioInterval([]float64{1, 0, 2, 1, 1, 1}, []float64{2, 9, 4, 1.9, 2.1, 2})
	if !ok || i.String() != "2.00 (1.90–2.10)" || !i.Within(0.06) || i.Within(0.04) {
		t.Errorf("got %v, %v", i, ok)
	}
	if i, _ := RatioInterval([]float64{1, 1}, []float64{2, 2}); i.Within(1) {
		t.Error("two rounds are conclusive")
	}
	if _, ok := RatioInterval([]float64{1}, nil); ok {
		t.Error("a peer without samples has a ratio")
	}
}
