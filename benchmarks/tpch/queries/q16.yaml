# Parts/supplier relationship: an anti join, and a distinct count.
topics:
  - {name: q16-complaints, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q16, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q16-complaints
    topic: supplier
    output: q16-complaints
    stages:
      - {module: filter, config: {keep: "value.s_comment matches 'Customer.*Complaints'"}}
  - name: q16
    topic: partsupp
    output: q16
    stages:
      - module: lookup
        config: {table: part, key: value.ps_partkey, fields: [p_brand, p_type, p_size], missing: drop}
      - module: filter
        config:
          keep: >-
            value.p_brand != 'Brand#45' and not value.p_type startsWith 'MEDIUM POLISHED'
            and value.p_size in [49, 14, 23, 45, 19, 3, 36, 9]
      - {module: lookup, config: {table: q16-complaints, key: value.ps_suppkey, found: drop}}
      - {module: rekey, config: {fields: [p_brand, p_type, p_size]}}
      - {module: aggregate, config: {distinct: [ps_suppkey]}}
      - module: compute
        config:
          value:
            p_brand: splitPart(key, ':', 0)
            p_type: splitPart(key, ':', 1)
            p_size: number(splitPart(key, ':', 2))
            supplier_cnt: value.distinct.ps_suppkey
