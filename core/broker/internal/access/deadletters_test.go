package access_test

import (
	"context"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestOnlyANamedDeadLetterTopicNeedsPermissions(t *testing.T) {
	s := start(t, broker.AuthOn)
	grants := []string{"alter derivation d", "read topic raw", "write topic out", "read module commands", "write topic named"}
	put := func(ctx context.Context, topic string) error {
		stage := api.Stage{Module: "commands", OnError: api.OnErrorDeadLetter, DeadLetterTopic: topic}
		return third(s.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "raw", Output: "out", Stages: []api.Stage{stage}}, nil))
	}
	s.check(put(s.admin, ""))
	author := s.as("author", grants...)
	s.check(put(author, ""))
	s.check(put(author, "dead-letters.derivation.d"))
	s.want(errcode.TopicAuthorizationFailed, s.fetch(author, "dead-letters.derivation.d"))
	s.want(errcode.TopicAuthorizationFailed, put(author, "dead-letters.derivation.other"))
	s.want(errcode.TopicAuthorizationFailed, put(author, "named"))
	s.check(put(s.as("creator", append(grants, "create topic named")...), "named"))
	s.check(put(author, "named"))
}
