# The inputs of all queries. The events are old, so retention by time is off.
topics:
  - {name: persons, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: auctions, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: bids, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: side, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
