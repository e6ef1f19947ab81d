package specflags

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/core/api/settings"
)

// flag is the flag of a setting, or the one that turns an optional group on.
type flag struct {
	settings.Field
	value reflect.Value // as the parser has stored it
}

func addFlag(cmd *cobra.Command, f settings.Field) *flag {
	var value any
	flags, help := cmd.Flags(), usage(f)
	switch kind := f.Type.Kind(); {
	case f.Format == settings.Duration:
		value = flags.DurationP(f.Flag, f.Shorthand, 0, help)
	case kind == reflect.String || f.Format == settings.Size:
		value = flags.StringP(f.Flag, f.Shorthand, "", help)
	case kind == reflect.Bool || f.Optional():
		value = flags.BoolP(f.Flag, f.Shorthand, false, help)
	case kind == reflect.Slice:
		value = flags.StringSliceP(f.Flag, f.Shorthand, nil, help)
	case kind == reflect.Map:
		value = flags.StringArrayP(f.Flag, f.Shorthand, nil, help)
	case kind == reflect.Int16:
		value = flags.Int16P(f.Flag, f.Shorthand, 0, help)
	case kind == reflect.Int:
		value = flags.IntP(f.Flag, f.Shorthand, 0, help)
	default:
		panic(fmt.Sprintf("the setting %s has the type %s, for which there is no flag", f.Path, f.Type))
	}
	return &flag{f, reflect.ValueOf(value).Elem()}
}

func usage(f settings.Field) string {
	text := strings.TrimPrefix(f.Phrase(), "the ")
	switch {
	case f.Optional():
		return "use " + f.Label + "; implied by the other " + f.Label + " flags"
	case f.Format == settings.PEM:
		text = "file with the " + text
	case len(f.Enum) > 0:
		text += ": " + settings.List(f.Enum, "or")
	case f.Type.Kind() == reflect.Map && f.Ref == settings.Secret:
		text += ", as NAME=SECRET; repeatable"
	case f.Type.Kind() == reflect.Map:
		text += ", as NAME=VALUE; repeatable"
	case f.Type.Kind() == reflect.Slice:
		text += "; repeatable"
	}
	if value := f.DefaultText(); value != "" {
		text += " (default: " + value + ")"
	}
	return text
}

// store converts the value of the flag to the setting.
func (f *flag) store(cmd *cobra.Command, setting reflect.Value) (err error) {
	value := f.value.Interface()
	switch {
	case f.Format == settings.Duration:
		d := value.(time.Duration)
		value = d.Milliseconds()
		if d != 0 && (d < time.Millisecond || !f.allows(d.Milliseconds())) {
			return exit.Usagef(cmd, "--%s must be %s", f.Flag, f.Range())
		}
	case f.Format == settings.Size:
		size, err := humanize.ParseBytes(f.value.String())
		if err != nil || !f.allows(int64(size)) {
			return exit.Usagef(cmd, "--%s %q is not a size %s", f.Flag, value, f.Range())
		}
		value = size
	case f.Format == settings.PEM:
		value, err = f.readFile()
	case f.Type.Kind() == reflect.Map:
		value, err = f.parseHeaders(cmd)
	case len(f.Enum) > 0: // the broker refuses an unknown value
		if i := slices.IndexFunc(f.Enum, func(name string) bool { return strings.EqualFold(name, f.value.String()) }); i >= 0 {
			value = f.Enum[i]
		}
	}
	if err == nil {
		setting.Set(reflect.ValueOf(value).Convert(f.Type))
	}
	return err
}

func (f *flag) allows(n int64) bool { return n >= f.Min && (f.Max == 0 || n <= f.Max) }

func (f *flag) readFile() (string, error) {
	file := f.value.String()
	if file == "" {
		return "", nil
	}
	text, err := textfile.Read(file)
	if err == nil && len(text) == 0 { // an empty setting would trust the system's authorities
		err = fmt.Errorf("%s is empty", file)
	}
	if err != nil {
		return "", fmt.Errorf("--%s: %w", f.Flag, err)
	}
	return string(text), nil
}

// parseHeaders ignores an empty argument, which therefore clears the map. Its error quotes nothing, because a user may have
// given a credential.
func (f *flag) parseHeaders(cmd *cobra.Command) (map[string]string, error) {
	headers, folded := map[string]string{}, map[string]string{}
	for _, pair := range f.value.Interface().([]string) {
		if pair == "" {
			continue
		}
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, exit.Usagef(cmd, "--%s needs the form NAME=VALUE", f.Flag)
		}
		if earlier, repeated := folded[strings.ToLower(name)]; repeated && earlier != value {
			return nil, exit.Usagef(cmd, "--%s sets one header to two values; give each header one value", f.Flag)
		}
		headers[name], folded[strings.ToLower(name)] = value, value
	}
	return headers, nil
}
