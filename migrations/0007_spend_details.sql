-- min-binary-schema: 1
--
-- Two more dimensions of the daily totals. `key` covers them unless both are '', so release 1.0
-- keeps adding to its own rows, and its reports sum all rows.
ALTER TABLE halo_spend
  ADD COLUMN repository text COLLATE "C" NOT NULL DEFAULT '',
  ADD COLUMN client text COLLATE "C" NOT NULL DEFAULT '',
  ADD COLUMN prompts bigint NOT NULL DEFAULT 0,
  ADD COLUMN prompt_microusd bigint NOT NULL DEFAULT 0;

-- The prompts that have been counted. `key` is a digest of the caller and the prompt ID.
CREATE TABLE halo_prompts (
  key text COLLATE "C" PRIMARY KEY,
  expires_at timestamptz NOT NULL
);
CREATE INDEX halo_prompts_expiry ON halo_prompts (expires_at);
