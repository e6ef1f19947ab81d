package access_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestReplacedPasswordDoesNotLockOutItsHost(t *testing.T) {
	t.Parallel()
	s := start(t, broker.AuthOn)
	for name, client := range map[string]passwordClient{"plain": plainClient, "scram": scramClient} {
		s.setPassword(name, "the old password")
		stale := client(s, name, "the old password")
		s.check(stale("10.1.0.1"))
		s.setPassword(name, "the new password")
		for range 50 {
			s.want(errcode.AuthenticationFailed, stale("10.1.0.1"))
		}
		s.check(client(s, name, "the new password")("10.1.0.1"))
	}
}
