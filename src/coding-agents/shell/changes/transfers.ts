/** Finds the files into which a program downloads a URL, or an object of a cloud. */
import type { Text } from '../../hooks/text.js';
import { known } from '../variables.js';
import { Arguments, inFolder } from './arguments.js';

const CURL_VALUED =
  '-o --output --output-dir -A -b -c -C -d -D -e -E -F -H -K -m -r -T -u -U -w -x -X -y -Y -z';
const WGET_VALUED = '-O --output-document -P --directory-prefix -a -e -i -l -o -t -T -U -w';
/** The options of `aws` that take no value. Every other one takes one. */
const AWS_SWITCH = /^--(?:no-.*|quiet|recursive|debug|only-show-errors|follow-symlinks|force-.*)$/;
const BUCKET = /^(?:s3|gs):\/\//;

/** Undefined if the program is none of these. */
export function transfersOf(program: string, args: readonly Text[]): Text[] | undefined {
  switch (program) {
    case 'curl': {
      const given = new Arguments(args, CURL_VALUED);
      if (given.has('--no-clobber --skip-existing')) return [];
      const named = given.has('-O --remote-name --remote-name-all') ? namesOfUrls(args) : [];
      return within(given.valuesOf('--output-dir'), [...given.valuesOf('-o --output'), ...named]);
    }
    case 'wget': {
      const given = new Arguments(args, WGET_VALUED);
      const files = given.valuesOf('-O --output-document');
      // Without `-N`, `wget` gives the download a new name if the file exists.
      const named = files.length === 0 && given.has('-N --timestamping') ? namesOfUrls(args) : [];
      const folders = given.valuesOf('-P --directory-prefix');
      return [...files, ...given.valuesOf('-o --output-file'), ...within(folders, named)];
    }
    default:
      return undefined;
  }
}

export function cloudDownloadsOf(program: string, args: readonly Text[]): Text[] {
  const has = (word: string): boolean => args.some(({ value }) => value === word);
  if (program === 'gh' || program === 'az') {
    const options = program === 'gh' ? '-O' : '-f --file';
    const isDownload = has('download') && !has('--skip-existing');
    return isDownload ? new Arguments(args, options).valuesOf(options) : [];
  }
  if (has('--dryrun')) return [];
  const options = args.map(({ value }) => value).filter((value) => value.startsWith('--'));
  const valued = program === 'aws' ? options.filter((name) => !AWS_SWITCH.test(name)) : [];
  const { operands } = new Arguments(args, valued.join(' '));
  if (has('s3api') && has('get-object')) return operands.slice(2);
  const at = operands.findIndex(({ value }) => BUCKET.test(value));
  const target = operands.slice(at + 1).find(({ value }) => !BUCKET.test(value));
  if (at < 0 || target === undefined || !(has('cp') || has('mv'))) return [];
  const names = operands.filter(({ value }) => BUCKET.test(value)).map(lastNameOf);
  return [target, ...within([target], names)];
}

function namesOfUrls(args: readonly Text[]): Text[] {
  return args.filter(({ value }) => /^(?:\w+:\/\/[^/]+|\$[^/]+)\//.test(value)).map(lastNameOf);
}

function lastNameOf({ value }: Text): Text {
  return known(value.split(/[?#]/, 1)[0]?.split('/').at(-1) ?? '');
}

function within(folders: readonly Text[], files: readonly Text[]): Text[] {
  const folder = folders.at(-1);
  return files.map((file) => (folder ? inFolder(folder, file) : file));
}
