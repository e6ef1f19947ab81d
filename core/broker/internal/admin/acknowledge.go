package admin

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
)

// Discarder names a view, or else the write pipeline of a topic.
type Discarder struct {
	Topic string `json:"topic,omitempty"`
	View  string `json:"view,omitempty"`
}

// Acknowledge ends the problem of discarded records on every broker. Each broker keeps its part of the account in memory.
func (a *Accounts) Acknowledge(ctx context.Context, d Discarder) error {
	a.acknowledgeHere(d)
	if a.Peers == nil {
		return nil
	}
	query, _ := json.Marshal(d) // only strings
	var silent []raft.ServerID
	for id, response := range remote.AskAll[struct{}](ctx, a.Peers, a.Fresh.Others(), remote.ServiceAcknowledge, query) {
		if response == nil {
			silent = append(silent, id)
		}
	}
	if len(silent) > 0 {
		return errcode.New(errcode.RequestTimedOut, "broker %s did not confirm the acknowledgement; start or upgrade it, then retry", slices.Min(silent))
	}
	return nil
}

// AnswerAcknowledge serves remote.ServiceAcknowledge.
func (a *Accounts) AnswerAcknowledge(_ context.Context, _ raft.ServerID, query []byte) ([]byte, error) {
	var d Discarder
	if err := json.Unmarshal(query, &d); err != nil {
		return nil, err
	}
	a.acknowledgeHere(d)
	return []byte("{}"), nil
}

func (a *Accounts) acknowledgeHere(d Discarder) {
	table := a.Catalog.Table()
	if v := table.Views.Get(d.View); v != nil {
		v.Read.Ledger().Acknowledge()
		v.Read.Stops().Acknowledge()
	}
	if t := table.Topics.Get(d.Topic); t != nil {
		t.Write.Current().Ledger().Acknowledge()
	}
}
