CREATE NAMESPACE IF NOT EXISTS lake.shop;
CREATE TABLE IF NOT EXISTS lake.shop.orders (id BIGINT, region STRING, amount INT) USING iceberg PARTITIONED BY (region);
INSERT INTO lake.shop.orders VALUES (1, 'east', 120), (2, 'west', 80), (3, 'east', 45);
