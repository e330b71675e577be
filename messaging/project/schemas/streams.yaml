# yaml-language-server: $schema=streams.schema.json
# The streams of this platform. Each entry becomes a topic, four dead letter queues and the subjects of its schemas.
# These two are examples: change them, or add your own and run `messaging remove-streams sensor-data device-states`.
streams:
  sensor-data:
    owner: telemetry
    purpose: Measurements of all sensors, one message for each.
    key: sensor-data-key.avsc
    value: sensor-data.avsc
    compatibility: BACKWARD
    volume: high
    environments:
      dev: { partitions: 1, retention: 7d }
      prod: { partitions: 6, retention: 30d }
    deadLetters:
      retention: { dev: 14d, prod: 60d }
    # Who may use the stream once `messaging:security.profile` asks for logins.
    access: { produce: [sensor-gateway], consume: [alerting], repair: [support] }

  device-states:
    owner: devices
    purpose: The newest state of each device, by the device's id.
    key: string
    value: device-states.avsc
    compatibility: BACKWARD
    volume: low
    cleanup: compact
    environments:
      dev: { partitions: 1, retention: 7d }
      prod: { partitions: 6, retention: 30d }
    deadLetters:
      retention: { dev: 14d, prod: 60d }
