# Calculation: the bids in a price range, with their time of day and a count of letters.
topics:
  - {name: q14, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q14
    topic: bids
    output: q14
    stages:
      - module: filter
        config:
          keep: 0.908 * value.price > 1000000 and 0.908 * value.price < 50000000
      - module: compute
        config:
          value:
            auction: value.auction
            bidder: value.bidder
            price: 0.908 * value.price
            bid_time_type: >-
              if(hour(value.date_time) >= 8 and hour(value.date_time) <= 18, 'dayTime', hour(value.date_time) <= 6 or
              hour(value.date_time) >= 20, 'nightTime', 'otherTime')
            date_time: value.date_time
            extra: value.extra
            c_counts: count(value.extra, 'c')
