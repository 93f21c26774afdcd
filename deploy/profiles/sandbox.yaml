# An optional profile that turns on each client's own sandbox. It confines scripts and tests, into
# which no rule can see. Read what it breaks first: docs/guides/profiles.md.
# Copy this file to profiles.yaml in the policy directory, or merge it into yours.
versions:
  v1:
    base:
      claude-code:
        sandbox:
          enabled: true
          # Without this line, the model can ask to repeat a failed command outside the sandbox.
          allowUnsandboxedCommands: false
      codex:
        sandbox_mode: workspace-write
