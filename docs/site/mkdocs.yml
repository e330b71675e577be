# `make site` copies this file beside the pages in build/manual.
site_name: messaging
docs_dir: pages
site_dir: site
use_directory_urls: false # streams.md and streams/ would collide
theme:
  font: false
  features: [navigation.tabs, navigation.tabs.sticky, navigation.footer, content.code.copy, search.highlight]
extra_css: [manual.css]
extra_javascript: [manual.js]
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [../..]
          options:
            show_root_heading: true
            show_root_full_path: false
            show_source: false
            merge_init_into_class: true
            show_bases: false
            show_if_no_docstring: true
            separate_signature: true
            line_length: 90
            show_signature_annotations: true
            signature_crossrefs: true
            overloads_only: true
            members_order: source
            extensions: [python_reference.py]
            filters: ["!^_"]
nav:
  - Start:
      - Why messaging: README.md
      - Contents: docs/README.md
      - Install: docs/install.md
      - Tutorial: docs/tutorial.md
      - Concepts: docs/concepts.md
  - Build:
      - Streams and schemas: docs/streams.md
      - Applications: docs/clients.md
      - The command line: docs/cli.md
      - Devices and MQTT: docs/mqtt.md
      - Device logins: docs/devices.md
      - What devices send: docs/device-payloads.md
      - Typed handles: docs/typed-handles.md
      - Getting data out: docs/data-out.md
      - Your own Pulumi program: docs/components.md
      - An existing Kafka: docs/existing-kafka.md
  - Go live:
      - Going live: docs/going-live.md
      - Guarantees: docs/guarantees.md
      - The production stack: docs/production.md
      - Several hosts: docs/hosts.md
      - Disks: docs/disks.md
      - Security: docs/security.md
      - Backup: docs/backup.md
      - Monitoring and alerts: docs/monitoring.md
      - Migrating from another Kafka: docs/migrating.md
  - Run it:
      - Shared state: docs/teams.md
      - Pull requests: docs/pull-requests.md
      - Policies: docs/policies.md
      - Operations: docs/operations.md
      - Upgrading: docs/upgrading.md
  - On call:
      - Troubleshooting: docs/troubleshooting.md
      - Runbooks:
          - Overview: docs/runbooks.md
          - Brokers, controllers and hosts: docs/runbooks/brokers.md
          - Partitions and replication: docs/runbooks/partitions.md
          - Disks and lost data: docs/runbooks/disks.md
          - Producers and consumers: docs/runbooks/consumers.md
          - Connections, authentication and authorization: docs/runbooks/access.md
          - Devices and the MQTT bridge: docs/runbooks/devices.md
          - Backup: docs/runbooks/backup.md
          - Services and monitoring: docs/runbooks/services.md
          - Pulumi's state: docs/runbooks/state.md
          - Changes: docs/runbooks/changes.md
      - Restore and disaster recovery: docs/restore.md
  - Reference:
      - Overview: docs/reference/README.md
      - Streams and applications:
          - Catalogue rules: docs/reference/catalogue.md
          - The catalogue's keys: docs/streams/catalogue_keys.md
          - The example streams: docs/streams/README.md
          - Schemas: docs/reference/schemas.md
          - Dead letters: docs/reference/dead-letters.md
          - Clients: docs/reference/clients.md
          - MQTT bridge: docs/reference/bridge.md
          - The client in Python: python-client.md
      - Commands and the web UI:
          - Commands: docs/reference/commands.md
          - Command line rules: docs/reference/cli.md
          - Records: docs/reference/records.md
          - Diagnosis: docs/reference/diagnosis.md
          - The console: docs/reference/console.md
      - Deployment:
          - Configuration: docs/reference/configuration.md
          - Components: docs/reference/components.md
          - Updates: docs/reference/updates.md
          - Policies: docs/reference/policies.md
          - CI: docs/reference/ci.md
          - An existing cluster: docs/reference/existing-kafka.md
          - Images: docs/reference/images.md
          - Packages: docs/reference/packages.md
          - Components in Python: python-components.md
          - All policies: policies/README.md
      - Production:
          - Sizing: docs/reference/sizing.md
          - Failure modes: docs/reference/failures.md
          - Docker hosts: docs/reference/docker-hosts.md
          - Users and ACLs: docs/reference/acls.md
          - Metrics: docs/reference/metrics.md
          - Backups: docs/reference/backup.md
          - Restores: docs/reference/restore.md
      - Changelog: CHANGELOG.md
  - Internals:
      - Architecture: docs/internals/architecture.md
      - Decisions: docs/internals/decisions.md
      - Inside the clients: docs/internals/clients.md
      - Performance: docs/internals/performance.md
      - Contributing: docs/internals/contributing.md
