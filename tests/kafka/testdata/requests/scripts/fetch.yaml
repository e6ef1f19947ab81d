empty: {Fetch: {}}
offsets of empty: {ListOffsets: {Topics: {Partitions: [{Timestamp: -2}, {Partition: 1, Timestamp: 0}]}}}
newest of empty: {ListOffsets: {Topics: {Partitions: {Timestamp: -3}}}}
write: {Produce: {Topics: {Partitions: [{Records: {Values: [a, b, c]}}, {Partition: 1}]}}}
write more: {Produce: {Topics: {Partitions: {Records: {Values: [d, e], Time: $now+100}}}}}
all: {Fetch: {Topics: {Partitions: [{}, {Partition: 1}]}}}
committed: {Fetch: {IsolationLevel: 1}}
within a batch: {Fetch: {Topics: {Partitions: {FetchOffset: 4}}}}
at the end: {Fetch: {MaxWaitMillis: 20, MinBytes: 1, Topics: {Partitions: {FetchOffset: 5}}}}
beyond the end: {Fetch: {Topics: {Partitions: {FetchOffset: 6}}}}
negative offset: {Fetch: {Topics: {Partitions: {FetchOffset: -1}}}}
partition limit: {Fetch: {Topics: {Partitions: [{PartitionMaxBytes: 1}, {Partition: 1, PartitionMaxBytes: 1}]}}}
response limit: {Fetch: {MaxBytes: 1, Topics: {Partitions: [{}, {Partition: 1}]}}}
no topics: {Fetch: {Topics: []}}
unknown topic: {Fetch: {Topics: {Topic: missing, TopicID: ffff}}}
unknown partition: {Fetch: {Topics: {Partitions: {Partition: 2}}}}
current epoch: {Fetch: {Topics: {Partitions: {CurrentLeaderEpoch: $leader}}}}
future epoch: {Fetch: {Topics: {Partitions: {CurrentLeaderEpoch: $leader+1}}}}
new session: {Fetch: {SessionEpoch: 0}}
unknown session: {Fetch: {SessionID: 77, SessionEpoch: 1}}
waits: {Fetch: {MaxWaitMillis: 100000, MinBytes: 1, Topics: {Partitions: {FetchOffset: 5}}}, on: admin2, later: true}
wakes: {Produce: {Topics: {Partitions: {Records: {Values: f, Time: $now+50}}}}}
woken: {on: admin2, receive: true}

latest: {ListOffsets: {}}
earliest: {ListOffsets: {Topics: {Partitions: {Timestamp: -2}}}}
newest: {ListOffsets: {Topics: {Partitions: {Timestamp: -3}}}}
earliest local: {ListOffsets: {Topics: {Partitions: {Timestamp: -4}}}}
latest tiered: {ListOffsets: {Topics: {Partitions: {Timestamp: -5}}}}
unknown landmark: {ListOffsets: {Topics: {Partitions: {Timestamp: -99}}}}
by time: {ListOffsets: {Topics: {Partitions: {Timestamp: $now+5}}}}
time after the end: {ListOffsets: {Topics: {Partitions: {Timestamp: $now+500}}}}
repeated partition: {ListOffsets: {Topics: {Partitions: [{}, {Timestamp: -2}]}}}
offsets of unknown: {ListOffsets: {Topics: [{Topic: missing}, {Partitions: {Partition: 2}}]}}
offsets in future epoch: {ListOffsets: {Topics: {Partitions: {CurrentLeaderEpoch: $leader+1}}}}

end of epoch: {OffsetForLeaderEpoch: {Topics: {}}}
end of no epoch: {OffsetForLeaderEpoch: {Topics: {Partitions: {LeaderEpoch: -1}}}}
end of later epoch: {OffsetForLeaderEpoch: {Topics: {Partitions: {LeaderEpoch: $leader+1}}}}
end in future epoch: {OffsetForLeaderEpoch: {Topics: {Partitions: {CurrentLeaderEpoch: $leader+1}}}}
end of unknown: {OffsetForLeaderEpoch: {Topics: [{Topic: missing}, {Partitions: {Partition: 2}}]}}

delete: {DeleteRecords: {Topics: {Partitions: {Offset: 4}}}}
delete less: {DeleteRecords: {Topics: {Partitions: {Offset: 1}}}}
delete too much: {DeleteRecords: {Topics: {Partitions: [{Offset: 7}, {Partition: 1, Offset: -2}]}}}
delete from unknown: {DeleteRecords: {Topics: [{Topic: missing}, {Partitions: {Partition: 2}}]}}
before the start: {Fetch: {Topics: {Partitions: {FetchOffset: 3}}}}
at the start: {Fetch: {Topics: {Partitions: {FetchOffset: 4}}}}
time before the start: {ListOffsets: {Topics: {Partitions: {Timestamp: 0}}}}
delete all: {DeleteRecords: {Topics: {Partitions: {Offset: -1}}}}
earliest after deletion: {ListOffsets: {Topics: {Partitions: {Timestamp: -2}}}}
write after deletion: {Produce: {}}
