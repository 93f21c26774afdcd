/**
 * Lets `halo audit redo` complete although it must kill or deprovision the user who holds its own
 * admin token, which stops that token. It moves those changes to the end, or switches to another
 * token from the same file.
 */
import { receipt } from '#actors/directory/schemas.js';
import { killListDocument } from '#actors/kill-list/schemas.js';
import { Api, ApiError } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { readText } from '#command-line/files/private-file.js';
import { parseTokens } from '#runtime/text/secret-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import { endsRestriction, isRepeat, type Redo } from '#storage/writes/redo.js';
import { blocksUser, withOneBlock } from './holder-last.js';

const HOLDER_BLOCKED = ['token_holder_deprovisioned', 'token_holder_killed'];

/** Returns `api`, or a client with another token from the same file if its holder is blocked. */
export async function workingApi(api: Api): Promise<Api> {
  try {
    await api.call('GET /api/v1/me');
    return api;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (!HOLDER_BLOCKED.includes(error.problem.code ?? '')) return api;
    const spare = await withSpareToken(api);
    if (spare === undefined) throw error;
    return spare;
  }
}

/** Finds another working token in the file whose holder `redos` leave alone, unnamed ones first. */
async function withSpareToken(api: Api, redos: readonly Redo[] = []): Promise<Api | undefined> {
  const { url, tokenFile } = api;
  const candidates = [...parseTokens(await readText(tokenFile))]
    .filter(({ role = 'admin', token }) => role === 'admin' && token !== api.token)
    .sort((one, other) => Number(one.name !== undefined) - Number(other.name !== undefined));
  for (const { token } of candidates) {
    const spare = await Api.open({ url, tokenFile, token });
    try {
      const targets = await holderTargets(spare);
      if (!redos.some(({ target }) => targets.includes(target))) return spare;
    } catch (error) {
      if (!(error instanceof ApiError && error.problem.status === 401)) throw error;
    }
  }
  return undefined;
}

/**
 * Returns the changes in an order that can complete, and the client to send them with. A "block" is
 * a kill or deprovisioning of the token's holder. If the holder's last change is the only block,
 * those changes move to the end. Otherwise another token is used, or else they are cut to one
 * block.
 */
export async function withHolderLast(
  redos: readonly Redo[],
  api: Api,
): Promise<{ readonly redos: readonly Redo[]; readonly api: Api }> {
  const userChanges = redos.filter(isRepeat).filter(({ target }) => target.startsWith('user/'));
  if (userChanges.length === 0) return { redos, api };
  const targets = await holderTargets(api);
  const holderChanges = userChanges.filter(({ target }) => targets.includes(target));
  const block = holderChanges.find(blocksUser);
  if (block === undefined) return { redos, api };
  const others = redos.filter((redo) => !isRepeat(redo) || !holderChanges.includes(redo));
  if (block === holderChanges.at(-1) && !endsRestriction(block))
    return { redos: [...others, ...holderChanges], api };
  // More follows the block, such as a lift, which the stopped token could not repeat.
  const spare = await withSpareToken(api, userChanges);
  if (spare !== undefined) return { redos, api: spare };
  const { asOf } = readAs(killListDocument, await api.call('GET /api/v1/kill-list'));
  const clockAheadMs = Date.parse(asOf) - systemClock.wallMs();
  return { redos: [...others, ...withOneBlock(holderChanges, clockAheadMs)], api };
}

export async function tokenName(api: Api): Promise<string> {
  return (await api.call('GET /api/v1/me')).name;
}

/** The redo targets that stand for the token's holder. Empty for an unnamed token. */
async function holderTargets(api: Api): Promise<string[]> {
  const name = await tokenName(api);
  const found = await api.call('GET /api/v1/users/{user}', { path: { user: name } });
  const { user, otherNames = [], adminTokens } = readAs(receipt, found);
  const isHeld = adminTokens?.held.some((token) => token.name === name);
  return isHeld ? [user, ...otherNames].map((one) => `user/${one}`) : [];
}
