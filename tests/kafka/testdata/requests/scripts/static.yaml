join: {JoinGroup: {InstanceID: pod}, version: 5, save: {first: MemberID}}
sync: {SyncGroup: {InstanceID: pod, GroupAssignment: {MemberID: $first, MemberAssignment: all}}, version: 3}
restart as leader: {JoinGroup: {InstanceID: pod}, version: 9, save: {second: MemberID}}
keeps assignment: {SyncGroup: {MemberID: $second, InstanceID: pod}, version: 3}
fenced heartbeat: {Heartbeat: {InstanceID: pod}}
fenced join: {JoinGroup: {MemberID: $first, InstanceID: pod}}
fenced sync: {SyncGroup: {InstanceID: pod}}
fenced commit: {OffsetCommit: {Generation: 1, MemberID: $first, InstanceID: pod}}
fenced leave: {LeaveGroup: {Members: {MemberID: $first, InstanceID: pod}}}
describe: {DescribeGroups: {}}
restart of old client: {JoinGroup: {InstanceID: pod}, version: 5, save: {first: MemberID}}
remove: {LeaveGroup: {Members: [{InstanceID: pod}, {InstanceID: other}]}, version: 3}
empty: {DescribeGroups: {}}
