-- The schema after all migrations, as test/storage/migrations-schema.test.ts reads it.

CREATE TABLE halo_audit (
  seq bigint NOT NULL,
  ref text COLLATE "C" NOT NULL,
  prev_hash text COLLATE "C" NOT NULL,
  hash text COLLATE "C" NOT NULL,
  record text NOT NULL,
  CONSTRAINT halo_audit_pkey PRIMARY KEY (seq),
  CONSTRAINT halo_audit_prev_hash_key UNIQUE (prev_hash),
  CONSTRAINT halo_audit_ref_key UNIQUE (ref),
  CONSTRAINT halo_audit_seq_check CHECK ((seq >= 0))
);

CREATE TABLE halo_audit_blocks (
  block bigint NOT NULL,
  hash text COLLATE "C" NOT NULL,
  first_at text COLLATE "C" NOT NULL,
  last_at text COLLATE "C" NOT NULL,
  CONSTRAINT halo_audit_blocks_block_check CHECK ((block >= 0)),
  CONSTRAINT halo_audit_blocks_pkey PRIMARY KEY (block)
);

CREATE TABLE halo_audit_head (
  singleton boolean NOT NULL DEFAULT true,
  seq bigint NOT NULL,
  hash text COLLATE "C" NOT NULL,
  chain text COLLATE "C" NOT NULL DEFAULT ''::text,
  CONSTRAINT halo_audit_head_pkey PRIMARY KEY (singleton),
  CONSTRAINT halo_audit_head_seq_check CHECK ((seq >= '-1'::integer)),
  CONSTRAINT halo_audit_head_singleton_check CHECK (singleton)
) WITH (fillfactor=50);

CREATE TABLE halo_audit_marks (
  mark bigint NOT NULL,
  block bigint NOT NULL,
  numbers smallint[] NOT NULL,
  CONSTRAINT halo_audit_marks_pkey PRIMARY KEY (mark, block)
);

CREATE TABLE halo_call_batches (
  series text COLLATE "C" NOT NULL,
  counted bit(1024) NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_call_batches_pkey PRIMARY KEY (series)
);

CREATE TABLE halo_calls (
  at_ms bigint NOT NULL,
  request_id text COLLATE "C" NOT NULL,
  "user" text COLLATE "C",
  team text COLLATE "C",
  agent text COLLATE "C",
  session text COLLATE "C",
  model text COLLATE "C",
  outcome text COLLATE "C" NOT NULL,
  microusd bigint NOT NULL,
  record text NOT NULL,
  CONSTRAINT halo_calls_pkey PRIMARY KEY (at_ms, request_id)
);
CREATE INDEX halo_calls_agent ON public.halo_calls USING btree (agent, at_ms, team, model) WHERE (agent IS NOT NULL);
CREATE INDEX halo_calls_failed ON public.halo_calls USING btree (at_ms, "user", team, agent) WHERE (outcome <> 'ok'::text);
CREATE INDEX halo_calls_model ON public.halo_calls USING btree (model, at_ms, team, agent) WHERE (model IS NOT NULL);
CREATE INDEX halo_calls_outcome ON public.halo_calls USING btree (outcome, at_ms, "user", team) WHERE (outcome <> 'ok'::text);
CREATE INDEX halo_calls_request ON public.halo_calls USING btree (request_id);
CREATE INDEX halo_calls_session ON public.halo_calls USING btree (session, at_ms) WHERE (session IS NOT NULL);
CREATE INDEX halo_calls_team ON public.halo_calls USING btree (team, at_ms, agent, model) WHERE (team IS NOT NULL);
CREATE INDEX halo_calls_user ON public.halo_calls USING btree ("user", at_ms, agent, model) WHERE ("user" IS NOT NULL);

CREATE TABLE halo_counters (
  key text COLLATE "C" NOT NULL,
  count bigint NOT NULL,
  expires_at timestamp with time zone,
  CONSTRAINT halo_counters_pkey PRIMARY KEY (key)
) WITH (fillfactor=80);
CREATE INDEX halo_counters_expiry ON public.halo_counters USING btree (expires_at) WHERE (expires_at IS NOT NULL);

CREATE TABLE halo_device_seen (
  device text COLLATE "C" NOT NULL,
  seen_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_device_seen_pkey PRIMARY KEY (device)
) WITH (fillfactor=70);

CREATE TABLE halo_documents (
  kind text COLLATE "C" NOT NULL,
  id text COLLATE "C" NOT NULL,
  version bigint NOT NULL,
  body text NOT NULL,
  expires_at timestamp with time zone,
  CONSTRAINT halo_documents_pkey PRIMARY KEY (kind, id),
  CONSTRAINT halo_documents_version_check CHECK ((version >= 1))
);
CREATE INDEX halo_documents_expiry ON public.halo_documents USING btree (expires_at) WHERE (expires_at IS NOT NULL);

CREATE TABLE halo_evidence_outbox (
  id bigint NOT NULL GENERATED ALWAYS AS IDENTITY CACHE 1,
  ref text COLLATE "C" NOT NULL,
  record text NOT NULL,
  writer text COLLATE "C" NOT NULL,
  writer_count bigint NOT NULL,
  mac_key_id text COLLATE "C" NOT NULL,
  mac text COLLATE "C" NOT NULL,
  CONSTRAINT halo_evidence_outbox_pkey PRIMARY KEY (id),
  CONSTRAINT halo_evidence_outbox_ref_key UNIQUE (ref),
  CONSTRAINT halo_evidence_outbox_writer_count_check CHECK ((writer_count >= 1)),
  CONSTRAINT halo_evidence_outbox_writer_writer_count_key UNIQUE (writer, writer_count)
);

CREATE TABLE halo_evidence_writers (
  writer text COLLATE "C" NOT NULL,
  last bigint NOT NULL,
  CONSTRAINT halo_evidence_writers_last_check CHECK ((last >= 0)),
  CONSTRAINT halo_evidence_writers_pkey PRIMARY KEY (writer)
);

CREATE TABLE halo_gateway_acks (
  gateway text COLLATE "C" NOT NULL,
  replica_start text COLLATE "C" NOT NULL,
  connections integer NOT NULL,
  ack_version bigint NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_gateway_acks_ack_version_check CHECK ((ack_version >= 0)),
  CONSTRAINT halo_gateway_acks_connections_check CHECK ((connections >= 1)),
  CONSTRAINT halo_gateway_acks_pkey PRIMARY KEY (replica_start, gateway)
) WITH (fillfactor=50);

CREATE TABLE halo_journal (
  stream text COLLATE "C" NOT NULL,
  id bigint NOT NULL,
  key text COLLATE "C",
  batch text COLLATE "C" NOT NULL,
  body text NOT NULL,
  CONSTRAINT halo_journal_pkey PRIMARY KEY (stream, id)
);
CREATE UNIQUE INDEX halo_journal_key ON public.halo_journal USING btree (stream, key) WHERE (key IS NOT NULL);
CREATE TRIGGER halo_journal_next_id BEFORE INSERT ON public.halo_journal FOR EACH ROW WHEN ((new.id IS NULL)) EXECUTE FUNCTION halo_journal_next_id();

CREATE TABLE halo_kv (
  key text COLLATE "C" NOT NULL,
  value text NOT NULL,
  expires_at timestamp with time zone,
  CONSTRAINT halo_kv_pkey PRIMARY KEY (key)
) WITH (fillfactor=80);
CREATE INDEX halo_kv_expiry ON public.halo_kv USING btree (expires_at) WHERE (expires_at IS NOT NULL);

CREATE TABLE halo_leases (
  name text COLLATE "C" NOT NULL,
  holder text COLLATE "C" NOT NULL,
  token bigint NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_leases_pkey PRIMARY KEY (name),
  CONSTRAINT halo_leases_token_check CHECK ((token >= 1))
) WITH (fillfactor=50);

CREATE TABLE halo_prompts (
  key text COLLATE "C" NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_prompts_pkey PRIMARY KEY (key)
);
CREATE INDEX halo_prompts_expiry ON public.halo_prompts USING btree (expires_at);

CREATE TABLE halo_replicas (
  replica text COLLATE "C" NOT NULL,
  reads_format integer NOT NULL,
  expires_at timestamp with time zone NOT NULL,
  CONSTRAINT halo_replicas_pkey PRIMARY KEY (replica)
) WITH (fillfactor=50);

CREATE TABLE halo_rule_counts (
  hour_ms bigint NOT NULL,
  rule text COLLATE "C" NOT NULL,
  outcome text COLLATE "C" NOT NULL,
  calls bigint NOT NULL,
  last_at_ms bigint NOT NULL,
  expires_at_ms bigint NOT NULL,
  CONSTRAINT halo_rule_counts_pkey PRIMARY KEY (hour_ms, rule, outcome)
);

CREATE TABLE halo_schema_migrations (
  version integer NOT NULL,
  min_binary integer NOT NULL,
  name text NOT NULL,
  applied_at timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
  CONSTRAINT halo_schema_migrations_min_binary_check CHECK ((min_binary >= 1)),
  CONSTRAINT halo_schema_migrations_pkey PRIMARY KEY (version),
  CONSTRAINT halo_schema_migrations_version_check CHECK ((version >= 1))
);

CREATE TABLE halo_spend (
  day text COLLATE "C" NOT NULL,
  key text COLLATE "C" NOT NULL,
  "user" text COLLATE "C" NOT NULL,
  team text COLLATE "C" NOT NULL,
  agent text COLLATE "C" NOT NULL,
  model text COLLATE "C" NOT NULL,
  provider text COLLATE "C" NOT NULL,
  calls bigint NOT NULL,
  input_tokens bigint NOT NULL,
  cached_tokens bigint NOT NULL,
  output_tokens bigint NOT NULL,
  microusd bigint NOT NULL,
  estimated_microusd bigint NOT NULL,
  fallback_microusd bigint NOT NULL,
  repository text COLLATE "C" NOT NULL DEFAULT ''::text,
  client text COLLATE "C" NOT NULL DEFAULT ''::text,
  prompts bigint NOT NULL DEFAULT 0,
  prompt_microusd bigint NOT NULL DEFAULT 0,
  api_key text COLLATE "C" NOT NULL DEFAULT ''::text,
  tier text COLLATE "C" NOT NULL DEFAULT ''::text,
  cache_write_tokens bigint NOT NULL DEFAULT 0,
  cache_write1h_tokens bigint NOT NULL DEFAULT 0,
  tool_microusd bigint NOT NULL DEFAULT 0,
  CONSTRAINT halo_spend_pkey PRIMARY KEY (day, key)
);
CREATE INDEX halo_spend_user ON public.halo_spend USING btree ("user", day);

CREATE TABLE halo_store (
  singleton boolean NOT NULL DEFAULT true,
  epoch text COLLATE "C" NOT NULL,
  write_format integer NOT NULL,
  CONSTRAINT halo_store_epoch_check CHECK ((epoch ~ '^[0-9a-f]{16}$'::text)),
  CONSTRAINT halo_store_pkey PRIMARY KEY (singleton),
  CONSTRAINT halo_store_singleton_check CHECK (singleton),
  CONSTRAINT halo_store_write_format_check CHECK ((write_format >= 1))
);

CREATE OR REPLACE FUNCTION public.halo_journal_next_id()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
BEGIN
  NEW.id := (SELECT coalesce(max(id), 0) + 1 FROM halo_journal WHERE stream = NEW.stream);
  RETURN NEW;
END $function$;
