package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// PostgreSQL refuses to run as root, so root runs it as this user.
const nobody = 65534

// Postgres is the data directory of a PostgreSQL server, whose superuser is postgres and needs no password.
type Postgres struct {
	Bin string // the directory of the programs: WASMILL_TEST_POSTGRES, or that of Debian's package
	Dir string // the caller removes it
}

// InitPostgres creates a data directory in the system's temporary directory, which every user can enter.
func InitPostgres(ctx context.Context) (p Postgres, err error) {
	if p.Bin = os.Getenv("WASMILL_TEST_POSTGRES"); p.Bin == "" {
		found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
		if len(found) == 0 {
			return p, errors.New("install PostgreSQL, or set WASMILL_TEST_POSTGRES to its bin directory")
		}
		p.Bin = filepath.Dir(found[len(found)-1])
	}
	if p.Dir, err = os.MkdirTemp("", "postgres-"); err != nil {
		return p, err
	}
	if err := p.Own(p.Dir); err != nil {
		return p, errors.Join(err, os.RemoveAll(p.Dir))
	}
	args := p.Command("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--encoding=UTF8", "--no-locale")
	if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
		return p, errors.Join(fmt.Errorf("initdb: %w: %s", err, out), os.RemoveAll(p.Dir))
	}
	return p, nil
}

// Own gives a file to the user that runs the server.
func (Postgres) Own(path string) error {
	if os.Getuid() != 0 {
		return nil
	}
	return os.Chown(path, nobody, nobody)
}

// Command returns the command line of a program that works on the directory.
func (p Postgres) Command(program string, args ...string) []string {
	var asUser []string
	if id := strconv.Itoa(nobody); os.Getuid() == 0 { // unlike a kill, SIGQUIT ends the server's children first
		asUser = []string{"setpriv", "--reuid=" + id, "--regid=" + id, "--clear-groups", "--pdeathsig=QUIT"}
	}
	return slices.Concat(asUser, []string{filepath.Join(p.Bin, program), "-D", p.Dir}, args)
}
