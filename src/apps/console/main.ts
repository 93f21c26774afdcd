/** The entry point of the console's main bundle, which `boot.ts` loads. */

import { h, render } from 'preact';
import { Root } from './root.js';

render(h(Root, null), document.querySelector('#app') ?? document.body);
