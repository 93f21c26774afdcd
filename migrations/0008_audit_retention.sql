-- min-binary-schema: 1
--
-- The ID of the audit log, once retention has removed record 0, whose hash it is. Records are
-- removed only in format 3, which release 1.0 does not run on.
ALTER TABLE halo_audit_head ADD COLUMN chain text COLLATE "C" NOT NULL DEFAULT '';
