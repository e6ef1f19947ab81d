package env

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/record/rawjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Output writes v as JSON with --json, else what human writes.
func (a *Env) Output(v any, human func(io.Writer) error) error {
	if !a.JSON {
		return human(a.Out)
	}
	return a.OutputJSON(v)
}

func (a *Env) OutputJSON(v any) error {
	return rawjson.Write(a.Out, v, jsontext.WithIndent("  "))
}

// Say prints on standard error what was done, for people; with --json it prints nothing.
func (a *Env) Say(format string, args ...any) {
	if !a.JSON {
		fmt.Fprintln(a.Err, display.EscapeControls(fmt.Sprintf(format, args...)))
	}
}

// Warn prints on standard error what scripts should see in their logs too.
func (a *Env) Warn(format string, args ...any) {
	fmt.Fprintln(a.Err, "wasmill:", display.EscapeControls(fmt.Sprintf(format, args...)))
}

// Colored reports whether w may be written to in colours.
func (a *Env) Colored(w io.Writer) bool {
	return !a.noColor && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb" && IsTerminal(w)
}

func IsTerminal(w any) bool {
	if o, ok := w.(Outlet); ok {
		w = o.Writer
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Retrying says that an outage is waited out.
func (a *Env) Retrying(cause error) {
	if errors.Is(cause, client.ErrTopicReplaced) {
		a.Warn("%v; reading the new topic from its beginning", cause)
		return
	}
	a.Warn("%v; trying again", cause)
}

// PrintError prints the error and what to do about it; with --json as one JSON document.
func (a *Env) PrintError(err error) {
	code := exit.Code(err)
	if a.JSON {
		b, jsonErr := json.Marshal(map[string]any{"error": exit.ErrorDocument(err, code)})
		if jsonErr == nil {
			fmt.Fprintf(a.Err, "%s\n", b)
			return
		}
	}
	var warnings []string
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Field("warnings", &warnings) {
		for _, text := range warnings {
			fmt.Fprintln(a.Err, "warning:", display.EscapeControls(text))
		}
	}
	fmt.Fprintf(a.Err, "wasmill: %s\n", display.EscapeControls(strings.TrimSpace(err.Error())))
	if h := exit.Hint(err); h != "" {
		fmt.Fprintln(a.Err, h)
	}
}
