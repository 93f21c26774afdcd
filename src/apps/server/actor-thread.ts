/** Entry point of an actor thread. It hosts the actors that the main thread has assigned to it. */
import { actorDefinition } from './actors.js';
import { hostActors } from './host-actors.js';

await hostActors(actorDefinition);
