/** The command that the console shows for a Windows device. It runs in PowerShell 5.1 and 7. */
import { powerShellWord } from '#command-line/program/windows-word.js';

export interface WindowsEnrollment {
  readonly url: string;
  readonly token: string;
  readonly name: string;
  readonly clients: readonly string[];
}

const HALOD = '"$HOME/halod.js"';

/**
 * Builds the command. Each step runs only if the last succeeded, and PowerShell 5.1 has no `&&`.
 */
export function windowsEnrollment({ url, token, name, clients }: WindowsEnrollment): string {
  // Without `-UseBasicParsing`, 5.1 can require Internet Explorer or a confirmation.
  const options = `-OutFile ${HALOD} -UseBasicParsing -ErrorAction Stop`;
  return [
    `Invoke-WebRequest ${url}/api/v1/halod ${options}`,
    `'${token}' | node ${HALOD} enroll --url ${url} --name ${powerShellWord(name)}`,
    ...clients.map((client) => `node ${HALOD} setup ${client} --if-installed`),
  ].reduceRight((rest, step) => `${step}; if ($?) { ${rest} }`);
}
