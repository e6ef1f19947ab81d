package metadata

import (
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// A broker stops at a command that it does not know. The image therefore has the format version that all brokers have
// agreed on, and a command of a later version is not proposed before AgreeVersion is applied. Each release has one version.
const (
	// FloorVersion is that of the previous release. A broker raises older data to it before it serves.
	FloorVersion = MaintenanceVersion
	// KnownVersion is that of this release. See Image.Upgraded.
	KnownVersion = DefaultsVersion
)

// The history of the format. Only this package compares with it, because old logs must replay as they first ran.
const (
	// FirstVersion is agreed on as long as nothing else is. Its commands are those of version 1.
	FirstVersion = 1
	// SecurityVersion adds users, tokens, ACLs, quotas, secrets, stage routes and owners of producer ids. It also covers
	// re-keying derivations, and the groups, transactions and topic settings of Kafka clients.
	SecurityVersion = 7
	// OperationsVersion adds the commands and formats for replacing brokers and recovering a cluster.
	OperationsVersion = 8
	// StateVersion adds derivations with state, and write pipelines that apply to records from other topics.
	StateVersion = 9
	// WatermarkVersion adds watermarks, idle timeouts, stage ids, on_error=pause and the accounts of derivations.
	// It also covers the identities of views and of the dead-letter topics of queues, extended user names, and
	// Assignment.Founding.
	WatermarkVersion = 10
	// TableVersion adds stages that read lookup tables or change the format of values.
	TableVersion = 11
	// ConnectorVersion adds links, sinks and sources, and their ACLs.
	ConnectorVersion = 12
	// TierVersion adds tiered storage: its topic settings, and the manifests in entries and snapshots of partitions.
	// It also covers sinks with an Iceberg destination.
	TierVersion = 13
	// CustodyVersion adds encrypted secrets, restored topics, the adoption of tiered objects, and version numbers that skip
	// those lost in a recovery.
	CustodyVersion = 14
	// FlowVersion adds the guarantees that span several steps of a flow.
	FlowVersion = 15
	// InputsVersion adds derivations with several inputs.
	InputsVersion = 16
	// WindowsVersion adds Derivation.PassesTime.
	WindowsVersion = 17
	// DeliveryVersion adds Connector.Skips, Connector.Promoted and further settings of connectors, such as the response rules of HTTP sinks.
	DeliveryVersion = 18
	// ServicesVersion adds further settings of links, sinks and sources, such as OAuth and HMAC schemes, and PutDerivation.Restart.
	ServicesVersion = 19
	// MaintenanceVersion adds the maintenance mode of brokers, the delayed jobs of queues, and share groups.
	MaintenanceVersion = 20
	// DefaultsVersion adds everything that is stored by releases after 0.5.0.
	DefaultsVersion = 21
)

// AgreeVersion says that every broker, from now on, knows the commands of a version. The agreed version never
// falls. It is refused while a registered broker does not know the version.
type AgreeVersion struct {
	Version int `json:"version"`
}

// agreedSince is the agreed version that commands need, by their version, where it is not FirstVersion. A
// command that is new, or of a new version, gets a line with KnownVersion. The lines below FloorVersion apply while this
// broker leads the metadata of a cluster that has not reached it.
var agreedSince = map[string]map[int]int{
	"create_topic":          {2: 2, 3: 3, 4: 7, 5: 8, 6: 12, 7: 13, 8: 14, 9: 15},
	"alter_topic":           {2: 2, 3: 3, 4: 7, 5: 8, 6: 12, 7: 13, 8: 15},
	"set_pipeline":          {2: 2, 3: 2, 4: 3, 5: 4, 6: 7, 7: 8, 8: 9, 9: 11, 10: 15, 11: 19, 12: 21},
	"delete_pipeline":       {2: 2},
	"put_view":              {2: 2, 3: 2, 4: 4, 5: 7, 6: 8, 7: 10, 8: 11, 9: 15, 10: 21},
	"skip_in_view":          {1: 21},
	"delete_view":           {2: 2},
	"put_derivation":        {2: 2, 3: 2, 4: 2, 5: 3, 6: 4, 7: 7, 8: 8, 9: 10, 10: 11, 11: 15, 12: 16, 13: 19, 14: 21},
	"alter_derivation":      {1: 3, 2: 15, 3: 16, 4: 21},
	"halt_derivation":       {1: 5},
	"delete_derivation":     {2: 2},
	"settle_derivation":     {1: 2, 2: 2},
	"allocate_producer_ids": {2: 2, 3: 7},
	"agree_version":         {1: FirstVersion}, // an older broker that meets it stops, as it must
	"register_broker":       {1: 3, 2: 3, 3: 8},
	"drain_and_shrink":      {1: 8},
	"drain_broker":          {1: 3},
	"note_due_header":       {1: 20},
	"set_maintenance":       {1: 20},
	"remove_broker":         {1: 3},
	"move_replicas":         {1: 3},
	"complete_move":         {1: 3},
	"put_user":              {1: 7, 2: 10},
	"delete_user":           {1: 7},
	"add_token":             {1: 7},
	"seed_admin_token":      {1: 7},
	"revoke_token":          {1: 7},
	"add_acls":              {1: 7, 2: 12},
	"delete_acls":           {1: 7},
	"set_quota":             {1: 7},
	"delete_quota":          {1: 7},
	"put_secret":            {1: 7, 2: 14},
	"delete_secret":         {1: 7},
	"put_connector":         {1: 12},
	"alter_connector":       {1: 12, 2: 18},
	"halt_connector":        {1: 12},
	"delete_connector":      {1: 12},
	"stop_linked_topics":    {1: 12},
	"promote_topics":        {1: 12, 2: 19},
	"alter_promotion":       {1: 19},
	"begin_failback":        {1: 19},
	"advance_failback":      {1: 19},
	"mark_tier_store":       {1: 13},
	"adopt_objects":         {1: 14},
	"take_over":             {1: 21},
	"finish_restore":        {1: 14},
	"begin_rebuild":         {1: 21},
	"advance_rebuild":       {1: 21},
	"cancel_rebuild":        {1: 21},
	"note_routes":           {1: 15},
	"note_end":              {1: 15},
	"note_strays":           {1: 15, 2: 21},
	"order_rows":            {1: 15},
	"begin_deployment":      {1: 15},
	"renew_deployment":      {1: 15},
	"hold_steps":            {1: 15},
	"switch_flow":           {1: 15},
	"end_deployment":        {1: 15},
}

// Needs is the version that brokers must have agreed on before a command is proposed.
func Needs(c Command) int {
	kind, version := c.kind()
	needs := max(FirstVersion, agreedSince[kind][version])
	if s, ok := c.(SwitchFlow); ok {
		for _, nested := range s.Commands {
			needs = max(needs, Needs(nested))
		}
	}
	return needs
}

// AgreedVersion is what every broker of the cluster knows.
func (i *Image) AgreedVersion() int { return max(FirstVersion, i.agreed) }

// Upgraded reports whether the cluster has the format version of this release. Until then, a broker may write and send only
// what the previous release reads. It is the only test of the format version that a feature needs.
func (i *Image) Upgraded() bool { return i.agreed >= KnownVersion }

func (AgreeVersion) kind() (string, int) { return "agree_version", 1 }

func (c AgreeVersion) apply(next *Image, _ time.Time) (Result, error) {
	if err := c.check(); err != nil {
		return Result{}, err
	}
	if c.Version <= next.AgreedVersion() {
		return Result{}, nil
	}
	for _, b := range next.Brokers() {
		if b.Knows < c.Version {
			return Result{}, errcode.New(errcode.UnsupportedVersion, "cannot agree on format version %d because broker %s supports up to %d: "+
				"upgrade it, or finalize the upgrade if it holds that version, then retry",
				c.Version, b.ID, b.Knows)
		}
	}
	next.agreed = c.Version
	return Result{Changed: true}, nil
}

// check refuses a version that this broker does not know. In a log it is refused when it is decoded, so that the
// replica stops there.
func (c AgreeVersion) check() error {
	if c.Version < FirstVersion {
		return errcode.New(errcode.InvalidRequest, "there is no version %d of the cluster to agree on", c.Version)
	}
	if c.Version > KnownVersion {
		return errcode.New(errcode.UnsupportedVersion, "the brokers have agreed on version %d of the cluster, this broker supports up to %d", c.Version, KnownVersion)
	}
	return nil
}
