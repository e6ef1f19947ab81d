package order

import (
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestGrowthLimit(t *testing.T) {
	first, second := metadata.Growth{Partitions: 3, Ends: []int64{10, 20}}, metadata.Growth{Partitions: 4, Ends: []int64{30, 40, 0}}
	once, twice := &metadata.Topic{Growth: []metadata.Growth{first}}, &metadata.Topic{Growth: []metadata.Growth{first, second}}
	linked := &metadata.Topic{Growth: once.Growth, Link: &metadata.TopicLink{}}
	fresh, crossed := &growth{}, &growth{crossed: 3}
	cases{
		"deleted source":             {fresh.limit(snapshot{next: 10}), noLimit},
		"no growth":                  {fresh.limit(snapshot{source: &metadata.Topic{}, next: 10}), noLimit},
		"before the growth":          {fresh.limit(snapshot{source: once, next: 9}), limit{10, ""}},
		"other partition behind":     {fresh.limit(snapshot{source: once, next: 10, reports: reports{1: at(19, 25)}}), limit{10, ""}},
		"behind for long":            {fresh.limit(snapshot{source: once, next: 10, reports: reports{1: at(19, 25)}, waited: longWait}), limit{10, "partition 1,"}},
		"other partition there":      {fresh.limit(snapshot{source: once, next: 10, reports: reports{0: at(3, 25), 1: at(20, 25)}}), noLimit},
		"new partition":              {fresh.limit(snapshot{source: once, partition: 2, reports: reports{0: at(9, 10), 1: at(20, 20)}}), limit{0, ""}},
		"no report":                  {fresh.limit(snapshot{source: once, next: 10}), limit{10, ""}},
		"no report, already beyond":  {fresh.limit(snapshot{source: once, next: 11}), noLimit},
		"behind, already beyond":     {fresh.limit(snapshot{source: once, next: 11, reports: reports{1: at(19, 25)}}), limit{11, ""}},
		"shortened by a recovery":    {fresh.limit(snapshot{source: once, next: 10, reports: reports{1: at(15, 15)}}), noLimit},
		"not yet copied by its link": {fresh.limit(snapshot{source: linked, next: 10, reports: reports{1: at(15, 15)}}), limit{10, ""}},
		"crossed earlier":            {crossed.limit(snapshot{source: once, next: 10}), noLimit},
		"between two growths":        {fresh.limit(snapshot{source: twice, next: 10, reports: reports{1: at(20, 50)}}), limit{30, ""}},
		"at the second growth":       {crossed.limit(snapshot{source: twice, next: 30, reports: reports{1: at(39, 50)}}), limit{30, ""}},
		"empty partition is silent":  {crossed.limit(snapshot{source: twice, next: 30, reports: reports{1: at(40, 50)}}), noLimit},
	}.check(t)
}
