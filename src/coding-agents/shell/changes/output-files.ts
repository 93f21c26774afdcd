/**
 * Finds the files that a program fills with its own output: the value of an output option, and the
 * file into which it downloads a project's variables. A wrong guess is harmless unless it names an
 * existing file with a secret, so the options are recognized in any program.
 */
import type { Text } from '../../hooks/text.js';
import { wordSet } from '../../targets/options.js';
import { known } from '../variables.js';
import { Arguments, restOf } from './arguments.js';
import { cloudDownloadsOf, transfersOf } from './transfers.js';

/** Such as `--output`, `-out`, `--outFile`, `--result-file` and `--output-document`. */
const OUTPUT_OPTION = new RegExp(
  '^--?(?:out(?:put)?(?:[-_]?(?:file(?:name)?|path|document))?|' +
    '(?:result|dest(?:ination)?|target|save|write|export)[-_]?(?:file|to)|' +
    'dest(?:ination)?|keyout)$',
  'i',
);
/** In these programs, `-o` is a switch or an operator, and can precede a file that is read. */
const WITHOUT_OUTPUT_LETTER = wordSet(`grep egrep fgrep zgrep rg ag ack git ls test [ find fd od
  strings tar zip unzip rsync ssh scp sftp lsof xclip dotenv dotenvx env-cmd node-env-run join
  heroku echo printf`);
/** By program, the further options that name its output. */
const OWN_OPTIONS: Readonly<Record<string, RegExp>> = {
  sort: /^-[bdfghinrsuMV]+o$/,
  dd: /^of$/,
};
/** The package managers that can run a project's program without `exec`. */
const RUNNERS = wordSet('pnpm yarn bun');
const DOPPLER_FILES: Readonly<Record<string, string>> = {
  json: 'doppler.json',
  'dotnet-json': 'appsettings.json',
  yaml: 'secrets.yaml',
};

export function outputFilesOf(program: string, args: readonly Text[]): Text[] {
  if (args.some(({ value }) => /^--(?:help|dry-run|append)$|^oflag=append/.test(value))) return [];
  const transfers = transfersOf(program, args);
  if (transfers !== undefined) return transfers;
  const [first, ...rest] = args;
  const downloads =
    RUNNERS.has(program) && first ? downloadsOf(first.value, rest) : downloadsOf(program, args);
  return [...optionOutputsOf(program, args), ...downloads];
}

function optionOutputsOf(program: string, args: readonly Text[]): Text[] {
  const own = Object.hasOwn(OWN_OPTIONS, program) ? OWN_OPTIONS[program] : undefined;
  const hasLetter = !WITHOUT_OUTPUT_LETTER.has(program);
  return args.flatMap((arg, at) => {
    const [name = ''] = arg.value.split('=', 1);
    const isOutput = name === '-o' ? hasLetter : OUTPUT_OPTION.test(name) || own?.test(name);
    if (isOutput) return name === arg.value ? (args[at + 1] ?? []) : restOf(arg, name.length + 1);
    return hasLetter && /^-o[^=]*[./]/.test(name) ? restOf(arg, '-o'.length) : [];
  });
}

/** Covers the commands that name their file in an operand, or have a default for it. */
function downloadsOf(name: string, args: readonly Text[]): Text[] {
  // `npx` can get a package's name with its version.
  const program = name.replace(/@[^@]*$/, '').replace(/-cli$/, '');
  switch (program) {
    case 'vercel':
    case 'vc': {
      const valued = '--environment --git-branch --scope -S --token -t --cwd';
      const given = new Arguments(args, valued);
      const [directory] = given.valuesOf('--cwd');
      const files = after(given, 'env pull', (file = known('.env.local')) => file);
      return files.map((file) => (directory ? known(`${directory.value}/${file.value}`) : file));
    }
    case 'eas': {
      const given = new Arguments(args, '--path --environment');
      return after(given, 'env:pull', () => given.valuesOf('--path')[0] ?? known('.env.local'));
    }
    case 'dotenv-vault':
      return after(new Arguments(args, '-m --dotenvMe'), 'pull', (stage, file) => {
        const isDefault = stage === undefined || stage.value === 'development';
        return file ?? known(isDefault ? '.env' : `.env.${stage.value}`);
      });
    case 'doppler': {
      const given = new Arguments(
        args,
        '-p --project -c --config -t --token --format --passphrase',
      );
      const format = given.valuesOf('--format')[0]?.value ?? 'json';
      const usual = Object.hasOwn(DOPPLER_FILES, format) ? DOPPLER_FILES[format] : undefined;
      if (given.has('--no-file')) return [];
      return after(given, 'secrets download', (file) => file ?? known(usual ?? 'doppler.env'));
    }
    case 'heroku': {
      const given = new Arguments(args, '-a --app -r --remote -f --file');
      // Without this option, the plugin keeps the values that the file has.
      if (!given.has('-o --overwrite')) return [];
      return after(given, 'config:pull', () => given.valuesOf('-f --file')[0] ?? known('.env'));
    }
    case 'aws':
    case 'gcloud':
    case 'gsutil':
    case 'gh':
    case 'az':
      return cloudDownloadsOf(program, args);
    default:
      return after(new Arguments(args), 'env:pull', (file = known('.env')) => file);
  }
}

/** If the operands start with `subcommand`, returns the file that the remaining ones select. */
function after(
  { operands }: Arguments,
  subcommand: string,
  fileOf: (first?: Text, second?: Text) => Text,
): Text[] {
  const words = subcommand.split(' ');
  const isMatch = words.every((word, at) => operands[at]?.value === word);
  return isMatch ? [fileOf(operands[words.length], operands[words.length + 1])] : [];
}
