package tier

import (
	"context"
	"errors"
	"io/fs"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/objectstore"
)

// laterObject is an object that only a later copy of the cluster can have written. It exposes an outdated snapshot whose
// original has no claim.
type laterObject struct {
	name string
	err  error
}

// noteOutdated makes prove fail for as long as an object exists, and returns that error.
func (s *Store) noteOutdated(object, than string) error {
	err := errcode.New(errcode.DirectoryCopied, "object %s in the tier store is newer than %s, so this cluster runs on a copy of its data "+
		"directories; stop it and create the file RESTORED in each of them, which gives it its own place in the store", object, than)
	s.later.Store(&laterObject{object, err})
	return err
}

func (s *Store) checkNotOutdated(ctx context.Context) error {
	later := s.later.Load()
	if later == nil {
		return nil
	}
	if _, err := s.Objects.GetRange(ctx, nil, later.name, objectstore.Range{Length: 1}); !errors.Is(err, fs.ErrNotExist) {
		return later.err
	}
	s.later.CompareAndSwap(later, nil)
	return nil
}
