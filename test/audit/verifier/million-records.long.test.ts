/** The verifier's tests on a chain that is too long to fit within their memory limit. */
process.env['HALO_TEST_EVIDENCE_RECORDS'] = '1000000';
await import('./halo-verify.system.test.js');

export {};
