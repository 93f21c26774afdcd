/** Lets a form that takes a device's ID accept its name too. */
import type { VNode } from 'preact';
import type { ApiRequest, ResponseOf } from '#client/api/operations.js';
import { ApiError, api, get } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Device } from '../../api/types.js';
import { Notice } from '../../components/layout.js';
import { Time } from '../../components/time.js';

export type NamedDevices = ResponseOf<'GET /api/v1/device-names/{name}'>;

export const devicesNamed = (text: string): ApiRequest<NamedDevices> =>
  api('GET /api/v1/device-names/{name}', { path: { name: text } });

export const DEVICE_ID = /^dev_[\da-f-]{36}$/;

/**
 * The ID of the device that `text` denotes, and words for it; `text` itself if there is none or
 * the lookup fails, which must not prevent a kill. Rejects if several devices have that name.
 */
export async function resolveDevice(text: string): Promise<{ id: string; label: string }> {
  const literal = { id: text, label: text };
  if (DEVICE_ID.test(text)) return literal;
  const found = await get(devicesNamed(text)).catch(() => undefined);
  const [device, other] = found?.items ?? [];
  if (other !== undefined) {
    throw new ApiError(400, { title: 'Nothing was changed. Enter the ID of one device.' });
  }
  return device ? { id: device.id, label: `${device.name} of ${device.user}` } : literal;
}

/** Lists the devices if several have the name. */
export function SameNamedDevices({ name }: { readonly name: string }): VNode | null {
  const { data } = useResource(name === '' ? undefined : devicesNamed(name), 0);
  if (data === undefined || data.items.length < 2) return null;
  return <DeviceChoice name={name} of={data} />;
}

interface ChoiceProps {
  readonly name: string;
  readonly of: NamedDevices;
  /** Turns each device into a link. */
  readonly hrefOf?: (id: string) => string;
}

export function DeviceChoice({ name, of: { items, more }, hrefOf }: ChoiceProps): VNode {
  const count = `${more ? 'More than ' : ''}${items.length}`;
  return (
    <Notice tone="warning" title={`${count} devices are named ${name}`}>
      {hrefOf ? 'Select' : 'Enter'} the ID of the one that you mean:
      <ul>
        {items.map(({ id, user, lastSeenAt }) => (
          <li key={id}>
            <strong>{user}</strong>, last seen <Time at={lastSeenAt} absent="never" />
            <div>
              <code>{hrefOf ? <a href={hrefOf(id)}>{id}</a> : id}</code>
            </div>
          </li>
        ))}
      </ul>
    </Notice>
  );
}

/** The device with this ID, for screens whose records hold only the ID. */
export function useDevice({ kind, id }: { kind: string; id: string }): Device | undefined {
  return useResource(
    kind === 'device' ? api('GET /api/v1/devices/{id}', { path: { id } }) : undefined,
    0,
  ).data;
}
