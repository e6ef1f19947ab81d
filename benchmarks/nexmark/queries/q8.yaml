# Monitor new users: the persons who open an auction in the ten-second window in which they register.
topics:
  - {name: q8, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q8
    inputs:
      - {topic: persons}
      - {topic: auctions}
    output: q8
    idle_timeout_ms: -1
    stages:
      - module: compute
        config:
          key: ["if(topic == 'persons', value.id, value.seller)", "truncateTime(timestamp, 10s)"]
          value:
            id: value.id
            name: value.name
            starttime: truncateTime(timestamp, 10s)
      - {module: join, config: {within: 10s, max_lag: 0s}}
      - {module: unique, config: {within: 10s}}
      - {module: compute, config: {value: value.persons}}
