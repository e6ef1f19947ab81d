# Local supplier volume: the revenue within each nation of Asia.
topics:
  - {name: q5, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q5
    topic: lineitem
    output: q5
    stages:
      - module: lookup
        config: {table: orders, key: value.l_orderkey, fields: [o_custkey, o_orderdate], missing: drop}
      - {module: filter, config: {keep: "value.o_orderdate >= '1994-01-01' and value.o_orderdate < '1995-01-01'"}}
      - {module: lookup, config: {table: customer, key: value.o_custkey, fields: [c_nationkey], missing: drop}}
      - {module: lookup, config: {table: supplier, key: value.l_suppkey, fields: [s_nationkey], missing: drop}}
      - {module: filter, config: {keep: "value.c_nationkey == value.s_nationkey"}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name, n_regionkey], missing: drop}}
      - {module: lookup, config: {table: region, key: value.n_regionkey, fields: [r_name], missing: drop}}
      - {module: filter, config: {keep: "value.r_name == 'ASIA'"}}
      - module: compute
        config:
          key: value.n_name
          value:
            revenue: value.l_extendedprice * (1 - value.l_discount)
      - {module: aggregate, config: {fields: [revenue], extremes: false}}
      - module: compute
        config:
          value:
            n_name: key
            revenue: value.fields.revenue.sum
