/**
 * Detects secrets by token format. The prefixes come from the rules of gitleaks 8 (MIT, Copyright
 * 2019 Zachary Rice) and secretlint 13 (MIT, Copyright 2020 azu). Length ranges are wider here, so
 * that a token format that grows still matches.
 */

/** Identifiers, publishable keys or ordinary text can have this form too. */
const AMBIGUOUS = true;

/** Each pattern must start with a literal character: see `alternativesOf`. */
type Form = readonly [issuer: string, pattern: string, isAmbiguous?: boolean];

const FORMS: readonly Form[] = [
  ['1Password', 'A3-[A-Z0-9]{6}-[A-Z0-9-]{26,64}'],
  ['1Password', 'ops_eyJ[A-Za-z0-9+/=]{100,8192}'],
  ['age', 'AGE-SECRET-KEY-1[A-Z0-9]{58}'],
  ['Airtable', 'pat[A-Za-z0-9]{14}\\.[a-f0-9]{64}'],
  ['Alibaba', 'LTAI[A-Za-z0-9]{12,30}(?![A-Za-z0-9])', AMBIGUOUS],
  ['Artifactory', 'AKCp[A-Za-z0-9]{59,255}'],
  ['Artifactory', 'cmVmd[A-Za-z0-9]{59,255}'],
  ['Atlassian', 'AT(?:AT|BB|CT)[\\w=-]{28,255}'],
  ['AWS', 'A(?:3T[A-Z0-9]|[BKS]IA|CCA)[0-9A-Z]{16}(?![0-9A-Za-z])', AMBIGUOUS],
  ['AWS Bedrock', 'ABSK[A-Za-z0-9+/]{100,300}'],
  ['Brevo', 'xkeysib-[a-f0-9]{64}-[A-Za-z0-9]{16}'],
  ['Clojars', 'CLOJARS_[A-Za-z0-9]{40,255}'],
  ['Cloudflare', 'cf(?:at|k|ut)_[A-Za-z0-9]{40,64}'],
  ['Databricks', 'dapi[a-f0-9]{32}'],
  ['DigitalOcean', 'do[opr]_v1_[a-f0-9]{40,128}'],
  ['Docker', 'dckr_[op]at_[\\w-]{20,255}'],
  ['Doppler', 'dp\\.[a-z]{2,8}\\.[A-Za-z0-9.]{40,64}'],
  ['Duffel', 'duffel_(?:live|test)_[\\w=-]{40,64}'],
  ['Dynatrace', 'dt0[a-z][0-9]{2}\\.[A-Za-z0-9.]{40,128}'],
  ['EasyPost', 'EZ[AT]K[A-Za-z0-9]{54}', AMBIGUOUS],
  ['Facebook, Square', 'EAA[A-Z][\\w-]{40,512}', AMBIGUOUS],
  ['Figma', 'fig[dou][a-z]?_[\\w-]{40,200}'],
  ['Flutterwave', 'FLWSECK(?:_TEST)?-[A-Za-z0-9]{12,64}'],
  ['Fly.io', 'f(?:m1[ar]|m2|o1)_[\\w+/=-]{40,2048}'],
  // An installation token is `ghs_APPID_JWT`.
  ['GitHub', 'ghs_[A-Za-z0-9]{1,32}_[\\w.-]{36,8192}'],
  ['GitHub', 'gh[oprsu]_[A-Za-z0-9]{36,255}'],
  ['GitHub', 'github_pat_\\w{22,255}'],
  ['GitLab', 'gl(?:agent|cbt|dt|ffct|ft|imt|oas|pat|ptt|rt|soat|wt)-[\\w.-]{20,300}'],
  ['GitLab', 'GR1348941[\\w-]{20}'],
  ['Google', 'AIza[\\w-]{30,64}', AMBIGUOUS],
  ['Google', 'GOCSPX-[\\w-]{24,64}'],
  ['Google', 'ya29\\.[\\w.-]{24,2048}'],
  ['Grafana', 'gl(?:c|sa)_[\\w+/=]{32,512}'],
  ['Groq', 'gsk_[A-Za-z0-9]{32,255}'],
  ['Halos', 'halo_[a-z]{1,16}_[0-9A-Za-z]{49}'],
  ['Heroku', 'HRKU-[\\w-]{36,128}'],
  ['Hugging Face', 'hf_[A-Za-z0-9]{30,255}'],
  ['Hugging Face', 'api_org_[A-Za-z0-9]{30,255}'],
  // Matches only at the start of a run, since rescanning a long run for a dot would be slow.
  ['JSON web tokens', 'e(?<![\\w-].)yJ[\\w-]{8,8192}\\.[\\w-]{8,8192}\\.[\\w-]{0,8192}', AMBIGUOUS],
  ['Linear', 'lin_[a-z]{3,8}_[A-Za-z0-9]{32,64}'],
  ['Mailgun', 'key-[0-9a-f]{32}', AMBIGUOUS],
  ['Netlify', 'nfp_[A-Za-z0-9]{36,64}'],
  ['New Relic', 'NR(?:A[KL]|II|JS|RA)-[\\w-]{19,64}', AMBIGUOUS],
  ['Notion', 'ntn_[A-Za-z0-9]{40,64}'],
  ['Notion', 'secret_[A-Za-z0-9]{40,64}', AMBIGUOUS],
  ['npm', 'npm_[A-Za-z0-9]{30,255}'],
  ['NuGet', 'oy2[a-z0-9]{43}'],
  ['Nvidia', 'nvapi-[\\w-]{32,255}'],
  ['OpenAI, Anthropic and others', 'sk-[\\w-]{20,255}', AMBIGUOUS],
  ['OpenShift', 'sha256~[\\w-]{43}', AMBIGUOUS],
  ['Perplexity', 'pplx-[A-Za-z0-9]{32,255}'],
  ['PlanetScale', 'pscale_[a-z]{2,8}_[\\w=.-]{32,64}'],
  ['Postman', 'PMAK-[A-Za-z0-9-]{40,64}'],
  ['Prefect', 'pnu_[A-Za-z0-9]{36,64}'],
  ['Pulumi', 'pul-[a-f0-9]{40}'],
  ['PyPI', 'pypi-AgE[\\w-]{16,1024}'],
  ['ReadMe', 'rdme_[a-z0-9]{36,80}'],
  ['Replicate', 'r8_[A-Za-z0-9]{32,64}'],
  ['RubyGems', 'rubygems_[a-f0-9]{48}'],
  ['SendGrid', 'SG\\.[\\w=.-]{32,128}', AMBIGUOUS],
  ['Sentry', 'sntry[su]_[\\w+/=]{40,512}'],
  ['Shippo', 'shippo_(?:live|test)_[a-fA-F0-9]{40}'],
  ['Shopify', 'shp(?:at|ca|pa|ss)_[A-Za-z0-9]{32,64}'],
  ['Slack', 'xapp-[A-Za-z0-9-]{10,255}'],
  ['Slack', 'xox[a-z](?:\\.xox[a-z])?-[A-Za-z0-9-]{10,255}'],
  ['Sourcegraph', 'sgp_\\w{40,64}'],
  ['Square', 'sq0[a-z]{3}-[\\w-]{22,64}', AMBIGUOUS],
  ['Stripe', 'rk_(?:live|prod|test)_[A-Za-z0-9]{10,255}'],
  ['Stripe', 'sk_(?:live|prod|test)_[A-Za-z0-9]{10,255}'],
  ['Stripe', 'whsec_[A-Za-z0-9+/=]{24,255}'],
  ['Supabase', 'sbp_[a-f0-9]{40}'],
  ['Tailscale', 'tskey-[\\w-]{16,128}'],
  ['Terraform', 'atlasv1\\.[\\w=-]{60,70}'],
  ['Twilio', 'SK[0-9a-f]{32}', AMBIGUOUS],
  ['Typeform', 'tfp_[\\w=.-]{40,64}'],
  ['Vault', 'hv[brs]\\.[\\w-]{24,512}'],
  ['Vercel', 'vc[aciprk]_[A-Za-z0-9]{20,64}'],
  ['xAI', 'xai-[A-Za-z0-9]{32,255}'],
  ['Yandex', 'AQVN[\\w-]{35,38}'],
];

/** The parts of ambiguous forms that only a credential has, and secrets with what precedes them. */
const NARROWED_FORMS: readonly Form[] = [
  ['Anthropic', 'sk-ant-[a-z]{3,5}[0-9]{2}-[\\w-]{40,255}'],
  ['OpenAI', 'sk-(?:admin|proj|svcacct)-[\\w-]{40,255}'],
  ['OpenAI', 'sk-[A-Za-z0-9]{20}T3BlbkFJ[A-Za-z0-9]{20}'],
  ['OpenRouter', 'sk-or-v1-[a-f0-9]{64}'],
  ['New Relic', 'NRAK-[A-Z0-9]{27}'],
  ['SendGrid', 'SG\\.[\\w-]{22}\\.[\\w-]{43}'],
  ['Slack webhook', 'hooks\\.slack\\.com/services/T[A-Z0-9]{8,12}/B[A-Z0-9]{8,12}/\\w{24}'],
  ['Azure storage', 'AccountKey=[A-Za-z0-9+/]{86}=='],
  ['Square', 'sq0(?:atp|csp)-[\\w-]{22,64}'],
];

/**
 * All patterns in one, grouped by first character. As plain alternatives, the regex engine would
 * try each of them at the start of every word.
 */
export function alternativesOf(patterns: readonly string[]): string {
  const firsts = [...new Set(patterns.map((pattern) => pattern.charAt(0)))];
  const groups = firsts.map((first) => {
    const rests = patterns.filter((pattern) => pattern.startsWith(first));
    return `${first}(?:${rests.map((pattern) => pattern.slice(1)).join('|')})`;
  });
  return groups.join('|');
}

export const SECRET_FORM = alternativesOf(FORMS.map(([, pattern]) => pattern));

/** The forms that identify a credential. */
export const CREDENTIAL_FORMS: readonly Form[] = [
  ...FORMS.filter(([, , isAmbiguous]) => !isAmbiguous),
  ...NARROWED_FORMS,
];

/** The forms that are usually credentials, but that files of any name contain. */
export const GUARDED_FORMS: readonly Form[] = [
  ['JSON web', 'e(?<![\\w-].)yJ[\\w-]{8,8192}\\.[\\w-]{8,8192}\\.[\\w-]{20,8192}'],
  ['Google API', 'AIza[\\w-]{35}(?![\\w-])'],
];
