# Shipping priority: the ten unshipped orders with the highest revenue.
topics:
  - {name: q3, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q3
    topic: lineitem
    output: q3
    stages:
      - {module: filter, config: {keep: "value.l_shipdate > '1995-03-15'"}}
      - module: lookup
        config: {table: orders, key: value.l_orderkey, fields: [o_custkey, o_orderdate, o_shippriority], missing: drop}
      - {module: filter, config: {keep: "value.o_orderdate < '1995-03-15'"}}
      - {module: lookup, config: {table: customer, key: value.o_custkey, fields: [c_mktsegment], missing: drop}}
      - {module: filter, config: {keep: "value.c_mktsegment == 'BUILDING'"}}
      - module: compute
        config:
          key: value.l_orderkey
          value:
            revenue: value.l_extendedprice * (1 - value.l_discount)
            date: parseTime(value.o_orderdate)
            priority: value.o_shippriority
      - module: aggregate
        config:
          fields: [revenue, date]
          first: [priority]
          top_groups: 10
          rank_by: [sum(revenue), min(date) asc]
      - module: compute
        config:
          value:
            l_orderkey: number(key)
            revenue: value.fields.revenue.sum
            o_orderdate: formatTime(value.fields.date.min, '%Y-%m-%d')
            o_shippriority: value.first.priority
