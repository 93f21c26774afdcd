/** Turns the cloud options of `halo init` and `halo-gateway init` into settings. */
import { UsageError } from '../../command-line/exit-codes.js';
import type { GivenOptions } from '../../command-line/option-table.js';
import { CLOUD_TYPES, type Cloud, cloudSettings, isRegional } from '../../gateway/clouds/cloud.js';

const GEOGRAPHY = /^(us-gov|us|eu)-/;

/** A line of each `providers` entry. */
export const STALL_LINE = '    stallTimeout: 1m # a stream without headers by then fails over\n';

/** Undefined if the provider is not a cloud. Throws `UsageError`. */
export function readCloud(provider: string, given: GivenOptions<string>): Cloud | undefined {
  const type = CLOUD_TYPES.find((one) => one === provider);
  if (type === undefined) return undefined;
  const text = (option: string) => given.text(option)?.toLowerCase();
  const region = text(type === 'bedrock' ? 'aws-region' : 'gcp-region');
  const settings = {
    // For US and EU regions, the profile keeps requests within that geography.
    bedrock: { region, inferenceProfile: GEOGRAPHY.exec(region ?? '')?.[1] ?? 'global' },
    vertex: { project: text('gcp-project'), region: region ?? 'global' },
    azure: { resource: text('azure-resource') },
  }[type];
  const [wrong, cloud] = cloudSettings.validate({ type, ...settings });
  if (wrong === undefined) return cloud;
  const option = `--${{ bedrock: 'aws', vertex: 'gcp', azure: 'azure' }[type]}-${wrong.key}`;
  throw new UsageError(
    wrong.value === undefined
      ? `--provider ${type} needs ${option}`
      : `${option} ${wrong.failures()[0]?.message}`,
  );
}

/** The lines of a `providers` entry that describe its cloud. */
export function cloudLines(cloud: Cloud): string {
  const fields = Object.entries(cloud).map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  const surcharge = '    priceFactor: 1.1 # regional endpoints cost more than global ones\n';
  const adapt = '    adapt: true # omit the flags, fields and headers that this cloud rejects\n';
  return `    cloud: {${fields.join(', ')}}\n${adapt}${isRegional(cloud) ? surcharge : ''}`;
}
