/**
 * Parses PowerShell's pipelines, and the arguments and redirections of their commands, as one layer
 * of the parser (`parser.ts`).
 *
 * `sees` tests the source at the current position, and `take` also consumes the match.
 */
import { ExpressionParser, NUMBER, PREFIX } from './expressions.js';
import {
  type Command,
  literal,
  literalOf,
  type Node,
  type Parameter,
  type Redirect,
  type Stage,
} from './syntax.js';
import { WORD_END } from './texts.js';

const EXPRESSION_START = /[$([{'‘-‛"“-„]|@[({'‘-‛"“-„]/y;
const COMMAND_END = /[\r\n;|&)}]|$/y;
const PARAMETER = /[-–—―][A-Za-z_\xc0-\u1fff?][\w\xc0-\u1fff-]*(?::|(?=[\s{}();,|&]|$))/y;
const SPLAT = /@\w+(?=[\s;|&)}]|$)/y;
const MERGE = /[1-6*]>&[12]/y;
const REDIRECT = /[1-6*]?>>?/y;
const HEREDOC = /<<-?\s*['"\\]?\w[\w.-]*['"]?/y;

export abstract class PipelineParser extends ExpressionParser {
  /** The closing word of a POSIX here-document that starts on this line. */
  protected heredoc: string | undefined;

  /** Pipelines that `&&` and `||` join, or an assignment. */
  protected chain(): Node {
    const first = this.pipeline();
    const pipelines = [first];
    const operators: string[] = [];
    for (let operator = this.take(/&&|\|\|/y); operator; operator = this.take(/&&|\|\|/y)) {
      operators.push(operator);
      pipelines.push(this.pipeline());
    }
    return operators.length === 0 ? first : { type: 'chain', pipelines, operators };
  }

  private pipeline(): Node {
    const stages: Stage[] = [];
    do {
      this.skipLines();
      const pos = this.at;
      const redirects: Redirect[] = [];
      const isExpression = [EXPRESSION_START, NUMBER, PREFIX].some((one) => this.sees(one));
      const node = isExpression ? this.expression() : this.command(redirects);
      this.count();
      if (node.type !== 'command') {
        this.hasErrors ||= stages.length > 0;
        const operator = this.take(/(?:[-+*/%]|\?\?)?=/y);
        if (operator && stages.length === 0) {
          return { type: 'assignment', target: node, operator, value: this.statement() };
        }
        while (this.redirect(redirects)) this.skipBlanks();
      }
      stages.push({ node, redirects, pos, end: this.at });
    } while (this.takeAhead(/\|(?!\|)/y));
    return { type: 'pipeline', stages };
  }

  private command(redirects: Redirect[]): Command {
    const isInvoked = this.take(/&(?!&)|\.(?=[\s$({'"])/y) !== undefined;
    this.skipBlanks();
    while (this.redirect(redirects)) this.skipBlanks();
    const name = isInvoked ? this.argument() : this.name();
    const args: (Node | Parameter)[] = [];
    for (this.skipBlanks(); !this.sees(COMMAND_END); this.skipBlanks()) {
      if (this.redirect(redirects)) continue;
      if (this.take(/--%(?=\s)/y)) args.push(...this.verbatim());
      else args.push(this.parameter() ?? this.list(() => this.argument()));
    }
    return { type: 'command', name, args };
  }

  /** Parses a command's name. Without `&`, it expands no variable. */
  private name(): Node {
    const start = this.at;
    this.hasErrors ||= this.sees(/--/y);
    const word = this.requiredWord();
    return literalOf(word) === undefined ? literal(this.source.slice(start, this.at)) : word;
  }

  private parameter(): Parameter | undefined {
    const written = this.take(PARAMETER);
    if (written === undefined) return undefined;
    if (!written.endsWith(':')) return { type: 'parameter', name: written.slice(1) };
    this.skipBlanks();
    const value = this.list(() => this.argument());
    return { type: 'parameter', name: written.slice(1, -1), value };
  }

  protected argument(): Node {
    const splat = this.take(SPLAT);
    if (splat) return { type: 'variable', name: splat.slice(1).toLowerCase(), isSplat: true };
    const start = this.at;
    const value = this.primary();
    if (value === undefined) return this.requiredWord();
    const node = this.members(value);
    if (node.type !== 'variable' || this.sees(WORD_END)) return node;
    // The variable only starts a word, as in `$HOME\notes`.
    this.at = start;
    return this.word();
  }

  private requiredWord(): Node {
    this.hasErrors ||= this.sees(WORD_END);
    return this.word();
  }

  /** Parses the arguments after `--%`, in which only `%NAME%` is expanded. */
  private verbatim(): Node[] {
    const words = this.take(/[^\r\n|]*/y)?.match(/(?:"[^"]*"?|[^\s"])+/g) ?? [];
    return words.map((word) => ({
      type: 'text',
      parts: word
        .replaceAll('"', '')
        .split(/%(\w+)%/)
        .map((part, at) =>
          at % 2 ? { type: 'variable', name: `env:${part.toLowerCase()}` } : part,
        ),
    }));
  }

  private redirect(redirects: Redirect[]): boolean {
    if (this.take(MERGE)) return true;
    const heredoc = this.take(HEREDOC);
    const operator = heredoc ?? this.take(REDIRECT) ?? this.take('<');
    if (operator === undefined) return false;
    // PowerShell has no input redirection.
    this.hasErrors ||= operator.startsWith('<');
    if (heredoc !== undefined) this.heredoc = /\w[\w.-]*/.exec(heredoc)?.[0];
    this.skipBlanks();
    redirects.push({ operator, target: heredoc ? literal('') : this.argument() });
    return true;
  }
}
