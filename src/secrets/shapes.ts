/**
 * The places in which files and tools put a secret. Every repetition in a pattern is bounded, and
 * no pattern has a capturing group. The regex compiler copies a group that repeats up to three
 * times, which slows the hook's start, so the bounds are higher.
 */

/** Inside a JSON string, a quote has backslashes. */
export const QUOTE = String.raw`\\{0,7}["'\x60]`;
const SPACE = String.raw`(?:[ \t]|\\{1,4}t)`;
const GAP = `${SPACE}{0,64}`;
/** The arrow of Claude Code's line numbers and a table's border, also as bytes of UTF-8. */
const ARROW = String.raw`(?:\u2192|\xe2\x86\x92)`;
const BORDER = String.raw`(?:\||\u2502|\xe2\x94\x82)`;
/** What `cat -n`, `grep`, `diff` and an agent's tool put before a line. */
const LINE_PREFIX = `(?:${[
  String.raw` {0,8}\d{1,7}(?:${ARROW}|[:-]|(?=\t|\\))`,
  String.raw`[\w./-]{1,128}(?:-\d{1,7}-|:\d{1,7}:)`,
  '[+>-]',
].join('|')})`;
const LINE_BREAK = String.raw`(?:\r?\n|(?:\\{1,4}r)?\\{1,4}n)${LINE_PREFIX}?`;
const NEXT_LINE = `${LINE_BREAK}${GAP}`;
const BLANK = `${SPACE}{0,4}(?:${NEXT_LINE})?`;
const NAME_END = String.raw`(?:${QUOTE})?\]?`;
const BEFORE_LITERAL = String.raw`(?:[bru@]|\[\]byte\()?(?=${QUOTE})`;
const OTHER_NAME = '(?:type|sensitive|description)';
const VALUE_NAME = '(?:(?:parameter)?value|default)';
const NEXT_FIELD = `(?:${QUOTE})?\\b(?:${OTHER_NAME}|${VALUE_NAME})(?:${QUOTE})? {0,16}[:=]`;
const IN_FIELD = String.raw`(?!${NEXT_FIELD})(?:[^\r\n\\{},]|\\{1,7}")`;
/**
 * A field that can stand between a name and its value. It can end at only one place. Otherwise the
 * regex engine would try every way to divide a text into several such fields.
 */
const OTHER_FIELD = `(?:${QUOTE})?${OTHER_NAME}\\b(?:${IN_FIELD}){1,160}(?!${IN_FIELD}),?${BLANK}`;

/** What stands between a name and its value, in any letter case. The first match applies. */
export const NAMED_SHAPES: readonly string[] = [
  // A field after the name, as in Kubernetes, Terraform's output and XML attributes.
  `${NAME_END}(?:,|:? ?\\{|:)?${BLANK}(?:${OTHER_FIELD}){0,4}` +
    `(?:${QUOTE})?${VALUE_NAME}(?:${QUOTE})?${GAP}[:=]${GAP}`,
  // An element after the name's own, as in a property list.
  `</(?:name|key)>${BLANK}<(?:value|string)>`,
  // The content of an XML element.
  `(?:${QUOTE})?>(?:<!\\[CDATA\\[)?(?=[^<\\s]{1,512}(?:</|\\]\\]>))`,
  // A YAML block.
  `: [|>]-?${NEXT_LINE}`,
  // The session among the cookies of a header.
  String.raw`(?<=cookie): (?:[^\s;]{1,256}; ){0,16}?[\w.-]{0,32}(?:session|sess|sid)(?:_?id)?=`,
  // A declaration with a type, or a property of C#.
  String.raw`(?:: ?&?\w{1,16}| string|\[\]| \{ get; set; \}) = ${BEFORE_LITERAL}`,
  // The default of a variable, in a program or a shell.
  String.raw`(?:${QUOTE}[\])])? (?:\|\||\?\?|or) ${BEFORE_LITERAL}|(?<=\$\{[\w.-]{1,64}):[-=]?`,
  // The password that follows a user in a pair.
  `(?<=auth) ?[=:] ?[([]${QUOTE}[\\w.@-]{1,64}${QUOTE}, ?(?=${QUOTE})`,
  // An assignment, a field, a header or a parameter, also with Markdown's emphasis.
  `${NAME_END}(?:\\*\\*| \\d)?${GAP}` +
    `(?:=>|={2,3} ?(?=${QUOTE})|(?:(?<!["'])[:?])?=|:(?!:)(?:\\*\\*)?)${GAP}(?:${BEFORE_LITERAL})?`,
  // The next argument of a call or a command, or the argument of a setter.
  `(?:${QUOTE},${BLANK}|\\()${BEFORE_LITERAL}`,
  // An option, a directive, a row of a table, or a sentence.
  `${SPACE}{1,64}(?:${BORDER}${GAP}|is )?(?!-)`,
];

/** What follows most names in code and prose. Ruling it out is faster than trying each shape. */
export const NO_SHAPE = [
  String.raw`[);/]|, (?!value|type)|\((?![bru@]?${QUOTE})`,
  String.raw` (?!is |or |value|type|default|string)[a-z]{1,7}[\s,.;:(]`,
  String.raw`(?:: | = )[a-z]{1,7}[,;.)]\s`,
].join('|');

/** What can precede a value in an `Authorization` header. */
export const SCHEME = '(?:Bearer|Basic|Token|ApiKey|Api-Key|Key|Bot|SSWS|Splunk) ';

export interface PositionalShape {
  readonly kind: string;
  /** What precedes the value. `POSITION_SIGN` must match its end. */
  readonly before: string;
}

const ARGUMENTS = String.raw`\b[^\r\n|;&]{0,200}`;
const USER = String.raw`(?:${QUOTE})?[\w.@-]{0,64}:`;
/** The port, the database and the user in a line of `.pgpass`. */
const PGPASS_FIELDS = String.raw`:(?:\d{4,5}|\*):[\w*-]{1,63}:[\w.@*-]{1,63}:(?![\w.@*-]{1,63}:)`;

/** The places that reveal a password without naming it. */
export const POSITIONAL_SHAPES: readonly PositionalShape[] = [
  { kind: 'MySQL password', before: String.raw`\b(?:mysql|mariadb)[a-z]{0,8}${ARGUMENTS} -p` },
  { kind: 'Redis password', before: String.raw`\b(?:redis|valkey)-cli${ARGUMENTS} -a ` },
  {
    kind: 'login password',
    before: String.raw`\b(?:sshpass -p ?|(?:login|mongo[a-z]{0,8})${ARGUMENTS} -p )`,
  },
  {
    kind: 'curl password',
    before: String.raw`\bcurl${ARGUMENTS} (?:-u|--user) ${USER}`,
  },
  {
    kind: 'PostgreSQL password',
    before: String.raw`[\w*]${PGPASS_FIELDS}`,
  },
  { kind: 'PowerShell password', before: `ConvertTo-SecureString (?:-String )?(?=${QUOTE})` },
  { kind: 'bearer token', before: 'Bearer ' },
  { kind: 'SQL password', before: `IDENTIFIED (?:WITH \\w{1,32} )?BY (?=${QUOTE})` },
];

/** A quick search for the ends of those places. */
export const POSITION_SIGN = [
  `-(?:p ?|S(?:ecureS)?tring |a |u(?:ser)? ${USER})`,
  PGPASS_FIELDS,
  'B(?:Y|earer) ',
].join('|');
