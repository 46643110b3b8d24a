# Three agents on one host. docs/docker.md says how to make the image and the key.
name: memberlist
services:
  agent:
    image: memberlist
    pull_policy: never # no image is published
    command: agent -join agent # the name of the service resolves to all its containers
    environment:
      MEMBERLIST_KEY: ${MEMBERLIST_KEY:?make a key with memberlist keygen}
    restart: unless-stopped
    healthcheck:
      test: [CMD, memberlist, members]
      interval: 5s
    deploy:
      replicas: 3
