# syntax=docker/dockerfile:1
# The Halos server image. Build it from the repository root:
#   docker build --file deploy/container/Dockerfile --tag halos .
# Run a setup from `halo init --domain` with the compose.yaml that it writes.
# Run a single server with the file backend:
#   docker run --read-only --volume halos:/var/lib/halos --publish 127.0.0.1:8080:8080 \
#     halos serve --data-dir /var/lib/halos
# Run a replica on PostgreSQL, with secrets mounted as files:
#   docker run --read-only --volume /etc/halos:/run/secrets:ro --volume halos:/var/lib/halos \
#     --publish 127.0.0.1:8080:8080 halos serve --database-url-file /run/secrets/database-url \
#     --checkpoint-file /var/lib/halos/published-checkpoints.json \
#     --signing-key-file /run/secrets/signing-key.pem --admin-token-file /run/secrets/admin-tokens
# Run a model gateway:
#   docker run --read-only --volume /etc/halos:/run/secrets:ro --volume usage:/var/lib/halos \
#     --publish 127.0.0.1:8100:8080 --stop-timeout 310 halos halo-gateway serve \
#     --config-file /run/secrets/gateway.yaml --gateway-token-file /run/secrets/gateway-token \
#     --server-url https://halos.example.com --usage-dir /var/lib/halos
# Run a halo-shadow worker: `halos halo-shadow serve …` with `--listen 0.0.0.0:8090`.

FROM node:26-trixie-slim AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
# Skip install scripts, which would build the test tooling.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json LICENSE README.md CHANGELOG.md SECURITY.md ./
COPY src ./src
COPY scripts ./scripts
COPY migrations ./migrations
COPY docs ./docs
COPY deploy/container ./deploy/container
# CI checks types, so skip that here for a faster build.
RUN npm run build -- --noCheck && deploy/container/prepare /opt/halos

FROM node:26-trixie-slim
ENV NODE_ENV=production \
    PATH=/opt/halos/bin:$PATH \
    HALO_LISTEN=0.0.0.0:8080 \
    HALO_METRICS_LISTEN=0.0.0.0:9464
# Owned by root and read-only. The server writes only to its data directory, so the image supports a
# read-only root file system.
COPY --from=build /opt/halos /opt/halos
# A new volume inherits this owner. With a read-only root and no volume, nothing is writable.
RUN mkdir --mode=0700 /var/lib/halos && chown 1000:1000 /var/lib/halos
WORKDIR /opt/halos
# The base image's `node` user. The ID is numeric so that orchestrators can verify it is not root.
USER 1000:1000
EXPOSE 8080 9464
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=30s --retries=3 \
    CMD ["node", "/opt/halos/is-healthy.mjs"]
ENTRYPOINT ["/opt/halos/init"]
CMD ["serve", "--help"]
