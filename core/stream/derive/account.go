package derive

import (
	"cmp"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/state"
)

// A task stores its account in front of the plan of its saved position, and in the position of each checkpoint. It
// resumes with the account of the position at which it resumes, so that records that are derived again count once.

// accountMark begins a stored account, and its low bits are balance.keys and balance.parts. No plan begins with such a byte.
const accountMark, keysMask, partsMask = 0x80, 0x70, 0x0f

// lookupsMark begins the counts of lookups, which precede the account. Its low bits are no balance.parts.
const lookupsMark = accountMark | partsMask

// balance is the account of one source partition as of one offset.
type balance struct {
	tally account.Tally
	// The derivation's Version and Resumed when it last discarded a record. A resume ends the problem.
	version, resumed uint64
	// lookupsVersion is the Version whose stages made the lookups of tally.
	lookupsVersion uint64
	// since is when that problem began, and record is the last one that it has affected. Neither is stored.
	since  time.Time
	record *account.Position
	// parts is set only in a tail whose position is between two parts of a split record.
	parts account.Partial
	// keys has the flags of a keyHistory.
	keys byte
}

// open reports whether the last discarded record is not acknowledged. Below format version 15, each version counted its
// resumes from 0.
func (b *balance) open(d *metadata.Derivation) bool {
	return b.resumed == uint64(d.Resumed) || b.version != d.Version && d.Resumed == 0
}

// expireLookups forgets the lookups of another version than d.
func (b *balance) expireLookups(d *metadata.Derivation) {
	if b.lookupsVersion != d.Version {
		b.lookupsVersion = d.Version
		b.tally.ForgetLookups()
	}
}

// outcomeCounts keeps the account of one source partition, across the tasks that derive from it on this broker.
type outcomeCounts struct {
	known atomic.Bool // a task has resumed since this broker last ceased to lead the partition
	// join and late are stored in the state, and not with the account. join is nil unless the task joins.
	join atomic.Pointer[account.JoinCounts]
	late atomic.Int64
	// reached is the offset at which the last replaced task has ended. Only Manager.Reconcile uses it.
	reached int64

	mu      sync.Mutex // guards the fields below
	current balance
	saved   balance // at the last save
}

// add counts records that the task has finished with.
func (o *outcomeCounts) add(t account.Tally, d *metadata.Derivation, lost loss) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c := &o.current; lost.any {
		c.record = lost.last
		if t.Discarded() > 0 { // it is 0 if another step has discarded another part of the record
			c.since = c.tally.ProblemSince(c.since, c.open(d), t)
			c.version, c.resumed = d.Version, uint64(d.Resumed)
		}
	}
	o.current.expireLookups(d)
	o.current.tally.Add(t)
}

// noteCounters copies the counters from the state of a task. table may be nil. Only join, which comes first, and aggregate have any.
func (o *outcomeCounts) noteCounters(p *transform.Pipeline, table *state.Table) {
	var late int64
	if joins := p.TimeTraits().Joins; table != nil && (joins || p.Partitioning().Aggregates) {
		for i, name := range p.StateNames() {
			if counters := &table.Stage(name).Counters; i == 0 && joins {
				o.join.Store(account.JoinCountsOf(counters.Total))
			} else {
				late += counters.Total(account.LateCounter)
			}
		}
	}
	o.late.Store(late)
}

func (o *outcomeCounts) openParts() account.Partial {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.current.parts
}

func (o *outcomeCounts) setOpenParts(parts account.Partial) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.current.parts = parts
}

func (o *outcomeCounts) keyHistory() keyHistory {
	o.mu.Lock()
	defer o.mu.Unlock()
	return newKeyHistory(o.current.keys)
}

func (o *outcomeCounts) noteKeys(keys byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.current.keys = keys
}

// prefix returns the stored form of the account.
func (o *outcomeCounts) prefix(image *metadata.Image) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	var stored []byte
	if o.current.tally.HasLookups() && image.Upgraded() {
		stored = o.current.tally.AppendLookups(binary.AppendUvarint([]byte{lookupsMark}, o.current.lookupsVersion))
	}
	stored = binary.AppendUvarint(append(stored, accountMark|o.current.keys|o.current.parts.Byte()), o.current.version)
	return string(o.current.tally.Append(binary.AppendUvarint(stored, o.current.resumed)))
}

// noteSaved records that the position of the current account is durable.
func (o *outcomeCounts) noteSaved() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.saved = o.current
}

// restore returns to the account that is stored with a position, or else to the last saved one. It returns the plan.
func (o *outcomeCounts) restore(stored string) (plan string, err error) {
	found, plan, err := splitAccount(stored)
	o.mu.Lock()
	defer o.mu.Unlock()
	if found != nil {
		if found.tally.Discarded() == o.saved.tally.Discarded() { // no other leader has discarded anything
			found.since, found.record = o.saved.since, o.saved.record
		}
		o.saved = *found
	}
	o.current = o.saved
	return plan, err
}

func (o *outcomeCounts) part(d *metadata.Derivation, now time.Time) account.Part {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.current.expireLookups(d)
	part := o.current.tally.Part(o.current.open(d), now).Since(o.current.since)
	part.Record, part.Account.Join, part.Account.Late = o.current.record, o.join.Load(), o.late.Load()
	return part
}

// splitAccount separates the account, which is nil if there is none, from the plan.
func splitAccount(stored string) (_ *balance, plan string, err error) {
	if stored == "" || stored[0]&^(keysMask|partsMask) != accountMark {
		return nil, stored, nil
	}
	if stored[0] == lookupsMark {
		return splitLookups([]byte(stored[1:]))
	}
	found := balance{keys: stored[0] & keysMask}
	if found.parts, err = account.DecodePartial(stored[0] & partsMask); err != nil {
		return nil, "", err
	}
	rest := []byte(stored[1:])
	for _, field := range []*uint64{&found.version, &found.resumed} {
		var size int
		if *field, size = binary.Uvarint(rest); size <= 0 {
			return nil, "", account.ErrFormat
		}
		rest = rest[size:]
	}
	if found.tally, rest, err = account.Decode(rest); err != nil {
		return nil, "", err
	}
	return &found, string(rest), nil
}

// withoutAccount is commit.Options.PlanOf.
func withoutAccount(stored string) (plan string, err error) {
	_, plan, err = splitAccount(stored)
	return plan, err
}

// splitLookups is splitAccount for what follows lookupsMark.
func splitLookups(stored []byte) (_ *balance, plan string, err error) {
	version, size := binary.Uvarint(stored)
	if size <= 0 {
		return nil, "", account.ErrFormat
	}
	lookups, rest, err := account.DecodeLookups(stored[size:])
	if err != nil {
		return nil, "", err
	}
	found, plan, err := splitAccount(string(rest))
	if found == nil {
		return nil, "", cmp.Or(err, account.ErrFormat)
	}
	found.lookupsVersion = version
	found.tally.Add(lookups)
	return found, plan, nil
}

// Accounts returns the accounts of the source partitions of a derivation that this broker leads, by partition. A
// partition is absent until its task has read the stored account.
func (m *Manager) Accounts(id uint64) map[int32]account.Part {
	parts, now := map[int32]account.Part{}, time.Now()
	for _, t := range m.tasksOf(id) {
		if t.Source.Leads() && t.counts.known.Load() {
			part := t.counts.part(t.Meta, now)
			if since := t.failingSince.Load(); since != 0 && t.failed.Load() != nil {
				part.FailingSince = time.UnixMilli(since).UTC()
			}
			parts[t.Number] = part
		}
	}
	return parts
}

// countsOf returns the counts of a source partition.
func (d *derivation) countsOf(number int32) *outcomeCounts {
	if d.counts[number] == nil {
		d.counts[number] = new(outcomeCounts)
	}
	return d.counts[number]
}
