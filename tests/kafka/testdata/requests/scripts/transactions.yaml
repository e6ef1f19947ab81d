# The oldest versions keep the epoch. The newest use KIP-890, where EndTxn returns the next one.
no id: {InitProducerID: {TransactionalID: ""}}
long timeout: {InitProducerID: {TransactionTimeoutMillis: 2000000000}}
no timeout: {InitProducerID: {TransactionTimeoutMillis: 0}}
describe unknown: {DescribeTransactions: {}}
end unknown: {EndTxn: {ProducerID: 5, ProducerEpoch: 0}}
init: {InitProducerID: {}, save: {pid: ProducerID, epoch: ProducerEpoch}}
empty: {DescribeTransactions: {}}
add unknown partitions: {AddPartitionsToTxn: {Topics: [{Topic: missing}, {Partitions: [0, 2]}]}}
add for other producer: {AddPartitionsToTxn: {ProducerID: $pid+100}}
add in other epoch: {AddPartitionsToTxn: {ProducerEpoch: $epoch+5}}
add: {AddPartitionsToTxn: {}}
write:
  Produce:
    TransactionID: $t
    Topics: {Partitions: {Records: {Values: [a, b], Attributes: 16, ProducerID: $pid, Epoch: $epoch, Sequence: 0}}}
plain write: {Produce: {Topics: {Partitions: {Records: {Values: c}}}}}
open: {Fetch: {IsolationLevel: 1}}
open uncommitted: {Fetch: {}}
stable offset: {ListOffsets: {IsolationLevel: 1}, since: 2}
end offset: {ListOffsets: {}}
ongoing: {DescribeTransactions: {}}
producers: {DescribeProducers: {Topics: {}}}
list: {ListTransactions: {StateFilters: [Ongoing, Odd]}}
list other producers: {ListTransactions: {ProducerIDFilters: $pid+100}}
list old ones: {ListTransactions: {DurationFilterMillis: 100000000}}
add group in other epoch: {AddOffsetsToTxn: {ProducerEpoch: $epoch+5}}
add group: {AddOffsetsToTxn: {}}
offsets: {TxnOffsetCommit: {Topics: [{}, {Topic: missing}]}}
offsets in other epoch: {TxnOffsetCommit: {ProducerEpoch: $epoch+5}}
offsets of unknown member: {TxnOffsetCommit: {Generation: 1, MemberID: nobody}, since: 3}
pending offsets: {OffsetFetch: {}}
unstable offsets: {OffsetFetch: {RequireStable: true}}
end in other epoch: {EndTxn: {ProducerEpoch: $epoch+5}}
commit: {EndTxn: {}}
completed: {DescribeTransactions: {}, until: "TransactionStates[$t].State=CompleteCommit"}
commit again: {EndTxn: {}}
abort after commit: {EndTxn: {Commit: false}}
committed: {Fetch: {IsolationLevel: 1}}
committed offsets: {OffsetFetch: {RequireStable: true}}
late write:
  Produce:
    TransactionID: $t
    Topics: {Partitions: {Records: {Attributes: 16, ProducerID: $pid, Epoch: $epoch, Sequence: 2}}}

init again: {InitProducerID: {}, save: {epoch: ProducerEpoch}}
add second: {AddPartitionsToTxn: {Topics: {Partitions: 1}}}
write second:
  Produce:
    TransactionID: $t
    Topics: {Partitions: {Partition: 1, Records: {Attributes: 16, ProducerID: $pid, Epoch: $epoch, Sequence: 0}}}
abort: {EndTxn: {Commit: false}}
has aborted: {DescribeTransactions: {}, until: "TransactionStates[$t].State=CompleteAbort"}
aborted: {Fetch: {IsolationLevel: 1, Topics: {Partitions: {Partition: 1}}}}
aborted uncommitted: {Fetch: {Topics: {Partitions: {Partition: 1}}}}

init third: {InitProducerID: {}, save: {epoch: ProducerEpoch}}
add third: {AddPartitionsToTxn: {}}
successor: {InitProducerID: {}}
fenced add: {AddPartitionsToTxn: {}}
fenced group: {AddOffsetsToTxn: {}}
fenced offsets: {TxnOffsetCommit: {}}
fenced write:
  Produce:
    TransactionID: $t
    Topics: {Partitions: {Records: {Attributes: 16, ProducerID: $pid, Epoch: $epoch, Sequence: 0}}}
fenced end: {EndTxn: {}}
fenced init: {InitProducerID: {ProducerID: $pid, ProducerEpoch: $epoch}, since: 3}

init another: {InitProducerID: {TransactionalID: $t-idle}, save: {pid: ProducerID, epoch: ProducerEpoch}}
commit nothing: {EndTxn: {TransactionalID: $t-idle}}
