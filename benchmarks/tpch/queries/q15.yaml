# Top supplier: the totals that equal the maximum of all totals.
topics:
  - {name: q15-revenue, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q15-maximum, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q15, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q15-revenue
    topic: lineitem
    output: q15-revenue
    stages:
      - {module: filter, config: {keep: "value.l_shipdate >= '1996-01-01' and value.l_shipdate < '1996-04-01'"}}
      - module: compute
        config:
          value:
            supplier: value.l_suppkey
            revenue: value.l_extendedprice * (1 - value.l_discount)
      - {module: aggregate, config: {by: value.supplier, fields: [revenue], extremes: false}}
      - module: compute
        config:
          value:
            total_revenue: value.fields.revenue.sum
  - name: q15-maximum
    topic: q15-revenue
    output: q15-maximum
    stages:
      - {module: compute, config: {key: "'all'"}}
      - {module: aggregate, config: {fields: [total_revenue]}}
      - module: compute
        config:
          value:
            maximum: value.fields.total_revenue.max
  - name: q15
    topic: q15-revenue
    output: q15
    stages:
      - {module: lookup, config: {table: q15-maximum, key: ["'all'"], fields: [maximum], missing: drop}}
      - {module: filter, config: {keep: "value.total_revenue == value.maximum"}}
      - {module: lookup, config: {table: supplier, fields: [s_suppkey, s_name, s_address, s_phone], missing: drop}}
      - {module: compute, config: {remove: [maximum]}}
