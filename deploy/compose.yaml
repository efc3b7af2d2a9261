# Three members on one machine, for development and for trying failures:
#   docker compose -f deploy/compose.yaml up --build --wait
#   docker compose -f deploy/compose.yaml exec zk1 coordination status --server zk1,zk2,zk3
# There is no TLS or authentication, so the client ports are published on loopback only.
name: coordination

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s

x-settings: &settings
  ZOO_SERVERS: server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181
  ZOO_INIT_LIMIT: "10"
  ZOO_SYNC_LIMIT: "5"
  # All clients on the host arrive from one address.
  ZOO_MAX_CLIENT_CNXNS: "0"
  ZOO_CFG_EXTRA: quorumListenOnAllIPs=true

services:
  zk1:
    <<: *member
    environment:
      <<: *settings
      ZOO_MY_ID: "1"
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["zk1:/data"]
  zk2:
    <<: *member
    environment:
      <<: *settings
      ZOO_MY_ID: "2"
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["zk2:/data"]
  zk3:
    <<: *member
    environment:
      <<: *settings
      ZOO_MY_ID: "3"
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["zk3:/data"]

volumes:
  zk1:
  zk2:
  zk3:
