# An optional profile that turns on each client's own sandbox, and lets commands install, build,
# test and commit. For anything else, the client asks its user. See docs/guides/profiles.md.
# Install sandbox-everyday.consent.json on each laptop first. Then copy this file to profiles.yaml
# in the policy directory, or merge it into yours.
versions:
  v1:
    base:
      claude-code:
        permissions:
          # Asks before a command leaves the sandbox, even if another rule allows that command.
          ask: ["Bash(dangerouslyDisableSandbox:true)"]
        sandbox:
          enabled: true
          filesystem:
            # Only package caches. Their parents, such as ~/.cache and ~/.cargo, also hold programs
            # that run outside the sandbox. If uvx starts your MCP servers, remove ~/.cache/uv.
            allowWrite:
              - ~/.npm/_cacache
              - ~/.npm/_logs
              - ~/.yarn/berry
              - ~/.cache/yarn
              - ~/.cache/pnpm
              - ~/.local/share/pnpm/store
              - ~/.bun/install/cache
              - ~/.cache/node-gyp
              - ~/.cache/pip
              - ~/.cache/uv
              - ~/.cache/go-build
              - ~/go/pkg
              - ~/.cargo/registry
              - ~/.cargo/git
              - ~/.m2/repository
              - ~/Library/Caches/Yarn
              - ~/Library/Caches/pnpm
              - ~/Library/pnpm/store
              - ~/Library/Caches/node-gyp
              - ~/Library/Caches/pip
              - ~/Library/Caches/go-build
          network:
            # Replace this with your package registries. Claude Code asks for any other host.
            allowedDomains: [registry.example.com]
            allowLocalBinding: true
      codex:
        # It cannot allow a commit and still protect Git's hooks, so it asks for that.
        approval_policy: on-request
        sandbox_mode: workspace-write
        sandbox_workspace_write:
          # A local server needs this, and it allows every other host too.
          network_access: true
          writable_roots:
            - ~/.npm/_cacache
            - ~/.npm/_logs
            - ~/.yarn/berry
            - ~/.cache/yarn
            - ~/.cache/pnpm
            - ~/.local/share/pnpm/store
            - ~/.bun/install/cache
            - ~/.cache/node-gyp
            - ~/.cache/pip
            - ~/.cache/uv
            - ~/.cache/go-build
            - ~/go/pkg
            - ~/.cargo/registry
            - ~/.cargo/git
            - ~/.m2/repository
            - ~/Library/Caches/Yarn
            - ~/Library/Caches/pnpm
            - ~/Library/pnpm/store
            - ~/Library/Caches/node-gyp
            - ~/Library/Caches/pip
            - ~/Library/Caches/go-build
