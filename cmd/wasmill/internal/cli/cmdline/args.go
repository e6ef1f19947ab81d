package cmdline

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// Pairs reads repeated KEY=VALUE flags.
func Pairs(cmd *cobra.Command, flag string, given []string) (map[string]string, error) {
	if len(given) == 0 {
		return nil, nil
	}
	out := make(map[string]string, len(given))
	for _, kv := range given {
		k, v, ok := strings.Cut(kv, "=")
		if !ok || k == "" {
			return nil, exit.Usagef(cmd, "%s %q is not KEY=VALUE", flag, kv)
		}
		out[k] = v
	}
	return out, nil
}

// JSONArgument is JSON given in place, or in a file that is named with a leading @.
func JSONArgument(s string) (json.RawMessage, error) {
	b := []byte(s)
	if name, ok := strings.CutPrefix(s, "@"); ok {
		var err error
		if b, err = textfile.Read(name); err != nil {
			return nil, err
		}
	}
	var probe any
	if err := json.Unmarshal(b, &probe); err != nil {
		return nil, fmt.Errorf("%s is not JSON: %w", display.Clip(s), err)
	}
	return json.RawMessage(b), nil
}

// ModuleRef splits NAME[@VERSION]; version 0 is the newest.
func ModuleRef(cmd *cobra.Command, s string) (name string, version int, err error) {
	name, v, given := strings.Cut(s, "@")
	if given {
		if version, err = strconv.Atoi(v); err != nil || version < 1 {
			return "", 0, exit.Usagef(cmd, "%q: a version must be a positive integer", s)
		}
	}
	if name == "" {
		return "", 0, exit.Usagef(cmd, "%q has no module name", s)
	}
	return name, version, nil
}

// maxFile is the largest pipeline, configuration or record file that is read into memory, in bytes.
const maxFile = 64 << 20

// ReadFile reads the text of a file, or of standard input for "-".
func ReadFile(name string, stdin io.Reader) ([]byte, error) {
	r := stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		r = f
	}
	b, err := io.ReadAll(io.LimitReader(textfile.NewReader(r), maxFile+1))
	if err == nil && len(b) > maxFile {
		err = fmt.Errorf("larger than %d bytes", maxFile)
	}
	return b, err
}

// ParseMemory reads the limit of an instance's memory, in bytes.
func ParseMemory(text string) (int64, error) {
	n, err := humanize.ParseBytes(text)
	if err != nil || n > 4<<30 {
		return 0, fmt.Errorf("memory %q is not a size up to 4GiB", text)
	}
	return int64(n), nil
}

// DecodeStrictly reads one JSON document, and refuses members that v does not have.
func DecodeStrictly(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return fmt.Errorf("unexpected data after the first document, which ends at byte %d", d.InputOffset())
	}
	return nil
}
