import t from 'tap';
import { mustRunSync } from '../fixtures/programs/child.js';

const CLOCK = new URL('../../src/runtime/time/clock.js', import.meta.url).href;

t.test('a timer whose deadline has passed runs without a warning', async (t) => {
  // In a process of its own, because Node gives this warning only once.
  const script = `const { systemClock } = await import(${JSON.stringify(CLOCK)});
    const alive = setInterval(() => undefined, 1000);
    process.on('warning', ({ name }) => console.log(name));
    systemClock.schedule(() => clearInterval(alive), -0.01);`;
  const args = ['--input-type=module', '--eval', script];
  t.equal(mustRunSync(process.execPath, args), '');
});
