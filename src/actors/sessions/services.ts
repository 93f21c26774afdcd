/** Gives each HTTP thread's route handlers a `SignIn`, which talks to the identity provider. */
import type { RouteContext } from '#http/routes/route.js';
import type { SignInSettings } from './options.js';
import { SignIn, type SignInParts } from './sign-in/sign-in.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly signIn: SignIn;
  }
}

export function createSessionServices(
  thread: SignInParts & { readonly signIn: SignInSettings },
): Pick<RouteContext, 'signIn'> {
  return { signIn: new SignIn(thread.signIn, thread) };
}
