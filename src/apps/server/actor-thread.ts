/** Entry point of an actor thread. */
import { actorDefinition } from './actors.js';
import { hostActors } from './host-actors.js';

await hostActors(actorDefinition);
