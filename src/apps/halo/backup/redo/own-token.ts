/** Lets a redo complete although the holder of its admin token has left. */
import { receipt } from '#actors/directory/schemas.js';
import { Api, ApiError } from '#cli/api/api.js';
import { readAs } from '#cli/api/read-response.js';
import { readText } from '#cli/files/private-file.js';
import { parseTokens } from '#runtime/text/secret-lines.js';
import { isRepeat, type Redo } from '#storage/writes/redo.js';

/** `api`, or if its token has ended, one with another token from the same file. */
export async function workingApi(api: Api): Promise<Api> {
  try {
    await api.get('/api/v1/me');
    return api;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.problem.code !== 'token_holder_deprovisioned') return api;
    const spare = await withSpareToken(api);
    if (spare === undefined) throw error;
    return spare;
  }
}

/** Another working token of the same file, whose holder `redos` leave alone. Unnamed ones first. */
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

/** Moves the deprovisioning of the token's own holder to the end, because it ends the token. */
export async function withHolderLast(
  redos: readonly Redo[],
  api: Api,
): Promise<{ readonly redos: readonly Redo[]; readonly api: Api }> {
  const ofUsers = redos.filter((redo) => isRepeat(redo) && redo.target.startsWith('user/'));
  if (ofUsers.length === 0) return { redos, api };
  const targets = await holderTargets(api);
  const own = ofUsers.filter(({ target }) => targets.includes(target));
  const deprovisioning = own.findLast(({ grants }) => !grants);
  if (deprovisioning === undefined) return { redos, api };
  const others = redos.filter((redo) => !own.includes(redo));
  if (deprovisioning === own.at(-1)) return { redos: [...others, deprovisioning], api };
  // The holder was reinstated since, which the ended token could not repeat.
  const spare = await withSpareToken(api, ofUsers);
  if (spare !== undefined) return { redos, api: spare };
  const { target, what } = deprovisioning;
  const advice = 'would end this token before its holder is reinstated: redo with another token';
  return { redos: [...others, { target, what, advice, needsAcceptance: true }], api };
}

export async function tokenName(api: Api): Promise<string> {
  return ((await api.get('/api/v1/me')) as { name: string }).name;
}

/** The redo targets that stand for the token's holder. Empty for an unnamed token. */
async function holderTargets(api: Api): Promise<string[]> {
  const name = await tokenName(api);
  const found = await api.get(`/api/v1/users/${encodeURIComponent(name)}`);
  const { user, otherNames = [], adminTokens } = readAs(receipt, found);
  const isHeld = adminTokens?.held.some((token) => token.name === name);
  return isHeld ? [user, ...otherNames].map((one) => `user/${one}`) : [];
}
