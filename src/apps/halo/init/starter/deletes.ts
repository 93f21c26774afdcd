import { likeAny, strings } from './cedar-text.js';

export const DELETES = `// Deletes that reach further than the agent's own work.

@id("confirm-delete-outside-project")
@confirm
@message("This deletes files outside the project.")
permit (principal is Agent, action == Action::"file:write", resource)
when {
  context has deletes && context.deletes && context has place && context has recursive &&
  (["above", "home", "system"].contains(context.place) &&
    (context.recursive || context.path like "*\\**" || !(context.path like "*/.*")))
}
unless {
  ${likeAny('path', '*/.cache/*, */Library/Caches/*, */DerivedData*, */node_modules, */.npm/_*')}
};

// Such as rm -rf "$DIR/build", which is /build if the variable is empty.
@id("confirm-delete-unknown-path")
@confirm
@message("Halos cannot tell which directory this deletes. Write the path out.")
permit (principal is Agent, action == Action::"file:write", resource)
when { context has recursive && context.recursive && context has place &&
    context.place == "unknown" };

@id("confirm-delete-project")
@confirm
@message("This deletes the whole project, or its Git history.")
permit (principal is Agent, action == Action::"file:write", resource)
when {
  context has deletes && context.deletes && context has projectPath &&
  ([".", "*", "**", ".*", ".git", ".git/*", ".git/objects"].contains(context.projectPath) ||
    (context has place && context.place == "temporary" && context.path like "*/tmp/\\*"))
};

// Add the names of your own build directories.
@id("confirm-delete-top-directory")
@confirm
@message("This deletes a top-level directory of the project. For committed files, use git rm -r.")
permit (principal is Agent, action == Action::"file:write", resource)
when {
  context has recursive && context.recursive && context has projectPath &&
  context.projectPath != "" && !(context.projectPath like "*/*" || context.projectPath like "*.*")
}
unless {
  context has projectPath &&
  (${strings(`{}, node_modules, out, target, bin, obj, vendor, deps, Pods, DerivedData, htmlcov,
    public, site, _site, logs, generated, gen, env,
    storybook-static`)}.contains(context.projectPath) ||
  ${likeAny(
    'projectPath',
    `*build*, dist*, *cache*, *coverage*, *tmp*, *temp*, *venv*,
    *-report*, test-*, *-test`,
  )})
};

// Git usually ignores these, so it cannot restore them.
@id("confirm-delete-data")
@confirm
@message("This deletes data that Git probably cannot restore.")
permit (principal is Agent, action == Action::"file:write", resource)
when {
  context has deletes && context.deletes && context has place && context.place == "project" &&
  ${likeAny(
    'path',
    String.raw`*.db, *.sqlite, *.sqlite3, *.tfstate, */.env, */.env.local, */data, */data/\*,
    */pgdata, */uploads, */uploads/\*, */backup, */backups, */backups/\*`,
  )}
};

// Add the names of your own generated files.
@id("confirm-lose-earlier-work")
@confirm
@message("This deletes or overwrites a file from before this session that Git cannot restore.")
permit (principal is Agent, action == Action::"file:write", resource)
when { context has discardsWork && context.discardsWork }
unless {
  context has projectPath &&
  ${likeAny(
    'projectPath',
    `*node_modules*, *build, *build/*, dist*, */dist, */dist/*, target*, */target, out, bin, bin/*,
    */bin, obj, */obj, vendor, *Pods, .next*, */.next*, *.nuxt, *.turbo, *.svelte-kit, *.gradle,
    *.terraform, *.egg-info, *venv, *cache*, *coverage*, tmp*, */tmp/*, test-results*, *-report`,
  )}
}
unless {
  ${likeAny(
    'path',
    `*.log, *.out, *.tmp, *.pid, *.lock, *.pyc, *.o, *.tsbuildinfo, */.DS_Store, */.cache/*,
    */Library/Caches/*, */DerivedData*, */node_modules, */.npm/_*, */bin/*`,
  )}
};

// Such as: for f in *.mov; do mv "$f" "$new"; done
@id("confirm-rename-to-unknown")
@confirm
@message("If two files get the same name, one is lost. Use mv -n.")
permit (principal is Agent, action == Action::"shell:run", resource == Program::"mv")
when { context.computed && context.command like "mv *$* $*" }
unless { context.args.containsAny(["-n", "-i", "--no-clobber"]) }
// Replacing a file with its temporary copy is an edit.
unless { ${likeAny('command', 'mv *tmp $*, mv *TMP $*, mv *tmp} $*, mv $(mktemp*')} };

// Halos does not see the paths of these.
@id("confirm-delete-elsewhere")
@confirm
@message("This deletes a directory tree whose path Halos cannot check.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  context has subcommands &&
  ((context.subcommands.containsAny(${strings(`ssh, docker exec, docker compose exec, kubectl exec,
    adb shell, wsl`)}) && context.subcommands.containsAny(["rm", "find"]) &&
    ${likeAny('command', String.raw`*rm -r*, *rm -fr*, *rm *\**, * -delete*`)}) ||
  (context.subcommands.containsAny(["python", "python3", "node"]) &&
    ${likeAny('command', '*rmtree(*, *rmSync(*recursive*')}) ||
  (resource == Program::"robocopy" && ${likeAny('command', '*/MIR*, */PURGE*')}) ||
  (context.subcommands.containsAny(["cmd", "powershell", "pwsh"]) &&
    ${likeAny('command', '*Remove-Item*, *rmdir /*, *rd /*, *del /*')}))
};

@id("confirm-erase-disk")
@confirm
@message("This erases a disk.")
permit (principal is Agent, action == Action::"shell:run", resource)
when {
  context has subcommands && context has dryRun && !context.dryRun &&
  (context.subcommands.containsAny(${strings(`diskutil eraseDisk, diskutil eraseVolume,
    diskutil partitionDisk, diskutil zeroDisk, diskutil apfs deleteVolume,
    diskutil apfs deleteContainer, wipefs, blkdiscard, lvremove, zfs destroy, zpool destroy,
    tmutil delete, mkfs, mkfs.ext4, mkfs.xfs, mkfs.btrfs, mkfs.vfat`)}) ||
  ${likeAny(
    'command',
    `mkfs*, dd *of=/dev/sd*, dd *of=/dev/nvme*, dd *of=/dev/*disk*,
    dd *of=/dev/mmc*, wsl --unregister*`,
  )})
};
`;
