package logs

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// ErrDamaged is returned by log verify when a log has faults.
var ErrDamaged = errors.New("the log is damaged")

func (a commands) logCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "log",
		Short: "Inspect the files of a partition while its broker is stopped",
		Long: `Inspect the files of a partition while its broker is stopped. The files are not modified.

Specify a log by its directory, or as TOPIC/PARTITION under the --data directory.`,
		Example: `  wasmill log verify
  wasmill log verify orders/0 --data /var/lib/wasmill
  wasmill log dump orders/0 --records -n 5`,
	})
	cmd.AddCommand(a.logDump(), a.logVerify())
	return cmd
}

// logFlags say where logs are.
type logFlags struct {
	data string
	live bool

	journal string // the last one that replayed has read
	files   vfs.FS // with its records
}

func (f *logFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.data, "data", "./wasmill-data", "data directory of the broker")
	cmd.Flags().BoolVar(&f.live, "live", false, "read even if a broker has the directory open: the end of the log may look torn")
}

// open makes sure that no broker writes below dir, which is a data directory or inside of one, for as
// long as the result is not closed.
func (f *logFlags) open(dir string) (io.Closer, error) {
	none := io.NopCloser(nil)
	resolved, err := resolvePath(dir)
	if err != nil {
		return nil, err
	}
	data, ok := datadir.Find(vfs.OS(), resolved)
	if !ok || f.live {
		return none, nil
	}
	lock, err := datadir.Lock(vfs.OS(), data.Root())
	switch {
	case errors.Is(err, datadir.ErrInUse):
		return nil, exit.Hinted(fmt.Errorf("a broker has %s open", filepath.FromSlash(data.Root())), "Stop it first, or read the open files with --live.")
	case err != nil && (errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist)):
		return none, nil // a copy that cannot be written to: no broker writes to it
	case err != nil:
		return nil, err
	}
	return lock, nil
}

// replayed returns the file system and path at which dir includes the records that only the journal has after a power
// loss. A running broker's segments are complete without it.
func (f *logFlags) replayed(dir string) (vfs.FS, string, error) {
	resolved, err := resolvePath(dir)
	if err != nil {
		return nil, "", err
	}
	data, ok := datadir.Find(vfs.OS(), resolved)
	if _, err := os.Stat(data.Journal()); !ok || f.live || errors.Is(err, os.ErrNotExist) {
		return vfs.OS(), filepath.ToSlash(dir), nil
	}
	if f.journal != data.Journal() {
		if f.files, err = log.WithJournal(vfs.OS(), data.Journal()); err != nil {
			return nil, "", exit.Hinted(err, "To read the logs without the journal, add --live.")
		}
		f.journal = data.Journal()
	}
	return f.files, resolved, nil
}

// resolvePath returns an absolute path with slashes and, if it exists, without symbolic links.
func resolvePath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if resolved, missing := filepath.EvalSymlinks(absolute); missing == nil {
		absolute = resolved
	}
	return filepath.ToSlash(absolute), err
}

// find is the directory of the log that is named.
func (f *logFlags) find(cmd *cobra.Command, name string) (string, error) {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return name, nil
	}
	topic, number, ok := strings.Cut(name, "/")
	wanted, err := strconv.ParseUint(number, 10, 31)
	if !ok || err != nil {
		return "", exit.Usagef(cmd, "%q is neither a directory nor TOPIC/PARTITION", name)
	}
	logs, err := f.all()
	if err != nil {
		return "", err
	}
	var found []string
	for _, l := range logs {
		if l.Topic.Name == topic && int64(l.Number) == int64(wanted) {
			found = append(found, filepath.FromSlash(l.Dir))
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", exit.Hinted(fmt.Errorf("%w: no log of %s in %s", os.ErrNotExist, name, f.data), "'wasmill log verify --data DIR' lists the available logs.")
	}
	return "", exit.Usagef(cmd, "%s is ambiguous; specify one of the directories: %s", name, strings.Join(found, ", "))
}

// all lists the logs below the data directory.
func (f *logFlags) all() ([]datadir.Partition, error) {
	logs, err := datadir.At(filepath.ToSlash(f.data)).Partitions(vfs.OS())
	if errors.Is(err, os.ErrNotExist) {
		return nil, exit.Hinted(fmt.Errorf("%s holds no logs: %w", f.data, err), "Specify the broker's data directory with --data.")
	}
	return logs, err
}

func (a commands) logVerify() *cobra.Command {
	var f logFlags
	cmd := &cobra.Command{
		Use:   "verify [DIR | TOPIC/PARTITION]...",
		Short: "Verify the integrity of partition logs",
		Long: `Verify the integrity of partition logs: the segment chain, every frame checksum and every record batch.
Each replica is then opened as the broker would open it, with its snapshots and its stored term, except
with --live. Without arguments, all logs under --data are verified; except with --live, the metadata is
read too, and missing replicas are reported. A torn tail is a write that a crash interrupted, and the next
startup removes it. A damaged snapshot that the broker does not need is a warning. Any other fault results
in exit code 1.`,
		Example: "  wasmill log verify --data /var/lib/wasmill\n  wasmill log verify orders/0 --json",
		Args:    cmdline.Args(0, -1),
		RunE: func(cmd *cobra.Command, names []string) error {
			dirs, err := f.named(cmd, names)
			if err != nil {
				return err
			}
			return a.verifyLogs(dirs, &f, len(names) == 0 && !f.live)
		},
	}
	f.register(cmd)
	return cmd
}

// named lists the directories of the logs that are named, or of all.
func (f *logFlags) named(cmd *cobra.Command, names []string) ([]string, error) {
	var dirs []string
	if len(names) == 0 {
		logs, err := f.all()
		for _, l := range logs {
			dirs = append(dirs, filepath.FromSlash(l.Dir))
		}
		return dirs, err
	}
	for _, name := range names {
		dir, err := f.find(cmd, name)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// verified is the stable shape of one log's report.
type verified struct {
	Dir         string     `json:"dir"`
	Segments    int        `json:"segments"`
	Frames      int        `json:"frames"`
	Batches     int        `json:"batches"`
	Bytes       int64      `json:"bytes"`
	FirstIndex  uint64     `json:"first_index"`
	LastIndex   uint64     `json:"last_index"`
	StartOffset int64      `json:"start_offset"`
	EndOffset   int64      `json:"end_offset"`
	TornTail    *logFault  `json:"torn_tail,omitempty"`
	Faults      []logFault `json:"faults"`
	MoreFaults  int        `json:"more_faults,omitempty"`
	Warnings    []logFault `json:"warnings,omitempty"`
}

type logFault struct {
	File    string `json:"file"`
	Pos     int64  `json:"pos"`
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
}

// verifyLogs verifies some logs, and with inventory also that the data directory lacks none.
func (a commands) verifyLogs(dirs []string, f *logFlags, inventory bool) (err error) {
	reports := []verified{}
	var replicas dryRun
	defer func() { err = errors.Join(err, replicas.Close()) }()
	for _, dir := range dirs {
		lock, err := f.open(dir)
		if err != nil {
			return err
		}
		v, err := f.verify(dir, &replicas)
		if err = errors.Join(err, lock.Close()); err != nil {
			return err
		}
		reports = append(reports, v)
	}
	if inventory {
		found, err := f.verifyInventory(&replicas)
		if err != nil {
			return err
		}
		reports = append(reports, found...)
	}
	faults := 0
	for _, v := range reports {
		faults += len(v.Faults) + v.MoreFaults
	}
	err = a.Output(display.ListOf("logs", reports), func(w io.Writer) error {
		for _, v := range reports {
			writeVerified(w, v)
		}
		_, err := fmt.Fprintf(w, "%s, %s\n", display.Plural(int64(len(reports)), "log"), display.Plural(int64(faults), "fault"))
		return err
	})
	if err == nil && faults > 0 {
		err = exit.Hinted(fmt.Errorf("%w: %s", ErrDamaged, display.Plural(int64(faults), "fault")), "Follow the advice for each fault before you start the broker on this directory.")
	}
	return err
}

func (f *logFlags) verifyInventory(replicas *dryRun) ([]verified, error) {
	resolved, err := resolvePath(f.data)
	if err != nil {
		return nil, err
	}
	data, ok := datadir.Find(vfs.OS(), resolved)
	if !ok { // only the partitions were copied
		return nil, nil
	}
	lock, err := f.open(f.data)
	if err != nil {
		return nil, err
	}
	reports, err := replicas.checkInventory(data)
	return reports, errors.Join(err, lock.Close())
}

func (f *logFlags) verify(dir string, replicas *dryRun) (verified, error) {
	fsys, at, err := f.replayed(dir)
	if err != nil {
		return verified{}, err
	}
	r, err := log.Verify(fsys, at)
	v := reportOf(dir, r)
	if err == nil && len(v.Faults) == 0 && !f.live {
		err = replicas.check(fsys, at, &v)
	}
	return v, err
}

func reportOf(dir string, r log.Report) verified {
	v := verified{
		Dir: dir, Segments: r.Segments, Frames: r.Frames, Batches: r.Batches, Bytes: r.Bytes,
		FirstIndex: r.FirstIndex, LastIndex: r.LastIndex, StartOffset: r.StartOffset, EndOffset: r.EndOffset,
		Faults: []logFault{}, MoreFaults: r.MoreFaults,
	}
	for _, f := range r.Faults {
		v.Faults = append(v.Faults, logFault(f))
	}
	if r.TornTail != nil {
		torn := logFault(*r.TornTail)
		v.TornTail = &torn
	}
	return v
}

func writeVerified(w io.Writer, v verified) {
	state := "ok"
	if n := len(v.Faults) + v.MoreFaults; n > 0 {
		state = display.Plural(int64(n), "fault")
	}
	fmt.Fprintf(w, "%s: %s; offsets %d to %d, %s, %s, %s\n", v.Dir, state, v.StartOffset, v.EndOffset,
		display.Plural(int64(v.Segments), "segment"), display.Plural(int64(v.Frames), "frame"), display.Size(v.Bytes))
	if t := v.TornTail; t != nil {
		fmt.Fprintf(w, "  torn tail in %s at byte %d: %s\n    %s\n", t.File, t.Pos, t.Problem, t.Advice)
	}
	for _, f := range slices.Concat(v.Faults, v.Warnings) {
		fmt.Fprintf(w, "  %s at byte %d: %s\n    %s\n", f.File, f.Pos, f.Problem, f.Advice)
	}
	if v.MoreFaults > 0 {
		fmt.Fprintf(w, "  ... and %s more\n", display.Count(v.MoreFaults))
	}
}

func (a commands) logDump() *cobra.Command {
	var f logFlags
	var d dumper
	cmd := &cobra.Command{
		Use:   "dump DIR | TOPIC/PARTITION",
		Short: "Show the contents of a log, frame by frame",
		Example: `  wasmill log dump orders/0 --data /var/lib/wasmill
  wasmill log dump orders/0 --records --offset 1200 -n 1
  wasmill log dump orders/0 --json | jq 'select(.type == "LogCommand").batches[].count'`,
		Args: cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			dir, err := f.find(cmd, given[0])
			if err != nil {
				return err
			}
			lock, err := f.open(dir)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, lock.Close()) }()
			if n, err := strconv.ParseInt(filepath.Base(dir), 10, 32); err == nil {
				d.number = int32(n)
			}
			fsys, at, err := f.replayed(dir)
			if err != nil {
				return err
			}
			d.w = bufio.NewWriter(a.Out)
			d.json = a.JSON
			err = log.Dump(fsys, at, d.frame)
			if errors.Is(err, errDumpLimit) {
				err = nil
			}
			return errors.Join(err, d.w.Flush())
		},
	}
	f.register(cmd)
	cmd.Flags().BoolVar(&d.records, "records", false, "show the records too")
	cmd.Flags().Int64Var(&d.from, "offset", 0, "begin at the frame with this offset")
	cmd.Flags().Int64VarP(&d.most, "count", "n", 0, "stop after this many frames; 0: no limit")
	return cmd
}
