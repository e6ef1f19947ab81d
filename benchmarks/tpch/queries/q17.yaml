# Small-quantity-order revenue: a comparison of each item with the average of its part.
topics:
  - {name: q17-average, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q17, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q17-average
    topic: lineitem
    output: q17-average
    stages:
      - {module: aggregate, config: {by: value.l_partkey, fields: [l_quantity], extremes: false}}
      - module: compute
        config:
          value:
            average: value.fields.l_quantity.avg
  - name: q17
    topic: lineitem
    output: q17
    stages:
      - {module: lookup, config: {table: part, key: value.l_partkey, fields: [p_brand, p_container], missing: drop}}
      - {module: filter, config: {keep: "value.p_brand == 'Brand#23' and value.p_container == 'MED BOX'"}}
      - {module: lookup, config: {table: q17-average, key: value.l_partkey, fields: [average], missing: drop}}
      - {module: filter, config: {keep: "value.l_quantity < 0.2 * value.average"}}
      - {module: compute, config: {key: "'all'"}}
      - {module: aggregate, config: {fields: [l_extendedprice], extremes: false}}
      - module: compute
        config:
          value:
            avg_yearly: value.fields.l_extendedprice.sum / 7
