package metadata

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// maxViewSkips bounds View.Skips. A view can be read again, so it needs a skip for as long as the record exists.
const maxViewSkips = 1000

// ViewSkip names a record that a view omits instead of stopping its readers.
type ViewSkip struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// SkipInView adds a skip to a view. The view gets a new version, so that its readers try the record again.
type SkipInView struct {
	Name     string   `json:"name"`
	Expected uint64   `json:"expected"` // the view's version
	Skip     ViewSkip `json:"skip"`
	// LogStart is the log start offset of the skip's partition. Earlier skips of that partition are removed.
	LogStart int64 `json:"log_start,omitempty"`
}

func (SkipInView) kind() (string, int) { return "skip_in_view", 1 }

func (c SkipInView) apply(next *Image, at time.Time) (Result, error) {
	old := next.views.Get(c.Name)
	if old == nil {
		return Result{}, errcode.New(errcode.UnknownView, "there is no view %q", clip(c.Name))
	}
	if err := expectVersion("view "+c.Name, &c.Expected, old.Version); err != nil {
		return Result{}, err
	}
	if slices.Contains(old.Skips, c.Skip) {
		return Result{View: old}, nil
	}
	v := *old
	v.Skips = slices.DeleteFunc(slices.Clone(old.Skips), func(s ViewSkip) bool { return s.Partition == c.Skip.Partition && s.Offset < c.LogStart })
	if len(v.Skips) >= maxViewSkips {
		return Result{}, errcode.New(errcode.InvalidRequest,
			"view %s already skips %d records; correct its stages, or set on_error=drop", c.Name, maxViewSkips)
	}
	v.Skips, v.Version, v.UpdatedAt = append(v.Skips, c.Skip), next.count(countView, c.Name), at
	next.views = next.views.With(c.Name, &v)
	return Result{Changed: true, View: &v}, nil
}
