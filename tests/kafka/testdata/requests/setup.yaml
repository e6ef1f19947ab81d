# Precedes every script. The type step in script_test.go describes the format.
create: {CreateTopics: {Topics: {Topic: $t, NumPartitions: 2}}, quiet: true}
await leader 0: {ListOffsets: {}, until: "Topics[$t].Partitions[0].ErrorCode=NONE", quiet: true}
await leader 1:
  {ListOffsets: {Topics: {Partitions: {Partition: 1}}}, until: "Topics[$t].Partitions[1].ErrorCode=NONE", quiet: true}
identify:
  Metadata: {Topics: {}}
  version: 12
  save: {id: "Topics[$t].TopicID", leader: "Topics[$t].Partitions[0].LeaderEpoch"}
  quiet: true
await group coordinator: {FindCoordinator: {}, quiet: true}
await transaction coordinator: {FindCoordinator: {CoordinatorType: 1}, version: 1, quiet: true}
