# The next version of library.yml, to be merged into it.
version: "3.9"

services:
  catalog:
    image: town/catalog:2.0
    environment: [LOAN_DAYS=28]
    healthcheck: {test: [CMD, /catalog, check], interval: 5s, retries: 2, start_period: 20s}
    deploy:
      replicas: 3
      update_config: {parallelism: 2, order: start-first, monitor: 30s, failure_action: rollback}
      rollback_config: {parallelism: 3, failure_action: continue}
