# A user without permissions asks about a topic, a group and a transactional id that exist.
group: {OffsetCommit: {}}
producer: {InitProducerID: {}, save: {pid: ProducerID, epoch: ProducerEpoch}}
produce: {Produce: {}, on: ann}
fetch: {Fetch: {}, on: ann}
list offsets: {ListOffsets: {}, on: ann}
offset for leader epoch: {OffsetForLeaderEpoch: {Topics: {}}, on: ann}
metadata: {Metadata: {Topics: [{}, {Topic: missing}]}, on: ann}
describe topic partitions: {DescribeTopicPartitions: {Topics: {}}, on: ann}
describe cluster: {DescribeCluster: {IncludeClusterAuthorizedOperations: true}, on: ann}
describe producers: {DescribeProducers: {Topics: {}}, on: ann}
elect leaders: {ElectLeaders: {Topics: {}}, on: ann}
list partition reassignments: {ListPartitionReassignments: {}, on: ann}
alter partition assignments: {AlterPartitionAssignments: {Topics: {}}, on: ann}
create topics: {CreateTopics: {Topics: {}}, on: ann}
create partitions: {CreatePartitions: {Topics: {}}, on: ann}
delete topics: {DeleteTopics: {TopicNames: $t, Topics: {Topic: $t}}, on: ann}
delete records: {DeleteRecords: {Topics: {}}, on: ann}
describe log dirs: {DescribeLogDirs: {}, on: ann}
describe configs: {DescribeConfigs: {Resources: [{}, {ResourceType: 4, ResourceName: 1}]}, on: ann}
alter configs: {AlterConfigs: {Resources: {}}, on: ann}
incremental alter configs: {IncrementalAlterConfigs: {Resources: {}}, on: ann}
find coordinator: {FindCoordinator: {}, on: ann}
offset commit: {OffsetCommit: {}, on: ann}
offset fetch: {OffsetFetch: {}, on: ann}
offset delete: {OffsetDelete: {}, on: ann}
join group: {JoinGroup: {}, on: ann}
sync group: {SyncGroup: {}, on: ann}
heartbeat: {Heartbeat: {}, on: ann}
leave group: {LeaveGroup: {}, on: ann}
list groups: {ListGroups: {}, on: ann}
describe groups: {DescribeGroups: {}, on: ann}
delete groups: {DeleteGroups: {}, on: ann}
consumer group heartbeat: {ConsumerGroupHeartbeat: {RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: []}, on: ann}
consumer group describe: {ConsumerGroupDescribe: {}, on: ann}
init producer id: {InitProducerID: {}, on: ann}
add partitions to txn: {AddPartitionsToTxn: {}, on: ann}
add offsets to txn: {AddOffsetsToTxn: {}, on: ann}
txn offset commit: {TxnOffsetCommit: {}, on: ann}
end txn: {EndTxn: {}, on: ann}
describe transactions: {DescribeTransactions: {}, on: ann}
list transactions: {ListTransactions: {}, on: ann}
describe acls: {DescribeACLs: {}, on: ann}
create acls: {CreateACLs: {Creations: {}}, on: ann}
delete acls: {DeleteACLs: {Filters: {}}, on: ann}
describe user scram credentials: {DescribeUserSCRAMCredentials: {Users: {Name: ann}}, on: ann}
alter user scram credentials: {AlterUserSCRAMCredentials: {Upsertions: {}}, on: ann}
describe client quotas: {DescribeClientQuotas: {}, on: ann}
alter client quotas: {AlterClientQuotas: {Entries: {}}, on: ann}
all topics: {Metadata: {}, on: ann}
topic by id: {Metadata: {Topics: {Topic: null, TopicID: $id}}, since: 12, on: ann}
idempotence: {InitProducerID: {TransactionalID: null}, on: ann}
