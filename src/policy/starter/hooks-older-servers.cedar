// For servers of release 1.0.
// They supply none of the optional context, so most other rules never match there.
// These coarser ones apply instead. Delete this file if you will not run that release.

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
