/** The options of `halo up`. The server's other options are variables in `server.env`. */
export const UP_OPTIONS = [
  {
    name: 'listen',
    value: 'HOST:PORT',
    help: 'Address of the server and console (default 127.0.0.1:8080; port 0 picks a free port)',
  },
  {
    name: 'gateway-listen',
    value: 'HOST:PORT',
    help: 'Address of the gateway (default 127.0.0.1:8100; port 0 if --listen uses port 0)',
  },
  {
    name: 'metrics-listen',
    value: 'HOST:PORT',
    help: 'Address for /metrics of both (default 127.0.0.1:9464; port 0 if --listen uses port 0)',
  },
  {
    name: 'ready-file',
    value: 'FILE',
    help: 'JSON file with url, gatewayUrl and adminTokenFile, written when ready',
  },
  {
    name: 'new-storage',
    help: 'Start on empty storage although this setup has run before',
  },
  { name: 'log-level', value: 'LEVEL', help: 'Log level (default warn on a terminal, else info)' },
] as const;
