package metadata

import "slices"

// Founding names the brokers that bootstrap the Raft group of a partition. Only a completed move proves that the group
// has elected a leader. Until then, a broker that opens its replica late must still bootstrap it.
type Founding struct {
	// Brokers are the replicas that the partition was created with.
	Brokers []string `json:"brokers"`
	// Replaced are the Brokers that have lost their data directories since. They join the group instead.
	Replaced []string `json:"replaced,omitempty"`
}

// Founders returns the brokers with which a broker bootstraps the partition's group, or nil if it must join the group.
func (a Assignment) Founders(broker string) []string {
	if f := a.founding(); f != nil && slices.Contains(f.Brokers, broker) && !slices.Contains(f.Replaced, broker) {
		return f.Brokers
	}
	return nil
}

func (a Assignment) founding() *Founding {
	if a.Moved == 0 {
		return &Founding{Brokers: a.Replicas}
	}
	return a.Founding
}

// keptFounding returns the value of a.Founding for a change that raises a.Moved without completing a move.
func (a Assignment) keptFounding(agreed int) *Founding {
	if agreed < WatermarkVersion {
		return nil
	}
	return a.founding()
}

func hasFounding(t *Topic) bool {
	return t != nil && slices.ContainsFunc(t.Assignments, func(a Assignment) bool { return a.Founding != nil })
}
