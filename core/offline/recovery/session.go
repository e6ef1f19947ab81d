package recovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// session is one run of a recovery on one broker.
type session struct {
	Options
	identity datadir.Identity
	own      *inventory
	warned   time.Time

	mu       sync.Mutex // covers decision, also while it is stored
	decision *decision  // the first that this broker has made or accepted
}

// agree returns the stored decision that this broker is to apply, if there is one, even with an error.
func (s *session) agree(ctx context.Context) (*decision, error) {
	m, err := openMeeting(s, s.own, s.recordedAddresses())
	if err != nil {
		return nil, err
	}
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	m.node.Handle(serviceAccept, func(_ context.Context, _ raft.ServerID, text []byte) ([]byte, error) {
		err := s.accept(text)
		if err == nil {
			time.AfterFunc(linger, stop)
		}
		return nil, err
	})
	m.node.Handle(serviceRelease, func(context.Context, raft.ServerID, []byte) ([]byte, error) {
		stop()
		return nil, nil
	})
	made, err := s.deliberate(waiting, m)
	m.close() // no handler runs after this
	switch {
	case s.decision == nil:
		return nil, err
	case s.decision != made:
		return s.decision, nil
	}
	if err = s.handOut(ctx, made, true); !made.Agreed {
		return nil, err
	}
	return made, err
}

// recordedAddresses are where the other brokers were. A broker that has moved relies on --join instead, if it has
// such a list: it may be a copy, and the recorded addresses those of the original cluster.
func (s *session) recordedAddresses() map[string]string {
	addresses, b := map[string]string{}, s.own.image.Broker(s.own.Broker)
	moved := b != nil && b.Peer != s.own.Peer
	if moved && s.Discover == nil {
		s.Logger.Warn("other survivors expect this broker at another address; use the broker's settings, or set --join "+
			"if it has moved", "expected", b.Peer, "peer", s.own.Peer)
	}
	if !moved || s.Discover == nil {
		for _, b := range s.own.image.Brokers() {
			addresses[b.ID] = b.Peer
		}
	}
	return addresses
}

// deliberate collects the inventories. The broker with the newest metadata returns its stored decision; the others
// wait until ctx ends.
func (s *session) deliberate(ctx context.Context, m *meeting) (*decision, error) {
	if err := s.checkLost(ctx, m, s.own.image, nil); err != nil {
		return nil, err
	}
	all, newest, err := s.gather(ctx, m)
	if err != nil {
		return nil, err
	}
	if err := checkMembers(s.Lost, s.own, newest.image); err != nil {
		return nil, err
	}
	if all[newest.Broker] == nil {
		return nil, fmt.Errorf("broker %s has the newest metadata but was removed; stop it and retry", newest.Broker)
	}
	if err := s.checkLost(ctx, m, newest.image, all); err != nil {
		return nil, err
	}
	p, err := makePlan(s.Request, all, newest)
	if p != nil && (s.DryRun || errors.Is(err, ErrNoReplica)) {
		_, failed := fmt.Fprintf(s.Report, "%sNothing was changed.\n", p.Report)
		if s.DryRun && errors.Is(err, ErrNoReplica) {
			_, failed = fmt.Fprintln(s.Report, "The recovery needs --recreate-empty.")
			err = nil
		}
		return nil, errors.Join(err, failed)
	}
	if err != nil {
		return nil, err
	}
	if newest != s.own {
		s.Logger.Info("waiting for the recovery plan", "from", newest.Broker)
		<-ctx.Done()
		return nil, ctx.Err()
	}
	d := &decision{Version: decisionVersion, Agreed: len(all) == 1, Plan: *p}
	return d, s.decide(d)
}

// gather exchanges inventories with all members that are not lost, as the newest metadata among them lists them.
func (s *session) gather(ctx context.Context, m *meeting) (all survivors, newest *inventory, err error) {
	for called := false; ; called = true {
		met := m.inventories()
		all, newest = survivors{}, met.newest()
		var missing []string
		for _, b := range newest.image.Brokers() {
			switch inv := met[b.ID]; {
			case slices.Contains(s.Lost, b.ID):
			case inv != nil && inv.Directory == b.Incarnation && (inv == s.own || m.isInformed(b.ID)):
				all[b.ID] = inv
			case b.ID != s.own.Broker:
				missing = append(missing, b.ID)
			}
		}
		if len(missing) == 0 && len(newest.image.Brokers()) > 0 {
			return all, newest, nil
		}
		if called {
			if err := s.wait(ctx, missing, m.failure(missing)); err != nil {
				return nil, nil, err
			}
		}
		if s.Discover != nil {
			m.learn(s.Discover(ctx))
		}
		m.exchange(ctx, s.own, missing)
	}
}

// wait pauses before the next attempt to reach brokers.
func (s *session) wait(ctx context.Context, brokers []string, cause error) error {
	if time.Since(s.warned) > warnEvery && cause != nil && !s.Outdated {
		s.warned = time.Now()
		s.Logger.Warn("waiting for other brokers to take part in the recovery; restore or recover all of them in "+
			"the same way, or name the missing ones in 'wasmill recover --lost'",
			"brokers", strings.Join(brokers, ","), "error", cause)
	}
	select {
	case <-time.After(meetAgain):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkLost refuses to go on while a lost broker answers. Once all survivors are known, any other process that is
// silent at its address counts too: it may be that broker, frozen.
func (s *session) checkLost(ctx context.Context, m *meeting, image *metadata.Image, all survivors) error {
	for _, id := range s.Lost {
		b := image.Broker(id)
		if b == nil {
			continue
		}
		cluster, answers, err := m.node.Identify(ctx, b.Peer)
		runs := err == nil && string(answers) == id && (cluster == "" || strings.HasPrefix(cluster, s.identity.Cluster))
		if runs || all != nil && errors.Is(err, peer.ErrNoResponse) && !s.IsEmpty(ctx, b.HTTP) {
			return fmt.Errorf("%w: broker %s at %s", ErrReachable, id, b.Peer)
		}
		if err != nil && !errors.Is(err, peer.ErrNoResponse) && servesTLS(ctx, b.Peer) {
			return fmt.Errorf("%w: broker %s at %s requires a peer certificate; run the command with the broker's "+
				"TLS settings", ErrReachable, id, b.Peer)
		}
	}
	return ctx.Err()
}

// servesTLS reports whether a server at an address presents any certificate. It sends no data.
func servesTLS(ctx context.Context, address string) (presented bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify: true, // VerifyConnection refuses every server
		VerifyConnection: func(tls.ConnectionState) error {
			presented = true
			return ErrReachable
		},
	}}
	_, _ = dialer.DialContext(ctx, "tcp", address) // it always fails
	return presented
}

// accept stores the decision of another broker.
func (s *session) accept(text []byte) error {
	var d decision
	err := json.Unmarshal(text, &d)
	if err != nil || d.Version != decisionVersion || d.Plan.Brokers[s.own.Broker].Digest != s.own.digest() {
		return errcode.New(errcode.VersionConflict, "the data of broker %s has changed since the plan was made",
			s.own.Broker)
	}
	if !d.Plan.Request.equal(s.Request) {
		return fmt.Errorf("broker %s was given other options than %+v", s.own.Broker, d.Plan.Request)
	}
	d.Agreed = true
	return s.decide(&d)
}

// decide stores a decision, unless this broker has another.
func (s *session) decide(d *decision) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.decision == nil:
		if err := d.store(s.FS, s.Dir.Recovery()); err != nil {
			return err
		}
		s.decision = d
	case s.decision.Plan.Cluster != d.Plan.Cluster:
		return errcode.New(errcode.VersionConflict, "broker %s follows another plan", s.identity.Broker)
	}
	return nil
}

// handOut gives a stored decision to the other brokers, and then marks it as agreed. A broker that refuses it is left
// behind, with an error. Only a fresh decision that nobody has accepted is withdrawn instead.
func (s *session) handOut(ctx context.Context, d *decision, fresh bool) error {
	addresses := map[string]string{}
	for id, b := range d.Plan.Brokers {
		if id != s.identity.Broker && !slices.Contains(s.Lost, id) {
			addresses[id] = b.Peer
		}
	}
	m, err := openMeeting(s, nil, maps.Clone(addresses))
	if err != nil {
		return err
	}
	defer m.close()
	var refusals error
	for n, id := range slices.Sorted(maps.Keys(addresses)) {
		err := s.deliver(ctx, m, id, d)
		switch {
		case err == nil:
		case !errcode.Is(err, errcode.VersionConflict):
			return err
		case fresh && n == 0:
			return errors.Join(err, s.FS.Remove(s.Dir.Recovery()), s.FS.SyncDir(s.Dir.Root()))
		default:
			refusals = errors.Join(refusals, fmt.Errorf("%w; recover again with broker %s named as lost", err, id))
		}
	}
	agreed := decision{Version: d.Version, Agreed: true, Plan: d.Plan}
	err = agreed.store(s.FS, s.Dir.Recovery())
	d.Agreed = err == nil
	return errors.Join(err, refusals)
}

// deliver returns when a broker has stored a decision, or refuses it for good.
func (s *session) deliver(ctx context.Context, m *meeting, id string, d *decision) error {
	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	for {
		_, err := m.call(ctx, id, serviceAccept, text)
		if err == nil {
			_, _ = m.call(ctx, id, serviceRelease, nil) // else it lingers
			return nil
		}
		if errcode.Is(err, errcode.VersionConflict) {
			return err
		}
		address, _ := m.address(raft.ServerID(id)) // the plan has one
		if cluster, _, _ := m.node.Identify(ctx, address); cluster == d.Plan.Cluster {
			return nil // it has accepted before, and runs already
		}
		if err := s.wait(ctx, []string{id}, fmt.Errorf("%w; if it has been recovered, start it", err)); err != nil {
			return err
		}
		if s.Discover != nil {
			m.learn(s.Discover(ctx))
		}
	}
}
