init: {InitProducerID: {TransactionalID: null}, save: {pid: ProducerID}}
first: {Produce: {Topics: {Partitions: {Records: {Values: [a, b], ProducerID: $pid, Epoch: 0, Sequence: 0}}}}}
second: {Produce: {Topics: {Partitions: {Records: {Values: c, ProducerID: $pid, Epoch: 0, Sequence: 2}}}}}
duplicate: {Produce: {Topics: {Partitions: {Records: {Values: [a, b], ProducerID: $pid, Epoch: 0, Sequence: 0}}}}}
gap: {Produce: {Topics: {Partitions: {Records: {ProducerID: $pid, Epoch: 0, Sequence: 9}}}}}
overlap: {Produce: {Topics: {Partitions: {Records: {Values: [c, d], ProducerID: $pid, Epoch: 0, Sequence: 2}}}}}
no sequence: {Produce: {Topics: {Partitions: {Records: {ProducerID: $pid, Epoch: 0}}}}}
new epoch continues: {Produce: {Topics: {Partitions: {Records: {ProducerID: $pid, Epoch: 1, Sequence: 3}}}}}
new epoch: {Produce: {Topics: {Partitions: {Records: {Values: d, ProducerID: $pid, Epoch: 1, Sequence: 0}}}}}
old epoch: {Produce: {Topics: {Partitions: {Records: {ProducerID: $pid, Epoch: 0, Sequence: 3}}}}}
read: {Fetch: {}}
producers: {DescribeProducers: {Topics: {Partitions: [0, 1, 2]}}}
producers of unknown topic: {DescribeProducers: {Topics: {Topic: missing}}}
starts late: {Produce: {Topics: {Partitions: {Partition: 1, Records: {ProducerID: $pid, Epoch: 0, Sequence: 5}}}}}
foreign id: {Produce: {Topics: {Partitions: {Records: {ProducerID: 123456789, Epoch: 0, Sequence: 0}}}}}
init again: {InitProducerID: {TransactionalID: null, ProducerID: $pid, ProducerEpoch: 1}}
