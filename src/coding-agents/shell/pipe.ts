/**
 * Tracks where the current command's input comes from, and whether its output reaches the model.
 * Each `in…` method sets that state while a part of the script is visited, and then restores it.
 */

import type { Command, CommandNode, Pipeline, Redirected } from 'unbash';
import type { Content, ContentPart } from '../hooks/file-changes.js';
import type { Text } from '../hooks/files.js';
import type { Lister } from './changes/bulk.js';
import { foundPaths } from './files.js';
import { isRedirected, passesOn, selectsNoSecrets, showsArguments } from './output.js';
import { unknown } from './variables.js';
import { type Scope, valuesOf } from './words.js';

/** Matches the rest of a pipeline after its first command, if that passes every line on. */
const UNFILTERED = /^[\s\\]*\|(?:\s*(?:sort|uniq)\b[^|]*\|)*[\s\\]*$/;

export class Pipe {
  /** Whether the output reaches the model. */
  isPrinted = true;
  /** False if a later part of the pipeline selects only harmless environment variables. */
  mayShowSecrets = true;
  /** The source of the pipeline's earlier commands. */
  upstream = '';
  /** What is known to be in the current command's standard input. */
  input: Content = [];
  /** What is known to have been written to the current standard output. */
  output: ContentPart[] = [];
  private first: CommandNode | undefined;
  /** The number of words around the command, as in `cat $(ls)`. Their command may open a name. */
  private wordDepth = 0;

  /** Whether the model is the only consumer of the output. */
  get isOnlyShown(): boolean {
    return this.isPrinted && this.wordDepth === 0;
  }

  /** Input is read only once. Otherwise each stage of a pipeline could double it. */
  takeInput(): Content {
    const { input } = this;
    this.input = [];
    return input;
  }

  inWord(visitParts: () => void): void {
    this.wordDepth += 1;
    this.outputOf(visitParts);
    this.wordDepth -= 1;
  }

  /**
   * Calls `run` for the command itself, and `visitParts` for its substitutions and redirections.
   */
  inCommand(node: Command, run: () => void, visitParts: () => void): void {
    const outer = this.isPrinted;
    this.isPrinted &&= !isRedirected(node);
    this.writingTo(node, () => {
      run();
      this.isPrinted &&= showsArguments(node);
      visitParts();
    });
    this.isPrinted = outer;
  }

  inRedirected(node: Redirected, visitParts: () => void): void {
    const outer = this.isPrinted;
    // A loop that reads a file's lines rarely prints them.
    this.isPrinted &&= !isRedirected(node) && node.command.type !== 'While';
    this.writingTo(node, visitParts);
    this.isPrinted = outer;
  }

  inPipeline({ commands }: Pipeline, source: string, visit: (node: CommandNode) => void): void {
    const { isPrinted, mayShowSecrets, upstream, first } = this;
    let { input } = this;
    const lastSink = commands.findLastIndex((command) => !passesOn(command));
    const lastSelection = commands.findLastIndex(selectsNoSecrets);
    for (const [at, command] of commands.entries()) {
      this.isPrinted = isPrinted && at >= lastSink;
      this.mayShowSecrets = at >= lastSelection;
      this.first = at === 0 ? first : commands[0];
      this.upstream = at === 0 ? upstream : source.slice(commands[0]?.pos, command.pos);
      if (at === commands.length - 1) visit(command);
      else {
        const output = this.outputOf(() => visit(command));
        // The first command reads the input of the whole pipeline.
        if (at === 0) input = this.input;
        this.input = output;
      }
    }
    Object.assign(this, { isPrinted, mayShowSecrets, upstream, first, input });
  }

  /** A command that is redirected to a file has an output of its own. */
  private writingTo(node: CommandNode, visit: () => void): void {
    if (isRedirected(node)) this.outputOf(visit);
    else visit();
  }

  private outputOf(visit: () => void): Content {
    const outer = this.output;
    const output: ContentPart[] = [];
    this.output = output;
    visit();
    this.output = outer;
    return output;
  }

  /** The paths that `xargs` reads. */
  paths(scope: Scope): Text {
    const lister = this.lister(scope);
    return unknown('{}', lister?.program === 'find' ? foundPaths(lister.args) : ['{}']);
  }

  /** The pipeline's first command, if that is `find` or `grep`. */
  lister(scope: Scope): Lister | undefined {
    const { first } = this;
    if (first?.type !== 'Command') return undefined;
    const program = first.name?.value;
    if (program !== 'find' && program !== 'grep') return undefined;
    const args = first.args.flatMap((word) => valuesOf(word, scope));
    return {
      program,
      args,
      isFiltered: !UNFILTERED.test(this.upstream.slice(first.end - first.pos)),
    };
  }
}
