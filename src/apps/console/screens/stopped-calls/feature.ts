import type { Feature } from '../../feature.js';
import { lazyScreens } from '../../lazy-screens.js';

const screen = lazyScreens('stopped-calls');

/** The kind of an access request for an exception to a rule. */
export const EXCEPTION_KIND = 'rule-exception';
export const EXCEPTIONS_HOME = '/console/exceptions';

/** The routes of these screens. My access registers them, but they have a bundle of their own. */
export const STOPPED_CALL_SCREENS: Feature['screens'] = {
  [EXCEPTIONS_HOME]: screen('ExceptionsScreen'),
  '/console/waiting': screen('WaitingCalls'),
  '/console/confirm/:id': screen('ConfirmCall'),
};
