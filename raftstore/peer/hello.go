package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// version is that of the protocol. A broker talks to none of another version.
const version = 1

var magic = [4]byte{'W', 'M', 'P', 'R'}

// hello is what each end of a connection says first. The verdict is the lane in what the dialer says.
type hello struct {
	version uint16
	verdict byte
	cluster string
	from    raft.ServerID // who says it
	to      raft.ServerID // whom it believes to talk to
}

// The verdicts on a dialer.
const (
	welcome = iota
	refusedVersion
	refusedCluster
	refusedBroker
	refusedSameID
)

const (
	helloStart = 4 + 2 + 1 + 2 // magic, version, verdict, length of the rest
	maxName    = 255
)

func (h hello) encode() ([]byte, error) {
	b := append([]byte(nil), magic[:]...)
	b = binary.LittleEndian.AppendUint16(b, h.version)
	b = append(b, h.verdict, 0, 0)
	for _, name := range []string{h.cluster, string(h.from), string(h.to)} {
		if len(name) > maxName {
			return nil, fmt.Errorf("the name %.20q... has %d bytes, the limit is %d", name, len(name), maxName)
		}
		b = append(b, byte(len(name)))
		b = append(b, name...)
	}
	binary.LittleEndian.PutUint16(b[helloStart-2:], uint16(len(b)-helloStart))
	return b, nil
}

// readHello reads no more than the hello. Of another version it returns only that.
func readHello(r io.Reader) (hello, error) {
	var start [helloStart]byte
	if _, err := io.ReadFull(r, start[:]); err != nil {
		return hello{}, err
	}
	if [4]byte(start[:]) != magic {
		return hello{}, fmt.Errorf("%w: it begins with %q", ErrNoPeer, start[:4])
	}
	h := hello{version: binary.LittleEndian.Uint16(start[4:]), verdict: start[6]}
	if h.version != version {
		return h, nil
	}
	rest := make([]byte, binary.LittleEndian.Uint16(start[7:]))
	if _, err := io.ReadFull(r, rest); err != nil {
		return hello{}, err
	}
	var names [3]string
	for i := range names {
		if len(rest) == 0 || len(rest) < 1+int(rest[0]) {
			return hello{}, fmt.Errorf("%w: its hello is truncated", ErrNoPeer)
		}
		end := 1 + int(rest[0])
		names[i], rest = string(rest[1:end]), rest[end:]
	}
	if len(rest) > 0 {
		return hello{}, fmt.Errorf("%w: its hello has %d bytes too many", ErrNoPeer, len(rest))
	}
	h.cluster, h.from, h.to = names[0], raft.ServerID(names[1]), raft.ServerID(names[2])
	return h, nil
}

// judge is what the broker that is self in cluster says to a dialer.
func judge(cluster string, self raft.ServerID, h hello) (verdict byte) {
	switch {
	case h.version != version, h.verdict == 0, h.verdict > byte(lanes):
		return refusedVersion
	case h.cluster != cluster || cluster == "":
		return refusedCluster
	case h.from == self:
		return refusedSameID
	case h.to != self:
		return refusedBroker
	}
	return welcome
}

// refusal is the error of an answer to a dialer, who has said own. nil if it is welcome.
func refusal(own, answer hello) error {
	if answer.version != version { // then nothing else of it can be read
		return fmt.Errorf("%w: %d, and this broker uses %d; run the same release on both", ErrVersion, answer.version, version)
	}
	switch answer.verdict {
	case welcome:
		return nil
	case refusedVersion:
		return fmt.Errorf("%w: it does not support version %d", ErrVersion, version)
	case refusedCluster:
		if answer.cluster == "" {
			return fmt.Errorf("%w: it has not joined one yet", ErrOtherCluster)
		}
		return fmt.Errorf("%w: it belongs to %s, and this broker to %s", ErrOtherCluster, answer.cluster, own.cluster)
	case refusedBroker:
		return fmt.Errorf("%w: %s, not %s", ErrOtherBroker, answer.from, own.to)
	case refusedSameID:
		return fmt.Errorf("%w: %s; start one of them with another id, unless this broker has taken over the address of %s",
			ErrSameID, own.from, own.to)
	}
	return fmt.Errorf("%w: it responded with verdict %d", ErrNoPeer, answer.verdict)
}

// errRefused is what the end that was dialed has against the dialer.
func errRefused(verdict byte, h hello) error {
	reason := errors.New("it expected a different broker")
	switch verdict {
	case refusedVersion:
		reason = ErrVersion
	case refusedCluster:
		reason = ErrOtherCluster
	case refusedSameID:
		reason = ErrSameID
	}
	return fmt.Errorf("broker %q of cluster %q, protocol version %d: %w", h.from, h.cluster, h.version, reason)
}
