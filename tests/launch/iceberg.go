package launch

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// IcebergVariable names the directory that tests/iceberg/install.sh fills.
const IcebergVariable = "WASMILL_TEST_ICEBERG_TOOLS"

// IcebergStorage returns the Iceberg properties with which a program uses a Seaweed at an address.
func IcebergStorage(address string) map[string]string {
	return map[string]string{
		"s3.endpoint": "http://" + address, "s3.region": region, "s3.access-key-id": accessKey, "s3.secret-access-key": secretKey,
	}
}

// piped is a process that answers in lines, and ends when its standard input is closed.
type piped struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func (p *piped) start(cmd *exec.Cmd) (err error) {
	if p.in, err = cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	p.cmd, p.out, cmd.Stderr = cmd, bufio.NewReader(out), os.Stderr
	return cmd.Start()
}

// Close ends the process and waits for it.
func (p *piped) Close() error { return errors.Join(p.in.Close(), p.cmd.Wait()) }

// Catalog is Apache Iceberg's REST catalog on 127.0.0.1. It locates its tables below warehouse/ in Bucket.
type Catalog struct {
	piped
	URL string
}

// StartCatalog returns when the catalog serves. The caller calls Close.
func StartCatalog(tools string) (*Catalog, error) {
	c, classes := &Catalog{}, filepath.Join(tools, "classes")+string(os.PathListSeparator)+filepath.Join(tools, "java", "*")
	err := c.start(exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classes, "Catalog", "s3://"+Bucket+"/warehouse"))
	if err != nil {
		return nil, fmt.Errorf("start the catalog: %w", err)
	}
	port, err := c.out.ReadString('\n')
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the catalog did not start: %w", err), c.Close())
	}
	c.URL = "http://127.0.0.1:" + strings.TrimSpace(port)
	return c, nil
}

// IcebergScript is a Python program that uses a Catalog and a Seaweed. Its argument is a JSON object of catalog
// properties. It answers each line [FUNCTION, ARGUMENT...] with a line {"result": ...} or {"error": "..."}.
type IcebergScript struct {
	mu sync.Mutex // serializes calls
	piped
}

// StartIcebergScript runs a script without this process's environment. The caller calls Close.
func StartIcebergScript(tools, script string, c *Catalog, store *Seaweed) (*IcebergScript, error) {
	properties := IcebergStorage(store.Address())
	properties["uri"] = c.URL
	argument, err := json.Marshal(properties)
	if err != nil {
		return nil, err
	}
	s, cmd := &IcebergScript{}, exec.Command(filepath.Join(tools, "python", "bin", "python"), script, string(argument))
	cmd.Env = append(S3Env(store.Address()), "AWS_EC2_METADATA_DISABLED=true", "HOME="+store.Dir, "TZ=UTC")
	if err := s.start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", script, err)
	}
	return s, nil
}

// Call runs a function of the script, and decodes its value into result, unless that is nil. Numbers stay exact.
func (s *IcebergScript) Call(result any, function string, arguments ...any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := json.NewEncoder(s.in).Encode(append([]any{function}, arguments...)); err != nil {
		return fmt.Errorf("call %s: %w", function, err)
	}
	line, err := s.out.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("call %s: %w", function, err)
	}
	response := struct {
		Result any
		Error  string
	}{Result: result}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	if err := decoder.Decode(&response); err != nil {
		return fmt.Errorf("call %s: %w in %.200q", function, err, line)
	}
	if response.Error != "" {
		return fmt.Errorf("call %s: %s", function, response.Error)
	}
	return nil
}
