package iceberg

import (
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/connect/sink"
)

// overlapPrefix and a stream name the table property by which the table's owner says what a new stream does with the
// records that another stream of its topic has passed.
const overlapPrefix, overlapAppend, overlapContinue = "wasmill.overlap.", "append", "continue"

// passed is a range of offsets in which another stream of the same topic has read every record.
type passed struct {
	from, to int64
	// omitted is at least the number of these records for which the table has no row. If a cycle writes more rows than that
	// from the range, one of them is a duplicate. Disjoint views never do.
	omitted int64
}

// findPassed prepares a cursor without a position for the other streams of its topic.
func (c *cycle) findPassed(cur *cursor) {
	properties := c.Table.state.Properties
	choice := properties[overlapPrefix+c.Stream]
	if choice == overlapAppend {
		return
	}
	for name, text := range properties {
		if !strings.HasPrefix(name, positionPrefix) || !strings.HasSuffix(name, fmt.Sprint(".", cur.number)) {
			continue
		}
		p, err := decodePosition(name, text)
		sameTopic := p.Topic == c.TopicStream || name == propertyOf(c.TopicStream, cur.number)
		if err != nil || !sameTopic || p.Cluster != "" && p.Cluster != c.Lineage.Name() { // its offsets may name other records
			continue
		}
		omitted := p.Filtered + p.DeadLettered
		cur.passed = append(cur.passed, passed{from: p.Next - p.Delivered - omitted, to: p.Next, omitted: omitted})
		if choice == overlapContinue {
			cur.from.Next = max(cur.from.Next, p.Next)
		}
	}
}

// countRow returns a halt if the cycle's rows, including that for an offset, must repeat a row of another stream.
func (cur *cursor) countRow(offset int64, stream string) error {
	for i := range cur.passed {
		p := &cur.passed[i]
		if offset < p.from || offset >= p.to {
			continue
		}
		if p.omitted--; p.omitted < 0 {
			return sink.Haltf("the table has rows for partition %d before offset %d from this topic or another of its views, and the sink "+
				"would write them again; choose another table, or set the table property %s to %s (after those rows) or %s (all rows), "+
				"then resume the sink", cur.number, p.to, overlapPrefix+stream, overlapContinue, overlapAppend)
		}
	}
	return nil
}
