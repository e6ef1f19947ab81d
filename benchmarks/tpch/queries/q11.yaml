# Important stock identification: totals that exceed a fraction of their own total.
topics:
  - {name: q11-parts, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q11-total, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q11, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q11-parts
    topic: partsupp
    output: q11-parts
    stages:
      - {module: lookup, config: {table: supplier, key: value.ps_suppkey, fields: [s_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name], missing: drop}}
      - {module: filter, config: {keep: "value.n_name == 'GERMANY'"}}
      - module: compute
        config:
          key: value.ps_partkey
          value:
            stock: value.ps_supplycost * value.ps_availqty
      - {module: aggregate, config: {fields: [stock], extremes: false}}
      - module: compute
        config:
          value:
            stock: value.fields.stock.sum
  - name: q11-total
    topic: q11-parts
    output: q11-total
    stages:
      - {module: compute, config: {key: "'all'"}}
      - {module: aggregate, config: {fields: [stock], extremes: false}}
      - module: compute
        config:
          value:
            total: value.fields.stock.sum
  - name: q11
    topic: q11-parts
    output: q11
    stages:
      - {module: lookup, config: {table: q11-total, key: ["'all'"], fields: [total], missing: drop}}
      - {module: filter, config: {keep: "value.stock > value.total * 0.005"}}
      - module: compute
        config:
          value:
            ps_partkey: number(key)
            value: value.stock
