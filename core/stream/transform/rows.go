package transform

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/rows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Rows returns nil unless the pipeline is a loaded one whose stages get rows.
func (p *Pipeline) Rows() *rows.Step { return p.rows }

// WatchTables returns a watcher of the pipeline's tables, of which there must be some. The caller closes it.
func (p *Pipeline) WatchTables() *lookup.Watcher { return lookup.Watch(p.tables.stages) }

// configureRowTotals completes the aggregate at an index of a derivation on rows.
func configureRowTotals(spec Spec, index int, s *pipeline.StageSpec) error {
	if s.OnError == abi.OnErrorSkip {
		return errcode.New(errcode.InvalidPipeline, "%s: stage %d: a total of rows cannot pass on a row that it fails on; "+
			"choose another on_error than skip", spec.Name, index).With("stage", index)
	}
	s.Config = withSetting(s.Config, "rows", true)
	return nil
}

// rowStep describes the compiled stages of a derivation on rows.
func (l *Loader) rowStep(spec Spec, c compiled, by *Partitioning) *rows.Step {
	from, to := spec.part()
	s := &rows.Step{
		Stages: c.run, Aggregate: -1, Tail: spec.Tail, Output: spec.Output, CountsKeys: by.CountsKeys,
		Input:    max(slices.IndexFunc(spec.Inputs, func(in metadata.Input) bool { return in.Topic == spec.Topic }), 0),
		OpenKeys: func(ctx context.Context) rows.Keys { return l.OpenKeys(ctx, spec.Topic) },
	}
	before := shuffleStages(c.steps)
	if at := slices.IndexFunc(c.steps, func(s step) bool { return s.Is(builtin.Aggregates) }); at >= 0 {
		before, s.KeepsGroups = before[:at], shuffle.KeepKeys(before[at+1:])
		if at < to {
			s.Aggregate, s.Totaled = at-from, l.excerpt(spec, c.steps[:at], builtin.Needs(c.steps[at].sha256, c.steps[at].Config, nil))
			s.MayCombine = s.KeepsGroups && !shuffle.Has(shuffleStages(c.steps[at+1:]), builtin.MayRoute)
		} else {
			s.Output = ""
		}
	}
	if len(spec.RowMembers) > 0 && !spec.Tail {
		s.Needed = l.excerpt(spec, nil, spec.RowMembers)
	}
	s.KeepsKeys = shuffle.KeepKeys(before) && len(spec.Inputs) == 0
	if by.Shuffles() {
		s.MaxListBytes = metadata.ShuffleMessageBytes - shuffle.MaxOverhead
		s.Assign = func(ctx context.Context, results []pipeline.Emitted, partitions int32) error {
			return by.Assign(ctx, results, nil, 0, partitions)
		}
	}
	if c.tables != nil {
		s.OpenTables = c.tables.openForRows
	}
	return s
}

// excerpt returns that of some members of the values that leave some stages, or nil if the members are nil.
func (l *Loader) excerpt(spec Spec, earlier steps, members []string) *rows.Excerpt {
	e := rows.NewExcerpt(members)
	if e == nil {
		return nil
	}
	var paths []schema.Path
	for _, name := range members {
		paths = append(paths, schema.Path{Text: name, Readings: [][]string{{name}}, Use: schema.Read})
	}
	upstream := l.upstream(func(w *originWalk, at position) { w.stageInput(spec, earlier, at) })
	e.MayRename = func(ctx context.Context) bool {
		origins, err := upstream(ctx, paths)
		return origins != nil || err != nil
	}
	return e
}

// totalsStep describes the compiled stages of a derivation on events. It returns nil unless one of them gets rows.
func (l *Loader) totalsStep(spec Spec, c compiled) *rows.Step {
	from, to := spec.part()
	at := slices.IndexFunc(spec.Stages[from:to], func(s metadata.Stage) bool { return s.GetsRows })
	if at < 1 {
		return nil
	}
	s := &rows.Step{
		Stages: c.run, Events: true, Aggregate: at - 1, Output: spec.Output, KeepsGroups: shuffle.KeepKeys(shuffleStages(c.steps[from+at:])),
		OpenKeys: func(ctx context.Context) rows.Keys { return l.OpenKeys(ctx, spec.Topic) },
	}
	if c.tables != nil {
		s.OpenTables = c.tables.openForRows
	}
	return s
}

// OpenKeys returns a decoder of the keys of a topic, which must be closed.
func (l *Loader) OpenKeys(ctx context.Context, topic string) rows.Keys {
	return &topicKeys{session: l.schemas.Begin(ctx), subject: func() string { return keySubject(l.Image(), topic) }}
}

// topicKeys implements rows.Keys.
type topicKeys struct {
	session *serde.Session
	subject func() string
	text    []byte
}

func (k *topicKeys) JSON(key []byte) (_ []byte, err error) {
	k.text, err = k.session.KeyJSON(k.text, key, k.subject)
	return k.text, err
}

func (k *topicKeys) Respell(key, like []byte) ([]byte, error) {
	own, _ := schema.ID(key)
	id, _ := schema.ID(like)
	if own == id || !serde.MayHaveSchema(key) || !serde.MayHaveSchema(like) {
		return key, nil
	}
	if respelled, err := k.session.Respell(key, id); respelled != nil || err != nil {
		return respelled, err
	}
	return key, nil
}

func (k *topicKeys) Close() { k.session.Close() }

// withExcerpts makes a reader return only some members of each row, unless they are nil.
func withExcerpts(open func(context.Context) (pipeline.TableReader, error), members []string) func(context.Context) (pipeline.TableReader, error) {
	excerpt := rows.NewExcerpt(members)
	if excerpt == nil {
		return open
	}
	return func(ctx context.Context) (pipeline.TableReader, error) {
		reader, err := open(ctx)
		if err != nil {
			return nil, err
		}
		return &rowExcerpts{TableReader: reader, excerpt: excerpt}, nil
	}
}

type rowExcerpts struct {
	pipeline.TableReader
	excerpt *rows.Excerpt
	buffer  []byte
}

func (r *rowExcerpts) Get(table string, key []byte) (row []byte, found bool, err error) {
	row, found, err = r.TableReader.Get(table, key)
	return r.excerpt.Of(row, &r.buffer), found, err
}

// openForRows implements rows.Step.OpenTables.
func (b *bindings) openForRows(ctx context.Context, stage int) (rows.Tables, error) {
	at := slices.Index(b.indexes, stage)
	if at < 0 {
		return nil, rows.ErrNoTables
	}
	reader, err := b.open[at](ctx)
	if err != nil {
		return nil, err
	}
	locator, err := b.stages[at].OpenLocator(ctx)
	if err != nil {
		reader.Close()
		return nil, err
	}
	return rowTables{reader, locator}, nil
}

// rowTables implements rows.Tables.
type rowTables struct {
	pipeline.TableReader
	lookup.Locator
}

func (t rowTables) Close() {
	t.TableReader.Close()
	t.Locator.Close()
}
