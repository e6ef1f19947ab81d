# Forecasting revenue change: one sum.
topics:
  - {name: q6, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q6
    topic: lineitem
    output: q6
    stages:
      - module: filter
        config:
          keep: >-
            value.l_shipdate >= '1994-01-01' and value.l_shipdate < '1995-01-01'
            and value.l_discount >= 0.05 and value.l_discount <= 0.07 and value.l_quantity < 24
      - module: compute
        config:
          key: "'all'"
          value:
            revenue: value.l_extendedprice * value.l_discount
      - {module: aggregate, config: {fields: [revenue], extremes: false}}
      - module: compute
        config:
          value:
            revenue: value.fields.revenue.sum
