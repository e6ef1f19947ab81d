# Log to file system: each bid with the day and the minute of its file.
topics:
  - {name: q10, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q10
    topic: bids
    output: q10
    stages:
      - module: compute
        config:
          set:
            dt: formatTime(value.date_time, '%Y-%m-%d')
            hm: formatTime(value.date_time, '%H:%M')
          remove: [channel, url]
