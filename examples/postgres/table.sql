CREATE TABLE readings (
    sensor_id   text NOT NULL,
    measured_at timestamptz NOT NULL,
    value       double precision NOT NULL,
    unit        text NOT NULL,
    location    text,
    metadata    jsonb,
    -- A message may arrive twice: this key keeps the second copy out.
    PRIMARY KEY (sensor_id, measured_at),
    -- Refuses clocks that were never set, and seconds or microseconds in place of milliseconds.
    CONSTRAINT plausible_time CHECK (measured_at BETWEEN '2000-01-01Z' AND '2100-01-01Z'),
    -- One of these would spoil every sum and average.
    CONSTRAINT finite_value CHECK (value NOT IN ('NaN', 'Infinity', '-Infinity'))
);
