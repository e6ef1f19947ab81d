# Discounted revenue: a join with a condition on both sides.
topics:
  - {name: q19, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q19
    topic: lineitem
    output: q19
    stages:
      - module: filter
        config:
          keep: >-
            value.l_shipmode in ['AIR', 'AIR REG'] and value.l_shipinstruct == 'DELIVER IN PERSON'
      - module: lookup
        config: {table: part, key: value.l_partkey, fields: [p_brand, p_container, p_size], missing: drop}
      - module: filter
        config:
          keep: >-
            value.p_brand == 'Brand#12' and value.p_container in ['SM CASE', 'SM BOX', 'SM PACK', 'SM PKG']
            and value.l_quantity >= 1 and value.l_quantity <= 11 and value.p_size >= 1 and value.p_size <= 5
            or value.p_brand == 'Brand#23' and value.p_container in ['MED BAG', 'MED BOX', 'MED PKG', 'MED PACK']
            and value.l_quantity >= 10 and value.l_quantity <= 20 and value.p_size >= 1 and value.p_size <= 10
            or value.p_brand == 'Brand#34' and value.p_container in ['LG CASE', 'LG BOX', 'LG PACK', 'LG PKG']
            and value.l_quantity >= 20 and value.l_quantity <= 30 and value.p_size >= 1 and value.p_size <= 15
      - module: compute
        config:
          key: "'all'"
          value:
            revenue: value.l_extendedprice * (1 - value.l_discount)
      - {module: aggregate, config: {fields: [revenue], extremes: false}}
      - module: compute
        config:
          value:
            revenue: value.fields.revenue.sum
