# Product type profit measure: a join by a key of two columns.
topics:
  - {name: q9, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q9
    topic: lineitem
    output: q9
    stages:
      - {module: lookup, config: {table: part, key: value.l_partkey, fields: [p_name], missing: drop}}
      - {module: filter, config: {keep: "value.p_name contains 'green'"}}
      - module: lookup
        config: {table: partsupp, key: [value.l_partkey, value.l_suppkey], fields: [ps_supplycost], missing: drop}
      - {module: lookup, config: {table: supplier, key: value.l_suppkey, fields: [s_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name], missing: drop}}
      - {module: lookup, config: {table: orders, key: value.l_orderkey, fields: [o_orderdate], missing: drop}}
      - module: compute
        config:
          key: [value.n_name, year(value.o_orderdate)]
          value:
            amount: value.l_extendedprice * (1 - value.l_discount) - value.ps_supplycost * value.l_quantity
      - {module: aggregate, config: {fields: [amount], extremes: false}}
      - module: compute
        config:
          value:
            nation: splitPart(key, ':', 0)
            o_year: number(splitPart(key, ':', 1))
            sum_profit: value.fields.amount.sum
