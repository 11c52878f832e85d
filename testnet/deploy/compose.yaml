# Five nodes, two miners and the page that shows them, each in its own container. docs/src/remote.md explains how to use it.
#
# The nodes connect to each other on the network `peers`, where the name `nodes` means all of them. A node that is disconnected from `peers` cannot reach the
# others, but its miner and the page still reach it on the network `control`. Both networks exist only on this machine.
#
# The `z` after a folder of this machine lets containers read it where SELinux is on.
name: tally

x-container: &container
  image: ${TALLY_IMAGE:-tallystick}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: on-failure

x-access: &access
  TALLY_NETWORK: /etc/tally/network.toml
  # For the page and the wallet. The RPC ports are not published.
  TALLY_RPC_USER: tally
  TALLY_RPC_PASSWORD: ${TALLY_RPC_PASSWORD:-tally}

x-settings: &settings
  <<: *access
  TALLY_LOG: ${TALLY_LOG:-info}
  TALLY_LISTEN: 0.0.0.0:39740
  TALLY_RPC_LISTEN: 0.0.0.0:39741
  TALLY_RPC_ALLOW_HOST: node-1,node-2,node-3,node-4,node-5
  TALLY_STRATUM_LISTEN: 0.0.0.0:3333
  # Bob receives the rewards.
  TALLY_PAYOUT: ctally1ql4w33u6hss4k9n5rel2ajrcxc25yuk3dgyqs2stt2z8j05n9dxxq7va86j

x-node: &node
  <<: *container
  mem_limit: 192m
  cpus: 0.5
  networks:
    peers: {aliases: [nodes]}
    control: {}

x-helper: &helper
  <<: *container
  mem_limit: 96m
  cpus: 0.5
  networks: [control]
  healthcheck: {disable: true}

services:
  node-1:
    <<: *node
    container_name: tally-node-1
    environment: {<<: *settings, TALLY_MINE_NAME: node-1}
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "node-1:/data"]
  node-2:
    <<: *node
    container_name: tally-node-2
    environment: {<<: *settings, TALLY_MINE_NAME: node-2}
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "node-2:/data"]
  node-3:
    <<: *node
    container_name: tally-node-3
    environment: {<<: *settings, TALLY_MINE_NAME: node-3}
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "node-3:/data"]
  node-4:
    <<: *node
    container_name: tally-node-4
    environment: {<<: *settings, TALLY_MINE_NAME: node-4}
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "node-4:/data"]
  node-5:
    <<: *node
    container_name: tally-node-5
    environment: {<<: *settings, TALLY_MINE_NAME: node-5}
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "node-5:/data"]

  # One miner for node-1 and one for the others, so that there are new blocks on both sides of a partition. With 40,000 hashes a second each, there is a block every 3 seconds.
  miner-1:
    <<: *helper
    container_name: tally-miner-1
    command: [miner, run, --wait, --stratum, "node-1:3333", --user, x, --threads, "1", --limit, "${TALLY_HASHRATE:-40k}"]
    # The miner does not need the wallets. But `docker compose down --volumes` keeps a volume if only services with a profile use it.
    volumes: ["wallets:/data:ro"]
  miner-5:
    <<: *helper
    container_name: tally-miner-5
    command: [miner, run, --wait, --stratum, "node-5:3333", --user, x, --threads, "1", --limit, "${TALLY_HASHRATE:-40k}"]

  stage:
    <<: *helper
    container_name: tally-stage
    command: [testnet, watch, --web, "0.0.0.0:8080", node-1, node-2, node-3, node-4, node-5]
    environment: *access
    volumes: ["./kubernetes/network:/etc/tally:ro,z"]
    ports: ["127.0.0.1:${TALLY_STAGE_PORT-8080}:8080"]
    networks: [control, page]

  # Only for single commands: docker compose run --rm wallet balance
  wallet:
    <<: *helper
    profiles: [commands]
    restart: "no"
    entrypoint: [/usr/bin/tally, wallet, --rpc, "http://node-2:39741", --rpc-user, tally]
    command: [--help]
    environment: *access
    volumes: ["./kubernetes/network:/etc/tally:ro,z", "wallets:/data"]

networks:
  peers: {name: tally-peers, internal: true}
  control: {name: tally-control, internal: true}
  # Docker only publishes ports of containers that can reach other networks.
  page: {name: tally-page}

volumes:
  node-1:
  node-2:
  node-3:
  node-4:
  node-5:
  wallets:
