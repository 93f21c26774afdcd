/** Navigation, the caller and the theme. */
import { Fragment, type VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { adminToken } from '../api/client.js';
import { useSession } from '../api/session.js';
import { Icon, Logo } from '../components/icon.js';
import { Named } from '../components/layout.js';
import { homeOf, useFeatures } from '../feature.js';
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

/**
 * Users without a role see only the screens that need none. Others see every screen, some locked.
 */
export function Sidebar(): VNode {
  const { path } = useLocation();
  const { may } = useSession();
  const features = useFeatures().filter(({ needs }) => needs === undefined || may('viewer'));
  return (
    <div class="sidebar">
      <Logo />
      <nav aria-label="Screens">
        {features.map((feature, at) => {
          const { label, icon, section, needs, count: Count } = feature;
          const home = homeOf(feature);
          const isCurrent = path === home || (home !== '/console' && path.startsWith(`${home}/`));
          return (
            <Fragment key={label}>
              {at > 0 && section !== features[at - 1]?.section && <p>{section}</p>}
              <a href={home} aria-current={isCurrent ? 'page' : undefined}>
                <Icon name={needs === undefined || may(needs) ? icon : 'lock'} />
                {label}
                {Count && <Count />}
              </a>
            </Fragment>
          );
        })}
      </nav>
      <Account />
    </div>
  );
}
