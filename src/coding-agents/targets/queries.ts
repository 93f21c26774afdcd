/**
 * Tells whether a database client only reads, for the fact `inspects`. Script files are not read,
 * so they count as changes.
 */
import type { Text } from '../hooks/files.js';
import { operandsOf, optionArguments, wordSet } from './options.js';

const DUMPS = wordSet('pg_dump pg_dumpall mysqldump mongodump mongoexport');
const STATEMENT_OPTIONS = ['--command', '--execute', '--eval', '--query', '-Q'];
/** Matches a short option that a statement follows, such as `-c` and `-tAc`. */
const SHORT_STATEMENT_OPTION = /^-[tAqXxNBs]*[ce]$/;
const SQL_READ =
  /^(?:(?:select|with|show|explain|describe|desc|table|use)\b|\\(?:[dlx]|conninfo))/i;
const SQL_CHANGE =
  /\b(?:insert|update|delete|merge|into|drop|truncate|alter|create|grant|gexec)\b|\\[i!]/i;
/** The built-in functions with which a `SELECT` changes something. */
const SQL_EFFECT =
  /\b(?:setval|nextval|pg_(?:terminate|cancel|drop|create|reload|promote|stat\w*_reset))/i;
const REDIS_READS = wordSet(`ping info dbsize get mget keys scan exists type ttl hget hgetall hlen
  llen lrange smembers scard zrange zcard xlen xinfo monitor`);
const MONGO_READS = wordSet(`find findOne count countDocuments estimatedDocumentCount distinct sort
  limit pretty toArray stats status serverStatus currentOp getIndexes getCollectionNames
  printjson`);

export function onlyQueries(program: string, args: readonly Text[], input: string): boolean {
  const words = args.map(({ value }) => value);
  if (DUMPS.has(program)) return true;
  if (program.endsWith('-cli')) {
    const [command] = operandsOf(args, (option) =>
      /^-[hpanu]$|^--(?:user|pass|pattern)$/.test(option),
    );
    return command ? REDIS_READS.has(command.value.toLowerCase()) : words.includes('--scan');
  }
  if (words.some((word) => /^(?:-f|--file)/.test(word))) return false;
  const short = new Set(words.filter((word) => SHORT_STATEMENT_OPTION.test(word)));
  const given = optionArguments(args, [...STATEMENT_OPTIONS, ...short]);
  const text = [...given.map(({ value }) => value), input].join('\n;');
  if (program.startsWith('mongo')) {
    if (words.some((word) => word.endsWith('.js'))) return false;
    const calls = [...text.matchAll(/\b(\w+)\s?\(/g)];
    return calls.length > 0 && calls.every(([, name = '']) => MONGO_READS.has(name));
  }
  // Databases differ on whether a backslash escapes a quote, so then all of the text counts.
  const code = text.includes("\\'") ? text : text.replace(/'[^']*'|--.*/g, ' ');
  const statements = code
    .split(';')
    .map((one) => one.trim())
    .filter(Boolean);
  if (statements.length === 0) return program === 'psql' && words.includes('-l');
  return (
    statements.every((one) => SQL_READ.test(one)) &&
    !SQL_CHANGE.test(code) &&
    !SQL_EFFECT.test(code)
  );
}
