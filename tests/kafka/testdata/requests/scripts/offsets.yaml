coordinator: {FindCoordinator: {}}
coordinator without name: {FindCoordinator: {CoordinatorKey: "", CoordinatorKeys: [""]}}
transaction coordinator: {FindCoordinator: {CoordinatorType: 1}, since: 1}
share coordinator: {FindCoordinator: {CoordinatorType: 2}, since: 6}
unknown group: {OffsetFetch: {}}
describe unknown: {DescribeGroups: {}}
delete unknown: {DeleteGroups: {}}
delete offsets of unknown: {OffsetDelete: {}}
member of unknown group: {OffsetCommit: {Generation: 1, MemberID: nobody}}
commit: {OffsetCommit: {Topics: {Partitions: [{Offset: 9, LeaderEpoch: 0, Metadata: note}, {Partition: 1, Offset: 3}]}}}
committed: {OffsetFetch: {}}
rewind: {OffsetCommit: {Topics: {Partitions: [{Offset: 2}, {Partition: 1, Offset: -1}]}}}
all: {OffsetFetch: {Topics: null, Groups: {Topics: null}}, since: 2}
none: {OffsetFetch: {Topics: [], Groups: {Topics: []}}}
unknown partitions: {OffsetCommit: {Topics: [{Topic: missing}, {Partitions: [{Partition: 2}, {Offset: 4}]}]}}
fetch unknown partitions:
  OffsetFetch: {Topics: &unknown [{Topic: missing}, {Partitions: [0, 2]}], Groups: {Topics: *unknown}}
large metadata: {OffsetCommit: {Topics: {Partitions: [{Metadata: $long}, {Partition: 1, Offset: 5}]}}}
unknown member: {OffsetCommit: {Generation: 1, MemberID: nobody}}
group without name: {OffsetCommit: {Group: ""}}
delete group without name: {DeleteGroups: {Groups: [""]}}
fetch without name: {OffsetFetch: {Group: "", Groups: {Group: ""}}}
describe: {DescribeGroups: {IncludeAuthorizedOperations: true}}
describe as consumer group: {ConsumerGroupDescribe: {}}
list: {ListGroups: {}}
delete offsets: {OffsetDelete: {Topics: [{Topic: missing}, {Partitions: [{}, {Partition: 2}]}]}}
remaining: {OffsetFetch: {}}
delete: {DeleteGroups: {}}
deleted: {OffsetFetch: {}}
