// Typed replaces each address with the number of its visits. The first visit sets a timer, which is due at once.
package main

import (
	"strconv"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

type user struct{ Mail string }

func init() {
	wasmill.Each(func(u *user, out *wasmill.Output) {
		if out.Record().IsTimer() {
			u.Mail = "timer"
			out.Keep()
			return
		}
		visits, seen := wasmill.StateGet([]byte(u.Mail))
		if !seen {
			wasmill.SetTimer([]byte(u.Mail), wasmill.StateTime())
		}
		wasmill.StatePut([]byte(u.Mail), append(visits, 0), 0)
		u.Mail = "visit " + strconv.Itoa(len(visits)+1)
		out.Keep()
	})
}

func main() {}
