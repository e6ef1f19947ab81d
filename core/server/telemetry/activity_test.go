package telemetry

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
)

func TestActivityKeepsTheLastHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tel := start(t, Options{})
		next := func() api.ActivitySample {
			time.Sleep(activityInterval)
			synctest.Wait()
			samples := tel.Activity().Samples
			return samples[len(samples)-1]
		}
		tel.Received("a", 1, 100, 2000)
		tel.Received("b", 1, 50, 1000)
		tel.Produced("a", &broker.ProduceResult{Dropped: []int{1, 2}})
		for range 98 {
			tel.Phase(phaseProduce, 800*us)
		}
		tel.Phase(phaseProduce, 20*ms)
		tel.Phase(phaseProduce, 20*ms)
		got := next()
		want := api.ActivitySample{
			Time: time.Now().UTC(), ProducedRecords: 15, ProducedBytes: 300, DivertedRecords: 0.2, ProduceMedianMS: 0.7551, ProduceP99MS: 17.5,
		}
		if got != want {
			t.Errorf("the first sample is %+v, want %+v", got, want)
		}

		tel.topics.forget(func(name string, _ *topicCell) bool { return name == "a" })
		tel.Received("b", 1, 10, 10)
		if got, want := next(), (api.ActivitySample{Time: time.Now().UTC(), ProducedRecords: 1, ProducedBytes: 1}); got != want {
			t.Errorf("after the deletion of a topic, the sample is %+v, want %+v", got, want)
		}

		time.Sleep(2 * time.Hour)
		next()
		if samples := tel.Activity().Samples; len(samples) != 360 || time.Since(samples[0].Time) != time.Hour-activityInterval {
			t.Errorf("there are %d samples from %v on, want 360 of the last hour", len(samples), samples[0].Time)
		}
	})
}
