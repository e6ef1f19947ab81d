no group name: {JoinGroup: {Group: ""}}
short session: {JoinGroup: {SessionTimeoutMillis: 10}}
long session: {JoinGroup: {SessionTimeoutMillis: 2000000000}}
no protocols: {JoinGroup: {Group: $t-other, Protocols: []}}
join unknown group: {JoinGroup: {MemberID: nobody}}
sync unknown group: {SyncGroup: {MemberID: nobody}}
heartbeat to unknown group: {Heartbeat: {MemberID: nobody}}
leave unknown group: {LeaveGroup: {MemberID: nobody, Members: {MemberID: nobody}}}
get member id: {JoinGroup: {}, since: 4, save: {first: MemberID}}
join: {JoinGroup: {MemberID: $first}, save: {first: MemberID}}
completing: {DescribeGroups: {}}
heartbeat before sync: {Heartbeat: {}}
commit before sync: {OffsetCommit: {Generation: 1, MemberID: $first}}
sync other generation: {SyncGroup: {Generation: 2}}
sync other protocol: {SyncGroup: {Protocol: sticky}, since: 5}
sync: {SyncGroup: {GroupAssignment: {MemberID: $first, MemberAssignment: all}}}
sync again: {SyncGroup: {}}
stable: {DescribeGroups: {}}
list: {ListGroups: {StatesFilter: stable, TypesFilter: classic}}
list others: {ListGroups: {StatesFilter: Empty}}
heartbeat: {Heartbeat: {}}
heartbeat of other generation: {Heartbeat: {Generation: 2}}
heartbeat of unknown member: {Heartbeat: {MemberID: nobody}}
commit: {OffsetCommit: {Generation: 1, MemberID: $first}}
commit of other generation: {OffsetCommit: {Generation: 2, MemberID: $first}}
commit without member: {OffsetCommit: {}}
delete offsets in use: {OffsetDelete: {}}
delete in use: {DeleteGroups: {}}
other type: {JoinGroup: {ProtocolType: connect}}
other protocol: {JoinGroup: {Protocols: {Name: sticky}}}
unknown member: {JoinGroup: {MemberID: nobody}}

get second id: {JoinGroup: {}, since: 4, save: {second: MemberID}}
second joins: {JoinGroup: {MemberID: $second}, on: admin2, later: true}
rebalance: {Heartbeat: {}, until: ErrorCode=REBALANCE_IN_PROGRESS}
commit during rebalance: {OffsetCommit: {Generation: 1, MemberID: $first}}
sync during rebalance: {SyncGroup: {}}
leader rejoins: {JoinGroup: {MemberID: $first}, on: admin3, later: true}
second has joined: {on: admin2, receive: true, save: {second: MemberID}}
leader has joined: {on: admin3, receive: true}
second syncs: {SyncGroup: {Generation: 2, MemberID: $second}, on: admin2, later: true}
leader syncs: {SyncGroup: {Generation: 2, GroupAssignment: {MemberID: $second, MemberAssignment: half}}}
second has synced: {on: admin2, receive: true}
follower rejoins unchanged: {JoinGroup: {MemberID: $second}}
unknown member leaves: {LeaveGroup: {MemberID: nobody, Members: {MemberID: nobody}}}
leader leaves: {LeaveGroup: {}}
preparing: {DescribeGroups: {}}
second leads: {JoinGroup: {MemberID: $second}}
second leaves: {LeaveGroup: {MemberID: $second, Members: {MemberID: $second}}}
empty: {DescribeGroups: {}}
commit to empty: {OffsetCommit: {}}
delete: {DeleteGroups: {}}
