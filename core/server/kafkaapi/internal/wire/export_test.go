package wire

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fits reports whether body is exactly a request of q's kind and version.
func Fits(q kmsg.Request, body []byte) bool {
	w := walker{Reader: kbin.Reader{Src: body}, flexible: q.IsFlexible()}
	w.walk(new(layoutOf(kmsg.Key(q.Key()), q.GetVersion())))
	return w.ok() && len(w.Src) == 0
}
