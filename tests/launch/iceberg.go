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
	"slices"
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

// java returns a command that uses the jars in one directory of the tools.
func java(tools, jars string, args ...string) *exec.Cmd {
	classes := filepath.Join(tools, "classes") + string(os.PathListSeparator) + filepath.Join(tools, jars, "*")
	return exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes}, args...)...)
}

// Catalog is Apache Iceberg's REST catalog on 127.0.0.1. It locates its tables below warehouse/ in Bucket.
type Catalog struct {
	piped
	URL string
}

// StartCatalog returns when the catalog serves. The caller calls Close.
func StartCatalog(tools string) (*Catalog, error) {
	c := &Catalog{}
	err := c.start(java(tools, "java", "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "Catalog", "s3://"+Bucket+"/warehouse"))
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

// IcebergScript is a program that uses a Catalog and a Seaweed. Its argument is a JSON object of catalog
// properties. It answers each line [FUNCTION, ARGUMENT...] with a line {"result": ...} or {"error": "..."}.
type IcebergScript struct {
	mu sync.Mutex // serializes calls
	piped
}

// StartIcebergScript runs a script without this process's environment. The caller calls Close.
func StartIcebergScript(tools, script string, c *Catalog, store *Seaweed) (*IcebergScript, error) {
	return startScript(exec.Command(filepath.Join(tools, "python", "bin", "python"), script), c, store)
}

// StartSpark is StartIcebergScript for tests/iceberg/testdata/Spark.java.
func StartSpark(tools string, c *Catalog, store *Seaweed) (*IcebergScript, error) {
	cmd := java(tools, "spark", "-Xmx1g", "-Duser.home="+store.Dir, "-Djava.io.tmpdir="+store.Dir,
		"--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
		"--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
		"--add-opens=java.base/java.lang.invoke=ALL-UNNAMED", "--add-opens=java.base/sun.util.calendar=ALL-UNNAMED", "Spark")
	cmd.Env = []string{"SPARK_LOCAL_IP=127.0.0.1", "SPARK_LOCAL_HOSTNAME=127.0.0.1"}
	return startScript(cmd, c, store)
}

func startScript(cmd *exec.Cmd, c *Catalog, store *Seaweed) (*IcebergScript, error) {
	properties := IcebergStorage(store.Address())
	properties["uri"] = c.URL
	argument, err := json.Marshal(properties)
	if err != nil {
		return nil, err
	}
	s := &IcebergScript{}
	cmd.Args = append(cmd.Args, string(argument))
	cmd.Env = slices.Concat(cmd.Env, S3Env(store.Address()), []string{"AWS_EC2_METADATA_DISABLED=true", "HOME=" + store.Dir, "TZ=UTC"})
	if err := s.start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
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
