package records

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/csvjson"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/timezone"
)

// csvFlags are the flags of produce --format csv.
type csvFlags struct {
	csvjson.Options
	separator, decimal, zone string
	set                      *pflag.FlagSet
	say                      func(format string, args ...any) // reports the detected columns
}

func (f *csvFlags) register(cmd *cobra.Command) {
	f.set = pflag.NewFlagSet("csv", pflag.ContinueOnError)
	f.set.StringVar(&f.separator, "separator", "", "CSV: cell separator, one character or 'tab' (default: detected)")
	f.set.StringVar(&f.Encoding, "encoding", "", "CSV: encoding, such as windows-1252 (default: UTF-8 or UTF-16)")
	f.set.IntVar(&f.HeaderLine, "header-line", 0, "CSV: line with the column names (default: detected)")
	f.set.StringSliceVar(&f.Columns, "columns", nil, "CSV: column names for a file without a header")
	f.set.StringSliceVar(&f.Numbers, "numbers", nil, "CSV: columns to write as JSON numbers")
	f.set.StringVar(&f.decimal, "decimal", "", "CSV: decimal sign of --numbers, a point or a comma")
	f.set.StringVar(&f.KeyColumn, "key-column", "", "CSV: column with the record's key")
	f.set.StringArrayVar(&f.Nulls, "null", nil, "CSV: cell text that means null, such as NA or '', repeatable")
	f.set.StringVar(&f.TimestampColumn, "timestamp-column", "", "CSV: column with the record's timestamp")
	f.set.StringVar(&f.zone, "time-zone", "", "CSV: zone of timestamps that name none, such as UTC or Europe/Paris")
	f.set.StringVar((*string)(&f.SummaryRows), "summary-rows", "", "CSV: skip or keep rows of units or totals (default: an error)")
	cmd.Flags().AddFlagSet(f.set)
	completion.Values(cmd, "summary-rows", "skip", "keep")
}

// parse checks the flags and completes the options.
func (f *csvFlags) parse(format string, maxRecord int) (err error) {
	f.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && format != "csv" {
			err = fmt.Errorf("--%s requires --format csv", flag.Name)
		}
	})
	if f.separator == "tab" || f.separator == `\t` {
		f.separator = "\t"
	}
	switch {
	case err != nil:
		return err
	case utf8.RuneCountInString(f.separator) > 1 || strings.ContainsAny(f.separator, "\"\r\n"):
		return errors.New("--separator must be 'tab' or one character, not a quote or line end")
	case !slices.Contains([]string{"", ".", ","}, f.decimal):
		return errors.New("--decimal must be a point or a comma")
	case !slices.Contains([]csvjson.SummaryRows{"", csvjson.SkipSummaryRows, csvjson.KeepSummaryRows}, f.SummaryRows):
		return errors.New("--summary-rows must be skip or keep")
	case f.HeaderLine < 0:
		return errors.New("--header-line must be positive")
	case f.set.Changed("columns") && (len(f.Columns) == 0 || slices.Contains(f.Columns, "")):
		return errors.New("--columns must name every column")
	case f.zone != "" && f.TimestampColumn == "":
		return errors.New("--time-zone requires --timestamp-column")
	case f.zone != "":
		data, _ := timezone.Data(f.zone)
		if f.Zone, err = time.LoadLocationFromTZData(f.zone, []byte(data)); err != nil {
			return fmt.Errorf("--time-zone %q is unknown; use a name such as UTC or Europe/Paris", f.zone)
		}
	}
	f.Separator, f.Decimal, f.MaxRowBytes = []rune(f.separator + "\x00")[0], []rune(f.decimal + "\x00")[0], maxRecord
	return nil
}

// checkCSV reads a whole file and rewinds it, so that an invalid file writes nothing.
func checkCSV(file io.ReadSeeker, o csvjson.Options) error {
	rows, err := csvjson.NewReader(file, o)
	for err == nil {
		_, err = rows.Next()
	}
	if !errors.Is(err, io.EOF) {
		return fmt.Errorf("%w (no record was written)", err)
	}
	_, err = file.Seek(0, io.SeekStart)
	return err
}

type csvSource struct {
	in       io.Reader
	flags    csvFlags
	rows     *csvjson.Reader // nil before the first row
	n        int
	defaults defaults
}

func (s *csvSource) next() (recordtext.Input, error) {
	if s.rows == nil {
		rows, err := csvjson.NewReader(s.in, s.flags.Options)
		if errors.Is(err, errInterrupted) {
			err = errors.New("interrupted while looking for the header; no record was written")
		}
		if err != nil {
			return recordtext.Input{}, err
		}
		s.rows = rows
		s.flags.say("Reading CSV from line %d with the columns %q.", rows.FirstLine(), rows.Columns())
	}
	row, err := s.rows.Next()
	if err != nil {
		return recordtext.Input{}, err
	}
	in := recordtext.Input{Partition: -1, Place: recordtext.Place{Index: s.n, Line: row.Line}}
	in.Record = record.Record{Key: row.Key, Value: row.JSON, Timestamp: recordtext.Now()}
	if s.flags.TimestampColumn != "" {
		in.Timestamp = row.Timestamp
	}
	s.n++
	return s.defaults.fill(in), nil
}
