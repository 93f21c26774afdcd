/** Lets a URL or a filter that takes a device's ID accept its name too. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { api, get } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { Page } from '../../components/layout.js';
import { useList } from '../../components/list.js';
import { Loading } from '../../components/view.js';
import { DEVICE_ID, DeviceChoice, devicesNamed, type NamedDevices } from './names.js';

const NONE: NamedDevices = { items: [], more: false };

interface Props {
  /** An ID or a name. */
  readonly text: string;
  /** This screen's URL for a device. */
  readonly hrefOf: (id: string) => string;
  /** Whether the screen has a record under the text itself, which must stay reachable. */
  readonly isLiteral?: () => Promise<boolean>;
  /** The screen for the text as it is. */
  readonly children: VNode;
}

/**
 * Returns the devices that have the text as their name. A failed lookup returns none, and the
 * screen then reports the failure of its own request.
 */
async function lookUp({ text, isLiteral }: Props): Promise<NamedDevices> {
  try {
    const found = await get(devicesNamed(text));
    const isName = found.items.some(({ id }) => id !== text);
    return isName && !(await isLiteral?.()) ? found : NONE;
  } catch {
    return NONE;
  }
}

/**
 * Replaces a device's name in the URL with its ID, or lists the devices that share the name. It
 * looks once and bypasses the cache, because a name can pass to another device.
 */
export function ByDeviceName(props: Props): VNode {
  const { text, hrefOf, children } = props;
  const { route } = useLocation();
  const [found, setFound] = useState(DEVICE_ID.test(text) ? NONE : undefined);
  useEffect(() => {
    if (found === undefined) void lookUp(props).then(setFound);
    else if (found.items.length === 1) route(hrefOf(found.items[0]?.id ?? ''), true);
  }, [found]);
  if (found === NONE) return children;
  const isShared = found !== undefined && found.items.length > 1;
  return (
    <Page title={text}>
      {isShared ? <DeviceChoice name={text} of={found} hrefOf={hrefOf} /> : <Loading />}
    </Page>
  );
}

/** The devices that have a filter's text as their name. */
export function useNamedDevices(text: string | undefined): NamedDevices {
  const url = text && !DEVICE_ID.test(text) ? devicesNamed(text) : undefined;
  const found = useResource(url, 0).data;
  return found?.items.some(({ id }) => id !== text) ? found : NONE;
}

/**
 * Returns a function from a device's ID to its name, so that a list of IDs can be searched by name.
 * It returns the ID itself for a device that does not match the URL's search.
 */
export function useSearchedNames(hasDevices: boolean): (id: string) => string {
  const { q } = useLocation().query;
  const found = useList(
    hasDevices && q?.trim() ? api('GET /api/v1/devices', { query: { search: q } }) : undefined,
  );
  return (id) => found.data?.items.find((one) => one.id === id)?.name ?? id;
}
