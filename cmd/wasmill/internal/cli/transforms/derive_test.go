package transforms

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestDerivationState(t *testing.T) {
	lossy := &client.Account{Problem: "3 records were discarded"}
	for want, d := range map[string]client.Derivation{
		"ok":                       {Account: &client.Account{}},
		"3 records were discarded": {Account: lossy},
		"paused":                   {Paused: true, Account: lossy},
		"paused: bad record":       {Paused: true, PauseReason: "paused: bad record", Progress: []client.DerivationProgress{{Error: "halted"}}},
		"no leader":                {Account: lossy, Progress: []client.DerivationProgress{{Error: "no leader"}, {}}},
	} {
		if _, got := derivationState(d); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStateText(t *testing.T) {
	for want, got := range map[string]string{
		`Köln "1"`:              stateText(new(`Köln "1"`), nil),
		`"\x01{}"`:              stateText(new("\x01{}"), nil),
		`"order-7\x00\xa2\x1b"`: stateText(nil, []byte("order-7\x00\xa2\x1b")),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
