package peerapi

import "github.com/wasmill/wasmill/core/errcode"

// OnBehalf makes another call for a client. That call's request follows the message, without a header.
type OnBehalf struct {
	Principal string
	Call      Call
}

func (m *OnBehalf) code(c *coder) {
	c.text(&m.Principal)
	integer(c, &m.Call)
}

// Names implements Request.
func (m *OnBehalf) Names(func(name string) bool) {}

// EncodeOnBehalf is Encode for a request that is wrapped in OnBehalf.
func EncodeOnBehalf(h Header, principal string, m Request) []byte {
	c := coder{b: Encode(Header{Call: CallOnBehalf, Metadata: h.Metadata}, &OnBehalf{Principal: principal, Call: h.Call})}
	m.code(&c)
	return c.b
}

// Charged answers OnBehalf. The wrapped call's answer precedes it, unless the call failed.
type Charged struct {
	Fuel  int64 // that the call used, even if it failed
	Error *errcode.Error
}

func (m *Charged) code(c *coder) {
	c.int64(&m.Fuel)
	c.problem(&m.Error)
}
