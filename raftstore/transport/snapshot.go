package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

const (
	// maxSnapshots is how many snapshots a broker sends at a time. The others wait.
	maxSnapshots = 16
	chunkBytes   = 256 << 10
)

// streamKey is what the data of a snapshot belong to.
type streamKey struct {
	from   raft.ServerID
	number uint64
}

// InstallSnapshot implements raft.Transport. The call that begins the snapshot is answered when it is installed. The data
// follow in calls of their own, each of which is answered when the one before is written: so a slow disk holds up the
// sender, and nobody else who uses the connection.
func (g *Group) InstallSnapshot(to raft.ServerID, _ raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	select {
	case g.network.sending <- struct{}{}:
		defer func() { <-g.network.sending }()
	case <-g.ctx.Done():
		return g.failure("install snapshot", to, ErrClosed)
	}
	v, err := g.sendSnapshot(to, args, data)
	if err != nil {
		return g.failure("install snapshot", to, err)
	}
	resp.Term, resp.Success = v.term, v.yes
	return nil
}

func (g *Group) sendSnapshot(to raft.ServerID, args *raft.InstallSnapshotRequest, data io.Reader) (v verdict, err error) {
	ctx, cancel := context.WithCancel(g.ctx)
	defer cancel()
	conn, err := g.network.node.Connect(ctx, to, peer.Bulk)
	if err != nil {
		return v, err
	}
	stream, done := g.network.stream.Add(1), make(chan struct{})
	begin := &peer.Call{
		Service: serviceSnapshot, Payload: [][]byte{encodeSnapshot(g.name, stream, args)},
		Done: func(answer []byte, failure error) {
			if err = failure; err == nil {
				v, err = decodeVerdict(answer)
			}
			cancel() // no more data are needed
			close(done)
		},
	}
	if err := conn.Send(ctx, begin); err != nil {
		return v, err
	}
	if failure := sendData(ctx, conn, stream, data, args.Size); failure != nil && conn.Cancel(begin) != nil {
		return verdict{}, failure
	}
	select {
	case <-done:
	case <-g.ctx.Done():
		if conn.Cancel(begin) != nil {
			return verdict{}, ErrClosed
		}
		<-done
	}
	return v, err
}

// sendData sends a snapshot in chunks. The error is that of reading it: when the other broker takes no more, the answer to
// the call that has begun the snapshot says why.
func sendData(ctx context.Context, conn *peer.Conn, stream uint64, data io.Reader, size int64) error {
	number, chunk := binary.LittleEndian.AppendUint64(nil, stream), make([]byte, chunkBytes)
	for size > 0 {
		n, err := io.ReadFull(data, chunk[:min(size, chunkBytes)])
		if err != nil {
			return fmt.Errorf("read the snapshot, of which %d bytes are missing: %w", size-int64(n), err)
		}
		if _, err := conn.Call(ctx, &peer.Call{Service: serviceSnapshotData, Payload: [][]byte{number, chunk[:n]}}); err != nil {
			return nil
		}
		size -= int64(n)
	}
	return nil
}

// receiveSnapshot lets raft read a snapshot while its data arrive.
func (g *Group) receiveSnapshot(r *peer.Request, m *reader) error {
	number, args, err := decodeSnapshot(m, r.From)
	if err != nil {
		return err
	}
	key := streamKey{r.From, number}
	data, writer := io.Pipe()
	if _, exists := g.network.streams.LoadOrStore(key, writer); exists {
		return fmt.Errorf("snapshot %d has already started", number)
	}
	r.Go(func(ctx context.Context) ([]byte, error) {
		defer g.network.streams.Delete(key)
		defer func() { _ = data.Close() }()
		// Raft reads to the end, whatever it thinks of the snapshot: it must not wait for data that do not come.
		defer context.AfterFunc(ctx, func() { writer.CloseWithError(context.Cause(ctx)) })()
		answers := make(chan raft.RPCResponse, 1)
		if err := g.toRaft(raft.RPC{Command: args, Reader: io.LimitReader(data, args.Size), RespChan: answers}); err != nil {
			return nil, err
		}
		select {
		case a := <-answers:
			if a.Error != nil {
				return nil, fmt.Errorf("group %s: %w", g.name, a.Error)
			}
			answer := a.Response.(*raft.InstallSnapshotResponse)
			return verdict{answer.Term, answer.Success}.encode(), nil
		case <-g.ctx.Done():
			return nil, fmt.Errorf("group %s: %w", g.name, ErrClosed)
		}
	})
	return nil
}

// receiveSnapshotData hands data to who reads the snapshot, and returns when they are read.
func (n *Network) receiveSnapshotData(_ context.Context, from raft.ServerID, payload []byte) ([]byte, error) {
	m := reader{rest: payload}
	key := streamKey{from, m.uint64()}
	if m.err != nil {
		return nil, m.err
	}
	writer, ok := n.streams.Load(key)
	if !ok {
		return nil, fmt.Errorf("snapshot %d from %s has ended", key.number, from)
	}
	_, err := writer.(*io.PipeWriter).Write(m.rest)
	return nil, err
}
