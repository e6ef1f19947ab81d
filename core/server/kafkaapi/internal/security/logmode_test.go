package security_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestLogModeReportsAClientWithoutCredentials(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	kafkatest.Must(t, err)
	t.Cleanup(func() { _ = file.Close() })
	f := start(t, kafkatest.Options{Auth: broker.AuthLog, Change: func(o *broker.Options) {
		o.Logger = slog.New(slog.NewTextHandler(file, nil))
	}})
	for _, conn := range []*kafkatest.Conn{f.Nodes[0].Dial(), f.Nodes[0].Dial(), f.connect("alice")} {
		kafkatest.Ask[*kmsg.MetadataResponse](conn, &kmsg.MetadataRequest{Version: 12})
	}
	text, err := os.ReadFile(file.Name())
	kafkatest.Must(t, err)
	if strings.Count(string(text), `msg="request without valid credentials" request=Metadata enforced=false by=127.`) != 1 {
		t.Errorf("logged %s", text)
	}
}
