/** Equivalent authorization requests for two servers, and the expected response from each. */

export type DecisionKind = 'allow' | 'needs_approval' | 'deny';

/** `env` makes each request unique. */
export interface DecisionInput {
  readonly agent: string;
  readonly tool: string;
  readonly amount: number;
  readonly env: string;
}

export interface DecisionDialect {
  readonly path: string;
  body(question: DecisionInput): object;
  isRight(kind: DecisionKind, body: string): boolean;
}

const halos: DecisionDialect = {
  path: '/api/v1/decisions',
  body: ({ agent, tool, amount, env }) => ({
    principal: { type: 'Agent', id: agent },
    action: 'tool:call',
    resource: { type: 'Tool', id: tool },
    context: { amount, env },
  }),
  isRight: (kind, body) => body.includes(`"decision":"${kind}"`),
};

/** Cerbos has no approvals, so it denies requests that need one. */
const cerbos: DecisionDialect = {
  path: '/api/check/resources',
  body: ({ agent, tool, amount, env }) => ({
    principal: { id: agent, roles: ['agent'], attr: { caller: { type: 'gateway', id: 'load' } } },
    resources: [
      {
        actions: ['tool:call'],
        resource: {
          kind: 'Tool',
          id: tool,
          attr: { amount, env },
        },
      },
    ],
  }),
  isRight: (kind, body) => body.includes(kind === 'allow' ? '"EFFECT_ALLOW"' : '"EFFECT_DENY"'),
};

export const DIALECTS = { halos, cerbos } as const;
