package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/broker"
)

func TestBackupOverHTTPIsRestored(t *testing.T) {
	t.Parallel()
	s := adminShell(t, startSecured(t, broker.AuthOn))
	location, data := t.TempDir(), t.TempDir()
	s.ok("", "topic create orders")
	s.ok("first order\n", "produce orders")
	s.expect(exit.NotFound, "wasmill backup list", "", "backup verify", location)
	s.as("analyst").expect(exit.Refused, "wasmill whoami", "", "backup create", location)

	s.expect(exit.OK, "Created backup", "", "backup create", location)
	s.expect(exit.OK, "is intact", "", "backup verify", location)
	s.expect(exit.Usage, "inside the backup location", "", "restore", location, "--data", data, "--tier-store", location+"/.")
	s.expect(exit.Usage, "inside the data directory", "", "restore", location, "--data", data, "--tier-store", data+"/tier")
	s.expect(exit.OK, "Restored backup", "", "restore", location, "--data", data)
	s.expect(exit.OK, "first order", "", "log dump orders/0 --records --data", data)

	s.expect(exit.Usage, "cannot be combined", "", "restore --topic orders", location, "--data", data)
	s.expect(exit.Usage, "needs --topic", "", "restore --as other", location, "--data", data)
	s.expect(exit.NotFound, "has no topic", "", "restore --topic unknown", location)
	s.expect(exit.Refused, "--as", "", "restore --topic orders", location)
	s.expect(exit.Refused, "--config", "", "restore --topic orders --as again --config remote.storage.enable=true", location)
	s.as("analyst").expect(exit.Refused, "wasmill whoami", "", "restore --topic orders --as again", location)
	s.expect(exit.OK, "Restored topic again", "", "restore --topic orders --as again", location)
	s.expect(exit.OK, "first order", "", "consume again")

	marker, err := os.ReadFile(filepath.Join(data, "wasmill.json"))
	noError(t, err)
	if !strings.Contains(string(marker), `"test"`) {
		t.Errorf("the data directory does not name the version that restored it: %s", marker)
	}
}
