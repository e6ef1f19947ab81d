package custody

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

func TestOnlyAVerifiedOriginalVouchesForACopy(t *testing.T) {
	for name, change := range map[string]func(*api.Broker){
		"original":    func(*api.Broker) {},
		"copy":        func(b *api.Broker) { b.Copied = true },
		"fenced":      func(b *api.Broker) { b.Fenced = true },
		"unreachable": func(b *api.Broker) { b.State = api.BrokerUnreachable },
	} {
		b := api.Broker{State: api.BrokerServing}
		if change(&b); isOriginal(b) != (name == "original") {
			t.Errorf("%s: isOriginal is %v", name, isOriginal(b))
		}
	}
}
