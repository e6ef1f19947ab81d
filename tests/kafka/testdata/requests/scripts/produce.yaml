two records: {Produce: {Topics: {Partitions: {Records: {Values: [a, b]}}}}}
two partitions: {Produce: {Acks: 1, Topics: {Partitions: [{Partition: 1}, {Partition: 0}]}}}
gzip: {Produce: {Topics: {Partitions: {Records: {Attributes: 1}}}}}
snappy: {Produce: {Topics: {Partitions: {Records: {Attributes: 2}}}}}
lz4: {Produce: {Topics: {Partitions: {Records: {Attributes: 3}}}}}
no timestamp: {Produce: {Topics: {Partitions: {Records: {Time: -1}}}}}
read: {Fetch: {}}
zstd: {Produce: {Topics: {Partitions: {Partition: 1, Records: {Attributes: 4}}}}}
zstd for old readers: {Produce: {Topics: {Partitions: {Partition: 1, Records: {Attributes: 4}}}}, version: 7}
read zstd: {Fetch: {Topics: {Partitions: {Partition: 1, FetchOffset: 1}}}}
no topics: {Produce: {Topics: []}}
unknown topic: {Produce: {Topics: {Topic: missing}}}
invalid topic: {Produce: {Topics: {Topic: "a b"}}}
unknown partition: {Produce: {Topics: {Partitions: [{Partition: 2}, {Partition: -1}]}}}
invalid acks: {Produce: {Acks: 2}}
acks 0 fails: {Produce: {Acks: 0, Topics: {Topic: missing}}}
version 2: {Produce: {}, version: 2}
wrong checksum: {Produce: {Topics: {Partitions: {Records: {Corrupt: true}}}}}
wrong count: {Produce: {Topics: {Partitions: {Records: {Miscount: 1}}}}}
no records: {Produce: {Topics: {Partitions: {Records: {Values: []}}}}}
no batch: {Produce: {Topics: {Partitions: {Records: ""}}}}
two batches: {Produce: {Topics: {Partitions: {Records: {Double: true}}}}}
old format: {Produce: {Topics: {Partitions: {Records: {Magic: 1}}}}}
unknown codec: {Produce: {Topics: {Partitions: {Records: {Attributes: 6}}}}}
control batch: {Produce: {Topics: {Partitions: {Records: {Attributes: 32}}}}}
append time: {Produce: {Topics: {Partitions: {Partition: 1, Records: {Attributes: 8}}}}}
future timestamp: {Produce: {Topics: {Partitions: {Records: {Time: $now+7200000}}}}}
too large: {Produce: {Topics: {Partitions: {Records: {Pad: 1100000}}}}}
nothing was written: {ListOffsets: {}}
compacted topic: {CreateTopics: {Topics: {Configs: {Name: cleanup.policy, Value: compact}}}, quiet: true}
with key: {Produce: {Topics: {Topic: $t-new, Partitions: {Records: {Key: k}}}}, until: "Topics[$t-new].Partitions[0].ErrorCode=NONE"}
without key: {Produce: {Topics: {Topic: $t-new, Partitions: {Records: {Values: [a, b]}}}}}
keeps records: {DeleteRecords: {Topics: {Topic: $t-new, Partitions: {Offset: 1}}}}
