/** The tests of `bad-requests.system.test.ts`, with every variant on every route. */
process.env['HALO_TEST_EVERY_VARIANT'] = 'true';
await import('./bad-requests.system.test.js');

export {};
