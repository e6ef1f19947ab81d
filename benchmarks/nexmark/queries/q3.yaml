# Local item suggestion: who sells in category 10 in three states.
topics:
  - {name: q3, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q3
    inputs:
      - {topic: auctions, key: value.seller}
      - {topic: persons, key: value.id}
    output: q3
    idle_timeout_ms: -1
    stages:
      - module: filter
        config:
          keep: value.category == 10 or value.state in ['or', 'id', 'ca']
      - {module: join, config: {within: 10s, max_lag: 0s, unique: persons}}
      - module: compute
        config:
          value:
            name: value.persons.name
            city: value.persons.city
            state: value.persons.state
            id: value.auctions.id
