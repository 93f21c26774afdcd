-- min-binary-schema: 1
--
-- The calls that each policy rule stopped, per hour. The rule '' counts each such call once.
CREATE TABLE halo_rule_counts (
  hour_ms bigint NOT NULL,
  rule text COLLATE "C" NOT NULL,
  outcome text COLLATE "C" NOT NULL,
  calls bigint NOT NULL,
  last_at_ms bigint NOT NULL,
  expires_at_ms bigint NOT NULL,
  PRIMARY KEY (hour_ms, rule, outcome)
);
