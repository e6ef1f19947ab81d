create: {CreateTopics: {Topics: {Configs: {Name: message.timestamp.type, Value: LogAppendTime}}}, quiet: true}
write:
  Produce: {Topics: {Topic: $t-new, Partitions: {Records: {Values: [a, b], Time: 5}}}}
  until: "Topics[$t-new].Partitions[0].ErrorCode=NONE"
future timestamp: {Produce: {Topics: {Topic: $t-new, Partitions: {Records: {Attributes: 1, Time: $now+7200000}}}}}
read: {Fetch: {Topics: {Topic: $t-new}}, version: 12}
time after the end: {ListOffsets: {Topics: {Topic: $t-new, Partitions: {Timestamp: $now+7000000}}}}
