/**
 * Gives the server's threads `node:http` through `require`. An ordinary import of it also loads
 * Node's WebSocket client and all of `fetch`, in every thread and at every start.
 */
import nodeHttp = require('node:http');

export const { createServer, request } = nodeHttp;
export const { IncomingMessage, ServerResponse } = nodeHttp;
export type IncomingMessage = nodeHttp.IncomingMessage;
export type ServerResponse = nodeHttp.ServerResponse;
