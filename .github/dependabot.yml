version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /test]
    schedule:
      interval: weekly
    # Leaves time for a compromised release to be withdrawn. Security updates do not wait.
    cooldown:
      default-days: 7
    versioning-strategy: increase
    groups:
      compatible:
        update-types: [minor, patch]
    ignore:
      # The types are those of the required Node.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # Its binaries are pinned in scripts/native-binaries.mjs, and need a review.
      - dependency-name: uWebSockets.js

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
