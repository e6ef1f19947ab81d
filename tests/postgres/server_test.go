//go:build linux

package postgres

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// The sinks log in as writer, who is no superuser.
const password = "correct horse/battery"

// server is a PostgreSQL server on a loopback port, with a self-signed certificate.
type server struct {
	launch.Postgres
	ca     string
	port   int
	cmd    *exec.Cmd
	exited chan struct{}
}

func startServer(t testing.TB) *server {
	if os.Getenv("WASMILL_TEST_POSTGRES_SINK") == "" {
		t.Skip("needs PostgreSQL; make postgres-test installs it and sets WASMILL_TEST_POSTGRES_SINK")
	}
	s := &server{Postgres: must(launch.InitPostgres(t.Context()))(t)}
	t.Cleanup(func() { check(t, os.RemoveAll(s.Dir)) })
	s.write(t, "pg_hba.conf", []byte("host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"))
	s.writeCertificate(t)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	s.port = listener.Addr().(*net.TCPAddr).Port
	check(t, listener.Close())
	t.Cleanup(func() {
		_ = s.cmd.Process.Signal(syscall.SIGQUIT) // unlike a kill, this ends its children first
		<-s.exited
	})
	s.start(t)
	must(s.query("postgres", "CREATE ROLE writer LOGIN PASSWORD '"+password+"'"))(t)
	return s
}

func (s *server) command(name string, args ...string) *exec.Cmd {
	line := s.Command(name, args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir, cmd.SysProcAttr = s.Dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGQUIT}
	return cmd
}

func (s *server) write(t testing.TB, name string, content []byte) {
	check(t, os.WriteFile(filepath.Join(s.Dir, name), content, 0o600))
	check(t, s.Own(filepath.Join(s.Dir, name)))
}

func (s *server) writeCertificate(t testing.TB) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "test"
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))(t)
	s.write(t, "server.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	s.write(t, "server.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))(t)}))
	s.ca = filepath.Join(s.Dir, "server.crt")
}

// start waits until the server has recovered. A server refuses to start while processes of the last one are still ending.
func (s *server) start(t testing.TB) {
	log := filepath.Join(s.Dir, "log")
	run := func() {
		cmd, exited := s.command("postgres", "-h", "127.0.0.1", "-p", fmt.Sprint(s.port), "-k", "", "-c", "ssl=on", "-c", "fsync=off",
			"-c", "timezone=Asia/Kolkata", "-c", "datestyle=ISO,DMY"), make(chan struct{})
		output := must(os.Create(log))(t)
		defer output.Close()
		cmd.Stderr = output
		check(t, cmd.Start())
		s.cmd, s.exited = cmd, exited
		go func() {
			_ = cmd.Wait()
			close(exited)
		}()
	}
	run()
	harness.Eventually(t, patience, func(context.Context) error {
		_, err := s.query("postgres", "SELECT 1")
		if err == nil {
			return nil
		}
		text, _ := os.ReadFile(log)
		select {
		case <-s.exited:
			run()
		default:
		}
		return fmt.Errorf("%w; the log is:\n%s", err, text)
	})
}

// processes returns the ids of the server and its children.
func (s *server) processes(t testing.TB) []int {
	ids := []int{s.cmd.Process.Pid}
	for _, path := range must(filepath.Glob("/proc/[0-9]*/stat"))(t) {
		if fields := statOf(path); len(fields) > 1 && fields[1] == fmt.Sprint(ids[0]) {
			ids = append(ids, must(strconv.Atoi(filepath.Base(filepath.Dir(path))))(t))
		}
	}
	return ids
}

// statOf returns the fields of a process's status that follow its name, or none if it has ended.
func statOf(path string) []string {
	text, _ := os.ReadFile(path)
	return strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
}

// kill ends all processes of the server with SIGKILL. The stopped parent neither starts nor reaps a child meanwhile.
func (s *server) kill(t testing.TB) {
	harness.Freeze(t, s.cmd.Process)
	for _, id := range s.processes(t)[1:] {
		_ = syscall.Kill(id, syscall.SIGKILL)
	}
	check(t, s.cmd.Process.Kill())
	<-s.exited
}

func (s *server) connect(ctx context.Context, database string) (*pgconn.PgConn, error) {
	return pgconn.Connect(ctx, fmt.Sprintf("postgres://postgres@127.0.0.1:%d/%s?sslmode=disable&timezone=UTC", s.port, database))
}

// query runs statements as the superuser, and returns the rows of the last one with | between their values.
func (s *server) query(database, sql string) (lines []string, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := s.connect(ctx, database)
	if err != nil {
		return nil, err
	}
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		var values []string
		for _, value := range row {
			if value == nil {
				value = []byte("NULL")
			}
			values = append(values, string(value))
		}
		lines = append(lines, strings.Join(values, "|"))
	}
	return lines, nil
}
