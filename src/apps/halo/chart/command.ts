/** Declares `halo chart`. */
import type { Command } from 'commander';
import type { Console } from '#command-line/program/console.js';

const PARTS = [
  ['values', 'Print the chart’s values for a setup; they contain no secret'],
  ['objects', 'Print the Secrets and ConfigMaps that those values name, for kubectl'],
] as const;

export function declareChart(program: Command, console: Console): void {
  const chart = program
    .command('chart')
    .description('Convert a setup for the Helm chart')
    .copyInheritedSettings(program);
  for (const [part, description] of PARTS) {
    chart
      .command(`${part} [dir]`)
      .description(description)
      .action(async (directory?: string) => {
        const { printChartPart } = await import('./print.js');
        await printChartPart(part, directory, console);
      });
  }
}
