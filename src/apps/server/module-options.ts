/**
 * The command-line options that modules declare, and the settings that are loaded from them.
 * Threads import only the types, and so load none of the modules' option code.
 */

import { agentOptions } from '#actors/agents/options.js';
import { auditSinkOptions } from '#actors/audit-export/options.js';
import { retentionOptions } from '#actors/audit-retention/options.js';
import { callOptions } from '#actors/calls/options.js';
import { connectionOptions } from '#actors/connections/options.js';
import { editOptions } from '#actors/edits/options.js';
import { findingOptions } from '#actors/findings/options.js';
import { controllerOptions, forgeOptions } from '#actors/releases/options.js';
import { signInOptions } from '#actors/sessions/options.js';
import { ModuleOptionsList, type ResultsOf } from '#command-line/options/module-options.js';

/** The modules' options, in the order in which the help lists them. */
export const MODULE_OPTIONS = new ModuleOptionsList([
  auditSinkOptions,
  signInOptions,
  agentOptions,
  connectionOptions,
  forgeOptions,
  editOptions,
  controllerOptions,
  callOptions,
  retentionOptions,
  findingOptions,
]);

type Declared = (typeof MODULE_OPTIONS.modules)[number];

/** The parsed flags. They name the files with secrets, and contain none. */
export type ParsedModuleOptions = ResultsOf<Declared, 'parse'>;
/** What every actor thread receives, including secrets. */
export type ActorSettings = ResultsOf<Declared, 'forActors'>;
/** What every HTTP thread receives, including secrets. */
export type HttpSettings = ResultsOf<Declared, 'forHttp'>;
