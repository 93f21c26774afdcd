// For servers of releases 1.0 and 1.1.
// They lack optional context, without which other rules never match.
// These coarser ones apply instead. Copy this file into a policy that those releases load.

@id("confirm-lose-earlier-work-on-1.1")
@confirm
@message("This deletes or overwrites a file from before this session that Git cannot restore.")
permit (principal is Agent, action == Action::"file:write", resource)
when { !(context has unrecoverable) && context has discardsWork && context.discardsWork }
unless {
  context has projectPath &&
  (
    context.projectPath like "dist/*" || context.projectPath like "build/*" ||
    context.projectPath like "target/*" || context.projectPath like "coverage/*" ||
    context.path like "*/dist" || context.path like "*/build" || context.path like "*/target" ||
    context.path like "*/out" || context.path like "*/coverage" || context.path like "*/.next" ||
    context.path like "*/node_modules" || context.path like "*/node_modules/*" ||
    context.path like "*/__pycache__" || context.path like "*/.venv" ||
    context.path like "*/.cache/*" || context.path like "*.log" || context.path like "*.pyc"
  )
};

@id("protect-credentials-on-1.0")
@message("SSH keys and cloud credentials are off limits. Ask the user for what you need.")
forbid (principal, action in [Action::"file:read", Action::"file:write"], resource)
when {
  !(context has project) &&
  (
    context.path like "*/.ssh*" || context.path like "*/.aws*" || context.path like "*/.azure*" ||
    context.path like "*/.config/gcloud*" || context.path like "*/.kube*" ||
    context.path like "*/.docker/config.json" || context.path like "*/.config/gh/hosts.yml" ||
    context.path like "*/.claude/.credentials.json" || context.path like "*/.codex/auth.json" ||
    context.path like "*/.netrc" || context.path like "*/.git-credentials"
  )
}
unless { action == Action::"file:read" && context.path like "*.pub" };

@id("confirm-on-1.0")
@confirm
@message("The Halos server is too old to tell whether this loses work.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  !(context has project) &&
  ((resource == Program::"git" && context.args.containsAny(["push", "reset", "clean"]) &&
    (context.args.containsAny(["-f", "--force", "--force-with-lease", "--mirror", "--hard"]) ||
      context.command like "* push* +*")) ||
  (resource == Program::"rm" && context.args.containsAny(["-r", "-R"]) &&
    (context.computed || context.command like "* ~*" || context.command like "* /*")))
};

@id("approve-on-1.0")
@approval("required")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  !(context has project) &&
  [Program::"terraform", Program::"tofu", Program::"terragrunt",
    Program::"kubectl"].contains(resource) &&
  (if resource == Program::"kubectl" then context.args.contains("delete")
   else context.args.containsAny(["apply", "destroy"]))
};
