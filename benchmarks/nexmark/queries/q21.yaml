# Add channel id: each bid with the id of its channel, from the name or the URL.
topics:
  - {name: q21, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q21
    topic: bids
    output: q21
    stages:
      - module: compute
        config:
          value:
            auction: value.auction
            bidder: value.bidder
            price: value.price
            channel: value.channel
            channel_id: >-
              if(lower(value.channel) == 'apple', '0', lower(value.channel) == 'google', '1', lower(value.channel) ==
              'facebook', '2', lower(value.channel) == 'baidu', '3', extract(value.url, '(&|^)channel_id=([^&]*)', 2))
      - module: filter
        config:
          keep: value.channel_id != null
