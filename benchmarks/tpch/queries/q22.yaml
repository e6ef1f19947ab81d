# Global sales opportunity: customers without orders whose balance is above the average.
topics:
  - {name: q22-average, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q22-orders, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q22, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q22-average
    topic: customer
    output: q22-average
    stages:
      - {module: filter, config: {keep: "substring(value.c_phone, 0, 2) in ['13', '31', '23', '29', '30', '18', '17']"}}
      - {module: filter, config: {keep: "value.c_acctbal > 0"}}
      - {module: compute, config: {key: "'all'"}}
      - {module: aggregate, config: {fields: [c_acctbal], extremes: false}}
      - module: compute
        config:
          value:
            average: value.fields.c_acctbal.avg
  - name: q22-orders
    topic: orders
    output: q22-orders
    stages:
      - {module: aggregate, config: {by: value.o_custkey}}
  - name: q22
    topic: customer
    output: q22
    stages:
      - {module: filter, config: {keep: "substring(value.c_phone, 0, 2) in ['13', '31', '23', '29', '30', '18', '17']"}}
      - {module: lookup, config: {table: q22-orders, key: value.c_custkey, found: drop}}
      - {module: lookup, config: {table: q22-average, key: ["'all'"], fields: [average], missing: drop}}
      - {module: filter, config: {keep: "value.c_acctbal > value.average"}}
      - module: compute
        config:
          key: substring(value.c_phone, 0, 2)
      - {module: aggregate, config: {fields: [c_acctbal], extremes: false}}
      - module: compute
        config:
          value:
            cntrycode: key
            numcust: value.count
            totacctbal: value.fields.c_acctbal.sum
