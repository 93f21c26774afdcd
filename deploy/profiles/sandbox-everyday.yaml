# An optional profile that turns on each client's own sandbox, and lets commands install, build,
# test and commit. For anything else, the client asks its user. See docs/guides/profiles.md.
# Install sandbox-everyday.consent.json on each laptop first. Then copy this file to profiles.yaml
# in the policy directory, or merge it into yours.

# The keys that the consent file lists.
consent:
  claude-code:
    - sandbox.filesystem.allowWrite
    - sandbox.network.allowedDomains
    - sandbox.network.allowLocalBinding
  codex:
    - sandbox_workspace_write.network_access
    - sandbox_workspace_write.writable_roots
versions:
  v1:
    base:
      claude-code:
        # Git stops halfway through a checkout if it cannot save the branch's upstream in
        # .git/config. With these settings, it saves none, and `git push` needs none.
        env:
          GIT_CONFIG_COUNT: "2"
          GIT_CONFIG_KEY_0: branch.autoSetupMerge
          GIT_CONFIG_VALUE_0: "false"
          GIT_CONFIG_KEY_1: push.default
          GIT_CONFIG_VALUE_1: current
        permissions:
          # These options save an upstream regardless. The same commands work without them.
          deny:
            - Bash(git checkout*--track*)
            - Bash(git switch*--track*)
            - Bash(git checkout* -t *)
            - Bash(git switch* -t *)
          # Asks before a command leaves the sandbox, even if another rule allows that command.
          ask: ["Bash(dangerouslyDisableSandbox:true)"]
        sandbox:
          enabled: true
          filesystem:
            # Only package caches, which halod creates. Do not add ~/.npm/_npx, ~/.cache/pnpm or a
            # parent such as ~/.cargo: they hold programs that run outside the sandbox. The guide
            # lists the tools, such as uvx, that also run programs from a cache below.
            allowWrite:
              - ~/.npm/_cacache
              - ~/.npm/_logs
              - ~/.yarn/berry
              - ~/.cache/yarn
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
            - ~/Library/pnpm/store
            - ~/Library/Caches/node-gyp
            - ~/Library/Caches/pip
            - ~/Library/Caches/go-build
