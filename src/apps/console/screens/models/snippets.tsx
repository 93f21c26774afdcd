/** The commands and settings that connect each coding agent or SDK to a gateway, ready to copy. */

import type { VNode } from 'preact';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import type { Catalog } from '../../api/types.js';
import { Card, Code } from '../../components/layout.js';

type Snippet = [isShown: boolean, label: string, text: string];

/**
 * Returns a snippet for each client that the gateway can serve. The URL needs no escaping: the
 * server accepts only gateway URLs without shell metacharacters, apart from IPv6 brackets.
 */
function snippetsOf({ url, models }: Catalog): [label: string, text: string][] {
  const serves = (dialect: string): boolean => models.some((one) => one.dialect === dialect);
  const sdk = (prefix: string, base: string): string =>
    `export ${prefix}_BASE_URL='${base}'\nexport ${prefix}_API_KEY='halo_key_…'`;
  const all: Snippet[] = [
    ...CODING_AGENTS.map((agent): Snippet => {
      const { dialects, keepsLogin, title } = PRODUCTS[agent];
      const command = `halod setup ${agent}${keepsLogin ? ' --with-models' : ''}`;
      return [dialects.some(serves), title, command];
    }),
    [serves('anthropic'), 'Anthropic SDK', sdk('ANTHROPIC', url)],
    [serves('openai'), 'OpenAI SDK and LangChain', sdk('OPENAI', `${url}/v1`)],
    [
      serves('anthropic'),
      'Vercel AI SDK',
      `createAnthropic({ baseURL: '${url}/v1', apiKey: 'halo_key_…' })`,
    ],
  ];
  return all.filter(([isShown]) => isShown).map(([, label, text]) => [label, text]);
}

export function Snippets({ of }: { readonly of: Catalog }): VNode {
  const note = (
    <>
      Coding agents need an enrolled device, and SDKs an API key. Both are under{' '}
      <a href="/console/me">My access</a>.
    </>
  );
  return (
    <Card title={`Connect a client to ${of.name}`} note={note}>
      <div class="pad stack tight">
        {snippetsOf(of).map(([label, text]) => (
          <Code key={label} label={label} text={text} />
        ))}
      </div>
    </Card>
  );
}
