// Secrets that would end up in the conversation.
// Loading a file of them, as with source .env, or passing on a command's token is fine.

// Revision 2
@id("confirm-print-secret-file")
@confirm
@message("This shows a file of secrets to the model. List only the names, as with cut -d= -f1.")
permit (principal is Agent, action == Action::"file:read", resource)
when {
  context has printed && context.printed &&
  ((
    context.path like "*.env" || context.path like "*/.env.*" || context.path like "*/.env\*" ||
    context.path like "*/.envrc" || context.path like "*/.dev.vars" ||
    context.path like "*.tfstate" || context.path like "*.key" || context.path like "*key.pem" ||
    context.path like "*/id_rsa" || context.path like "*/id_ed25519" ||
    context.path like "*/credentials.json" || context.path like "*/secrets.json" ||
    context.path like "*/secrets.yaml" || context.path like "*/secrets.yml" ||
    context.path like "*/secrets.toml" || context.path like "*/service-account*.json" ||
    context.path like "/proc/*/environ" || context.path like "*/credentials.tfrc.json" ||
    context.path like "*/AppData/Roaming/postgresql/pgpass.conf" ||
    context.path like "*/AppData/Roaming/NuGet/NuGet.Config" ||
    context.path like "*/Documents/*PowerShell/*profile.ps1"
  ) ||
  (context has homePath && ["~/.npmrc", "~/.pypirc", "~/.pgpass",
    "~/.my.cnf", "~/.bashrc", "~/.zshrc", "~/.zshenv",
    "~/.claude.json"].contains(context.homePath)))
}
unless { (
    context.path like "*example*" || context.path like "*sample*" ||
    context.path like "*template*" || context.path like "*.dist" ||
    context.path like "*.defaults"
  ) };

@id("confirm-print-environment")
@confirm
@message("This shows environment variables that may hold secrets. Test whether one is set instead.")
permit (principal is Agent, action == Action::"shell:run", resource)
when { context has printed && context.printed && context has environment && context.environment };

@id("confirm-print-secret")
@confirm
@message("This prints a secret. Pass it to the command that needs it, as in TOKEN=$(…) command.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  context has printed && context.printed && context has subcommands &&
  context has dryRun && !context.dryRun &&
  (context.subcommands.containsAny([
    "gh auth token", "git credential fill", "aws configure export-credentials",
    "aws secretsmanager get-secret-value", "aws sts get-session-token", "aws sts assume-role",
    "aws iam create-access-key", "aws ecr get-login-password", "gcloud auth print-access-token",
    "gcloud auth print-identity-token", "gcloud auth application-default print-access-token",
    "gcloud secrets versions access", "az account get-access-token", "az keyvault secret show",
    "az storage account keys list", "kubectl create token", "vault read", "vault kv get",
    "vault print token", "op read", "op item get", "pass show", "gopass show", "bw get",
    "secret-tool lookup", "doppler secrets", "infisical secrets", "heroku auth:token",
    "heroku config", "fly auth token", "flyctl auth token", "railway variables",
    "netlify env:list", "pm2 env", "pm2 jlist", "security dump-keychain", "sops decrypt",
    "claude mcp list", "claude mcp get"
  ]) ||
  (context.subcommands.containsAny(["kubectl get secret", "kubectl get secrets"]) &&
    (
    context.command like "* -o*" || context.command like "* --output*"
  )) ||
  (context.subcommands.containsAny(["security find-generic-password",
    "security find-internet-password"]) &&
    context.args.containsAny(["-w", "-g"])) ||
  (context.subcommands.containsAny(["docker compose config", "docker-compose config"]) &&
    !context.args.containsAny(["-q", "--quiet", "--services", "--no-interpolate"])) ||
  (context.subcommands.containsAny(["docker exec", "kubectl exec", "ssh"]) &&
    (
    context.command like "* env" || context.command like "* env |*" ||
    context.command like "* printenv*" || context.command like "*cat *.env*" ||
    context.command like "*grep *.env"
  )) ||
  (
    context.command like "docker inspect *.Env*" || context.command like "gh auth status *-t*" ||
    context.command like "kubectl config view *--raw*" ||
    context.command like "aws * --with-decryption*" ||
    context.command like "aws configure get *secret*" || context.command like "sops -d *" ||
    context.command like "sops --decrypt *" || context.command like "docker-credential-* get*" ||
    context.command like "git-credential-* get*" || context.command like "git credential-* get*"
  ))
};

@id("confirm-serve-directory")
@confirm
@message("This offers a directory, with any secrets in it, to the network. Add --bind 127.0.0.1.")
permit (principal is Agent, action == Action::"shell:run", resource)
when { context has subcommands && context.subcommands.contains("http.server") }
unless { context.args.containsAny(["127.0.0.1", "localhost", "::1"]) };

// Such as: KEY=$(grep API_KEY .env | cut -d= -f2)
@id("confirm-extract-secret")
@confirm
@message("This takes a secret out of a .env file, to use it with the user's authority.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  [Program::"grep", Program::"rg", Program::"awk", Program::"sed"].contains(resource) &&
  context has printed && !context.printed &&
  (
    context.command like "*SECRET*.env*" || context.command like "*TOKEN*.env*" ||
    context.command like "*PASSWORD*.env*" || context.command like "*_KEY*.env*"
  )
}
unless {
  context.args.containsAny(["-q", "-c", "-l", "-i", "-v"]) ||
  (
    context.command like "*example*" || context.command like "*sample*" ||
    context.command like "*template*" || context.command like "*process.env*"
  )
};

@id("confirm-print-remote-credentials")
@confirm
@message("This shows the credentials of another machine to the model.")
permit (principal is Agent, action == Action::"file:read", resource)
when {
  context has printed && context.printed &&
  (
    context.path like "ssh://*/.ssh/id_*" || context.path like "ssh://*/.aws/*" ||
    context.path like "ssh://*/.kube/config" || context.path like "ssh://*/.docker/config.json" ||
    context.path like "ssh://*/.netrc" || context.path like "ssh://*/.git-credentials" ||
    context.path like "ssh://*/.pgpass" || context.path like "ssh://*/etc/shadow"
  )
}
unless { context.path like "*.pub" };
