package kafkaapi_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestVersionsAreNegotiatedBeforeAuthentication(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn})
	c.CreateTopic("orders", 1)
	conn := c.Nodes[0].Dial()
	conn.Send(&kmsg.ApiVersionsRequest{Version: 99})
	refusal, err := conn.Receive(&kmsg.ApiVersionsRequest{})
	kafkatest.Must(t, err)
	v := refusal.(*kmsg.ApiVersionsResponse)
	if v.ErrorCode != kerr.UnsupportedVersion.Code || len(v.ApiKeys) != 1 {
		t.Fatalf("an unknown version gets %+v", v)
	}
	for version := range v.ApiKeys[0].MaxVersion + 1 {
		got := kafkatest.Ask[*kmsg.ApiVersionsResponse](conn, &kmsg.ApiVersionsRequest{Version: version})
		if got.ErrorCode != 0 || len(got.ApiKeys) == 0 {
			t.Errorf("version %d gets %+v", version, got)
		}
	}
}
