# The tables. A record's key is the primary key, with a colon between its columns.
topics:
  - {name: region, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: nation, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: supplier, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: customer, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: part, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: partsupp, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: orders, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: lineitem, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
