# For the tests of both clients' FakeProducer; cases.json has values for it.
types:
  place.avsc: &type { owner: devices, compatibility: BACKWARD }
  floor.avsc: *type
  common/place.proto: *type
  place.json: *type
streams:
  doors: &stream
    owner: devices
    purpose: Tests.
    key: key.avsc
    value: door.avsc
    compatibility: BACKWARD
    volume: low
    environments: &sizes
      dev: { partitions: 1, retention: 7d }
      prod: { partitions: 1, retention: 7d }
  meters: { <<: *stream, value: meter.proto, message: Meter }
  lamps: { <<: *stream, value: lamp.json }
topics:
  states:
    owner: devices
    purpose: Tests.
    cleanup: compact
    settings: { max.message.bytes: 1000 }
    environments: *sizes
