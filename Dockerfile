# The image of the command. docs/docker.md says how to run it.
#
#   docker build --build-arg VERSION=$(git describe --tags --always --match 'v*') -t memberlist .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
RUN CGO_ENABLED=0 go build -trimpath -ldflags="-s -w -X github.com/swimguard/memberlist/internal/version.stamp=$VERSION" -o /out/memberlist ./cmd/memberlist

# Webhooks need the certificate authorities. Handlers need a shell, and often call curl.
FROM debian:13-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl \
 && rm -rf /var/lib/apt/lists/* \
 && groupadd --gid 65532 memberlist \
 && useradd --uid 65532 --gid 65532 --no-log-init --home-dir /var/lib/memberlist --shell /usr/sbin/nologin memberlist \
 && install -d -o memberlist -g memberlist -m 700 /var/lib/memberlist /run/memberlist \
 && ln -s memberlist /usr/local/bin/serf
COPY --from=build /out/memberlist /usr/local/bin/
COPY LICENSE THIRD_PARTY.md status/web/dist/licenses.txt /usr/share/doc/memberlist/
# A number, so that Kubernetes can see that the user is not root.
USER 65532:65532
WORKDIR /var/lib/memberlist
EXPOSE 7946/tcp 7946/udp
ENTRYPOINT ["memberlist"]
CMD ["help"]
