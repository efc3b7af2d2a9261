# The sidebar of the site. An entry without a name takes the title of its page.
- name: Overview
  href: README.md
- name: Getting started
  href: getting-started.md
- href: production.md
- name: SDK
  items:
    - href: sdk/client.md
    - href: sdk/watches.md
    - href: sdk/guarantees.md
    - href: sdk/changing-configuration.md
    - href: sdk/testing.md
    - href: sdk/inspection.md
    - href: sdk/analyzers.md
    - href: sdk/samples.md
    - href: sdk/coming-from-curator.md
    - href: sdk/coming-from-zookeepernetex.md
    - href: sdk/coming-from-distributedlock.md
- name: Recipes
  items:
    - href: recipes.md
    - href: recipes/locks.md
    - href: recipes/leadership.md
    - href: recipes/configuration.md
    - href: recipes/discovery.md
    - href: recipes/values.md
    - href: recipes/jobs.md
    - href: recipes/queues.md
    - href: recipes/barriers.md
    - href: recipes/groups.md
    - href: recipes/caches.md
    - href: recipes/data-protection.md
- name: Integrations
  items:
    - href: integrations/aspire.md
    - href: integrations/aspnetcore.md
    - href: integrations/distributedlock.md
    - href: integrations/feature-management.md
    - href: integrations/hybridcache.md
    - href: integrations/orleans.md
    - href: integrations/quartz.md
    - href: integrations/service-discovery.md
- name: Tools
  items:
    - href: cli.md
    - href: cli/znodes.md
    - href: cli/recipes.md
    - href: cli/config.md
    - href: cli/servers.md
    - href: cli/ensembles.md
    - href: cli/shell.md
    - href: sdk/dashboard.md
- name: Server
  items:
    - href: server/running.md
    - href: server/deploying.md
    - href: server/kubernetes.md
    - href: server/ensembles.md
    - href: server/repair.md
    - href: server/security.md
    - href: server/quorum-security.md
    - href: server/kerberos.md
    - href: server/audit-log.md
    - href: server/monitoring.md
    - href: server/alerts.md
    - href: server/admin-server.md
    - href: server/backup.md
    - href: server/data-directory.md
    - href: server/disk-space.md
    - href: server/memory.md
    - href: server/capacity.md
    - href: server/migrating-from-apache.md
    - href: server/troubleshooting.md
- name: Reference
  items:
    - href: reference/configuration.md
    - href: reference/metrics.md
    - href: reference/log-events.md
    - href: reference/compatibility.md
    - href: reference/platforms.md
    - href: reference/glossary.md
- name: Internals
  items:
    - href: internals/architecture.md
    - href: internals/storage.md
    - href: internals/protocol.md
    - href: internals/simulation.md
    - href: internals/testing.md
    - href: internals/benchmarks.md
- name: Design decisions
  items:
    - href: decisions/0001-receiving-thread-runs-the-event-loop.md
    - href: decisions/0002-polling-thread-on-linux.md
    - href: decisions/0003-call-fsync-directly.md
    - href: decisions/0004-dedicated-client-io-thread.md
    - href: decisions/0005-keep-disk-work-from-delaying-the-log.md
    - href: decisions/0006-event-loop-answers-all-reads.md
    - href: decisions/0007-store-znodes-and-watches-in-slabs.md
    - href: decisions/0008-consensus-is-one-state-machine.md
    - href: decisions/0009-avoid-gc-pauses-and-wake-ups.md
    - href: decisions/0010-publish-with-native-aot.md
    - href: decisions/0011-callers-send-their-own-requests.md
    - href: decisions/0012-single-caller-continues-on-the-io-thread.md
    - href: decisions/0013-client-decides-what-to-retry.md
    - href: decisions/0014-ignore-apache-tuning-keys.md
    - href: decisions/0015-identity-lives-in-the-tree.md
    - href: decisions/0016-restore-is-one-snapshot-file.md
    - href: decisions/0017-fast-locks.md
    - href: decisions/0018-voters-live-on-the-volumes.md
