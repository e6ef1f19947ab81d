# National market share: a join of eight tables, and a quotient of two sums.
topics:
  - {name: q8, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q8
    topic: lineitem
    output: q8
    stages:
      - {module: lookup, config: {table: part, key: value.l_partkey, fields: [p_type], missing: drop}}
      - {module: filter, config: {keep: "value.p_type == 'ECONOMY ANODIZED STEEL'"}}
      - module: lookup
        config: {table: orders, key: value.l_orderkey, fields: [o_custkey, o_orderdate], missing: drop}
      - {module: filter, config: {keep: "value.o_orderdate >= '1995-01-01' and value.o_orderdate <= '1996-12-31'"}}
      - {module: lookup, config: {table: customer, key: value.o_custkey, fields: [c_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.c_nationkey, fields: [n_regionkey], missing: drop}}
      - {module: lookup, config: {table: region, key: value.n_regionkey, fields: [r_name], missing: drop}}
      - {module: filter, config: {keep: "value.r_name == 'AMERICA'"}}
      - {module: lookup, config: {table: supplier, key: value.l_suppkey, fields: [s_nationkey], missing: drop}}
      - {module: lookup, config: {table: nation, key: value.s_nationkey, fields: [n_name], missing: drop}}
      - module: compute
        config:
          key: year(value.o_orderdate)
          value:
            volume: value.l_extendedprice * (1 - value.l_discount)
            brazil: if(value.n_name == 'BRAZIL', value.l_extendedprice * (1 - value.l_discount), 0)
      - {module: aggregate, config: {fields: [volume, brazil], extremes: false}}
      - module: compute
        config:
          value:
            o_year: number(key)
            mkt_share: value.fields.brazil.sum / value.fields.volume.sum
