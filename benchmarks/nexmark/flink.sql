-- The queries in Flink SQL, with the results of the manifests. Query.java adds the sink and the functions.
-- A watermark includes its own millisecond, so one that trails by a millisecond equals a grace period of 0.

CREATE TABLE persons (
    id BIGINT, name STRING, email_address STRING, credit_card STRING, city STRING, state STRING,
    date_time BIGINT, extra STRING, ts TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts - INTERVAL '0.001' SECOND)
WITH ('connector' = 'kafka', 'topic' = 'persons', 'scan.startup.mode' = 'earliest-offset', {kafka});

CREATE TABLE auctions (
    id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, expires BIGINT, seller BIGINT, category BIGINT,
    date_time BIGINT, extra STRING, ts TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts - INTERVAL '0.001' SECOND)
WITH ('connector' = 'kafka', 'topic' = 'auctions', 'scan.startup.mode' = 'earliest-offset', {kafka});

CREATE TABLE bids (
    auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING,
    date_time BIGINT, extra STRING, ts TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts - INTERVAL '0.001' SECOND)
WITH ('connector' = 'kafka', 'topic' = 'bids', 'scan.startup.mode' = 'earliest-offset', {kafka});

CREATE VIEW q0 AS SELECT auction, bidder, price, date_time, extra FROM bids;

CREATE VIEW q1 AS SELECT auction, bidder, 0.908 * price AS price, date_time, extra FROM bids;

CREATE VIEW q2 AS SELECT auction, price FROM bids WHERE MOD(auction, 123) = 0;

CREATE VIEW q3 AS SELECT p.name, p.city, p.state, a.id
FROM auctions a JOIN persons p ON a.seller = p.id
WHERE a.category = 10 AND p.state IN ('or', 'id', 'ca');

CREATE VIEW q4 AS SELECT category, AVG(price) AS price FROM (
    SELECT a.category, MAX(b.price) AS price
    FROM auctions a JOIN bids b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
    GROUP BY a.id, a.category)
GROUP BY category;

CREATE VIEW q5 AS WITH counts AS (
    SELECT auction, COUNT(*) AS num, window_start, window_end
    FROM HOP(TABLE bids, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
    GROUP BY auction, window_start, window_end)
SELECT auction, num
FROM counts c JOIN (SELECT MAX(num) AS most, window_start, window_end FROM counts GROUP BY window_start, window_end) m
    ON c.window_start = m.window_start AND c.window_end = m.window_end AND num = most;

-- A valid bid has the time of its auction, so that all bids of an auction are in one window.
CREATE VIEW valid_bids AS SELECT a.id, a.seller, a.ts, b.price, b.date_time AS bid_date_time
FROM auctions a JOIN bids b ON a.id = b.auction AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '20' SECOND
WHERE b.date_time <= a.expires;

CREATE VIEW q6 AS WITH winners AS (
    SELECT id, seller, price, bid_date_time, window_time AS ts FROM (
        SELECT id, seller, price, bid_date_time, window_start, window_end, window_time,
            ROW_NUMBER() OVER (PARTITION BY window_start, window_end, id ORDER BY price DESC, bid_date_time) AS n
        FROM TUMBLE(TABLE valid_bids, DESCRIPTOR(ts), INTERVAL '10' SECOND))
    WHERE n = 1)
SELECT seller, AVG(price) AS price FROM (
    SELECT seller, price, window_start, window_end,
        ROW_NUMBER() OVER (PARTITION BY window_start, window_end, seller ORDER BY bid_date_time DESC, id DESC) AS n
    FROM TUMBLE(TABLE winners, DESCRIPTOR(ts), INTERVAL '7' DAY))
WHERE n <= 10 GROUP BY seller, window_start, window_end;

-- A ranking of a window cannot include ties, so it keeps enough bids for them.
CREATE VIEW q7 AS WITH highest AS (
    SELECT * FROM (
        SELECT auction, bidder, price, date_time, extra, window_start, window_end,
            ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS n
        FROM TUMBLE(TABLE bids, DESCRIPTOR(ts), INTERVAL '10' SECOND))
    WHERE n <= 10)
SELECT auction, bidder, price, date_time, extra
FROM highest b JOIN (SELECT MAX(price) AS most, window_start, window_end FROM highest GROUP BY window_start, window_end) m
    ON b.window_start = m.window_start AND b.window_end = m.window_end AND price = most;

CREATE VIEW q8 AS SELECT id, name, millis(p.window_start) AS starttime
FROM (
    SELECT id, name, window_start, window_end FROM TUMBLE(TABLE persons, DESCRIPTOR(ts), INTERVAL '10' SECOND)
    GROUP BY id, name, window_start, window_end) p
JOIN (
    SELECT seller, window_start, window_end FROM TUMBLE(TABLE auctions, DESCRIPTOR(ts), INTERVAL '10' SECOND)
    GROUP BY seller, window_start, window_end) a
ON id = seller AND p.window_start = a.window_start AND p.window_end = a.window_end;

CREATE VIEW q9 AS SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
    auction, bidder, price, bid_date_time, bid_extra
FROM (
    SELECT a.*, b.auction, b.bidder, b.price, b.date_time AS bid_date_time, b.extra AS bid_extra,
        ROW_NUMBER() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.date_time) AS n
    FROM auctions a JOIN bids b ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires)
WHERE n = 1;

CREATE VIEW q10 AS SELECT auction, bidder, price, date_time, extra,
    DATE_FORMAT(ts, 'yyyy-MM-dd') AS dt, DATE_FORMAT(ts, 'HH:mm') AS hm
FROM bids;

CREATE VIEW q11 AS SELECT bidder, COUNT(*) AS bid_count, millis(window_start) AS starttime, millis(window_end) AS endtime
FROM TABLE(SESSION(TABLE bids PARTITION BY bidder, DESCRIPTOR(ts), INTERVAL '10' SECOND))
GROUP BY bidder, window_start, window_end;

CREATE VIEW q12 AS SELECT bidder, COUNT(*) AS bid_count, millis(window_start) AS starttime, millis(window_end) AS endtime
FROM TUMBLE(TABLE bids, DESCRIPTOR(ts), INTERVAL '10' SECOND) GROUP BY bidder, window_start, window_end;

CREATE VIEW q13 AS SELECT * FROM (SELECT auction, bidder, price, date_time, side_value(MOD(auction, 10000)) AS side FROM bids)
WHERE side IS NOT NULL;

CREATE VIEW q14 AS SELECT auction, bidder, 0.908 * price AS price,
    CASE WHEN HOUR(ts) >= 8 AND HOUR(ts) <= 18 THEN 'dayTime'
        WHEN HOUR(ts) <= 6 OR HOUR(ts) >= 20 THEN 'nightTime'
        ELSE 'otherTime' END AS bid_time_type,
    date_time, extra, count_char(extra, 'c') AS c_counts
FROM bids WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000;

CREATE VIEW daily_bids AS SELECT *, DATE_FORMAT(ts, 'yyyy-MM-dd') AS `day`,
    CASE WHEN price < 10000 THEN 1 WHEN price < 1000000 THEN 2 ELSE 3 END AS band
FROM bids;

CREATE VIEW q15 AS SELECT `day`,
    COUNT(*) AS total_bids,
    COUNT(*) FILTER (WHERE band = 1) AS rank1_bids,
    COUNT(*) FILTER (WHERE band = 2) AS rank2_bids,
    COUNT(*) FILTER (WHERE band = 3) AS rank3_bids,
    COUNT(DISTINCT bidder) AS total_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 1) AS rank1_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 2) AS rank2_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 3) AS rank3_bidders,
    COUNT(DISTINCT auction) AS total_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 1) AS rank1_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 2) AS rank2_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 3) AS rank3_auctions
FROM daily_bids GROUP BY `day`;

CREATE VIEW q16 AS SELECT channel, `day`,
    DATE_FORMAT(TO_TIMESTAMP_LTZ(MAX(date_time), 3), 'HH:mm') AS `minute`,
    COUNT(*) AS total_bids,
    COUNT(*) FILTER (WHERE band = 1) AS rank1_bids,
    COUNT(*) FILTER (WHERE band = 2) AS rank2_bids,
    COUNT(*) FILTER (WHERE band = 3) AS rank3_bids,
    COUNT(DISTINCT bidder) AS total_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 1) AS rank1_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 2) AS rank2_bidders,
    COUNT(DISTINCT bidder) FILTER (WHERE band = 3) AS rank3_bidders,
    COUNT(DISTINCT auction) AS total_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 1) AS rank1_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 2) AS rank2_auctions,
    COUNT(DISTINCT auction) FILTER (WHERE band = 3) AS rank3_auctions
FROM daily_bids GROUP BY channel, `day`;

CREATE VIEW q17 AS SELECT auction, `day`,
    COUNT(*) AS total_bids,
    COUNT(*) FILTER (WHERE band = 1) AS rank1_bids,
    COUNT(*) FILTER (WHERE band = 2) AS rank2_bids,
    COUNT(*) FILTER (WHERE band = 3) AS rank3_bids,
    MIN(price) AS min_price, MAX(price) AS max_price, AVG(price) AS avg_price, SUM(price) AS sum_price
FROM daily_bids GROUP BY auction, `day`;

CREATE VIEW q18 AS SELECT auction, bidder, price, channel, url, date_time, extra FROM (
    SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY date_time DESC, price DESC) AS n FROM bids)
WHERE n = 1;

CREATE VIEW q19 AS SELECT auction, bidder, price, channel, url, date_time, extra, rank_number FROM (
    SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS rank_number FROM bids)
WHERE rank_number <= 10;

CREATE VIEW q20 AS SELECT auction, bidder, price, channel, url, b.date_time, b.extra, item_name, description, initial_bid,
    reserve, a.date_time AS auction_date_time, expires, seller, category, a.extra AS auction_extra
FROM bids b JOIN auctions a ON b.auction = a.id
WHERE a.category = 10;

CREATE VIEW q21 AS SELECT * FROM (
    SELECT auction, bidder, price, channel,
        CASE LOWER(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
            ELSE REGEXP_EXTRACT(url, '(&|^)channel_id=([^&]*)', 2) END AS channel_id
    FROM bids)
WHERE channel_id IS NOT NULL;

CREATE VIEW q22 AS SELECT auction, bidder, price, channel,
    SPLIT_INDEX(url, '/', 3) AS dir1, SPLIT_INDEX(url, '/', 4) AS dir2, SPLIT_INDEX(url, '/', 5) AS dir3
FROM bids;

CREATE VIEW q23 AS SELECT bidder, price, channel, url, b.extra AS bid_extra,
    p.id AS person_id, name, email_address, credit_card, city, state, p.extra AS person_extra,
    item_name, description, initial_bid, reserve, a.date_time AS auction_date_time, expires, seller, category, a.extra AS auction_extra
FROM persons p JOIN auctions a ON a.seller = p.id JOIN bids b ON b.bidder = p.id;
