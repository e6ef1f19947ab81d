package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/offline/backup"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const restoreHelp = `Restore a backup into a new or empty data directory, then start a broker on it. The restored
cluster has a new id and never contacts the original.

By default, one broker gets all data, and other brokers can join it. To restore several brokers directly,
run the command on each with its own --broker-id and otherwise the same options, including --peers and
--cluster-token. Each broker then reads only its share.

Records that were in the original's tier store go to the data directory. With --tier-store, they go to the
new cluster's own directory in that store instead; start the brokers with the same --tier-store.

With --topic, restore one topic into the running cluster instead, with its settings and its committed
records at their offsets. It never replaces a topic. Clients cannot use the topic until it is complete;
repeat an interrupted command to continue. With authentication, this requires the superuser.

` + locationHelp

// restoreFlags are the flags of restore.
type restoreFlags struct {
	storeFlags
	backup.RestoreOptions
	id    string
	peers []string

	tierStore, tierEndpoint string
	tierEncryption          encryptionFlags

	topic  backup.TopicOptions
	config []string
}

func (a commands) restoreCommand() *cobra.Command {
	f := &restoreFlags{storeFlags: storeFlags{Env: a.Env}}
	cmd := &cobra.Command{
		Use:   "restore LOCATION (--data DIR | --topic TOPIC)",
		Short: "Restore a backup as a new cluster, or one topic into a running cluster",
		Long:  restoreHelp,
		Example: `  wasmill restore /backup/wasmill --data /var/lib/wasmill
  wasmill restore /backup/wasmill --topic orders --as orders-restored
  wasmill restore s3://backups/wasmill --data data --broker-id 2 --peers 1=a:8641,2=b:8641 --cluster-token drill`,
		Args: cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			if f.MaxReplication < 0 {
				return exit.Usagef(cmd, "--max-replication must be at least 1")
			}
			if cmd.Flags().Changed("topic") {
				return f.restoreTopic(cmd, given[0])
			}
			if err := cmp.Or(refuseFlags(cmd, "needs --topic", topicFlags), f.complete(), f.openTierStore(given[0])); err != nil {
				return exit.Usagef(cmd, "%w", err)
			}
			var restored *backup.Restored
			err := f.with(cmd, given[0], func(r *backup.Repository) error {
				m, err := r.Find(cmd.Context(), f.id)
				if err == nil {
					restored, err = r.Restore(cmd.Context(), m, f.RestoreOptions)
				}
				if err == nil && m.Incomplete() != nil {
					f.Warn("%v. Consumers skip these offsets. If 'wasmill backup list' shows a complete backup, "+
						"'wasmill restore --topic' brings the topic back from that one", m.Incomplete())
				}
				return err
			})
			if err != nil {
				return err
			}
			return f.print(restored)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.DataDir, "data", "", "new or empty data directory for a new cluster")
	flags.StringVar(&f.id, "backup", "", "id of the backup (default: the newest)")
	flags.StringVar(&f.BrokerID, "broker-id", "", "id of the broker that will use the directory (default 1)")
	flags.StringSliceVar(&f.peers, "peers", nil, "all brokers of the new cluster, as ID=HOST:PEERPORT or ID=HOST:PEERPORT/RACK")
	flags.StringVar(&f.Token, "cluster-token", "", "name that the brokers in --peers share; use a new one for each restore")
	flags.Int16Var(&f.MaxReplication, "max-replication", 0, "lower greater replication factors to this one")
	flags.BoolVar(&f.KeepRecords, "keep-records", false, "remove the topics' retention limits, so that no old record expires")
	flags.BoolVar(&f.AllowIncomplete, "allow-incomplete", false, "restore although the backup lacks some records")
	flags.StringVar(&f.tierStore, "tier-store", "", "directory or s3://BUCKET/PREFIX for tiered records (default: restore them to --data)")
	f.tierEncryption.addTo(cmd, "tier", "--tier-store")
	flags.StringVar(&f.tierEndpoint, "tier-endpoint", "", "URL of the S3-compatible store of --tier-store (AWS_ENDPOINT_URL)")
	f.addTopicFlags(cmd)
	return f.addTo(cmd, true)
}

// complete checks the flags and fills in the options.
func (f *restoreFlags) complete() error {
	switch {
	case f.DataDir == "":
		return errors.New("--data is required, or --topic for a running cluster")
	case len(f.peers) > 0 && (f.Token == "" || f.BrokerID == ""):
		return errors.New("--peers needs --cluster-token and --broker-id")
	case len(f.peers) == 0 && f.Token != "":
		return errors.New("--cluster-token needs --peers")
	}
	f.FS, f.RestoreOptions.Version, f.BrokerID = vfs.OS(), f.Env.Version, cmp.Or(f.BrokerID, "1")
	dir, err := filepath.Abs(f.DataDir)
	if err != nil {
		return err
	}
	f.DataDir = filepath.ToSlash(dir)
	for _, text := range f.peers {
		b, err := parsePeer(strings.TrimSpace(text))
		if err != nil {
			return err
		}
		if slices.ContainsFunc(f.Brokers, func(o metadata.Broker) bool { return o.ID == b.ID || o.Peer == b.Peer }) {
			return fmt.Errorf("--peers repeats the id or address of %q", text)
		}
		f.Brokers = append(f.Brokers, b)
	}
	if len(f.peers) > 0 && !slices.ContainsFunc(f.Brokers, func(b metadata.Broker) bool { return b.ID == f.BrokerID }) {
		return fmt.Errorf("--peers does not list broker %q", f.BrokerID)
	}
	return metadata.CheckName(errcode.InvalidRequest, "broker", f.BrokerID)
}

// openTierStore sets the option TierStore, for a restore from the given location.
func (f *restoreFlags) openTierStore(location string) (err error) {
	if f.tierStore == "" {
		if f.tierEncryption != (encryptionFlags{}) {
			return errors.New("--tier-encryption and --tier-kms-key-id need --tier-store")
		}
		if f.tierEndpoint != "" {
			return errors.New("--tier-endpoint needs --tier-store")
		}
		return nil
	}
	f.TierStore, err = objectstore.Open(f.tierStore, f.tierEndpoint, f.Getenv, f.storeTimeout)
	if err == nil {
		err = f.TierStore.Encrypt(f.tierEncryption.kind, f.tierEncryption.kmsKeyID)
	}
	// A missing endpoint may stand for the other one.
	sameService := f.endpoint == "" || f.tierEndpoint == "" || f.endpoint == f.tierEndpoint
	switch {
	case err != nil:
		return fmt.Errorf("--tier-store: %w", err)
	case objectstore.Within(f.tierStore, f.DataDir):
		return errors.New("--tier-store is inside the data directory; choose a directory that survives the loss of this broker")
	case sameService && objectstore.Within(f.tierStore, location):
		return errors.New("--tier-store is inside the backup location; choose another directory or prefix")
	}
	return nil
}

func parsePeer(text string) (b metadata.Broker, err error) {
	var address string
	b.ID, address, _ = strings.Cut(text, "=")
	b.Peer, b.Rack, _ = strings.Cut(address, "/")
	host, port, _ := net.SplitHostPort(b.Peer)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" || b.ID == "" {
		return b, fmt.Errorf("--peers has %q; use ID=HOST:PEERPORT or ID=HOST:PEERPORT/RACK", text)
	}
	return b, nil
}

func (f *restoreFlags) print(r *backup.Restored) error {
	if len(r.Lowered) > 0 {
		f.Warn("the replication factor of %s was lowered to %d", display.Plural(int64(len(r.Lowered)), "topic"), r.Replication)
	}
	if len(f.Brokers) == 0 && r.Replication > 1 {
		f.Say("Topics have up to %d replicas. They stay under-replicated until the cluster has that many brokers.",
			r.Replication)
	}
	if f.TierStore != nil {
		f.Say("Start the broker with the same --tier-store.")
	}
	if len(r.Expiring) > 0 {
		f.Say("Retention deletes expired records of %s once the broker starts. To prevent that, restore with "+
			"--keep-records.", display.Plural(int64(len(r.Expiring)), "topic"))
	}
	return f.Output(r, func(w io.Writer) error {
		kind := "backup"
		if len(r.Incomplete) > 0 {
			kind = "incomplete backup"
		}
		_, err := fmt.Fprintf(w, "Restored %s %s as broker %s of the new cluster %s: %s, %s\n",
			kind, r.Backup, r.BrokerID, r.ClusterID, display.Plural(int64(r.Partitions), "partition"), display.Size(r.Bytes))
		return err
	})
}
