package httpapi

import (
	"testing"

	"github.com/wasmill/wasmill/core/server/httpapi/apitest"
)

func TestBrokerConforms(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	apitest.Conform(t, "http://"+ts.addr, ts.client)
}
