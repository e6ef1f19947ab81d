# Customer distribution: a left join, and a count of counts.
topics:
  - {name: q13-orders, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q13, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q13-orders
    topic: orders
    output: q13-orders
    stages:
      - {module: filter, config: {keep: "not value.o_comment matches 'special.*requests'"}}
      - {module: aggregate, config: {by: value.o_custkey}}
  - name: q13
    topic: customer
    output: q13
    stages:
      - {module: lookup, config: {table: q13-orders, key: value.c_custkey, fields: [count]}}
      - module: compute
        config:
          key: coalesce(value.count, 0)
      - {module: aggregate}
      - module: compute
        config:
          value:
            c_count: number(key)
            custdist: value.count
