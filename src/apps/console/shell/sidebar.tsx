/**
 * The sidebar: links to the features, the signed-in user, the theme menu and the sign-out button.
 */

import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { adminToken } from '../api/client.js';
import { useSession } from '../api/session.js';
import { Icon, Logo } from '../components/icon.js';
import { Named } from '../components/layout.js';
import { type Feature, homeOf, useFeatures } from '../feature.js';
import { ThemeSelect } from './theme.js';

function Account(): VNode {
  const { me, user } = useSession();
  const roles = me.data?.roles.join(', ') || 'No roles';
  const signOut = (event: Event): void => {
    if (user !== undefined) return;
    event.preventDefault();
    adminToken.set(undefined);
  };
  return (
    <div class="account">
      <Named sub={user === undefined ? `Admin token · ${roles}` : roles}>{me.data?.name}</Named>
      <form method="post" action="/auth/logout" onSubmit={signOut}>
        <ThemeSelect />
        <button type="submit">Sign out</button>
      </form>
    </div>
  );
}

function isShown(feature: Feature, path: string): boolean {
  return [homeOf(feature), ...Object.values(feature.tabs ?? {})].some(
    (home) => path === home || (home !== '/console' && path.startsWith(`${home}/`)),
  );
}

function Links({ features }: { readonly features: readonly Feature[] }): VNode {
  const { path } = useLocation();
  const { may } = useSession();
  return (
    <>
      {features.map((feature) => {
        const { label, icon, needs, count: Count } = feature;
        const current = isShown(feature, path) ? 'page' : undefined;
        return (
          <a key={label} href={homeOf(feature)} aria-current={current}>
            <Icon name={needs === undefined || may(needs) ? icon : 'lock'} />
            {label}
            {Count && <Count />}
          </a>
        );
      })}
    </>
  );
}

/** The "More" group. It opens when one of its screens is shown, and only the user closes it. */
function RareFeatures(): VNode {
  const { path } = useLocation();
  const features = useFeatures().filter(({ isRare }) => isRare);
  const isCurrent = features.some((feature) => isShown(feature, path));
  const [isOpen, setOpen] = useState(isCurrent);
  useEffect(() => {
    if (isCurrent) setOpen(true);
  }, [isCurrent, path]);
  useEffect(() => {
    document.querySelector('.side [aria-current=page]')?.scrollIntoView({ block: 'nearest' });
  }, [isOpen]);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>More</summary>
      <Links features={features} />
    </details>
  );
}

/**
 * Users without a role see only the screens that need none. Others see every screen, some locked.
 */
export function Sidebar(): VNode {
  const hasRole = useSession().may('viewer');
  const ungrouped = useFeatures().filter(
    ({ isRare, needs }) => (hasRole ? isRare : needs) === undefined,
  );
  return (
    <div class="sidebar">
      <Logo />
      <nav aria-label="Screens">
        <Links features={ungrouped} />
        {hasRole && <RareFeatures />}
      </nav>
      <Account />
    </div>
  );
}
