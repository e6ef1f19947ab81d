-- The expected results, as batch queries. Times are Unix milliseconds.

CREATE VIEW line AS FROM read_csv(getvariable('events'), delim = '\t', quote = '', header = false, auto_detect = false,
    columns = {topic: 'TEXT', time: 'BIGINT', key: 'BIGINT', value: 'JSON', kind: 'TEXT'})
WHERE kind <> 'marker';
CREATE TABLE person AS SELECT unnest(from_json(value,
    '{"id": "BIGINT", "name": "TEXT", "email_address": "TEXT", "credit_card": "TEXT", "city": "TEXT", "state": "TEXT",
      "date_time": "BIGINT", "extra": "TEXT"}'))
FROM line WHERE topic = 'persons';
CREATE TABLE auction AS SELECT unnest(from_json(value,
    '{"id": "BIGINT", "item_name": "TEXT", "description": "TEXT", "initial_bid": "BIGINT", "reserve": "BIGINT",
      "date_time": "BIGINT", "expires": "BIGINT", "seller": "BIGINT", "category": "BIGINT", "extra": "TEXT"}'))
FROM line WHERE topic = 'auctions';
CREATE TABLE bid AS SELECT unnest(from_json(value,
    '{"auction": "BIGINT", "bidder": "BIGINT", "price": "BIGINT", "channel": "TEXT", "url": "TEXT",
      "date_time": "BIGINT", "extra": "TEXT"}'))
FROM line WHERE topic = 'bids';
CREATE TABLE side AS SELECT key, value ->> 'value' AS value FROM line WHERE topic = 'side';

CREATE MACRO window_start(t) AS t // 10000 * 10000;
CREATE MACRO day_of(t) AS strftime(epoch_ms(t), '%Y-%m-%d');
CREATE MACRO minute_of(t) AS strftime(epoch_ms(t), '%H:%M');

CREATE VIEW q0 AS SELECT auction, bidder, price, date_time, extra FROM bid;

CREATE VIEW q1 AS SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bid;

CREATE VIEW q2 AS SELECT auction, price FROM bid WHERE auction % 123 = 0;

CREATE VIEW q3 AS SELECT p.name, p.city, p.state, a.id
FROM auction a JOIN person p ON a.seller = p.id
WHERE a.category = 10 AND p.state IN ('or', 'id', 'ca');

CREATE VIEW q4 AS SELECT category, sum(final) // count(*) AS price
FROM (
    SELECT a.category, max(b.price) AS final
    FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.category)
GROUP BY category;

CREATE VIEW q5 AS SELECT auction, num
FROM (
    SELECT auction, (date_time // 2000 - back) * 2000 AS start, count(*) AS num
    FROM bid, range(5) AS hops(back) GROUP BY ALL)
QUALIFY num = max(num) OVER (PARTITION BY start);

CREATE VIEW q7 AS SELECT auction, bidder, price, date_time, extra FROM bid
QUALIFY price = max(price) OVER (PARTITION BY window_start(date_time));

CREATE VIEW q8 AS SELECT id, name, starttime
FROM (SELECT DISTINCT id, name, window_start(date_time) AS starttime FROM person)
JOIN (SELECT DISTINCT seller AS id, window_start(date_time) AS starttime FROM auction) USING (id, starttime);

CREATE VIEW q9 AS SELECT a.*, b.auction, b.bidder, b.price, b.date_time AS bid_date_time, b.extra AS bid_extra
FROM auction a JOIN bid b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
QUALIFY row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.date_time) = 1;

CREATE VIEW q6 AS SELECT seller, sum(price) // count(*) AS price
FROM (FROM q9 QUALIFY row_number() OVER (PARTITION BY seller ORDER BY bid_date_time DESC, id DESC) <= 10)
GROUP BY seller;

CREATE VIEW q10 AS SELECT auction, bidder, price, date_time, extra, day_of(date_time) AS dt, minute_of(date_time) AS hm
FROM bid;

CREATE VIEW q11 AS SELECT bidder, count(*) AS bid_count, min(date_time) AS starttime, max(date_time) + 10000 AS endtime
FROM (
    SELECT *, count(*) FILTER (pause > 10000) OVER (PARTITION BY bidder ORDER BY date_time) AS session
    FROM (SELECT *, date_time - lag(date_time) OVER (PARTITION BY bidder ORDER BY date_time) AS pause FROM bid))
GROUP BY bidder, session;

CREATE VIEW q12 AS SELECT bidder, count(*) AS bid_count, window_start(date_time) AS starttime,
    window_start(date_time) + 10000 AS endtime
FROM bid GROUP BY ALL;

CREATE VIEW q13 AS SELECT auction, bidder, price, date_time, s.value AS side FROM bid JOIN side s ON auction % 10000 = s.key;

CREATE VIEW q14 AS SELECT auction, bidder, 0.908 * price AS price,
    CASE WHEN hour(epoch_ms(date_time)) BETWEEN 8 AND 18 THEN 'dayTime'
        WHEN hour(epoch_ms(date_time)) NOT BETWEEN 7 AND 19 THEN 'nightTime'
        ELSE 'otherTime' END AS bid_time_type,
    date_time, extra, length(extra) - length(replace(extra, 'c', '')) AS c_counts
FROM bid WHERE 0.908 * bid.price > 1000000 AND 0.908 * bid.price < 50000000;

CREATE VIEW ranked_bid AS SELECT *, day_of(date_time) AS day,
    CASE WHEN price < 10000 THEN 1 WHEN price < 1000000 THEN 2 ELSE 3 END AS rank
FROM bid;

CREATE VIEW q15 AS SELECT day,
    count(*) AS total_bids,
    count(*) FILTER (WHERE rank = 1) AS rank1_bids,
    count(*) FILTER (WHERE rank = 2) AS rank2_bids,
    count(*) FILTER (WHERE rank = 3) AS rank3_bids,
    count(DISTINCT bidder) AS total_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 1) AS rank1_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 2) AS rank2_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 3) AS rank3_bidders,
    count(DISTINCT auction) AS total_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 1) AS rank1_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 2) AS rank2_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 3) AS rank3_auctions
FROM ranked_bid GROUP BY day;

CREATE VIEW q16 AS SELECT channel, day, max(minute_of(date_time)) AS minute,
    count(*) AS total_bids,
    count(*) FILTER (WHERE rank = 1) AS rank1_bids,
    count(*) FILTER (WHERE rank = 2) AS rank2_bids,
    count(*) FILTER (WHERE rank = 3) AS rank3_bids,
    count(DISTINCT bidder) AS total_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 1) AS rank1_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 2) AS rank2_bidders,
    count(DISTINCT bidder) FILTER (WHERE rank = 3) AS rank3_bidders,
    count(DISTINCT auction) AS total_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 1) AS rank1_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 2) AS rank2_auctions,
    count(DISTINCT auction) FILTER (WHERE rank = 3) AS rank3_auctions
FROM ranked_bid GROUP BY channel, day;

CREATE VIEW q17 AS SELECT auction, day,
    count(*) AS total_bids,
    count(*) FILTER (WHERE rank = 1) AS rank1_bids,
    count(*) FILTER (WHERE rank = 2) AS rank2_bids,
    count(*) FILTER (WHERE rank = 3) AS rank3_bids,
    min(price) AS min_price, max(price) AS max_price, sum(price) // count(*) AS avg_price, sum(price) AS sum_price
FROM ranked_bid GROUP BY auction, day;

CREATE VIEW q18 AS FROM bid
QUALIFY row_number() OVER (PARTITION BY bidder, auction ORDER BY date_time DESC, price DESC) = 1;

CREATE VIEW q19 AS SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS rank_number
FROM bid QUALIFY rank_number <= 10;

CREATE VIEW q20 AS SELECT b.*, item_name, description, initial_bid, reserve, a.date_time AS auction_date_time, expires,
    seller, category, a.extra AS auction_extra
FROM bid b JOIN auction a ON b.auction = a.id
WHERE a.category = 10;

CREATE VIEW q21 AS SELECT auction, bidder, price, channel,
    CASE lower(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
        ELSE regexp_extract(url, '(&|^)channel_id=([^&]*)', 2) END AS channel_id
FROM bid WHERE regexp_matches(url, '(&|^)channel_id=') OR lower(channel) IN ('apple', 'google', 'facebook', 'baidu');

CREATE VIEW q22 AS SELECT auction, bidder, price, channel,
    split_part(url, '/', 4) AS dir1, split_part(url, '/', 5) AS dir2, split_part(url, '/', 6) AS dir3
FROM bid;

CREATE VIEW q23 AS SELECT bidder, price, channel, url, b.extra AS bid_extra,
    p.id AS person_id, name, email_address, credit_card, city, state, p.extra AS person_extra,
    item_name, description, initial_bid, reserve, a.date_time AS auction_date_time, expires, seller, category, a.extra AS auction_extra
FROM bid b JOIN person p ON p.id = b.bidder JOIN auction a ON a.seller = b.bidder;
