// Package witness finds out that a broker runs on an outdated copy of its data directory: a restored backup, a reverted disk or
// a cloned machine. Raft assumes that a server keeps what it has stored:
//
//	a (leader)       b                     c
//	entry 7          entry 7: committed    is stopped
//	fails            is restored           starts
//	                 votes for c           leads without entry 7
//
// Each directory therefore has an epoch, which rises after each start and then at an interval. It is durable before anybody is
// told. Brokers remember each other's epochs. A directory is stale if another run of its broker has reached a higher epoch than
// this run began with. Epochs are not in the metadata, because their check must precede any vote.
package witness

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// ErrStale means that the cluster has continued without this data directory.
var ErrStale = errors.New("the data directory is an outdated copy: other brokers have seen this broker with newer " +
	"data, or were recovered without it")

// ErrCopiedApart is an ErrStale whose evidence comes from another directory and not from a running process. That directory
// may be a later copy, as when each broker is restored from a snapshot of its own.
var ErrCopiedApart = fmt.Errorf("%w; the directories of all brokers may be copies from different times", ErrStale)

// OutdatedSuffix follows the cluster id in the handshake of a broker that waits for a recovery after ErrCopiedApart.
const OutdatedSuffix = "/outdated"

const (
	exchangeEvery   = time.Second
	exchangeTimeout = 500 * time.Millisecond
	// advanceEvery is how long an epoch lasts. A copy of a running broker that lacks less than this may go unnoticed.
	advanceEvery = 10 * time.Second
)

// Member is another broker of the cluster.
type Member struct {
	Directory string `json:"directory"` // the identity of its data directory, which copies share
	Address   string `json:"address"`   // where it listens for other brokers
}

// sighting is an epoch that one run of a broker has reached.
type sighting struct {
	Run   string `json:"run"`
	Epoch uint64 `json:"epoch"`
}

// outdates reports whether s proves a run stale, given as it began.
func (s sighting) outdates(began sighting) bool { return s.Run != began.Run && s.Epoch > began.Epoch }

// peer is what is known of another broker.
type peer struct {
	Member
	Seen sighting `json:"seen"`
}

// message is both call and answer.
type message struct {
	Directory string   `json:"directory"`
	Began     sighting `json:"began"`
	Epoch     uint64   `json:"epoch"`
	You       peer     `json:"you"`
	// Recalled means that an earlier run has seen You.Seen.
	Recalled bool `json:"recalled,omitempty"`
}

// Options open a Witness. All are required.
type Options struct {
	FS        vfs.FS
	File      string // that has the epochs
	Override  string // a file by which the operator declares the directory current; Open removes it
	Directory string // this broker's Member.Directory
	// Call passes a message to Answer of another broker.
	Call   func(ctx context.Context, to string, message []byte) ([]byte, error)
	Logger *slog.Logger
}

// Witness keeps the epochs of this broker and of the others. Check and Run are called one after the other; the other methods are
// safe for concurrent use.
type Witness struct {
	options Options
	began   sighting
	stale   chan struct{}

	// Of Check and Run:
	saved    state
	advanced time.Time // zero before the first time

	mu        sync.Mutex // covers the fields below, and the closing of stale
	state     state
	confirmed bool            // another broker has seen the present epoch
	met       map[string]bool // the brokers whose peer.Seen is from this run
	cause     error           // set before stale is closed
}

// Open reads the epochs. A broker that has always been alone has no file, and gets none.
func Open(o Options) (*Witness, error) {
	s, err := load(o)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", o.File, err)
	}
	return &Witness{
		options: o, began: sighting{rand.Text(), s.Epoch}, stale: make(chan struct{}), saved: s.clone(), state: s,
		met: map[string]bool{},
	}, nil
}

// Stale is closed when the directory turns out to be stale.
func (w *Witness) Stale() <-chan struct{} { return w.stale }

// Err is ErrStale or ErrCopiedApart once Stale is closed, and nil before.
func (w *Witness) Err() error {
	select {
	case <-w.stale:
		return w.cause
	default:
		return nil
	}
}

// MarkStale closes Stale, for other evidence than epochs.
func (w *Witness) MarkStale(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.markStaleLocked(cause)
}

func (w *Witness) markStaleLocked(cause error) {
	if w.Err() == nil {
		w.cause = cause
		close(w.stale)
	}
}

// Address is what SetAddress was last given, also by an earlier run; "" if that is not known.
func (w *Witness) Address() string { return w.now().Address }

// SetAddress records where this broker listens for the others.
func (w *Witness) SetAddress(address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state.Address = address
}

// Members are the other brokers by id, as they were last known.
func (w *Witness) Members() map[string]Member {
	members := map[string]Member{}
	for id, p := range w.now().Peers {
		members[id] = p.Member
	}
	return members
}

// SetMembers says which other brokers there are, by id.
func (w *Witness) SetMembers(members map[string]Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.state.Peers, func(id string, p peer) bool { return members[id].Directory != p.Directory })
	for id, m := range members {
		w.state.Peers[id] = peer{m, w.state.Peers[id].Seen}
	}
}

func (w *Witness) now() state {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state.clone()
}

// Check exchanges epochs with the brokers that answer, begins the next epoch if that is due, and returns Err.
func (w *Witness) Check(ctx context.Context) error {
	w.exchange(ctx)
	if w.Err() == nil && w.advance() {
		w.exchange(ctx)
	}
	return w.Err()
}

// Run checks and saves until ctx ends or the directory is stale.
func (w *Witness) Run(ctx context.Context) {
	for {
		select {
		case <-time.After(exchangeEvery):
			_ = w.Check(ctx) // Stale has the result
			w.save(w.now())
		case <-ctx.Done():
			w.save(w.now())
			return
		case <-w.stale:
			return
		}
	}
}

// advance begins the next epoch, if the present one is old and confirmed: a copy that runs alone must not overtake its original.
func (w *Witness) advance() bool {
	w.mu.Lock()
	next, confirmed := w.state.clone(), w.confirmed
	w.mu.Unlock()
	next.Epoch++
	if !confirmed || time.Since(w.advanced) < advanceEvery || !w.save(next) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state.Epoch, w.confirmed, w.advanced = next.Epoch, false, time.Now()
	return true
}

// save reports whether a state is durable.
func (w *Witness) save(s state) bool {
	moved := s.Address != w.saved.Address && len(s.Peers) > 0
	if s.Epoch == w.saved.Epoch && maps.Equal(s.Peers, w.saved.Peers) && !moved {
		return true
	}
	if err := s.store(w.options); err != nil {
		w.options.Logger.Debug("cannot save broker epochs; retrying", "error", err)
		return false
	}
	w.saved = s
	return true
}

// exchange calls all others at once. Those that are gone, or of an earlier version, prove nothing.
func (w *Witness) exchange(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for id := range w.now().Peers {
		calls.Go(func() { _ = w.Exchange(ctx, id) })
	}
	calls.Wait()
}

// Exchange exchanges epochs with one broker. The error is that of the call; Err has the result.
func (w *Witness) Exchange(ctx context.Context, id string) error {
	answer, err := w.options.Call(ctx, id, w.messageTo(id))
	if err == nil {
		_ = w.receive(id, answer) // garbage proves nothing either
	}
	return err
}

// Answer serves the call of another broker.
func (w *Witness) Answer(from string, call []byte) ([]byte, error) {
	if err := w.receive(from, call); err != nil {
		return nil, err
	}
	return w.messageTo(from), nil
}

func (w *Witness) messageTo(id string) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	text, _ := json.Marshal(message{w.options.Directory, w.began, w.state.Epoch, w.state.Peers[id], !w.met[id]}) // plain fields
	return text
}

func (w *Witness) receive(from string, text []byte) error {
	var m message
	if err := json.Unmarshal(text, &m); err != nil {
		return fmt.Errorf("the epochs of broker %s: %w", from, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p, known := w.state.Peers[from]; known && p.Directory == m.Directory && !p.Seen.outdates(m.Began) && m.Epoch >= p.Seen.Epoch {
		w.state.Peers[from], w.met[from] = peer{p.Member, sighting{m.Began.Run, m.Epoch}}, true
	}
	switch {
	case m.You.Directory != w.options.Directory || w.Err() != nil:
	case m.You.Seen.outdates(w.began) && m.Recalled:
		w.markStaleLocked(ErrCopiedApart)
	case m.You.Seen.outdates(w.began):
		w.markStaleLocked(ErrStale)
	case m.You.Seen == sighting{w.began.Run, w.state.Epoch}:
		w.confirmed = true
	}
	return nil
}
