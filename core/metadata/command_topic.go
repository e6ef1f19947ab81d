package metadata

// CreateTopic makes a topic. Zero Partitions or Replication mean 1.
type CreateTopic struct {
	Name        string            `json:"name"`
	Partitions  int32             `json:"partitions,omitempty"`
	Replication int16             `json:"replication,omitempty"`
	Config      map[string]string `json:"config,omitempty"`
	// Replicas are the brokers of every partition, the preferred leader first, as package placement chooses them. Nil
	// puts all partitions at the cluster's first broker alone.
	Replicas [][]string `json:"replicas,omitempty"`
	// Extended lets Config have what only ParseExtendedConfig accepts.
	Extended bool `json:"extended,omitempty"`
	// Link creates the read-only copy of another cluster's topic.
	Link *TopicLink `json:"link,omitempty"`
	// Tiered lets Config enable tiered storage. Without it, the command is refused, as earlier versions refused it.
	Tiered bool `json:"tiered,omitempty"`
	// Restoring creates a topic that clients can neither read nor write until FinishRestore. See Topic.Restoring.
	Restoring string `json:"restoring,omitempty"`
	// Fed, Merged and Aliases are those of a restored Topic.
	Fed     bool          `json:"fed,omitempty"`
	Merged  bool          `json:"merged,omitempty"`
	Aliases *FieldAliases `json:"aliases,omitempty"`
}

// AlterTopic changes a topic. Partitions may only grow (0: unchanged); a null value in Config resets the
// key to its default.
type AlterTopic struct {
	Name       string             `json:"name"`
	Partitions int32              `json:"partitions,omitempty"`
	Config     map[string]*string `json:"config,omitempty"`
	// Replication is how many replicas each partition is to have (0: unchanged). Those that there are stay until
	// MoveReplicas.
	Replication int16 `json:"replication,omitempty"`
	// Replicas are the brokers of the partitions that are added, as in CreateTopic.
	Replicas [][]string `json:"replicas,omitempty"`
	Extended bool       `json:"extended,omitempty"` // as in CreateTopic
	// Linked is the id of the topic if its link makes the change.
	Linked TopicID `json:"linked,omitempty"`
	Tiered bool    `json:"tiered,omitempty"` // as in CreateTopic
	// Ends are the end offsets of the existing partitions, if partitions are added. See Growth.
	Ends []int64 `json:"ends,omitempty"`
	// Followers are the derived topics in which keys also move if partitions are added, because their records keep the
	// partition numbers of this topic before or after the change.
	Followers []string `json:"followers,omitempty"`
	// Aliases is a report of the link's source.
	Aliases *FieldAliases `json:"aliases,omitempty"`
	Fed     bool          `json:"fed,omitempty"`    // sets Topic.Fed
	Merged  bool          `json:"merged,omitempty"` // sets Topic.Merged
}

// DeleteTopic removes a topic and its write pipeline. It is refused while anything else names it.
type DeleteTopic struct {
	Name string `json:"name"`
}

func (c CreateTopic) kind() (string, int) {
	return "create_topic", max(since(2, setsSecond(c.Config)), since(3, len(c.Replicas) > 0 || setsThird(c.Config)),
		since(4, c.Extended), since(5, c.Extended && (setsSubject(c.Config) || setsAppendTime(c.Config))), since(6, c.Link != nil),
		since(7, c.Tiered), since(8, c.Restoring != ""), since(9, c.Fed || c.Merged || c.Aliases != nil))
}

func (c AlterTopic) kind() (string, int) {
	return "alter_topic", max(since(2, setsSecond(c.Config)), since(3, len(c.Replicas) > 0 || c.Replication != 0 || setsThird(c.Config)),
		since(4, c.Extended), since(5, c.Extended && (setsSubject(c.Config) || setsAppendTime(given(c.Config)))), since(6, c.Linked != 0),
		since(7, c.Tiered), since(8, len(c.Ends)+len(c.Followers) > 0 || c.Aliases != nil || c.Fed || c.Merged))
}

func (DeleteTopic) kind() (string, int) { return "delete_topic", 1 }
