# Expand bid with person and auction: each bid with its bidder, once for each auction that the bidder has opened.
topics:
  - {name: q23_sellers, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: q23, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q23_sellers
    inputs:
      - {topic: persons, key: value.id}
      - {topic: auctions, key: value.seller}
    output: q23_sellers
    idle_timeout_ms: -1
    stages:
      - {module: join, config: {within: 1d, unique: persons}}
  - name: q23
    inputs:
      - {topic: q23_sellers}
      - {topic: bids, key: value.bidder}
    output: q23
    idle_timeout_ms: -1
    stages:
      - {module: join, config: {within: 1d}}
      - module: compute
        config:
          value:
            bidder: value.bids.bidder
            price: value.bids.price
            channel: value.bids.channel
            url: value.bids.url
            bid_extra: value.bids.extra
            person_id: value.q23_sellers.persons.id
            name: value.q23_sellers.persons.name
            email_address: value.q23_sellers.persons.email_address
            credit_card: value.q23_sellers.persons.credit_card
            city: value.q23_sellers.persons.city
            state: value.q23_sellers.persons.state
            person_extra: value.q23_sellers.persons.extra
            item_name: value.q23_sellers.auctions.item_name
            description: value.q23_sellers.auctions.description
            initial_bid: value.q23_sellers.auctions.initial_bid
            reserve: value.q23_sellers.auctions.reserve
            auction_date_time: value.q23_sellers.auctions.date_time
            expires: value.q23_sellers.auctions.expires
            seller: value.q23_sellers.auctions.seller
            category: value.q23_sellers.auctions.category
            auction_extra: value.q23_sellers.auctions.extra
