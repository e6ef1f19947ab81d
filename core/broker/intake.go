package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// NoteRefusedWrite reports the error of a write whose body could not be read. It ignores a caller that may not write to the topic.
func (b *Broker) NoteRefusedWrite(ctx context.Context, topic string, number int32, err error) {
	if b.guard.Permits(ctx, auth.Write, auth.Topic.Named(topic)) {
		write := b.delays.Begin(topic)
		defer write.End()
		write.Note(number, err)
	}
}

// NoteWaitingWrite reports for how long a write, whose topics are not read yet, has been waiting for memory.
func (b *Broker) NoteWaitingWrite(waited time.Duration) { b.delays.Block(waited) }

// watchWrite runs an authorized write to a partition or AnyPartition, and notes its delays.
func watchWrite(delays *intake.Delays, topic string, number int32, run func() (*ProduceResult, error)) (*ProduceResult, error) {
	write := delays.Begin(topic)
	defer write.End()
	result, err := run()
	write.Note(number, err)
	if result != nil {
		for i := range result.Partitions {
			if p := &result.Partitions[i]; p.Error != nil {
				write.Note(p.Partition, p.Error)
			}
		}
	}
	return result, err
}

func (a *assembly) composeIntake() {
	a.quotas.OnThrottle = a.delays.Throttle
	a.intake = &intake.Watcher{
		Delays: a.delays, Lanes: a.lanes, Image: a.meta.Image, Peers: a.member.Peers, Others: a.member.Directory.Others,
		Broken: func() bool { return a.healer.Disk.Problem() != "" },
	}
}
