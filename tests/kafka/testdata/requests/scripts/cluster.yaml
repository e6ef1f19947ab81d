versions: {ApiVersions: {}}
future version: {ApiVersions: {}, version: 99}
invalid software name: {ApiVersions: {ClientSoftwareName: "a b"}, since: 3}
topic: {Metadata: {Topics: {}}}
all topics: {Metadata: {}}
no topics: {Metadata: {Topics: []}}
unknown topic: {Metadata: {Topics: {Topic: missing}, AllowAutoTopicCreation: true}}
invalid topic: {Metadata: {Topics: {Topic: "a b"}, AllowAutoTopicCreation: true}}
invalid topic without creation: {Metadata: {Topics: {Topic: "a b"}}}
repeated topic: {Metadata: {Topics: [{}, {}]}}
by id: {Metadata: {Topics: {Topic: null, TopicID: $id}}, since: 12}
unknown id: {Metadata: {Topics: {Topic: null, TopicID: ffff}}, since: 12}
operations: {Metadata: {Topics: {}, IncludeTopicAuthorizedOperations: true}}
cluster: {DescribeCluster: {}}
cluster operations: {DescribeCluster: {IncludeClusterAuthorizedOperations: true}}
controllers: {DescribeCluster: {EndpointType: 2}}
unknown endpoint type: {DescribeCluster: {EndpointType: 9}}
partitions: {DescribeTopicPartitions: {Topics: [{}, {Topic: missing}]}}
first page: {DescribeTopicPartitions: {Topics: {}, ResponsePartitionLimit: 1}}
second page: {DescribeTopicPartitions: {Topics: {}, Cursor: {Topic: $t, Partition: 1}}}
reassignments: {ListPartitionReassignments: {}}
reassignments of topics: {ListPartitionReassignments: {Topics: [{}, {Topic: missing}]}}
reassign: {AlterPartitionAssignments: {Topics: [{}, {Topic: missing}]}}
reassign to unknown broker: {AlterPartitionAssignments: {Topics: {Partitions: [{Replicas: 9}, {Partition: 1, Replicas: []}]}}}
cancel no reassignment: {AlterPartitionAssignments: {Topics: {Partitions: [{}, {Partition: 2}]}}}
elect: {ElectLeaders: {Topics: [{Partitions: [0, 2]}, {Topic: missing}]}}
elect unclean: {ElectLeaders: {ElectionType: 1, Topics: {}}}
elect all: {ElectLeaders: {}, since: 1}
log dirs: {DescribeLogDirs: {Topics: [{Partitions: [1, 2]}, {Topic: missing}]}}
all log dirs: {DescribeLogDirs: {}}
