import { IncomingMessage } from '../../../runtime/node-http.js';

/**
 * A request class for a server that accepts only some upgrades. Node takes the connection of any
 * request whose `upgrade` is true away from its parser, and the body with it. This class hides an
 * offer that will be declined, such as the `h2c` of Java's client, so that the request is an
 * ordinary one. Node 20 has no `shouldUpgradeCallback` for that.
 */
export function upgradingOnly(
  isAccepted: (message: IncomingMessage) => boolean,
): typeof IncomingMessage {
  return class extends IncomingMessage {
    declare private isOffered: boolean;

    get upgrade(): boolean {
      return this.isOffered && (this.method === 'CONNECT' || isAccepted(this));
    }

    set upgrade(isOffered: boolean) {
      this.isOffered = isOffered;
    }
  };
}
