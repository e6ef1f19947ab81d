# Potential part promotion: nested semi joins.
topics:
  - {name: q20-shipped, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q20-excess, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q20, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q20-shipped
    topic: lineitem
    output: q20-shipped
    stages:
      - {module: filter, config: {keep: "value.l_shipdate >= '1994-01-01' and value.l_shipdate < '1995-01-01'"}}
      - {module: rekey, config: {fields: [l_partkey, l_suppkey], on_missing: drop}}
      - {module: aggregate, config: {fields: [l_quantity], extremes: false}}
      - module: compute
        config:
          value:
            shipped: value.fields.l_quantity.sum
  - name: q20-excess
    topic: partsupp
    output: q20-excess
    stages:
      - {module: lookup, config: {table: part, key: value.ps_partkey, fields: [p_name], missing: drop}}
      - {module: filter, config: {keep: "value.p_name startsWith 'forest'"}}
      - {module: lookup, config: {table: q20-shipped, fields: [shipped], missing: drop}}
      - {module: filter, config: {keep: "value.ps_availqty > 0.5 * value.shipped"}}
      # Several parts give one key. The supplier has a row as long as one of them remains.
      - {module: rekey, config: {fields: [ps_suppkey]}}
  - name: q20
    topic: supplier
    output: q20
    stages:
      - {module: lookup, config: {table: q20-excess, key: value.s_suppkey, missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name], missing: drop}}
      - {module: filter, config: {keep: "value.n_name == 'CANADA'"}}
      - {module: project, config: {fields: {s_name: s_name, s_address: s_address}}}
