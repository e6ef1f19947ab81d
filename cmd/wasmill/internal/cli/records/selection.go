package records

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// selection is which records of a topic or a view a command reads.
type selection struct {
	from, until string
	offset      string
	partitions  []int32
	key         string
	hasKey      bool
	since       time.Time // of --from; zero unless that is a time
	modules     []string
	configs     []string
	maxBytes    int
}

const selectionHelp = `
A position is earliest, latest, an offset, a time (2026-01-31T08:00:00Z, 2026-01-31, in UTC), or a
relative time (-90s, -1h, -7d). Times select records by their timestamps, in whatever order the records
were written, so --until with a time reads to the end of the log.`

func (a commands) registerSelection(cmd *cobra.Command, s *selection) {
	fl := cmd.Flags()
	fl.StringVar(&s.from, "from", client.Earliest, "start position")
	fl.StringVar(&s.until, "until", client.Latest, "end position (exclusive); at most the end of the log when the command starts")
	fl.StringVarP(&s.offset, "offset", "o", "", "start offset, or one per partition: 0:1200,1:37")
	fl.Int32SliceVarP(&s.partitions, "partition", "p", nil, "partitions to read, comma-separated (default all)")
	fl.StringVarP(&s.key, "key", "k", "", "only records with this key")
	fl.StringArrayVar(&s.modules, "module", nil, "module NAME[@VERSION] to apply to this read only, repeatable")
	fl.StringArrayVar(&s.configs, "module-config", nil, "configuration of the corresponding --module, JSON or @FILE")
	fl.IntVar(&s.maxBytes, "max-bytes", 1<<20, "maximum fetch size per partition")
	completion.Values(cmd, "from", client.Earliest, client.Latest, "-1h", "-1d")
	completion.Values(cmd, "until", client.Latest, "-1h", "-1d")
	completion.Flag(cmd, "module", a.Names(completion.Modules))
}

// options are those of a consumer that reads the selection to its end.
func (s *selection) options(cmd *cobra.Command, name string) (o client.ConsumerOptions, err error) {
	s.hasKey = cmd.Flags().Changed("key")
	o = client.ConsumerOptions{Topic: name, Partitions: s.partitions, MaxBytes: s.maxBytes}
	now := time.Now()
	if o.Start, err = cmdline.ParsePlace(s.from, now); err != nil {
		return o, exit.Usagef(cmd, "--from: %w", err)
	}
	s.since, _ = time.Parse(time.RFC3339Nano, o.Start)
	if o.End, err = cmdline.ParsePlace(s.until, now); err != nil {
		return o, exit.Usagef(cmd, "--until: %w", err)
	}
	if s.offset != "" {
		one := !strings.Contains(s.offset, ":")
		if one && cmd.Flags().Changed("from") {
			return o, exit.Usagef(cmd, "--offset and --from are mutually exclusive, unless --offset names partitions")
		}
		if one {
			if n, err := strconv.ParseInt(s.offset, 10, 64); err != nil || n < 0 {
				return o, exit.Usagef(cmd, "--offset %s: an offset must be a non-negative integer; --tail reads from the end", s.offset)
			}
			o.Start = s.offset
		} else if o.Offsets, err = parseOffsets(s.offset); err != nil {
			return o, exit.Usagef(cmd, "--offset: %w", err)
		}
	}
	o.Stages, err = adHocStages(cmd, s.modules, s.configs)
	return o, err
}

// wants reports whether a record is selected.
func (s *selection) wants(r *client.ConsumedRecord) bool {
	if !s.since.IsZero() && r.Timestamp < s.since.UnixMilli() {
		return false
	}
	return !s.hasKey || r.Key != nil && bytes.Equal(r.Key, []byte(s.key))
}

// parseOffsets reads PARTITION:OFFSET, comma-separated.
func parseOffsets(text string) (map[int32]int64, error) {
	out := map[int32]int64{}
	for _, pair := range strings.Split(text, ",") {
		p, o, _ := strings.Cut(pair, ":")
		partition, err := strconv.ParseInt(p, 10, 32)
		offset, offsetErr := strconv.ParseInt(o, 10, 64)
		if err != nil || offsetErr != nil || partition < 0 || offset < 0 {
			return nil, fmt.Errorf("%q is not PARTITION:OFFSET", pair)
		}
		if _, twice := out[int32(partition)]; twice {
			return nil, fmt.Errorf("partition %d is listed twice", partition)
		}
		out[int32(partition)] = offset
	}
	return out, nil
}
