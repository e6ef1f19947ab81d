# Returned item reporting: the twenty customers with the highest lost revenue.
topics:
  - {name: q10, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q10
    topic: lineitem
    output: q10
    stages:
      - {module: filter, config: {keep: "value.l_returnflag == 'R'"}}
      - module: lookup
        config: {table: orders, key: value.l_orderkey, fields: [o_custkey, o_orderdate], missing: drop}
      - {module: filter, config: {keep: "value.o_orderdate >= '1993-10-01' and value.o_orderdate < '1994-01-01'"}}
      - {module: lookup, config: {table: customer, key: value.o_custkey, fields: [c_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.c_nationkey, missing: drop}}
      - module: compute
        config:
          key: value.o_custkey
          value:
            revenue: value.l_extendedprice * (1 - value.l_discount)
      - {module: aggregate, config: {fields: [revenue], extremes: false, top_groups: 20, rank_by: sum(revenue)}}
      - {module: lookup, config: {table: customer, into: c, missing: drop}}
      - {module: lookup, config: {table: nation, key: value.c.c_nationkey, fields: [n_name], missing: drop}}
      - module: compute
        config:
          value:
            c_custkey: value.c.c_custkey
            c_name: value.c.c_name
            revenue: value.fields.revenue.sum
            c_acctbal: value.c.c_acctbal
            n_name: value.n_name
            c_address: value.c.c_address
            c_phone: value.c.c_phone
            c_comment: value.c.c_comment
