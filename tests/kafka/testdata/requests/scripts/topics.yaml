validate: {CreateTopics: {Topics: {}, ValidateOnly: true}}
create: {CreateTopics: {Topics: {Configs: {Name: retention.ms, Value: 1000000}}}}
exists: {CreateTopics: {Topics: {Topic: $t}}}
defaults: {CreateTopics: {Topics: {Topic: $t-defaults, NumPartitions: -1, ReplicationFactor: -1}}}
assigned: {CreateTopics: {Topics: {Topic: $t-assigned, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: {Replicas: 1}}}}
invalid:
  CreateTopics:
    Topics:
      - {Topic: "a b"}
      - {Topic: ".."}
      - {Topic: ""}
      - {Topic: $t-twice}
      - {Topic: $t-twice}
      - {Topic: $t-partitions, NumPartitions: 0}
      - {Topic: $t-no-replicas, ReplicationFactor: 0}
      - {Topic: $t-replicas, ReplicationFactor: 2}
      - {Topic: $t-both, ReplicaAssignment: {Replicas: 1}}
      - {Topic: $t-broker, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: {Replicas: 9}}
      - {Topic: $t-same, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: {Replicas: [1, 1]}}
      - {Topic: $t-gap, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: {Partition: 1, Replicas: 1}}
      - {Topic: $t-key, Configs: {Name: unknown, Value: 1}}
      - {Topic: $t-value, Configs: {Name: retention.ms, Value: soon}}
      - {Topic: $t-null, Configs: {Name: retention.ms}}
dot: {CreateTopics: {Topics: {Topic: $t.a}}, quiet: true}
underscore: {CreateTopics: {Topics: {Topic: $t_a}}, version: 4}
two underscores: {CreateTopics: {Topics: {Topic: __$t}}, version: 4}
internal name: {Metadata: {Topics: {Topic: __consumer_offsets}}}
validate growth: {CreatePartitions: {Topics: {Count: 9}, ValidateOnly: true}}
grow: {CreatePartitions: {Topics: {}}}
grown: {Metadata: {Topics: {}}, until: "Topics[$t].Partitions[2].Leader=1"}
same count: {CreatePartitions: {Topics: {}}}
shrink: {CreatePartitions: {Topics: {Count: 1}}}
grow unknown: {CreatePartitions: {Topics: {Topic: missing}}}
grow twice: {CreatePartitions: {Topics: [{Count: 4}, {Count: 5}]}}
too few assignments: {CreatePartitions: {Topics: {Count: 5, Assignment: {Replicas: 1}}}}
unknown broker: {CreatePartitions: {Topics: {Count: 4, Assignment: {Replicas: 9}}}}
delete: {DeleteTopics: {TopicNames: $t-new, Topics: {Topic: $t-new}}}
delete unknown: {DeleteTopics: {TopicNames: [missing, "a b"], Topics: [{Topic: missing}, {Topic: "a b"}]}}
delete twice: {DeleteTopics: {TopicNames: [$t, $t], Topics: [{Topic: $t}, {Topic: $t}]}}
delete unknown id: {DeleteTopics: {Topics: {TopicID: ffff}}, since: 6}
delete by both: {DeleteTopics: {Topics: {Topic: $t, TopicID: $id}}, since: 6}
commit: {OffsetCommit: {}}
delete by id: {DeleteTopics: {TopicNames: $t, Topics: {TopicID: $id}}}
deleted: {Metadata: {Topics: {}}, until: "Topics[$t].ErrorCode=UNKNOWN_TOPIC_OR_PARTITION"}
offsets are gone: {OffsetFetch: {}, version: 7, until: "Topics[$t].Partitions[0].Offset=-1"}
