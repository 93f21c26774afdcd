/** The parts of a page, one at a time. Only the selected part is rendered, and so only it polls. */
import type { ComponentChildren, VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { TabLinks } from './layout.js';

/**
 * Renders tabs from their contents by label, except those that are false. The first is the default.
 */
export function PageTabs({ of }: { readonly of: Record<string, ComponentChildren> }): VNode {
  const { tab } = useLocation().query;
  const labels = Object.keys(of).filter((label) => of[label] !== false);
  const slugOf = (label: string): string => label.toLowerCase().split(' ')[0] ?? '';
  const current = labels.find((label) => slugOf(label) === tab) ?? labels[0] ?? '';
  const hrefs = labels.map((label) => [label, `${location.pathname}?tab=${slugOf(label)}`]);
  return (
    <>
      <TabLinks hrefs={Object.fromEntries(hrefs)} current={current} />
      <div key={current} class="stack">
        {of[current]}
      </div>
    </>
  );
}
