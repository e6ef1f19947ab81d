# Shipping modes and order priority: two conditional counts.
topics:
  - {name: q12, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q12
    topic: lineitem
    output: q12
    stages:
      - module: filter
        config:
          keep: >-
            value.l_shipmode in ['MAIL', 'SHIP']
            and value.l_commitdate < value.l_receiptdate and value.l_shipdate < value.l_commitdate
            and value.l_receiptdate >= '1994-01-01' and value.l_receiptdate < '1995-01-01'
      - {module: lookup, config: {table: orders, key: value.l_orderkey, fields: [o_orderpriority], missing: drop}}
      - module: compute
        config:
          key: value.l_shipmode
          value:
            priority: if(value.o_orderpriority in ['1-URGENT', '2-HIGH'], 'high', 'low')
      - {module: aggregate, config: {subtotals: {by: priority, values: [high, low]}}}
      - module: compute
        config:
          value:
            l_shipmode: key
            high_line_count: value.subtotals.high.count
            low_line_count: value.subtotals.low.count
