package derive

import (
	"cmp"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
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

// book keeps the account of one source partition, across the tasks that derive from it on this broker.
type book struct {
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
func (b *book) add(t account.Tally, d *metadata.Derivation, lost loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c := &b.current; lost.any {
		c.record = lost.last
		if t.Discarded() > 0 { // it is 0 if another step has discarded another part of the record
			c.since = c.tally.ProblemSince(c.since, c.open(d), t)
			c.version, c.resumed = d.Version, uint64(d.Resumed)
		}
	}
	b.current.expireLookups(d)
	b.current.tally.Add(t)
}

// noteCounters copies the counters from the state of a task. table may be nil. Only join, which comes first, and aggregate have any.
func (b *book) noteCounters(p *transform.Pipeline, table *state.Table) {
	var late int64
	if joins := p.TimeTraits().Joins; table != nil && (joins || p.Partitioning().Aggregates) {
		for i, name := range p.StateNames() {
			if counters := &table.Stage(name).Counters; i == 0 && joins {
				b.join.Store(account.JoinCountsOf(counters.Total))
			} else {
				late += counters.Total(account.LateCounter)
			}
		}
	}
	b.late.Store(late)
}

func (b *book) openParts() account.Partial {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current.parts
}

func (b *book) setOpenParts(parts account.Partial) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current.parts = parts
}

func (b *book) keyHistory() keyHistory {
	b.mu.Lock()
	defer b.mu.Unlock()
	return newKeyHistory(b.current.keys)
}

func (b *book) noteKeys(keys byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current.keys = keys
}

// prefix returns the stored form of the account.
func (b *book) prefix(image *metadata.Image) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var stored []byte
	if b.current.tally.HasLookups() && image.Upgraded() {
		stored = b.current.tally.AppendLookups(binary.AppendUvarint([]byte{lookupsMark}, b.current.lookupsVersion))
	}
	stored = binary.AppendUvarint(append(stored, accountMark|b.current.keys|b.current.parts.Byte()), b.current.version)
	return string(b.current.tally.Append(binary.AppendUvarint(stored, b.current.resumed)))
}

// noteSaved records that the position of the current account is durable.
func (b *book) noteSaved() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.saved = b.current
}

// restore returns to the account that is stored with a position, or else to the last saved one. It returns the plan.
func (b *book) restore(stored string) (plan string, err error) {
	found, plan, err := splitAccount(stored)
	b.mu.Lock()
	defer b.mu.Unlock()
	if found != nil {
		if found.tally.Discarded() == b.saved.tally.Discarded() { // no other leader has discarded anything
			found.since, found.record = b.saved.since, b.saved.record
		}
		b.saved = *found
	}
	b.current = b.saved
	return plan, err
}

func (b *book) part(d *metadata.Derivation, now time.Time) account.Part {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current.expireLookups(d)
	part := b.current.tally.Part(b.current.open(d), now).Since(b.current.since)
	part.Record, part.Account.Join, part.Account.Late = b.current.record, b.join.Load(), b.late.Load()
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
	m.mu.Lock()
	var tasks []*task
	if d := m.running[id]; d != nil {
		tasks = d.tasks
	}
	m.mu.Unlock()
	parts, now := map[int32]account.Part{}, time.Now()
	for _, t := range tasks {
		if t.source.Leads() && t.book.known.Load() {
			part := t.book.part(t.meta, now)
			if since := t.failingSince.Load(); since != 0 && t.failed.Load() != nil {
				part.FailingSince = time.UnixMilli(since).UTC()
			}
			parts[t.number] = part
		}
	}
	return parts
}

// bookOf returns the book of a source partition.
func (d *derivation) bookOf(number int32) *book {
	if d.books[number] == nil {
		d.books[number] = new(book)
	}
	return d.books[number]
}
