# Promotion effect: a quotient of two sums.
topics:
  - {name: q14, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q14
    topic: lineitem
    output: q14
    stages:
      - {module: filter, config: {keep: "value.l_shipdate >= '1995-09-01' and value.l_shipdate < '1995-10-01'"}}
      - {module: lookup, config: {table: part, key: value.l_partkey, fields: [p_type], missing: drop}}
      - module: compute
        config:
          key: "'all'"
          value:
            revenue: value.l_extendedprice * (1 - value.l_discount)
            promotion: if(value.p_type startsWith 'PROMO', value.l_extendedprice * (1 - value.l_discount), 0)
      - {module: aggregate, config: {fields: [revenue, promotion], extremes: false}}
      - module: compute
        config:
          value:
            promo_revenue: 100 * value.fields.promotion.sum / value.fields.revenue.sum
