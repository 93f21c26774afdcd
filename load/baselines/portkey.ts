/** Runs the Portkey gateway. It has no option to bind to loopback, so `listen` is patched. */
import { Server } from 'node:http';
import { pathToFileURL } from 'node:url';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const options = baselineOptions(['program']);
const { listen } = Server.prototype;
Server.prototype.listen = function (this: Server) {
  Server.prototype.listen = listen;
  serveUntilSigterm(this, options['ready-file']);
  return this;
};
process.env['NODE_ENV'] = 'production';
process.argv.push('--headless');
await import(pathToFileURL(options.program).href);
