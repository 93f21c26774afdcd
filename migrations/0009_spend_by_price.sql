-- min-binary-schema: 1
--
-- The API key and price tier of the daily totals, and the amounts that have prices of their own.
-- `key` covers the dimensions unless both are '', so release 1.1 keeps adding to its own rows.
ALTER TABLE halo_spend
  ADD COLUMN api_key text COLLATE "C" NOT NULL DEFAULT '',
  ADD COLUMN tier text COLLATE "C" NOT NULL DEFAULT '',
  ADD COLUMN cache_write_tokens bigint NOT NULL DEFAULT 0,
  ADD COLUMN cache_write1h_tokens bigint NOT NULL DEFAULT 0,
  ADD COLUMN tool_microusd bigint NOT NULL DEFAULT 0;
