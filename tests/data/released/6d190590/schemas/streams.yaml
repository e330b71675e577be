streams:
  meters:
    owner: devices
    purpose: A sample.
    key: string
    value: meter.proto
    compatibility: BACKWARD
    volume: low
    environments:
      dev:
        partitions: 1
        retention: 7d
      prod:
        partitions: 1
        retention: 7d
    deadLetters:
      retention:
        dev: 14d
        prod: 14d
    mqtt:
      topic: meters/{id}
  doors:
    owner: devices
    purpose: A sample.
    key: string
    value: door.json
    compatibility: BACKWARD
    volume: low
    environments:
      dev:
        partitions: 1
        retention: 7d
      prod:
        partitions: 1
        retention: 7d
    deadLetters:
      retention:
        dev: 14d
        prod: 14d
