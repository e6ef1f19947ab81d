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
          key: if(topic == 'persons', value.id, value.seller)
          value:
            name: value.name
            auction: if(topic == 'auctions', true)
      - {module: aggregate, config: {size: 10s, grace: 0s, first: [name, auction]}}
      - module: filter
        config:
          keep: value.first.name != null and value.first.auction != null
      - module: compute
        config:
          value:
            id: number(key)
            name: value.first.name
            starttime: value.start
