/**
 * Every screen and dialog of the console with the demo's data, on a laptop and on a phone. The test
 * follows links and presses buttons, so it covers a new screen or dialog without a change.
 * With SCREENSHOTS_DIR, it saves a picture of each.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { isAlertInSight, layoutFaults } from './layout-faults.js';

const PROGRAM = fileURLToPath(new URL('../../../src/cli/halo-server.js', import.meta.url));
const SCREENS = fileURLToPath(new URL('../../../../src/apps/console/screens', import.meta.url));
const LAPTOP = { width: 1366, height: 768 };
const SIZES = { laptop: LAPTOP, phone: { width: 360, height: 740 } };
const ERROR = 'Rejected for this test';
const LARGE_TEAM = '/teams/external-contractors-and-implementation-partners';
/** These neither open a dialog nor change the layout. */
const OTHER_BUTTONS = /^(?:Copy|Export CSV|Download|Pause|Follow|Show updates|Try again|Sign out)/;
/** What the fields accept that need more than a word, by their names. */
const TYPED: Readonly<Record<string, string>> = { limit: '5', own: '5', amount: '5' };

/** The URL pattern of every screen, from the features' sources. */
function screenPatterns(): string[] {
  const files = readdirSync(SCREENS).map((folder) => join(SCREENS, folder, 'feature.ts'));
  const sources = files.filter(existsSync).map((file) => readFileSync(file, 'utf8'));
  const patterns = sources.flatMap((text) => text.match(/(?<='\/console)[^'?]*(?=')/g) ?? []);
  // A fixed segment takes precedence over a parameter.
  return [...new Set(patterns)].sort(
    (one, other) => one.split(':').length - other.split(':').length,
  );
}

class Tour {
  private readonly patterns = screenPatterns();
  private readonly reached = new Set<string>();
  private readonly pressed = new Set<string>();
  dialogs = 0;
  errors = 0;

  constructor(private readonly t: Test) {}

  get missed(): string[] {
    return this.patterns.filter((pattern) => !this.reached.has(pattern));
  }

  /** Visits these screens, and follows one link to each screen that is still missing. */
  async visit(tab: ConsoleTab, starts: readonly string[]): Promise<void> {
    await tab.page.route('**/api/v1/**', (route) => {
      const request = route.request();
      if (request.method() === 'GET' || request.url().includes('/preview')) return route.continue();
      const problem = { code: 'conflict', title: ERROR, detail: 'A second line. '.repeat(8) };
      return route.fulfill({ status: 409, json: problem });
    });
    const queue = [...starts];
    for (const path of queue) this.reached.add(this.patternOf(path) ?? '');
    for (const path of queue) {
      await tab.load(path);
      await tab.page.waitForLoadState('networkidle');
      await tab.settled();
      await this.check(tab, path || 'overview');
      const links = await tab.page.evaluate<string[]>(
        `[...document.querySelectorAll('a[href^="/console"]')].map(({ pathname }) => pathname)`,
      );
      for (const link of links.map((one) => one.slice('/console'.length))) {
        const pattern = this.patternOf(link);
        if (pattern === undefined || this.reached.has(pattern)) continue;
        this.reached.add(pattern);
        queue.push(link);
      }
      await this.openDialogs(tab, path);
      if (!path.includes('tab=')) queue.push(...(await otherTabs(tab)));
    }
    this.t.strictSame(tab.faults, []);
  }

  private patternOf(path: string): string | undefined {
    const [pathname = ''] = path.split('?');
    return this.patterns.find((one) =>
      new RegExp(`^${one.replace(/:\w+/g, '[^/]+')}$`).test(pathname),
    );
  }

  private async openDialogs(tab: ConsoleTab, path: string): Promise<void> {
    const buttons = tab.page.locator(':is(main, header) button:visible');
    for (const text of new Set(await buttons.allTextContents())) {
      const label = text.trim();
      const key = `${/^Kill…|^Search/.test(label) ? '' : this.patternOf(path)} ${label}`;
      if (label === '' || OTHER_BUTTONS.test(label) || this.pressed.has(key)) continue;
      this.pressed.add(key);
      const button = buttons
        .filter({ hasText: new RegExp(`^\\s*${RegExp.escape(label)}\\s*$`) })
        .first();
      // A button that is not available opens a dialog with the reason.
      await button.click({ force: true });
      if (!(await tab.dialog.isVisible())) continue;
      await this.checkDialog(tab, `${path}: ${label}`);
      await tab.page.keyboard.press('Escape');
      await tab.dialog.waitFor({ state: 'hidden' });
    }
  }

  /** Submits each step of the dialog, until the server's error ends it. */
  private async checkDialog(tab: ConsoleTab, name: string): Promise<void> {
    const { page, dialog } = tab;
    this.dialogs += 1;
    const submit = dialog.locator('[type=submit]');
    const hasForm = (await submit.count()) > 0;
    if (hasForm) await fillRequired(tab);
    await dialog.locator('.loading').waitFor({ state: 'detached' });
    await this.check(tab, name);
    if (!hasForm) return;
    const isPreview = (await submit.textContent()) === 'Preview';
    const alert = dialog.locator('.dialog-foot [role=alert]');
    await tab.confirm(isPreview ? alert.or(dialog.getByRole('button', { name: 'Back' })) : alert);
    if ((await alert.count()) === 0) {
      await dialog.getByText('Show the change to').click();
      return this.checkDialog(tab, `${name}, preview`);
    }
    const title = (await alert.locator('strong').textContent()) ?? ERROR;
    this.errors += 1;
    await this.check(tab, `${name}, error`, async () => {
      await dialog.evaluate((box) => box.scrollTo(0, 0));
      return (await isAlertInSight(page, title)) ? [] : ['the error is out of sight'];
    });
  }

  private async check(
    { page }: ConsoleTab,
    name: string,
    moreFaults = async (): Promise<string[]> => [],
  ): Promise<void> {
    const folder = process.env['SCREENSHOTS_DIR'];
    for (const [device, size] of Object.entries(SIZES)) {
      await page.setViewportSize(size);
      // A chart takes its new width in the next frame.
      await page.evaluate('new Promise((done) => requestAnimationFrame(() => setTimeout(done)))');
      const faults = [...(await moreFaults()), ...(await layoutFaults(page))];
      this.t.strictSame(faults, [], `${name} on a ${device}`);
      if (folder === undefined) continue;
      const file = `${name.replace(/\W+/g, '-').replace(/^-/, '')}-${device}.png`;
      await page.screenshot({ path: join(folder, file), fullPage: !name.includes(': ') });
    }
    await page.setViewportSize(LAPTOP);
  }
}

/** The addresses of the page's tabs after the first. */
async function otherTabs({ page }: ConsoleTab): Promise<string[]> {
  const links = page.locator('.page-tabs a[href*="tab="]');
  const hrefs = await links.evaluateAll((all) => all.map((one: any) => one.pathname + one.search));
  return hrefs.slice(1).map((href) => href.slice('/console'.length));
}

async function fillRequired({ dialog }: ConsoleTab): Promise<void> {
  const invalid = await dialog
    .locator(':is(input, textarea, select)[name]:invalid')
    .evaluateAll((all) =>
      all.map((element: any) => ({
        name: element.name,
        isChoice: element.localName === 'select',
        label: element.labels[0].textContent,
      })),
    );
  for (const { name, isChoice, label } of invalid) {
    const confirmed = /^Type (.*) to confirm$/.exec(label)?.[1];
    const field = dialog.locator(`[name=${name}]`);
    if (isChoice) await field.selectOption({ index: 1 });
    else await field.fill(confirmed ?? TYPED[name] ?? 'example');
  }
}

/** Starts a rollout, which the demo lacks, and returns its screen. */
async function startRollout(demo: HaloServer, token: string): Promise<string> {
  const get = async (path: string) => (await demo.call('GET', `/api/v1${path}`, { token })).json;
  const file = join((await get('/policy')).directory, 'releases.yaml');
  const before = readFileSync(file, 'utf8');
  const save = (current: string): void => {
    const rollout = { steps: [{ share: 0.1, for: '1h', gate: 'manual' }] };
    const release = { id: 'reviewer', current, metrics: { errors: { tolerance: 0.1 } }, rollout };
    writeFileSync(file, `${before}  - ${JSON.stringify(release)}\n`);
  };
  save('prompt-v1');
  await eventually(async () => JSON.stringify(await get('/releases')).includes('reviewer'), 60_000);
  save('prompt-v2');
  // A changed release applies after a minute.
  await eventually(async () => (await get('/rollouts')).items.length > 0, 120_000);
  return `/releases/rollouts/${encodeURIComponent((await get('/rollouts')).items[0].name)}`;
}

/** Has a hook stop a command of the demo's employee, and returns the screen that confirms it. */
async function stopCommand(demo: HaloServer, token: string): Promise<string> {
  const { directory } = (await demo.call('GET', '/api/v1/policy', { token })).json;
  const { credential } = JSON.parse(readFileSync(join(directory, '../halod/device.json'), 'utf8'));
  const event = {
    session_id: 'demo',
    cwd: '/srv/shop',
    tool_name: 'Bash',
    tool_input: { command: 'npm publish' },
  };
  const source = {
    client: 'claude-code',
    home: '/srv',
    environment: {},
    gatewayServers: [],
  } as const;
  const body = { ...(await bodyOf(JSON.stringify(event), source)), canConfirm: false };
  const { json } = await demo.call('POST', '/api/v1/hooks/calls', { token: credential, body });
  return json.link.split('/console')[1];
}

if (requireInstalled(t, 'chromium', hasChromium())) {
  const file = join(newInstallation().directory, 'ready');
  const demo = HaloServer.run(
    [PROGRAM, 'demo', '--listen', '127.0.0.1:0', '--ready-file', file],
    file,
  );
  t.teardown(() => demo.stop('SIGKILL'));
  await demo.ready(180_000);
  const { links, adminToken } = JSON.parse(readFileSync(file, 'utf8'));
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const signIn = async (role: string): Promise<ConsoleTab> => {
    const tab = await ConsoleTab.open(chromium, demo.url);
    await tab.page.setViewportSize(LAPTOP);
    await tab.useLink(links[role]);
    return tab;
  };
  // The links expire, so both are used first.
  const admin = await signIn('admin');
  const employee = await signIn('employee');
  await employee.page.goto('about:blank');

  t.test('no word is broken, nothing scrolls sideways, and every error is in sight', async (t) => {
    const tour = new Tour(t);
    const rollout = startRollout(demo, adminToken);
    await tour.visit(admin, [
      '',
      LARGE_TEAM,
      '/teams/platform',
      '/people/maya.chen@example.com',
      '/people/victor.hale@example.com',
    ]);
    await tour.visit(admin, [await rollout]);
    await admin.close();
    await tour.visit(employee, ['/me', await stopCommand(demo, adminToken)]);
    await tour.visit(
      employee,
      tour.missed.filter((pattern) => !pattern.includes(':')),
    );
    t.strictSame(tour.missed, [], 'every screen was visited');
    t.ok(tour.errors > 30, `${tour.dialogs} dialogs, and ${tour.errors} errors`);
  });
}
