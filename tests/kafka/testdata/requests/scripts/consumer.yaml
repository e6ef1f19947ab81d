describe unknown: {ConsumerGroupDescribe: {}}
no group name: {ConsumerGroupHeartbeat: {Group: "", RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: []}}
no subscription: {ConsumerGroupHeartbeat: {RebalanceTimeoutMillis: 600000, Topics: []}}
no timeout: {ConsumerGroupHeartbeat: {SubscribedTopicNames: $t, Topics: []}}
unknown assignor:
  {ConsumerGroupHeartbeat: {RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: [], ServerAssignor: x}}
invalid pattern:
  {ConsumerGroupHeartbeat: {Group: $t-other, RebalanceTimeoutMillis: 600000, SubscribedTopicRegex: "(", Topics: []}, since: 1}
unknown group: {ConsumerGroupHeartbeat: {MemberEpoch: 1}}
join:
  ConsumerGroupHeartbeat: {RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: [], ServerAssignor: range}
  save: {epoch: MemberEpoch}
acknowledge: {ConsumerGroupHeartbeat: {MemberEpoch: $epoch, Topics: {Partitions: [0, 1]}}}
describe: {ConsumerGroupDescribe: {IncludeAuthorizedOperations: true}}
describe as classic group: {DescribeGroups: {}}
list: {ListGroups: {}}
future epoch: {ConsumerGroupHeartbeat: {MemberEpoch: $epoch+5}}
unknown member: {ConsumerGroupHeartbeat: {MemberID: nobody, MemberEpoch: $epoch}}
commit: {OffsetCommit: {Generation: $epoch, MemberID: one}}
commit in future epoch: {OffsetCommit: {Generation: $epoch+5, MemberID: one}, since: 9}
commit of unknown member: {OffsetCommit: {Generation: $epoch, MemberID: nobody}, since: 9}
commit without member: {OffsetCommit: {}}
fetch: {OffsetFetch: {Groups: {MemberID: one, MemberEpoch: $epoch}}, since: 9}
fetch in future epoch: {OffsetFetch: {Groups: {MemberID: one, MemberEpoch: $epoch+5}}, since: 9}
fetch of unknown member: {OffsetFetch: {Groups: {MemberID: nobody, MemberEpoch: $epoch}}, since: 9}
delete in use: {DeleteGroups: {}}
delete offsets in use: {OffsetDelete: {}}
classic member: {JoinGroup: {}, version: 9}
second joins:
  ConsumerGroupHeartbeat: {MemberID: two, InstanceID: pod, RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: []}
  save: {two: MemberEpoch}
instance in use:
  ConsumerGroupHeartbeat: {MemberID: three, InstanceID: pod, RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: []}
reconciling: {ListGroups: {}}
leave: {ConsumerGroupHeartbeat: {MemberEpoch: -1}}
second takes over: {ConsumerGroupHeartbeat: {MemberID: two, InstanceID: pod, MemberEpoch: $two}}
second restarts: {ConsumerGroupHeartbeat: {MemberID: two, InstanceID: pod, MemberEpoch: -2}}
second returns:
  ConsumerGroupHeartbeat: {MemberID: three, InstanceID: pod, RebalanceTimeoutMillis: 600000, SubscribedTopicNames: $t, Topics: []}
remove: {LeaveGroup: {Members: {InstanceID: pod}}, version: 3}
empty: {ConsumerGroupDescribe: {}}
delete: {DeleteGroups: {}}
