# Local item suggestion: who sells in category 10 in three states.
topics:
  - {name: q3-persons, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q3, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q3-persons
    topic: persons
    output: q3-persons
    stages:
      - module: filter
        config:
          keep: value.state in ['or', 'id', 'ca']
      - {module: compute, config: {key: value.id, value: {name: value.name, city: value.city, state: value.state}}}
  - name: q3
    topic: auctions
    output: q3
    reads: rows # an auction can precede its seller
    stages:
      - {module: filter, config: {keep: value.category == 10}}
      - {module: lookup, config: {table: q3-persons, key: value.seller, into: seller, missing: drop}}
      - module: compute
        config:
          value:
            name: value.seller.name
            city: value.seller.city
            state: value.seller.state
            id: value.id
