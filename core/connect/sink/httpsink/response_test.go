package httpsink

import (
	"net/http"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
)

func TestDoubtAboutAnEarlierAttemptExpires(t *testing.T) {
	var d Destination
	d.Spec.TimeoutMS = 30_000
	for age, want := range map[time.Duration]bool{time.Minute: true, 6 * time.Minute: false} {
		if d.inProgress(&http.Response{StatusCode: http.StatusConflict}, []*sink.Record{{InDoubt: time.Now().Add(-age)}}) != want {
			t.Errorf("after %s, in progress is %t", age, !want)
		}
	}
}
