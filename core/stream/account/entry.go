// Package account counts the outcomes of the input records of pipelines, views and derivations.
package account

import "github.com/wasmill/wasmill/core/api"

// Entry is one broker's part of an account, for metrics.
type Entry struct {
	Kind, Name string      // Kind is "pipeline", "view" or "derivation"
	Counts     api.Account // since the broker loaded the current version
	Problem    bool        // records were discarded; see api.Account.Problem
	Halted     bool        // the derivation has paused itself
}
