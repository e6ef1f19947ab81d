package produce

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
)

const routePrefix = "route/"

// routeOrigin is whose records a position counts that are routed from the batches of an idempotent producer: those of
// one run of its batches in a partition.
type routeOrigin struct {
	RoutingKey
	Run uint64 // transform.Routing.Run
}

func (o routeOrigin) String() string {
	return fmt.Sprintf("%s%d/%d/%d/%x", routePrefix, o.Topic, o.Number, o.ProducerID, o.Run)
}

// parseRouteOrigin reads what String wrote. Origins of versions that named no run have the run 0, which is none.
func parseRouteOrigin(origin string) (o routeOrigin, ok bool) {
	rest, ok := strings.CutPrefix(origin, routePrefix)
	fields := strings.Split(rest, "/")
	if !ok || len(fields) < 3 || len(fields) > 4 {
		return o, false
	}
	topic, err1 := strconv.ParseUint(fields[0], 10, 64)
	number, err2 := strconv.ParseInt(fields[1], 10, 32)
	producerID, err3 := strconv.ParseInt(fields[2], 10, 64)
	var err4 error
	if len(fields) == 4 {
		o.Run, err4 = strconv.ParseUint(fields[3], 16, 64)
	}
	o.RoutingKey = RoutingKey{Topic: metadata.TopicID(topic), Number: int32(number), ProducerID: producerID}
	return o, err1 == nil && err2 == nil && err3 == nil && err4 == nil
}
