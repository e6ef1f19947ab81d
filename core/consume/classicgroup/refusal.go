package classicgroup

import "fmt"

// Refusal is an error that only Kafka's group protocols can report. Its value is Kafka's error code.
type Refusal int16

// The refusals.
const (
	MetadataTooLarge     Refusal = 12
	IllegalGeneration    Refusal = 22
	InconsistentProtocol Refusal = 23
	UnknownMember        Refusal = 25
	RebalanceInProgress  Refusal = 27
	MemberIDRequired     Refusal = 79
	GroupFull            Refusal = 81
	FencedInstance       Refusal = 82
	SubscribedToTopic    Refusal = 86
	FencedEpoch          Refusal = 110
	UnreleasedInstance   Refusal = 111
	UnsupportedAssignor  Refusal = 112
	StaleEpoch           Refusal = 113
	InvalidPattern       Refusal = 128
)

var refusals = map[Refusal]string{
	MetadataTooLarge:     "the metadata of the offset is too large; store at most 4096 bytes",
	IllegalGeneration:    "the group is in another generation; join again",
	InconsistentProtocol: "the group's members use another protocol; use theirs, or stop them first",
	UnknownMember:        "the group has no such member; join again",
	RebalanceInProgress:  "the group is rebalancing; join again",
	MemberIDRequired:     "a member id was issued; join again with it",
	GroupFull:            "the group has reached its member limit; stop some members",
	FencedInstance:       "another member has taken over the instance id; give each consumer its own",
	SubscribedToTopic:    "the group is subscribed to the topic; stop its members first",
	FencedEpoch:          "the member epoch is not valid; give up all partitions and join again",
	UnreleasedInstance:   "another member still uses the instance id; stop it first",
	UnsupportedAssignor:  "the assignor is unknown; use uniform or range",
	StaleEpoch:           "the member epoch is stale; retry after the next heartbeat",
	InvalidPattern:       "the subscription pattern is invalid; use RE2 syntax and at most 4096 bytes",
}

func (r Refusal) Error() string {
	if text, known := refusals[r]; known {
		return text
	}
	return fmt.Sprintf("the group coordinator refused the request with code %d", int16(r))
}
