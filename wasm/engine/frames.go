package engine

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	maxFrames      = 64 // of a stack that is read
	shownFrames    = 8  // in an error
	maxFrameRunes  = 100
	maxScriptStack = 16 << 10 // bytes that abi.ExportStack may return
	// scriptStackFuel is what a call of abi.ExportStack may use.
	scriptStackFuel = 1_000_000
)

var errScriptStack = errors.New(abi.ExportStack + " has called the host or used up its fuel")

// scriptFrames asks an interpreter which functions of its script are running, from the innermost. The module may be paused in
// a call, or may have failed. After a fault, the function is not called again. Its fuel is not charged.
func (in *instance) scriptFrames() []string {
	f, t := in.scriptStack, &in.call.tank
	if f == nil {
		return nil
	}
	left := t.left.Get()
	t.left.Set(0)
	t.inspecting, t.inspectionFuel = true, scriptStackFuel
	result, err := f.Call(in.ctx)
	t.inspecting = false
	t.left.Set(left)
	if err != nil || f.stackBytes() > smallStack || uint32(result[0]) > maxScriptStack {
		in.scriptStack = nil
		return nil
	}
	text, _ := in.mod.Memory().Read(uint32(result[0]>>32), uint32(result[0]))
	masked := in.sandbox.secrets.mask(string(text), maxScriptStack)
	frames := strings.FieldsFunc(masked, func(r rune) bool { return r == '\n' })
	return frames[:min(len(frames), maxFrames)]
}

// failedIn returns the functions that were running at a trap or a fuel stop, from the innermost, as far as they have names.
func (in *instance) failedIn(cause error) []string {
	_, trace, trapped := strings.Cut(cause.Error(), "\nwasm stack trace:") // wazero provides it only as text
	if !trapped {
		return nil
	}
	if frames := in.scriptFrames(); len(frames) > 0 {
		return frames
	}
	var frames []string
	for line := range strings.Lines(trace) {
		number, _, _ := strings.Cut(strings.TrimPrefix(line, "\t.$"), "(")
		if index, err := strconv.ParseUint(number, 10, 32); err == nil && in.names[uint32(index)] != "" {
			frames = append(frames, in.names[uint32(index)])
		}
	}
	return frames
}

// describeFrames returns "in a, called from b, c". A recursion appears once.
func describeFrames(frames []string) string {
	if frames = slices.Compact(frames); len(frames) == 0 {
		return ""
	}
	frames = frames[:min(len(frames), shownFrames)]
	for i, name := range frames {
		frames[i] = shownName(name)
	}
	if len(frames) == 1 {
		return "in " + frames[0]
	}
	return "in " + frames[0] + ", called from " + strings.Join(frames[1:], ", ")
}

// shownName shortens a name that a module has chosen.
func shownName(name string) string {
	return strings.ToValidUTF8(fmt.Sprintf("%.*s", maxFrameRunes, name), "\uFFFD")
}
