# Minimum cost supplier: the cheapest European offers of some parts.
topics:
  - {name: q2-offers, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q2-minimum, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q2, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q2-offers
    topic: partsupp
    output: q2-offers
    stages:
      - {module: lookup, config: {table: part, key: value.ps_partkey, fields: [p_mfgr, p_size, p_type], missing: drop}}
      - {module: filter, config: {keep: "value.p_size == 15 and value.p_type endsWith 'BRASS'"}}
      - {module: lookup, config: {table: supplier, key: value.ps_suppkey, into: s, missing: drop}}
      - module: lookup
        config: {table: nation, key: value.s.s_nationkey, fields: [n_name, n_regionkey], missing: drop}
      - {module: lookup, config: {table: region, key: value.n_regionkey, fields: [r_name], missing: drop}}
      - {module: filter, config: {keep: "value.r_name == 'EUROPE'"}}
  - name: q2-minimum
    topic: q2-offers
    output: q2-minimum
    stages:
      - {module: aggregate, config: {by: value.ps_partkey, fields: [ps_supplycost]}}
      - module: compute
        config:
          value:
            minimum: value.fields.ps_supplycost.min
  - name: q2
    topic: q2-offers
    output: q2
    stages:
      - {module: lookup, config: {table: q2-minimum, key: value.ps_partkey, fields: [minimum], missing: drop}}
      - {module: filter, config: {keep: "value.ps_supplycost == value.minimum"}}
      - {module: compute, config: {key: "'all'"}}
      - module: aggregate
        config:
          top_records: 10
          rank_by: [value.s.s_acctbal, value.n_name asc, value.s.s_name asc, value.ps_partkey asc]
      - {module: split, config: {field: top}}
      - module: compute
        config:
          key: [value.ps_partkey, value.ps_suppkey]
          value:
            s_acctbal: value.s.s_acctbal
            s_name: value.s.s_name
            n_name: value.n_name
            p_partkey: value.ps_partkey
            p_mfgr: value.p_mfgr
            s_address: value.s.s_address
            s_phone: value.s.s_phone
            s_comment: value.s.s_comment
