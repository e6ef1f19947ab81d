package catalog

import (
	"sync/atomic"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
)

// Guests is the memory that requests may hold while the modules of one pipeline work on them. See admission.Guests.
type Guests struct {
	Answers, bodies *admission.Budget
	Unpack, Inbound *record.Budget
}

// GuestShares gives each pipeline its part.
type GuestShares struct {
	All    admission.Guests
	Unpack *record.Budget // of all batches
}

func (s *GuestShares) Part() *Guests {
	one := s.All.One()
	return &Guests{
		Answers: one.Answers, bodies: one.Bodies, Unpack: s.Unpack.Part(one.Unpack), Inbound: s.Unpack.Part(one.Inbound),
	}
}

// Of is the part that belongs to the owner of place, which is made when it is first asked for.
func (s *GuestShares) Of(place *atomic.Pointer[Guests]) *Guests {
	if place.Load() == nil {
		place.CompareAndSwap(nil, s.Part())
	}
	return place.Load()
}

// Hold counts n bytes of a request's body until release is called. It refuses at once what does not fit.
func (g *Guests) Hold(n int) (release func(), err error) {
	held := g.bodies.Clip(int64(n))
	if !g.bodies.TryAcquire(held) {
		return nil, g.bodies.Refusal(nil)
	}
	return func() { g.bodies.Release(held) }, nil
}
