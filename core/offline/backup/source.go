package backup

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// ErrBadResponse means that a Source returned data that contradicts the request or the session.
var ErrBadResponse = errors.New("invalid response from the server")

// Source is the running cluster that Create reads. Implementations are safe for concurrent use and retry temporary
// failures themselves.
type Source interface {
	// Begin takes a consistent cut of the cluster. The session has an ID and a positive ExpiresMs.
	Begin(ctx context.Context) (*api.BackupSession, error)
	// Renew keeps a session from expiring.
	Renew(ctx context.Context, session string) error
	// End releases a session.
	End(ctx context.Context, session string) error
	// Read appends a partition's state, or the first chunk of a range of its records, to the empty buffer dst.
	Read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error)
	// Module returns the module with a SHA-256 hash.
	Module(ctx context.Context, hash string) ([]byte, error)
}

// keep renews a session until end releases it. A session that is lost makes a read fail, and one that is not released
// expires, so errors are ignored.
func keep(ctx context.Context, s Source, session *api.BackupSession) (end func()) {
	stop := repeat(ctx, time.Duration(session.ExpiresMs)*time.Millisecond/6, func(ctx context.Context) {
		_ = s.Renew(ctx, session.ID)
	})
	return func() {
		stop()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupWait)
		defer cancel()
		_ = s.End(ctx, session.ID)
	}
}

// readError is the failure of Source.Read or Source.Module.
type readError struct{ error }

func (e readError) Unwrap() error { return e.error }

// codeOf returns the code of a broker's error, or 0 for nil.
func codeOf(err error) errcode.Code {
	if err == nil {
		return 0
	}
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal.Code
	}
	return errcode.From(err).Code
}
