package tier

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// A broker writes and deletes objects only while it holds its claim: an object with a token that the data directory also
// has. The holder replaces the token in each maintenance interval, so a snapshot of the directory soon lacks the current
// one. A snapshot that starts before that can take the claim. The original then finds a foreign token and marks the claim
// as contested, which stops both within the delay that precedes every deletion.

const (
	claimsDir = "store-claims"
	// minRenewal is the least time between two tokens.
	minRenewal = time.Second
	// claimIntervals is the number of renewals for which the holder of a claim counts as running.
	claimIntervals = 3
	// keptTokens is the number of earlier processes whose late writes a broker recognizes.
	keptTokens = 8
)

// token identifies one renewal by one process.
type token struct {
	Run    uint64 `json:"run"`
	Serial uint64 `json:"serial"`
}

// claimObject is the content of a claim.
type claimObject struct {
	token
	Until     time.Time `json:"until,omitzero"` // by which a running holder has renewed it
	Contested bool      `json:"contested,omitempty"`
}

// ClaimOptions identify a broker's data directory.
type ClaimOptions struct {
	FS        vfs.FS
	File      string        // with the directory's tokens
	Directory func() string // its random identity, which copies share
	// Original returns an error if the directory is known to be a copy.
	Original func() error
}

// claim is this broker's side of its claim.
type claim struct {
	ClaimOptions
	store *Store
	run   uint64

	turn      chan struct{} // has an element while a call uses the fields below
	tokens    []token       // the last one of each process, oldest first; nil until the file is read
	held      bool          // this process has held the claim, and has not seen it contested
	renewedAt time.Time
	provedAt  time.Time
	provedFor string           // a Cluster.Name
	proof     error            // the result at provedAt
	seen      map[string]token // by name, the unexpired claims of other processes that Adoptable has found
}

func newClaim(s *Store, o ClaimOptions) *claim {
	return &claim{ClaimOptions: o, store: s, run: 1 + rand.Uint64N(1<<52), turn: make(chan struct{}, 1), seen: map[string]token{}}
}

func (c *claim) name(cluster Cluster) string {
	return path.Join(cluster.Name, claimsDir, c.Directory())
}

func (c *claim) lock(ctx context.Context) (unlock func(), _ error) {
	select {
	case c.turn <- struct{}{}:
		return func() { <-c.turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// prove fails unless this broker may write and delete objects. Its result is valid for a fraction of Cluster.Delay.
func (s *Store) prove(ctx context.Context, cluster Cluster) error {
	c := s.claim
	if c == nil || s.Objects == nil {
		return nil
	}
	if err := c.Original(); err != nil {
		return err
	}
	unlock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if c.provedFor == cluster.Name && time.Since(c.provedAt) < min(cluster.Delay/8, time.Second) {
		return c.proof
	}
	if err = c.proveLocked(ctx, cluster); ctx.Err() == nil {
		c.provedAt, c.provedFor, c.proof = time.Now(), cluster.Name, err
	}
	return err
}

func (c *claim) proveLocked(ctx context.Context, cluster Cluster) error {
	stored, found, err := c.readLocked(ctx, cluster)
	switch {
	case err != nil:
		return err
	case stored.Contested:
		c.held = false
	case found && !c.knows(stored.token) && c.held:
		err = c.store.putJSON(ctx, c.name(cluster), claimObject{Contested: true})
	case found && !c.knows(stored.token):
	case found && c.held && time.Since(c.renewedAt) < max(minRenewal, cluster.Delay/4):
		return nil
	default:
		return c.renewLocked(ctx, cluster, stored.token)
	}
	return errcode.New(errcode.DirectoryCopied, "another copy of this broker's data directory has used the tier store, so nothing is uploaded "+
		"or deleted; if the other copy will never run again, run wasmill cluster take-over%s", suffixOf(err))
}

func suffixOf(err error) string {
	if err == nil {
		return ""
	}
	return "; " + err.Error()
}

// readLocked returns the stored claim. It fails if the store is not the cluster's, a successor has taken it over, or it
// has a later history.
func (c *claim) readLocked(ctx context.Context, cluster Cluster) (stored claimObject, found bool, err error) {
	if err := c.loadLocked(); err != nil {
		return stored, false, err
	}
	if found, err = c.store.getJSON(ctx, c.name(cluster), &stored); err == nil && !found {
		err = c.store.findOwnMark(ctx)
	}
	if err == nil {
		err = c.store.checkSuccession(ctx, cluster)
	}
	if err == nil {
		err = c.checkNotOutdated(ctx, cluster)
	}
	return stored, found, err
}

// loadLocked treats a damaged file as an empty one, so that Seize replaces it.
func (c *claim) loadLocked() error {
	if c.tokens != nil {
		return nil
	}
	text, err := vfs.ReadFile(c.FS, c.File)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = c.loadLater()
	}
	if err != nil {
		return errcode.New(errcode.TierUnavailable, "read the claim to the tier store: %w", err)
	}
	if json.Unmarshal(text, &c.tokens) != nil || c.tokens == nil {
		c.tokens = []token{}
	}
	return nil
}

// knows accepts an earlier serial, because the store may have missed a write or completed it late.
func (c *claim) knows(t token) bool {
	return slices.ContainsFunc(c.tokens, func(own token) bool { return own.Run == t.Run && t.Serial <= own.Serial })
}

// renewLocked saves the next token, and then stores it. current is zero unless the store has a known token.
func (c *claim) renewLocked(ctx context.Context, cluster Cluster, current token) error {
	next, tokens := token{Run: c.run, Serial: 1}, []token{}
	for i, t := range c.tokens {
		if t.Run == c.run {
			next.Serial = t.Serial + 1
		} else if t.Run == current.Run || i >= len(c.tokens)-keptTokens {
			tokens = append(tokens, t)
		}
	}
	tokens = append(tokens, next)
	text, _ := json.Marshal(tokens) // only numbers
	if err := vfs.ReplaceFileSynced(c.FS, c.File, text); err != nil {
		// Uploads must continue on a full disk, because they free space.
		c.store.Logger.Debug("cannot save the claim to the tier store", "error", err)
		if current != (token{}) {
			next = current
		}
	}
	c.tokens = tokens
	until := time.Now().Add(claimIntervals * max(minRenewal, cluster.Delay/2)).UTC().Truncate(time.Second).Add(time.Second)
	if err := c.store.putJSON(ctx, c.name(cluster), claimObject{token: next, Until: until}); err != nil {
		return err
	}
	c.held, c.renewedAt = true, time.Now()
	return nil
}

// Run identifies the claims of this process.
func (s *Store) Run() uint64 { return s.claim.run }

// Seize gives this broker its claim, whichever copy of the data directory has held it. Adoptable must precede it.
func (s *Store) Seize(ctx context.Context, cluster Cluster) error {
	c := s.claim
	unlock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if _, _, err := c.readLocked(ctx, cluster); err != nil {
		return err
	}
	c.provedAt = time.Time{}
	return c.renewLocked(ctx, cluster, token{})
}
