/** The root component: the shell with its router and features. `main.ts` renders it. */

import { type ComponentChildren, h, options, type VNode } from 'preact';
import { LocationProvider } from 'preact-iso/router';
import { FeaturesContext } from './feature.js';
import { FEATURES } from './features.js';
import { App } from './shell/app.js';
import { breakableParts } from './text/breaks.js';
import { visible } from './text/format.js';

/** Elements that get no `<wbr>`: they hold only text, and a `pre` wraps in its own way. */
const UNBROKEN = ['option', 'textarea', 'title', 'text', 'pre'];

function withBreaks(child: ComponentChildren): ComponentChildren {
  if (Array.isArray(child)) return child.map(withBreaks);
  const parts = typeof child === 'string' ? breakableParts(child) : [];
  if (parts.length < 2) return child;
  return parts.flatMap((part, at) => (at === 0 ? [part] : [h('wbr', null), part]));
}

// Every node passes through here. So on every screen, bidirectional controls are escaped, and long
// names wrap at their punctuation.
options.vnode = (vnode) => {
  const node = vnode as { props: unknown };
  if (typeof node.props === 'string') node.props = visible(node.props);
  else if (typeof vnode.type === 'string' && !UNBROKEN.includes(vnode.type)) {
    vnode.props.children = withBreaks(vnode.props.children);
  }
};

export function Root(): VNode {
  return (
    <LocationProvider scope={/^\/console([/?]|$)/}>
      <FeaturesContext.Provider value={FEATURES}>
        <App />
      </FeaturesContext.Provider>
    </LocationProvider>
  );
}
