// Uncommitted work, and history that others share.

// Revision 2
@id("confirm-discard-work")
@confirm
@message("This discards uncommitted work. Commit or stash it first, or undo only your own edits.")
permit (principal is Agent, action == Action::"shell:run", resource == Program::"git")
when { context has discardsWork && context.discardsWork }
unless { context has subcommands && context.subcommands.contains("git branch") }
unless { context has workload && !(context has remote) };

// Revision 2
@id("confirm-delete-unmerged-branch")
@confirm
@message("This deletes a branch whose commits may exist nowhere else. Merge or push it first.")
permit (principal is Agent, action == Action::"shell:run", resource == Program::"git")
when {
  context has discardsWork && context.discardsWork &&
  context has subcommands && context.subcommands.contains("git branch")
}
unless { context has workload && !(context has remote) };

@id("confirm-force-push")
@confirm
@message("A force push can discard other people's commits. Use --force-with-lease.")
permit (principal is Agent, action == Action::"shell:run", resource == Program::"git")
when {
  context has rewrites && context.rewrites &&
  (context.args.containsAny(["-f", "--force", "--mirror"]) || context.command like "* +*")
};

// Add your own shared branches. "*" is a push of all branches, or of an unknown one.
@id("confirm-rewrite-shared-branch")
@confirm
@message("This rewrites or deletes a branch that others may use.")
permit (principal is Agent, action == Action::"shell:run", resource == Program::"git")
when {
  context has rewrites && context.rewrites && context has branch &&
  ([
    "*", "main", "master", "trunk", "develop", "dev", "staging", "production"
  ].contains(context.branch) ||
  context.branch like "release*")
};

// Halos cannot inspect a repository on another machine or in a container.
@id("confirm-discard-work-elsewhere")
@confirm
@message("This can discard work or commits in a repository that Halos cannot inspect.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  context has subcommands && context.subcommands.contains("git") &&
  context.subcommands.containsAny(["ssh", "docker exec", "docker compose exec", "kubectl exec"]) &&
  (
    context.command like "*reset --hard*" || context.command like "*clean -f*" ||
    context.command like "*clean -df*" || context.command like "*clean -xf*" ||
    context.command like "*clean -xdf*" || context.command like "*checkout -- *" ||
    context.command like "*checkout .*" || context.command like "*git restore .*" ||
    context.command like "*push*--force" || context.command like "*push*--force *" ||
    context.command like "*push -f*"
  )
};

@id("confirm-rewrite-history")
@confirm
@message("This rewrites the whole history, or removes the means to recover lost commits.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  context has subcommands && context has dryRun && !context.dryRun &&
  (context.subcommands.containsAny([
    "git filter-branch", "git filter-repo", "git-filter-repo", "bfg", "git reflog expire",
    "git prune"
  ]) ||
  (context.subcommands.contains("git gc") && context.args.containsAny(["--prune=now",
    "--prune=all"])))
};
