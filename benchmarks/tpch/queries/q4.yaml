# Order priority checking: a semi join of orders with their late items.
topics:
  - {name: q4-late, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q4, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q4-late
    topic: lineitem
    output: q4-late
    stages:
      - {module: filter, config: {keep: "value.l_commitdate < value.l_receiptdate"}}
      - {module: aggregate, config: {by: value.l_orderkey}}
  - name: q4
    topic: orders
    output: q4
    stages:
      - {module: filter, config: {keep: "value.o_orderdate >= '1993-07-01' and value.o_orderdate < '1993-10-01'"}}
      - {module: lookup, config: {table: q4-late, key: value.o_orderkey, missing: drop}}
      - {module: aggregate, config: {by: value.o_orderpriority}}
      - module: compute
        config:
          value:
            o_orderpriority: key
            order_count: value.count
