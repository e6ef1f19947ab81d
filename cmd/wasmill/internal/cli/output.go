package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"
)

// output writes v as JSON with --json, else what human writes.
func (a *app) output(v any, human func(io.Writer) error) error {
	if !a.json {
		return human(a.Out)
	}
	return a.outputJSON(v)
}

func (a *app) outputJSON(v any) error {
	enc := json.NewEncoder(a.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// say prints on standard error what was done, for people; with --json it prints nothing.
func (a *app) say(format string, args ...any) {
	if !a.json {
		fmt.Fprintln(a.Err, escapeControls(fmt.Sprintf(format, args...)))
	}
}

// warn prints on standard error what scripts should see in their logs too.
func (a *app) warn(format string, args ...any) {
	fmt.Fprintln(a.Err, "wasmill:", escapeControls(fmt.Sprintf(format, args...)))
}

// controls are the control characters other than newline and tab.
var controls = regexp.MustCompile(`[^\P{Cc}\n\t]`)

// escapeControls writes them as in a string of Go. Messages and log lines come from modules, and a terminal would obey them.
func escapeControls(s string) string {
	return controls.ReplaceAllStringFunc(s, func(c string) string { return strings.Trim(strconv.Quote(c), `"`) })
}

// newTable makes a table in the one style of all commands. Numbers go into columns named in right.
func (a *app) newTable(header table.Row, right ...int) table.Writer {
	t := table.NewWriter()
	style := table.StyleLight
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = text.FormatUpper
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	t.SetStyle(style)
	t.AppendHeader(header)
	t.SuppressTrailingSpaces()
	configs := make([]table.ColumnConfig, 0, len(right))
	for _, n := range right {
		configs = append(configs, table.ColumnConfig{Number: n, Align: text.AlignRight, AlignHeader: text.AlignRight})
	}
	t.SetColumnConfigs(configs)
	return t
}

func render(w io.Writer, t table.Writer) error {
	_, err := fmt.Fprintln(w, escapeControls(t.Render()))
	return err
}

// colored reports whether w may be written to in colours.
func (a *app) colored(w io.Writer) bool {
	return !a.noColor && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb" && isTerminal(w)
}

func isTerminal(w any) bool {
	if o, ok := w.(outlet); ok {
		w = o.Writer
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func count[T int | int32 | int64](n T) string { return humanize.Comma(int64(n)) }

func size(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }

func when(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// rate is n per second over d, in the unit that perSecond writes.
func rate(n int64, d time.Duration) int64 {
	if d <= 0 {
		return 0
	}
	return int64(float64(n) / d.Seconds())
}

// build describes the program.
type build struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func buildInfo(version string) build {
	b := build{Version: version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				b.Revision = s.Value
			}
		}
	}
	return b
}
