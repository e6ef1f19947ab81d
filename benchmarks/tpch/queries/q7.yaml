# Volume shipping: the trade between two nations, by year.
topics:
  - {name: q7, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q7
    topic: lineitem
    output: q7
    stages:
      - {module: filter, config: {keep: "value.l_shipdate >= '1995-01-01' and value.l_shipdate <= '1996-12-31'"}}
      - {module: lookup, config: {table: supplier, key: value.l_suppkey, fields: [s_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: {supp_nation: n_name}, missing: drop}}
      - {module: filter, config: {keep: "value.supp_nation in ['FRANCE', 'GERMANY']"}}
      - {module: lookup, config: {table: orders, key: value.l_orderkey, fields: [o_custkey], missing: drop}}
      - {module: lookup, config: {table: customer, key: value.o_custkey, fields: [c_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.c_nationkey, fields: {cust_nation: n_name}, missing: drop}}
      - module: filter
        config:
          keep: >-
            value.cust_nation in ['FRANCE', 'GERMANY'] and value.cust_nation != value.supp_nation
      - module: compute
        config:
          key: [value.supp_nation, value.cust_nation, year(value.l_shipdate)]
          value:
            volume: value.l_extendedprice * (1 - value.l_discount)
      - {module: aggregate, config: {fields: [volume], extremes: false}}
      - module: compute
        config:
          value:
            supp_nation: splitPart(key, ':', 0)
            cust_nation: splitPart(key, ':', 1)
            l_year: number(splitPart(key, ':', 2))
            revenue: value.fields.volume.sum
