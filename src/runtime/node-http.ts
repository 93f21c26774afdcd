/**
 * `node:http` for the server's threads. From Node 22 on, importing it also loads Node's WebSocket
 * client and all of `fetch`, which each thread would pay for at every start.
 */
import nodeHttp = require('node:http');

export const { createServer, request } = nodeHttp;
export const { IncomingMessage, ServerResponse } = nodeHttp;
export type IncomingMessage = nodeHttp.IncomingMessage;
export type ServerResponse = nodeHttp.ServerResponse;
