# Get URL directories: each bid with the first three directories of its URL.
topics:
  - {name: q22, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q22
    topic: bids
    output: q22
    stages:
      - module: compute
        config:
          value:
            auction: value.auction
            bidder: value.bidder
            price: value.price
            channel: value.channel
            dir1: splitPart(value.url, '/', 3)
            dir2: splitPart(value.url, '/', 4)
            dir3: splitPart(value.url, '/', 5)
