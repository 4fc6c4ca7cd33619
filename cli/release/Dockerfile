# An image of the program, with the licences of all that is linked into it, certificates and time zones, and nothing else.
# In the root of the repository:
#
#	docker build -f cli/release/Dockerfile -t p2pshare .
#
# p2pshare help manual daemon explains how to run it.
FROM golang:1.27 AS build
ARG VERSION=
WORKDIR /source
COPY . .
RUN go run ./cli/release -version "$VERSION" -only "linux/$(go env GOARCH)" -o /made \
 && mkdir /image && tar -xzf /made/*.tar.gz -C /image --strip-components=1 && mkdir -m 1777 /image/data /image/data/files

FROM scratch
COPY --from=build /image /
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# The package time/tzdata would not do, because the TOML library reads the local zone before that package is initialized.
COPY --from=build /usr/share/zoneinfo /usr/share/zoneinfo
ENV P2PSHARE_HOME=/data/home P2PSHARE_FOLDER=/data/files TMPDIR=/data
ENV P2PSHARE_LISTEN=/ip4/0.0.0.0/tcp/4001,/ip4/0.0.0.0/udp/4001/quic-v1,/ip6/::/tcp/4001,/ip6/::/udp/4001/quic-v1
USER 65532:65532
VOLUME /data
# Where a get without --output saves.
WORKDIR /data/files
EXPOSE 4001/tcp 4001/udp
ENTRYPOINT ["/bin/p2pshare"]
CMD ["daemon"]
