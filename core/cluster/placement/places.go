package placement

import "github.com/wasmill/wasmill/core/metadata"

// Places are the brokers of partitions that a topic is to get, as CreateTopic and AlterTopic want them. Topic is nil for
// a new one. The result is nil while no broker is registered, and when the command will be refused: for too many
// partitions, or more replicas than brokers. Unreachable is as in Repair.
func Places(image *metadata.Image, unreachable []string, of *metadata.Topic, partitions int32, replication int16) [][]string {
	l := newLayout(image, Conditions{Unreachable: unreachable})
	if partitions < 1 || partitions > metadata.MaxPartitions || replication < 1 || int(replication) > l.available() {
		return nil
	}
	t := &topic{load: l.newLoad()}
	for _, p := range l.partitions {
		if p.topic.Topic == of {
			t = p.topic
			break
		}
	}
	added := make([]*partition, partitions)
	for n := range added {
		added[n] = &partition{topic: t}
		l.place(added[n], l.fill(t, nil, replication))
	}
	l.level(added)
	l.balanceLeaders(added)
	places := make([][]string, partitions)
	for n, p := range added {
		places[n] = l.named(p.places)
	}
	return places
}
