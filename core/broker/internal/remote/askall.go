package remote

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// askAllWait bounds the delay that an unresponsive broker adds to a description.
const askAllWait = 2 * time.Second

// AskAll calls a service of several brokers concurrently, and decodes their JSON responses. The result has every
// broker, with nil for one that fails or does not respond in time.
func AskAll[T any](ctx context.Context, peers Peers, brokers []raft.ServerID, service uint8, question []byte) map[raft.ServerID]*T {
	ctx, cancel := context.WithTimeout(ctx, askAllWait)
	defer cancel()
	answers := make([]*T, len(brokers))
	var calls sync.WaitGroup
	for i, id := range brokers {
		calls.Go(func() {
			var answer T
			if text, err := peers.Call(ctx, id, service, question); err == nil && json.Unmarshal(text, &answer) == nil {
				answers[i] = &answer
			}
		})
	}
	calls.Wait()
	all := make(map[raft.ServerID]*T, len(brokers))
	for i, id := range brokers {
		all[id] = answers[i]
	}
	return all
}
