/** What a user may use. A person's page, My access and the Models screen show this one card. */

import type { VNode } from 'preact';
import { limitText, modelsText, RESTRICTED_FURTHER } from '#actors/budgets/limit-text.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { Card, Facts, Notice, Tags } from '../../components/layout.js';
import { View } from '../../components/view.js';

interface Props {
  readonly user?: string;
  /** The ID of an API key. */
  readonly apiKey?: string;
}

/** Without a user or a key, the card shows the limits of the signed-in user. */
export function LimitsCard({ user, apiKey: key }: Props): VNode {
  const isOwn = (user ?? key) === undefined;
  const limits = useResource(
    isOwn ? api('GET /api/v1/me/limits') : api('GET /api/v1/limits', { query: { user, key } }),
  );
  return (
    <Card title={isOwn ? 'What I may use' : 'Limits and models'} note={RESTRICTED_FURTHER}>
      <View of={limits}>
        {(data) => (
          <div class="pad">
            {data.denial && (
              <Notice tone="danger" title="Paid model calls are denied">
                {data.denial}
              </Notice>
            )}
            <Facts
              of={{
                // A person's page has the teams in its first card.
                Teams: user === undefined && <Tags names={data.teams} />,
                'Paying team': user === undefined && data.payingTeam,
                Models: data.modelLists.length === 0 ? 'Any model' : modelsText(data.modelLists),
                ...Object.fromEntries(
                  data.budgets.map((one) => [`Budget “${one.name}”`, limitText(one, data)]),
                ),
              }}
            />
          </div>
        )}
      </View>
    </Card>
  );
}
