/** The shell with its providers. Importing this file does not start it. */
import { options, type VNode } from 'preact';
import { LocationProvider } from 'preact-iso/router';
import { FeaturesContext } from './feature.js';
import { FEATURES } from './features.js';
import { App } from './shell/app.js';
import { visible } from './text/format.js';

// Every text node passes through here, so bidirectional controls are escaped on every screen.
options.vnode = (vnode) => {
  const node = vnode as { props: unknown };
  if (typeof node.props === 'string') node.props = visible(node.props);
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
