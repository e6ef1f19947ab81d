package security

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// secretInput reads a password, token or secret from a file, a pipe or a prompt. No flag takes the value itself,
// because other users can read a command line.
type secretInput struct {
	what    string // for the prompt: "password"
	file    string // empty or "-" for standard input
	confirm bool   // a prompt asks twice
	raw     bool   // keep a byte order mark and a trailing newline
}

func (in secretInput) read(ctx context.Context, s env.Streams) (value string, err error) {
	switch f, _ := s.In.(*os.File); {
	case in.file != "" && in.file != "-":
		value, err = env.ReadSecretFile(in.file)
	case env.IsTerminal(s.In):
		value, err = in.prompt(ctx, int(f.Fd()), s.Err)
	default:
		value, err = untilCancelled(ctx, func() (string, error) { return env.ReadSecret(s.In) })
	}
	if !in.raw {
		value = string(textfile.Decode([]byte(value)))
	}
	if line, ok := strings.CutSuffix(value, "\n"); ok && !in.raw {
		value = strings.TrimSuffix(line, "\r")
	}
	if err == nil && value == "" {
		err = errors.New("it is empty")
	}
	if err != nil {
		return "", exit.UsageError(fmt.Errorf("read the %s: %w", in.what, err),
			"Type it at the prompt, pipe it to standard input, or name a file.")
	}
	return value, nil
}

func (in secretInput) prompt(ctx context.Context, fd int, out io.Writer) (string, error) {
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(fd, state) }() // an interrupted read leaves echo off
	ask := func(verb string) (string, error) {
		fmt.Fprintf(out, "%s the %s: ", verb, in.what)
		defer fmt.Fprintln(out)
		return untilCancelled(ctx, func() (string, error) {
			line, err := term.ReadPassword(fd)
			return string(line), err
		})
	}
	value, err := ask("Enter")
	if err != nil {
		return "", err
	}
	const terminalLine = 1023 // terminals discard the rest of a longer line; Linux keeps 4,095 bytes
	if n := len(value); n == terminalLine || n >= 4095 {
		return "", errors.New("it is too long for a terminal")
	}
	if in.confirm {
		if again, err := ask("Repeat"); err != nil || again != value {
			return "", errors.Join(err, errors.New("the two entries differ"))
		}
	}
	return value, nil
}

// untilCancelled abandons a blocked read when ctx ends. The process exits soon afterwards.
func untilCancelled(ctx context.Context, read func() (string, error)) (string, error) {
	var value string
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
