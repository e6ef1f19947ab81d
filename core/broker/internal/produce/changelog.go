package produce

import "github.com/wasmill/wasmill/core/errcode"

// Changelog finds a partition of the internal topic in which a derivation keeps its state.
func (d Destinations) Changelog(name string, number int32) (*Destination, error) {
	t := d.Table().Topics.Get(name)
	if t == nil {
		return nil, errcode.New(errcode.UnknownTopicOrPartition, "topic %s does not exist yet; retry", name)
	}
	s := t.Now()
	at, err := s.Place(number)
	if err != nil {
		return nil, err
	}
	return &Destination{
		Topic: s.Routing(), Number: number, At: at, phases: d.Phases, leaders: d.Leaders, transactions: d.Transactions,
	}, nil
}
