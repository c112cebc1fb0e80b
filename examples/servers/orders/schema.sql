CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, state text NOT NULL DEFAULT 'new');
CREATE TABLE IF NOT EXISTS shipments (order_id text PRIMARY KEY REFERENCES orders);
