# Build from the root of the repository:
#   docker build -f deploy/Dockerfile -t coordination .

FROM mcr.microsoft.com/dotnet/sdk:10.0-noble AS build
RUN apt-get update \
    && apt-get install --yes --no-install-recommends clang zlib1g-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY .editorconfig Directory.Build.props Directory.Packages.props global.json ./
COPY src src
RUN runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/') \
    && dotnet publish src/Server --runtime "$runtime" --output /publish/server \
    && dotnet publish src/Cli --runtime "$runtime" --output /publish/tool \
    && cat /publish/*/THIRD-PARTY-NOTICES.txt >/publish/THIRD-PARTY-NOTICES.txt \
    && mkdir -p /empty/data

# This image has the native libraries that the server needs, such as OpenSSL, but no shell and no .NET runtime.
FROM mcr.microsoft.com/dotnet/runtime-deps:10.0-noble-chiseled
COPY --from=build /publish/server/Coordination.Server /opt/coordination/
COPY --from=build /publish/tool/Coordination.Cli /opt/coordination/coordination
COPY --from=build --chown=1654:1654 /empty/data /data
COPY --from=build /publish/THIRD-PARTY-NOTICES.txt /opt/coordination/
COPY LICENSE /opt/coordination/
ENV PATH=/opt/coordination:$PATH

# With these variables the server listens on all interfaces. A file mounted at /conf/zoo.cfg replaces them.
ENV ZOO_DATA_DIR=/data \
    ZOO_AUTOPURGE_PURGEINTERVAL=1 \
    ZOO_4LW_COMMANDS_WHITELIST=srvr,ruok,mntr,conf

# A numeric user lets Kubernetes verify runAsNonRoot.
USER 1654:1654
VOLUME /data
EXPOSE 2181 2888 3888

# Healthy means standalone or in a quorum. For another port or for TLS, set COORDINATION_SERVER and the tool's other variables.
HEALTHCHECK --interval=10s --timeout=10s --start-period=10m \
    CMD ["coordination", "status", "--connect-timeout", "5s"]
ENTRYPOINT ["/opt/coordination/Coordination.Server"]
