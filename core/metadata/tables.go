package metadata

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// maxTables limits the length of Stage.Tables.
const maxTables = 16

// Table is a topic that stored stages read by key.
type Table struct {
	Topic *Topic
	Users []TableUser
}

// TableUser is a write pipeline, view or derivation with a stage that reads a table.
type TableUser struct {
	Place abi.Place
	Name  string // of a write pipeline, its topic
}

// Tables answers questions about the lookup tables of an image.
type Tables struct{ Image *Image }

// List returns the tables by name. Candidates count as their pipeline, and unfinished versions as their derivation.
func (ts Tables) List() []Table {
	places := map[userKind]abi.Place{
		pipelineUser: abi.PlaceWrite, candidateUser: abi.PlaceWrite, viewUser: abi.PlaceView, derivationUser: abi.PlaceDerivation,
	}
	users := map[string][]TableUser{}
	for _, u := range ts.Image.users(func(u user) bool { return slices.ContainsFunc(u.stages, Stage.readsTables) }) {
		for _, s := range u.stages {
			for _, name := range s.Tables {
				if user := (TableUser{places[u.kind], u.name}); !slices.Contains(users[name], user) {
					users[name] = append(users[name], user)
				}
			}
		}
	}
	var tables []Table
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if topic := ts.Image.topics.Get(name); topic != nil {
			tables = append(tables, Table{Topic: topic, Users: users[name]})
		}
	}
	return tables
}

func (s Stage) readsTables() bool { return len(s.Tables) > 0 }

func (u user) readsTable(topic string) bool {
	return slices.ContainsFunc(u.stages, func(s Stage) bool { return slices.Contains(s.Tables, topic) })
}

// Compacted reports whether the topic's cleanup.policy includes compaction.
func (t *Topic) Compacted() bool {
	var c TopicConfig
	_ = setCleanup(&c, t.Config[keyCleanupPolicy]) // it never fails
	return c.Cleanup == CleanupCompact || c.Cleanup == CleanupBoth
}

// Topic returns the topic with a name, or INVALID_PIPELINE if it cannot be a table.
func (ts Tables) Topic(name string) (*Topic, error) {
	switch t := ts.Image.topics.Get(name); {
	case strings.HasPrefix(name, "__"):
		return nil, errcode.New(errcode.InvalidPipeline, "table %q: names that begin with __ are reserved for internal topics", clip(name))
	case ts.Image.views.Get(name) != nil:
		return nil, errcode.New(errcode.InvalidPipeline, "table %q is a view; specify a compacted topic", name)
	case t == nil:
		return nil, errcode.New(errcode.InvalidPipeline,
			"table %q does not exist; create the topic with cleanup.policy=compact", clip(name))
	case !t.Compacted():
		return nil, errcode.New(errcode.InvalidPipeline, "table %q is not compacted; set cleanup.policy=compact on the topic", name)
	default:
		return t, nil
	}
}

// CheckRevision returns the error of Topic for a replaced version, which does not keep its tables from being
// deleted.
func (ts Tables) CheckRevision(r Revision) error {
	stages := r.Stages
	if r.Candidate != nil {
		stages = slices.Concat(stages, r.Candidate.Stages)
	}
	for _, s := range stages {
		for _, name := range s.Tables {
			if _, err := ts.Topic(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkStage checks the tables of a stage that follows the earlier ones.
func (ts Tables) checkStage(place abi.Place, s Stage, earlier []Stage) error {
	if len(s.Tables) > maxTables {
		return errcode.New(errcode.InvalidPipeline, "it has %d tables, the limit is %d", len(s.Tables), maxTables)
	}
	for _, name := range s.Tables {
		if _, err := ts.Topic(name); err != nil {
			return err
		}
	}
	if place == abi.PlaceWrite && s.OnError == abi.OnErrorDeadLetter && (s.readsTables() || slices.ContainsFunc(earlier, Stage.readsTables)) {
		return errcode.New(errcode.InvalidPipeline, "a write pipeline cannot have dead letters at or after a stage that reads a "+
			"table, because a retry could route differently; choose another on_error, or use a derivation")
	}
	return nil
}

// checkChange refuses a change after which a table is not compacted.
func (ts Tables) checkChange(changed *Topic) error {
	if changed.Compacted() {
		return nil
	}
	users := labelsOf(ts.Image.users(func(u user) bool { return u.readsTable(changed.Name) }))
	if len(users) == 0 {
		return nil
	}
	return errcode.New(errcode.TopicInUse, "topic %s is a table of %s and must stay compacted, not %s: delete or change those first",
		changed.Name, listed(users), cmp.Or(changed.Config[keyCleanupPolicy], string(CleanupDelete))).With("used_by", users)
}
