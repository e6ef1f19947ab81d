# Pricing summary report: totals and averages for each return flag and status.
topics:
  - {name: q1, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q1
    topic: lineitem
    output: q1
    stages:
      - {module: filter, config: {keep: "value.l_shipdate <= '1998-09-02'"}}
      - module: compute
        config:
          key: [value.l_returnflag, value.l_linestatus]
          value:
            quantity: value.l_quantity
            price: value.l_extendedprice
            discount: value.l_discount
            discounted: value.l_extendedprice * (1 - value.l_discount)
            charge: value.l_extendedprice * (1 - value.l_discount) * (1 + value.l_tax)
      - {module: aggregate, config: {fields: [quantity, price, discount, discounted, charge], extremes: false}}
      - module: compute
        config:
          value:
            l_returnflag: splitPart(key, ':', 0)
            l_linestatus: splitPart(key, ':', 1)
            sum_qty: value.fields.quantity.sum
            sum_base_price: value.fields.price.sum
            sum_disc_price: value.fields.discounted.sum
            sum_charge: value.fields.charge.sum
            avg_qty: value.fields.quantity.avg
            avg_price: value.fields.price.avg
            avg_disc: value.fields.discount.avg
            count_order: value.count
