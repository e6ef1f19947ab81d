-- The queries in Flink SQL, with the results of the manifests. The tables have only the columns that a query reads.

CREATE TABLE lineitem (
    l_orderkey BIGINT, l_linenumber INT, l_suppkey BIGINT, l_quantity DECIMAL(4, 2), l_extendedprice DECIMAL(9, 2),
    l_discount DECIMAL(3, 2), l_tax DECIMAL(3, 2), l_returnflag STRING, l_linestatus STRING, l_shipdate STRING,
    PRIMARY KEY (l_orderkey, l_linenumber) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'lineitem', 'key.format' = 'json', {kafka});

CREATE TABLE orders (
    o_orderkey BIGINT, o_custkey BIGINT, o_orderdate STRING, o_shippriority INT, o_comment STRING,
    PRIMARY KEY (o_orderkey) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'orders', 'key.format' = 'json', {kafka});

CREATE TABLE customer (
    c_custkey BIGINT, c_name STRING, c_address STRING, c_nationkey BIGINT, c_phone STRING, c_acctbal DECIMAL(9, 2),
    c_mktsegment STRING, c_comment STRING,
    PRIMARY KEY (c_custkey) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'customer', 'key.format' = 'json', {kafka});

CREATE TABLE supplier (
    s_suppkey BIGINT, s_nationkey BIGINT,
    PRIMARY KEY (s_suppkey) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'supplier', 'key.format' = 'json', {kafka});

CREATE TABLE nation (
    n_nationkey BIGINT, n_name STRING, n_regionkey BIGINT,
    PRIMARY KEY (n_nationkey) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'nation', 'key.format' = 'json', {kafka});

CREATE TABLE region (
    r_regionkey BIGINT, r_name STRING,
    PRIMARY KEY (r_regionkey) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 'region', 'key.format' = 'json', {kafka});

CREATE VIEW q1 AS
SELECT l_returnflag, l_linestatus, SUM(l_quantity) AS sum_qty, SUM(l_extendedprice) AS sum_base_price,
    SUM(l_extendedprice * (1 - l_discount)) AS sum_disc_price,
    SUM(CAST(l_extendedprice * (1 - l_discount) AS DECIMAL(11, 4)) * (1 + l_tax)) AS sum_charge,
    CAST(SUM(l_quantity) AS DOUBLE) / COUNT(*) AS avg_qty, CAST(SUM(l_extendedprice) AS DOUBLE) / COUNT(*) AS avg_price,
    CAST(SUM(l_discount) AS DOUBLE) / COUNT(*) AS avg_disc, COUNT(*) AS count_order
FROM lineitem
WHERE l_shipdate <= '1998-09-02'
GROUP BY l_returnflag, l_linestatus;

CREATE VIEW q3 AS
SELECT l_orderkey, revenue, o_orderdate, o_shippriority
FROM (
    SELECT *, ROW_NUMBER() OVER (ORDER BY revenue DESC, o_orderdate) AS place
    FROM (
        SELECT l_orderkey, SUM(l_extendedprice * (1 - l_discount)) AS revenue, o_orderdate, o_shippriority
        FROM customer JOIN orders ON c_custkey = o_custkey JOIN lineitem ON l_orderkey = o_orderkey
        WHERE c_mktsegment = 'BUILDING' AND o_orderdate < '1995-03-15' AND l_shipdate > '1995-03-15'
        GROUP BY l_orderkey, o_orderdate, o_shippriority))
WHERE place <= 10;

CREATE VIEW q5 AS
SELECT n_name, SUM(l_extendedprice * (1 - l_discount)) AS revenue
FROM region JOIN nation ON n_regionkey = r_regionkey JOIN customer ON c_nationkey = n_nationkey
    JOIN orders ON c_custkey = o_custkey JOIN lineitem ON l_orderkey = o_orderkey
    JOIN supplier ON l_suppkey = s_suppkey AND c_nationkey = s_nationkey
WHERE r_name = 'ASIA' AND o_orderdate >= '1994-01-01' AND o_orderdate < '1995-01-01'
GROUP BY n_name;

CREATE VIEW q6 AS
SELECT 'all' AS `key`, SUM(l_extendedprice * l_discount) AS revenue
FROM lineitem
WHERE l_shipdate >= '1994-01-01' AND l_shipdate < '1995-01-01' AND l_discount BETWEEN 0.05 AND 0.07 AND l_quantity < 24;

CREATE VIEW q10 AS
SELECT c_custkey, c_name, revenue, c_acctbal, n_name, c_address, c_phone, c_comment
FROM (
    SELECT *, ROW_NUMBER() OVER (ORDER BY revenue DESC) AS place
    FROM (
        SELECT c_custkey, c_name, SUM(l_extendedprice * (1 - l_discount)) AS revenue, c_acctbal, n_name, c_address, c_phone, c_comment
        FROM orders JOIN lineitem ON l_orderkey = o_orderkey JOIN customer ON c_custkey = o_custkey
            JOIN nation ON c_nationkey = n_nationkey
        WHERE l_returnflag = 'R' AND o_orderdate >= '1993-10-01' AND o_orderdate < '1994-01-01'
        GROUP BY c_custkey, c_name, c_acctbal, c_phone, n_name, c_address, c_comment))
WHERE place <= 20;

CREATE VIEW q13 AS
SELECT c_count, COUNT(*) AS custdist
FROM (
    SELECT c_custkey, COUNT(o_orderkey) AS c_count
    FROM customer LEFT JOIN orders ON c_custkey = o_custkey AND o_comment NOT LIKE '%special%requests%'
    GROUP BY c_custkey)
GROUP BY c_count
