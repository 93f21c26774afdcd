import { problems } from '#runtime/problem.js';

export const fleetProblems = problems({
  posture_noncompliant: {
    status: 403,
    title: 'Device is not compliant',
    detail: 'The device does not meet the posture policy. Run `halod status` for details.',
    meaning:
      'The device’s last report fails a rule in `posture.yaml` or names an outdated release.',
    usualCause: 'A setting or an update is missing. `halod status` shows the hints.',
  },
  posture_unknown: {
    status: 403,
    title: 'Device posture is unknown',
    detail: 'The device’s posture is unknown. Run `halod status` for details.',
    meaning:
      'The device has no fresh report, a required fact or the release is unknown, or there is no ' +
      '`posture.yaml`.',
    usualCause: 'The device has not reported lately: it is idle, and has no `halod service`.',
  },
  profile_version_unknown: {
    status: 404,
    title: 'Unknown profile version',
    detail: 'profiles.yaml has no version with this name.',
    meaning: 'The accepted policy has no `profiles.yaml`, or none with this version.',
    usualCause: 'A typo, or a change that the server has not accepted yet.',
  },
  report_kinds_exceeded: {
    status: 422,
    title: 'Too many report kinds',
    detail: 'A reporter can have at most 8 kinds of report.',
    meaning: 'The reporter already has eight other kinds of report. Nothing was stored.',
    usualCause: 'A kind that contains a date or another changing value.',
  },
  report_rate_exceeded: {
    status: 429,
    title: 'Too many reports',
    detail: 'A reporter can send at most 6 reports of a kind per minute.',
    retryAfterSeconds: 60,
    meaning: 'This replica accepted six reports of this reporter and kind in the last minute.',
    usualCause: 'A daemon in a restart loop, or a script that reports without a pause.',
  },
});
