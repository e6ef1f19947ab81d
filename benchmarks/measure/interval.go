package measure

import (
	"fmt"
	"math"
	"slices"
)

// Confidence is the least probability with which a conclusive Interval contains the true median.
const Confidence = 0.9

// Interval is a median with its confidence interval.
type Interval struct {
	Median, Low, High float64
	// Conclusive is false if there were too few values to reach Confidence. Low and High are then their range.
	Conclusive bool
}

// MedianInterval returns the median of at least one value. The interval comes from order statistics, so it assumes
// independent values but no distribution.
func MedianInterval(v []float64) Interval {
	s := slices.Sorted(slices.Values(v))
	n := len(s)
	// The true median is below s[k] if at most k values are below it, which has a binomial probability.
	k, tail := -1, 0.0
	for {
		if tail += halfBinomial(n, k+1); 2*tail > 1-Confidence {
			break
		}
		k++
	}
	cut := max(k, 0)
	return Interval{Median: (s[(n-1)/2] + s[n/2]) / 2, Low: s[cut], High: s[n-1-cut], Conclusive: k >= 0}
}

// halfBinomial is the probability of k heads in n tosses of a fair coin.
func halfBinomial(n, k int) float64 {
	logFactorial := func(x int) float64 {
		l, _ := math.Lgamma(float64(x + 1))
		return l
	}
	return math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) - float64(n)*math.Ln2)
}

// RatioInterval is the MedianInterval of this/base, round by round. Rounds whose base is 0 are skipped; ok is false
// if none remains.
func RatioInterval(base, this []float64) (i Interval, ok bool) {
	var ratios []float64
	for n := range min(len(base), len(this)) {
		if base[n] > 0 {
			ratios = append(ratios, this[n]/base[n])
		}
	}
	if len(ratios) == 0 {
		return Interval{}, false
	}
	return MedianInterval(ratios), true
}

// Within reports whether the interval is conclusive and both bounds are within a fraction of the median.
func (i Interval) Within(fraction float64) bool {
	return i.Conclusive && i.Low >= i.Median*(1-fraction) && i.High <= i.Median*(1+fraction)
}

func (i Interval) String() string { return fmt.Sprintf("%.2f (%.2f–%.2f)", i.Median, i.Low, i.High) }
