# Large volume customer: a filter and joins after a sum, and then a ranking.
topics:
  - {name: q18-large, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q18, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q18-large
    topic: lineitem
    output: q18-large
    stages:
      - {module: aggregate, config: {by: value.l_orderkey, fields: [l_quantity], extremes: false}}
      - {module: filter, config: {keep: "value.fields.l_quantity.sum > 250"}}
      - {module: lookup, config: {table: orders, into: o, missing: drop}}
      - {module: lookup, config: {table: customer, key: value.o.o_custkey, fields: [c_name, c_custkey], missing: drop}}
      - module: compute
        config:
          value:
            c_name: value.c_name
            c_custkey: value.c_custkey
            o_orderkey: value.o.o_orderkey
            o_orderdate: value.o.o_orderdate
            o_totalprice: value.o.o_totalprice
            sum_qty: value.fields.l_quantity.sum
  - name: q18
    topic: q18-large
    output: q18
    stages:
      - {module: compute, config: {key: "'all'"}}
      - {module: aggregate, config: {top_records: 10, rank_by: [value.o_totalprice, value.o_orderdate asc]}}
      - {module: split, config: {field: top}}
      - {module: rekey, config: {fields: [o_orderkey]}}
