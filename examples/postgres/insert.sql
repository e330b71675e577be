-- $1 is a JSON array of readings. One statement writes all of them or none.
INSERT INTO readings (sensor_id, measured_at, value, unit, location, metadata)
SELECT sensor_id, to_timestamp(timestamp / 1000.0), value, unit, location, metadata
FROM json_to_recordset($1::json)
    AS reading (sensor_id text, timestamp bigint, value double precision, unit text, location text, metadata jsonb)
ON CONFLICT (sensor_id, measured_at) DO NOTHING
