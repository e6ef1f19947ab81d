package access_test

import (
	"fmt"
	"testing"

	"github.com/xdg-go/scram"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// passwordClient returns a function that logs in from a host.
type passwordClient func(s *secured, user, password string) func(host string) error

func plainClient(s *secured, user, password string) func(string) error {
	return func(host string) error {
		return s.login(host+":1", broker.Credentials{Username: user, Password: password})
	}
}

func scramClient(s *secured, user, password string) func(string) error {
	client := ok(scram.SHA512.NewClient(user, password, ""))(s.t)
	return func(host string) error {
		ours, theirs := client.NewConversation(), ok(broker.NewSCRAM(s.Broker.Broker).Begin("SCRAM-SHA-512"))(s.t)
		var reply []byte
		var err error
		for n := 0; n < 2 && err == nil; n++ {
			reply, _, err = theirs.Step(s.from(host+":1", nil), []byte(ok(ours.Step(string(reply)))(s.t)))
		}
		return err
	}
}

func (s *secured) setPassword(user, password string) {
	s.t.Helper()
	s.check(third(s.Security().PutUser(s.admin, user, api.UserSpec{Password: password})))
}

func TestStaleClientsLockOutNoOtherHostOrUser(t *testing.T) {
	t.Parallel()
	s := start(t, broker.AuthOn)
	for name, client := range map[string]passwordClient{"plain": plainClient, "scram": scramClient} {
		s.setPassword(name, "the password")
		s.setPassword(name+"-other", "the password")
		stale := client(s, name, "a password that the broker never knew")
		for n := range 400 {
			if stale(fmt.Sprint("10.1.0.", n%20)) == nil {
				t.Fatal("a wrong password was accepted")
			}
		}
		for range 20 {
			_ = stale("10.1.0.0") // refused, as above
		}
		s.check(client(s, name, "the password")("10.2.0.1"))
		s.check(client(s, name+"-other", "the password")("10.1.0.0"))
	}
}

func TestRepeatedPasswordIsNoGuess(t *testing.T) {
	t.Parallel()
	s := start(t, broker.AuthOn)
	s.setPassword("shop", "the password")
	for range 100 {
		s.want(errcode.AuthenticationFailed, plainClient(s, "shop", "the next password")("10.1.0.1"))
	}
	s.check(plainClient(s, "shop", "the password")("10.1.0.1"))
	s.setPassword("shop", "the next password")
	s.check(plainClient(s, "shop", "the next password")("10.1.0.1"))
}

func TestSCRAMGuessesAreLimitedAcrossAddresses(t *testing.T) {
	t.Parallel()
	s := start(t, broker.AuthOn)
	s.setPassword("shop", "the password")
	right, wrong := scramClient(s, "shop", "the password"), scramClient(s, "shop", "a guess")
	s.check(right("10.2.0.1"))
	n := 0
	for n < 200 && errcode.Is(wrong(fmt.Sprint("10.1.0.", n)), errcode.AuthenticationFailed) {
		n++
	}
	if n == 200 {
		t.Error("every guess was evaluated")
	}
	s.check(right("10.2.0.1"))
}
