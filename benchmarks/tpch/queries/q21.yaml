# Suppliers who kept orders waiting: the only late supplier of an order that has several.
topics:
  - {name: q21-orders, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q21, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q21-orders
    topic: lineitem
    output: q21-orders
    stages:
      - module: compute
        config:
          key: value.l_orderkey
          value:
            supplier: value.l_suppkey
            state: if(value.l_receiptdate > value.l_commitdate, 'late', 'punctual')
      - module: aggregate
        config:
          distinct: [supplier]
          subtotals: {by: state, values: [late], distinct: [supplier]}
      - module: compute
        config:
          value:
            suppliers: value.distinct.supplier
            late_suppliers: value.subtotals.late.distinct.supplier
  - name: q21
    topic: lineitem
    output: q21
    stages:
      - {module: filter, config: {keep: "value.l_receiptdate > value.l_commitdate"}}
      - {module: lookup, config: {table: supplier, key: value.l_suppkey, fields: [s_name, s_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name], missing: drop}}
      - {module: filter, config: {keep: "value.n_name == 'SAUDI ARABIA'"}}
      - {module: lookup, config: {table: orders, key: value.l_orderkey, fields: [o_orderstatus], missing: drop}}
      - module: lookup
        config: {table: q21-orders, key: value.l_orderkey, fields: [suppliers, late_suppliers], missing: drop}
      - module: filter
        config:
          keep: >-
            value.o_orderstatus == 'F' and value.suppliers > 1 and value.late_suppliers == 1
      - {module: aggregate, config: {by: value.s_name, top_groups: 3}}
      - module: compute
        config:
          value:
            s_name: key
            numwait: value.count
