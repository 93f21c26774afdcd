/** Minimal CONNECT proxy. It checks nothing and connects to only one server. */
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const options = baselineOptions(['target']);
const { hostname: host, port } = new URL(options.target);

const server = createServer().on('connect', (_request, client) => {
  const upstream = connect({ host, port: Number(port), noDelay: true }, () => {
    client.write('HTTP/1.1 200 Connection Established\r\n\r\n');
    client.pipe(upstream).pipe(client);
  });
  client.on('error', () => upstream.destroy());
  upstream.on('error', () => client.destroy());
});
serveUntilSigterm(server, options['ready-file']);
